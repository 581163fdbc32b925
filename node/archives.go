package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

// archiveRest is how long the writer of an archive rests while the node runs, in times of what
// it worked: consensus needs the processors more.
const archiveRest = 2

// archiveRange is how many blocks a finished range has; 0: as many as on every node. Tests shorten it.
var archiveRange ledger.Height

// chainStores are where CometBFT keeps the blocks and who validated them.
func (n *Node) chainStores() provable {
	return provable{n.env.BlockStore, n.env.StateStore, n.databases.named(stateDatabase)}
}

// apartFrom refuses a place for copies within the data of the node in home: they would be lost with it.
func apartFrom(home nodehome.Dir, dir string) error {
	data, err1 := filepath.Abs(home.DataDir())
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if within, err := filepath.Rel(data, dir); err == nil && filepath.IsLocal(within) {
		return fmt.Errorf("%s is within the node's own data, and would be lost with it: name a directory elsewhere, best on another disk", dir)
	}
	return nil
}

// chainGenesis is the genesis document in home, which must be the one that its chain began with.
func chainGenesis(home nodehome.Dir) (*genesis.Document, error) {
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return nil, err
	}
	began, err := os.ReadFile(home.GenesisHashFile())
	if began = bytes.TrimSpace(began); err == nil && string(began) != fmt.Sprintf("%x", g.Hash) {
		return nil, fmt.Errorf("%s is not the one that the chain began with, which has the hash %s: get that one from another member", home.GenesisFile(), began)
	}
	return g, nil
}

// archiveWriter extends the archive in dir with the blocks of the node in home, until ctx ends.
// It rests so many times as long as it works.
func archiveWriter(ctx context.Context, home nodehome.Dir, chain provable, dir string, rest time.Duration) (*archive.Writer, error) {
	if err := apartFrom(home, dir); err != nil {
		return nil, err
	}
	g, err := chainGenesis(home)
	if err != nil {
		return nil, err
	}
	var worked time.Duration
	return &archive.Writer{Dir: dir, RangeBlocks: archiveRange, Chain: chain, Network: g.Doc.ChainID, Genesis: []byte(g.Text()), Step: func(took time.Duration) error {
		if worked += took; worked < 10*time.Millisecond {
			return ctx.Err()
		}
		pause(ctx, rest*worked)
		worked = 0
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return checkSpareSpace(dir, "archives", "make room, or use another disk; what is sealed stays")
	}}, nil
}

// Archive writes all blocks of the node in home into the archive in dir, which it makes where
// there is none. A node that runs there does it itself.
func Archive(ctx context.Context, c config.Config, home nodehome.Dir, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(home.DataDir(), blockDatabase+".db")); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the node in %s has no blocks yet: start it first", home)
	}
	unlock, err := store.Lock(home.LedgerDir())
	if errors.Is(err, store.ErrLocked) {
		return orderArchive(ctx, home, dir)
	}
	if err != nil {
		return Advised(err, home.DataDir())
	}
	dbs := &databases{dir: home.DataDir(), bufferBytes: c.State.BufferBytes}
	chain, err := dbs.chain()
	if err == nil {
		err = archiveAll(ctx, home, chain, dir, 0)
	}
	return errors.Join(err, dbs.Close(), unlock())
}

// chain opens the blocks of a node that does not run, and who validated them.
func (d *databases) chain() (provable, error) {
	blocks, states, err := d.stores()
	if err != nil {
		return provable{}, err
	}
	return provable{cometstore.NewBlockStore(blocks), sm.NewStore(states, sm.StoreOptions{}), states}, nil
}

// archiveAll seals every block that has its votes in the one after it.
func archiveAll(ctx context.Context, home nodehome.Dir, chain provable, dir string, rest time.Duration) error {
	if chain.Height() < 2 {
		return fmt.Errorf("the node in %s has no block yet that a later one proves: give the command again once it has two", home)
	}
	w, err := archiveWriter(ctx, home, chain, dir, rest)
	if err == nil {
		_, err = w.ExtendAll(ledger.Height(max(0, chain.Height()-1)))
		err = Advised(err, dir)
	}
	return err
}

// archiveOrder asks the node that runs in a home for an archive, since its databases cannot be
// opened twice. The node writes its answer into the same file.
type archiveOrder struct {
	Dir   string `json:"dir"`
	Done  bool   `json:"done"`
	Error string `json:"error,omitempty"`
}

func readArchiveOrder(home nodehome.Dir) (o archiveOrder, err error) {
	text, err := os.ReadFile(home.ArchiveOrderFile())
	if err == nil {
		err = jsonfile.Unmarshal(text, &o)
	}
	return o, err
}

// orderArchive has the node that runs in home write an archive, and waits for that. The order is
// withdrawn when ctx ends.
func orderArchive(ctx context.Context, home nodehome.Dir, dir string) (err error) {
	if o, err := readArchiveOrder(home); err == nil && !o.Done {
		return fmt.Errorf("the node is writing the archive %s for somebody: wait for that, or remove %s to end it", o.Dir, home.ArchiveOrderFile())
	}
	if err := nodehome.WriteJSON(home.ArchiveOrderFile(), 0o644, archiveOrder{Dir: dir}); err != nil {
		return Advised(err, home.DataDir())
	}
	defer func() { err = errors.Join(err, os.Remove(home.ArchiveOrderFile())) }()
	for looks := 1; pause(ctx, 100*time.Millisecond); looks++ {
		o, err := readArchiveOrder(home)
		if o.Error != "" {
			err = errors.New(o.Error)
		}
		if err != nil || o.Done {
			return err
		}
		if looks%100 == 0 {
			if runs, err := Runs(home); err != nil || !runs {
				return errors.Join(errors.New("the node has stopped meanwhile: give the command again, and it goes on"), err)
			}
		}
	}
	return ctx.Err()
}

// takeArchiveOrders writes the archives that the node is asked for, until ctx ends.
func (n *Node) takeArchiveOrders(ctx context.Context) {
	for pause(ctx, time.Second) {
		o, err := readArchiveOrder(n.home)
		if err != nil || o.Done {
			continue
		}
		n.log.Info("writing an archive", "dir", o.Dir)
		wanted, end := context.WithCancel(ctx)
		go func(order archiveOrder) {
			defer end()
			for now := order; now == order && pause(wanted, time.Second); {
				now, _ = readArchiveOrder(n.home)
			}
		}(o)
		err = archiveAll(wanted, n.home, n.chainStores(), o.Dir, archiveRest)
		if wanted.Err() != nil {
			continue // nobody waits for it, or it is taken up after the next start
		}
		end()
		if o.Done = true; err != nil {
			n.log.Warn("the archive is not complete", "dir", o.Dir, "err", err)
			o.Error = err.Error()
		}
		if err := nodehome.WriteJSON(n.home.ArchiveOrderFile(), 0o644, o); err != nil {
			n.log.Warn("the answer about an archive could not be written", "err", err)
		}
	}
}
