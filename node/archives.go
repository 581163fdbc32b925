package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

// archiveRest is how long the writer of an archive rests while the node runs, in times of what
// it worked: consensus needs the processors more.
const archiveRest = 2

// archiveLockWait is how long `tally archive create` waits for another writer of the archive.
const archiveLockWait = 30 * time.Second

// archiveRange is how many blocks a finished range has; 0: as many as on every node. Tests shorten it.
var archiveRange ledger.Height

// chainStores are where CometBFT keeps the blocks and who validated them.
func (n *Node) chainStores() provable {
	return provable{n.env.BlockStore, n.env.StateStore, n.databases.named(stateDatabase)}
}

// apartFrom refuses a directory for copies that is inside the node's data directory, even through
// a link: the copies would be lost with the data.
func apartFrom(home nodehome.Dir, dir string) error {
	data, err1 := filepath.Abs(home.DataDir())
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if within, err := filepath.Rel(followLinks(data), followLinks(dir)); err == nil && filepath.IsLocal(within) {
		return fmt.Errorf("%s is within the node's own data, and would be lost with it: name a directory elsewhere, best on another disk", dir)
	}
	return nil
}

// followLinks resolves the links in the part of an absolute path that exists.
func followLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(followLinks(parent), filepath.Base(path))
	}
	return path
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

// ArchiveOptions are the optional settings of ArchiveWith.
type ArchiveOptions struct {
	// New allows a new archive in a directory in which this node had one before.
	New bool
	// Timeout limits how long a running node may show no progress. 0 means a minute.
	Timeout time.Duration
	// Notify receives sentences for the operator.
	Notify func(string)
}

// Archive writes all blocks of the node in home to the archive in dir, which it creates if needed,
// and checks and repairs the existing files. A running node does the work itself.
func Archive(ctx context.Context, c config.Config, home nodehome.Dir, dir string) error {
	return ArchiveWith(ctx, c, home, dir, ArchiveOptions{})
}

// ArchiveWith is Archive with options.
func ArchiveWith(ctx context.Context, c config.Config, home nodehome.Dir, dir string, o ArchiveOptions) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if o.Timeout = cmp.Or(o.Timeout, time.Minute); o.Notify == nil {
		o.Notify = func(string) {}
	}
	if _, err := os.Stat(filepath.Join(home.DataDir(), blockDatabase+".db")); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the node in %s has no blocks yet: start it first", home)
	}
	known := archive.KnownIn(string(home))
	existed, err := archive.Exists(dir)
	if err != nil {
		return Advised(err, dir)
	}
	if !existed && !o.New && known.MayContain(dir) {
		return fmt.Errorf("this node has archived to %s before, but %w", dir, archive.Missing(dir))
	}
	if err := writeArchive(ctx, c, home, archive.Order{Dir: dir, ExtendOnly: existed}, o); err != nil {
		return err
	}
	if err := known.Add(dir); err != nil {
		o.Notify(fmt.Sprintf("Warning: if this directory is empty next time, a new archive is started in it: %s.", err))
	}
	return nil
}

// writeArchive carries out an order, or passes it to the node if that is running.
func writeArchive(ctx context.Context, c config.Config, home nodehome.Dir, order archive.Order, o ArchiveOptions) error {
	unlock, err := store.Lock(home.LedgerDir())
	if errors.Is(err, store.ErrLocked) {
		return orderArchive(ctx, home, order, o)
	}
	if err != nil {
		return Advised(err, home.DataDir())
	}
	// Files that root created in the databases might be unreadable for the node's user.
	dbs := &databases{dir: home.DataDir(), bufferBytes: c.State.BufferBytes, readOnly: true}
	chain, err := dbs.chain()
	if err == nil {
		job := archiveJob{home: home, chain: chain, order: order, notify: o.Notify, alive: func() {}}
		err = job.run(ctx)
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

// archiveJob is one run of `tally archive create`, in the command or in the node.
type archiveJob struct {
	home   nodehome.Dir
	chain  provable
	order  archive.Order
	rest   time.Duration // see archiveWriter
	notify func(string)
	alive  func() // called after each bit of progress
}

// run seals every block whose votes are in the next block.
func (j archiveJob) run(ctx context.Context) error {
	if j.chain.Height() < 2 {
		return fmt.Errorf("the node in %s has no block yet that a later one proves: run the command again once it has two", j.home)
	}
	w, err := archiveWriter(ctx, j.home, j.chain, j.order.Dir, j.rest)
	if err != nil {
		return err
	}
	step := w.Step
	w.Step = func(took time.Duration) error { j.alive(); return step(took) }
	w.MayStart, w.Notify = !j.order.ExtendOnly, j.notify
	for began, waiting := time.Now(), false; ; waiting = true {
		_, err = w.ExtendAll(ledger.Height(j.chain.Height() - 1))
		if !errors.Is(err, archive.ErrBusy) || time.Since(began) >= archiveLockWait || !pause(ctx, 200*time.Millisecond) {
			return Advised(err, j.order.Dir)
		}
		if j.alive(); !waiting {
			j.notify(fmt.Sprintf("Waiting up to %s for another writer of the archive.", archiveLockWait))
		}
	}
}

// orderArchive has the node that runs in home write an archive, and waits for it.
func orderArchive(ctx context.Context, home nodehome.Dir, order archive.Order, o ArchiveOptions) error {
	o.Notify("Waiting for the running node to check and write the archive.")
	answer, err := archive.OrderFile(home.ArchiveOrderFile()).Submit(ctx, order, o.Timeout, func() error {
		if runs, err := Runs(home); err != nil || runs {
			return err
		}
		return errors.New("the node has stopped: run the command again to resume")
	})
	if err != nil {
		return Advised(err, home.DataDir())
	}
	for event := range strings.Lines(answer.Events) {
		o.Notify(strings.TrimSpace(event))
	}
	if answer.Error != "" {
		return errors.New(answer.Error)
	}
	return nil
}

// takeArchiveOrders writes the archives that the node is asked for, until ctx ends.
func (n *Node) takeArchiveOrders(ctx context.Context) {
	archive.OrderFile(n.home.ArchiveOrderFile()).Serve(ctx, n.log, func(ctx context.Context, o *archive.Order, alive func()) error {
		return archiveJob{
			home: n.home, chain: n.chainStores(), order: *o, rest: archiveRest, alive: alive,
			notify: func(event string) { o.Events += event + "\n" },
		}.run(ctx)
	})
}
