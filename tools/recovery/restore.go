package recovery

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// ErrHasChain means that a backup or snapshot was not restored because the node has blocks.
var ErrHasChain = errors.New("this node already has a chain")

// emptyHome is a locked home without blocks, into which a backup or a snapshot is restored.
type emptyHome struct {
	config  config.Config
	home    nodehome.Dir
	genesis *genesis.Document
}

// restoreInto locks a home that has no blocks, calls `stage`, and moves the staged data into place.
func restoreInto(c config.Config, home string, stage func(*emptyHome) (*Block, error)) (*Block, error) {
	home, err := filepath.Abs(home)
	if err != nil {
		return nil, fmt.Errorf("home: %w", err)
	}
	h := &emptyHome{config: c, home: nodehome.Dir(home)}
	if h.genesis, err = genesis.Read(h.home.GenesisFile()); err != nil {
		return nil, err
	}
	if err := errors.Join(datadir.FinishRestore(h.home), atomicfile.MkdirAll(h.home.LedgerDir(), 0o700)); err != nil {
		return nil, disk.Advise(err, h.home.DataDir())
	}
	unlock, err := datadir.Lock(h.home)
	if err != nil {
		return nil, err
	}
	var last *Block
	if err = h.checkEmpty(); err == nil {
		last, err = stage(h)
	}
	if err := errors.Join(disk.Advise(err, h.home.DataDir()), unlock()); err != nil {
		return nil, err
	}
	return last, datadir.FinishRestore(h.home)
}

func (h *emptyHome) checkEmpty() error {
	_, top, err := datadir.BlockRange(h.home)
	if _, damaged := errors.AsType[*pebbledb.FailedError](err); damaged {
		return fmt.Errorf("%w; move the contents of %s aside, except priv_validator_*.json, and try again", err, h.home.DataDir())
	}
	if err != nil || top == 0 {
		return err
	}
	return fmt.Errorf("%w, up to block %d", ErrHasChain, top)
}
