package fork

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// Marker is the file that records that a node has had blocks of a network. It contains the
// network's fingerprint in hexadecimal, and a newline.
type Marker struct {
	file    string
	network [sha256.Size]byte
}

// NewMarker returns the marker in file for a network. The fingerprint is the SHA-256 of the
// genesis document as CometBFT encodes it, so a reformatted copy is still the same network.
func NewMarker(file string, genesis *types.GenesisDoc) (Marker, error) {
	encoded, err := cometjson.Marshal(genesis)
	if err != nil {
		return Marker{}, fmt.Errorf("encode the genesis document: %w", err)
	}
	return Marker{file, sha256.Sum256(encoded)}, nil
}

// Started reports whether the node may have had blocks of this network. It returns false only if the file is
// missing or has another network's hash, and true if the file is damaged or unreadable.
func (m Marker) Started() bool {
	hash, err := m.read()
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return bytes.Equal(hash, m.network[:])
}

// Write records that the node has blocks, unless the file already says so.
func (m Marker) Write() error {
	if hash, err := m.read(); err == nil && bytes.Equal(hash, m.network[:]) {
		return nil
	}
	return atomicfile.WriteFile(m.file, 0o644, fmt.Appendf(nil, "%x\n", m.network))
}

func (m Marker) read() ([]byte, error) {
	text, err := textfile.Read(m.file, textfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	hash, err := hex.DecodeString(string(bytes.TrimSpace(textfile.Plain(text))))
	if err != nil || len(hash) != sha256.Size {
		return nil, fmt.Errorf("%s is damaged", m.file)
	}
	return hash, nil
}
