package nodehome

import (
	"fmt"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// MaxGenesisBytes limits the size of the genesis file, which is read into memory.
const MaxGenesisBytes = 256 << 20

// ReadNetworkID returns the network ID in the genesis document, for programs that must not link the code that
// validates the whole document. The document states the ID twice, so a damaged ID is detected. The error wraps
// fs.ErrNotExist if the file is missing.
func ReadNetworkID(home Dir) (string, error) {
	data, err := textfile.Read(home.GenesisFile(), MaxGenesisBytes)
	if err != nil {
		return "", fmt.Errorf("read genesis document: %w", err)
	}
	var doc struct {
		ChainID  string `json:"chain_id"`
		AppState struct {
			NetworkID string `json:"networkId"`
		} `json:"app_state"`
	}
	if err := jsonfile.Unmarshal(textfile.Lines(data), &doc); err != nil {
		return "", fmt.Errorf("genesis document %s: %w", home.GenesisFile(), err)
	}
	if doc.ChainID == "" || doc.ChainID != doc.AppState.NetworkID {
		return "", fmt.Errorf("genesis document %s: chain_id and app_state.networkId must name the same network", home.GenesisFile())
	}
	return doc.ChainID, nil
}
