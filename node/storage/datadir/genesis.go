package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// ReadGenesis reads the genesis document in home, and checks that the chain started from it.
func ReadGenesis(home nodehome.Dir) (*genesis.Document, error) {
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return nil, err
	}
	if hash, err := recordedHash(home); err == nil && hash != fmt.Sprintf("%x", g.Hash) {
		return nil, fmt.Errorf("%s is not the genesis document that the chain started from, which has the hash %s: "+
			"get the original from another member",
			home.GenesisFile(), hash)
	}
	return g, nil
}

// recordedHash returns the hash of the chain's genesis document. Release 0.1.0 did not record this hash.
func recordedHash(home nodehome.Dir) (string, error) {
	hash, err := textfile.Read(home.GenesisHashFile(), textfile.MaxBytes)
	return string(bytes.TrimSpace(hash)), err
}

// checkGenesis fails unless the genesis file matches the document that CometBFT stored when the
// chain started.
func (d *Dir) checkGenesis(stored *types.GenesisDoc) error {
	want, err1 := cometjson.Marshal(stored)
	got, err2 := cometjson.Marshal(d.Genesis.Doc)
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("genesis document: %w", err)
	}
	if !bytes.Equal(want, got) {
		original := fmt.Sprintf("network %q", stored.ChainID)
		if hash, err := recordedHash(d.Home); err == nil {
			original += ", hash " + hash
		}
		return fmt.Errorf("genesis document %s (network %q, hash %x) is not the one that the chain in %s started from (%s): "+
			"get the original from another member and check it with `tally genesis verify`, or use a different --home for a different network",
			d.Home.GenesisFile(), d.Genesis.Doc.ChainID, d.Genesis.Hash, d.Home.DataDir(), original)
	}
	return nil
}

// recordGenesis records the genesis file's hash, for tools that do not open CometBFT.
func (d *Dir) recordGenesis() error {
	if _, err := recordedHash(d.Home); errors.Is(err, fs.ErrNotExist) {
		return atomicfile.WriteFile(d.Home.GenesisHashFile(), 0o644, fmt.Appendf(nil, "%x\n", d.Genesis.Hash))
	}
	return nil
}
