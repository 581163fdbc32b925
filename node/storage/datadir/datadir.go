// Package datadir opens a node's data directory. The node and all offline tools use it, so they share
// the same lock, the same checks and the same crash recovery.
//
// Open is for processes that execute blocks, and Inspect is for those that only read. Both take the
// ledger store's lock, which excludes every other process. Restored data is staged and then moved
// into place (staging.go).
package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/index"
)

// Options identify a data directory.
type Options struct {
	Config  config.Config
	Home    nodehome.Dir // an absolute path
	Genesis *genesis.Document
	Log     *slog.Logger
	Failed  func(error) // called when a database fails; optional
}

// Dir is an open data directory.
type Dir struct {
	Options
	Ledger    *store.Store
	Databases *chaindb.Databases
	Index     *index.Index // nil before OpenIndex
	Batch     Batch        // usable after OpenEngine
}

// Open checks the disk, finishes an interrupted restore, and opens the committed state. On a pruned
// node, it rebuilds a lost state from a snapshot.
func Open(o Options) (*Dir, error) {
	if err := atomicfile.MkdirAll(o.Home.DataDir(), 0o700); err != nil {
		return nil, disk.Advise(err, o.Home.DataDir())
	}
	if err := checkWritable(o.Home); err != nil {
		return nil, err
	}
	if err := FinishRestore(o.Home); err != nil {
		return nil, err
	}
	d := &Dir{Options: o, Databases: &chaindb.Databases{Dir: o.Home.DataDir(), BufferBytes: o.Config.State.BufferBytes, Failed: o.Failed}}
	if err := d.checkBeforeMigration(); err != nil {
		return nil, disk.Advise(err, o.Home.DataDir())
	}
	if err := d.openLedger(); err != nil {
		return nil, disk.Advise(err, o.Home.DataDir())
	}
	if err := d.restartVerification(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if err := d.recoverLedger(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dir) openLedger() (err error) {
	c := d.Config.State
	d.Ledger, err = store.Open(d.Home.LedgerDir(), store.Options{
		CacheBytes: c.CacheBytes, BufferBytes: c.BufferBytes, ProvableHeights: c.ProvableHeights, ProvablePeriod: c.ProvablePeriod, Failed: d.Failed,
	})
	return err
}

// recoverLedger restores an empty ledger from a snapshot if the blocks needed to rebuild it have been pruned.
func (d *Dir) recoverLedger() error {
	if d.Ledger.Height() > 0 {
		return removeStaged(d.Home)
	}
	base, _, err := BlockRange(d.Home)
	if err != nil || base <= 1 {
		return nil // OpenEngine replays all blocks, or reports what is wrong with them
	}
	if err := d.restoreLedger(base); err != nil {
		return err
	}
	return d.openLedger()
}

// ExecutionOptions adds the settings that affect block execution to o.
func (d *Dir) ExecutionOptions(o app.Options) app.Options {
	o.Logger = d.Log.With("module", "app")
	o.Workers = d.Config.Admission.Workers
	o.SkipUpgrades = nil
	o.SuccessorState = d.Genesis.InitialState
	for _, height := range d.Config.Consensus.SkipUpgrades {
		o.SkipUpgrades = append(o.SkipUpgrades, ledger.Height(height))
	}
	return o
}

// OpenEngine opens CometBFT on this directory. CometBFT replays the blocks that the ledger lacks.
func (d *Dir) OpenEngine(o comet.Options) (*comet.Engine, error) {
	o.Genesis, o.Databases, o.CommitFor = d.Genesis.Doc, d.Databases, chainproof.CommitFor
	o.GenesisHash, o.GenesisMismatchFile = fmt.Sprintf("%x", d.Genesis.Hash), d.Home.GenesisMismatchFile()
	d.Ledger.DeferSyncs(nil) // the blocks are durable, and the ledger may lag by any number of them
	engine, err := comet.New(o)
	if err == nil {
		err = d.Ledger.ResumeSyncs()
	} else {
		err = errors.Join(err, d.noteLedger(o.App.Network()))
	}
	if _, damaged := errors.AsType[*comet.DamagedError](err); damaged {
		return nil, d.damagedChain(err)
	}
	if err != nil {
		return nil, disk.Advise(fmt.Errorf("open the chain in %s: %w", d.Home.DataDir(), err), d.Home.DataDir())
	}
	if err := d.checkGenesis(engine.StoredGenesis()); err != nil {
		return nil, err
	}
	if err := d.recordGenesis(); err != nil {
		return nil, err
	}
	if o.App.Network() == nil {
		return nil, errors.New("internal error: the application was not initialised when the chain was opened")
	}
	if err := d.setAsideLostHistory(engine.Chain); err != nil {
		return nil, disk.Advise(err, d.Home.DataDir())
	}
	d.Batch.chain, d.Batch.ledger = engine.Chain, d.Ledger
	return engine, nil
}

// damagedChain is like Damaged, but advises rebuilding only the ledger if it is behind the oldest retained block, as after
// damage to its newest log. A ledger that is ahead of the blocks must not get that advice, because blocks have been lost.
func (d *Dir) damagedChain(cause error) error {
	height := int64(d.Ledger.Height())
	base, _, err := blockRange(d.Databases)
	if err != nil || height == 0 || height >= base {
		return d.Damaged(cause)
	}
	return fmt.Errorf("open the chain in %s: %w: the ledger is at block %d, but the oldest retained block is %d; check the disk, then "+
		"move %s aside and start the node, which rebuilds it from a snapshot", d.Home.DataDir(), cause, height, base, d.Home.LedgerDir())
}

// OpenIndex opens the receipt index. On a pruned node, a new index starts at a snapshot.
func (d *Dir) OpenIndex(chain chaindb.Chain, network *ledger.Network) (err error) {
	defer pebbledb.Recover(&err, "read the stored blocks for the receipt index")
	o := index.Options{
		Network: network, Genesis: d.Genesis.Events, Logger: d.Log.With("module", "index"),
		BufferBytes: d.Config.State.BufferBytes, Failed: d.Failed,
		Lost: func(b index.BlockInfo) (bool, error) {
			if stored := chain.LoadBlockMeta(int64(b.Height)); stored != nil {
				return !bytes.Equal(stored.BlockID.Hash, b.Hash[:]), nil
			}
			// An earlier block may have been pruned.
			return int64(b.Height) > chain.Height(), d.NoteBlock(chain, "the receipt index", b.Height, b.Time)
		},
		StateAt: func(h ledger.Height) ledger.Reader {
			if view, err := d.Ledger.At(h); err == nil {
				return view
			}
			return nil
		},
	}
	if g := d.Genesis; g.Ledger.Predecessor != nil {
		o.Successor = &index.Successor{State: g.InitialState, Events: g.OpeningEvents}
	}
	if chain.Base() > 1 {
		o.Start = func() (*index.Start, error) { return d.indexStart(chain) }
	}
	d.Index, err = index.Open(d.Home.IndexDir(), o)
	return disk.Advise(err, d.Home.DataDir())
}

// Close closes the stores. The ledger is last, because it holds the lock.
func (d *Dir) Close() (err error) {
	if d.Index != nil {
		err = d.Index.Close()
	}
	err = errors.Join(err, d.Databases.Close())
	if d.Ledger != nil {
		err = errors.Join(err, d.Ledger.Close())
	}
	return err
}

// The Damaged method adds recovery advice to an error from stores that are unreadable or inconsistent.
func (d *Dir) Damaged(cause error) error {
	advice := disk.Advice(cause, d.Home.DataDir())
	if advice == "" {
		advice = "the stored data is corrupt or inconsistent; " + rejoinAdvice(d.Home)
	}
	return fmt.Errorf("open the chain in %s: %w: %s", d.Home.DataDir(), cause, advice)
}

// Advise adds a remedy to an error caused by a corrupt database or by the disk.
func Advise(err error, home nodehome.Dir) error {
	if failed, ok := errors.AsType[*pebbledb.FailedError](err); ok && failed.Corrupt {
		err = fmt.Errorf("%w; check the disk, then %s", err, Remedy(home, failed.Dir))
	} else if chaindb.IsMissing(err) {
		err = fmt.Errorf("%w; check the disk, then %s", err, rejoinAdvice(home))
	}
	return disk.Advise(err, home.DataDir())
}

// Remedy tells the operator of a stopped node how to replace the corrupt database in a directory.
func Remedy(home nodehome.Dir, database string) string {
	switch dir := filepath.Dir(database); {
	case dir == home.LedgerDir(), dir == home.IndexDir(), filepath.Dir(dir) == home.IndexDir(): // the last is the state of a replay
		return "move " + dir + " aside and start the node, which rebuilds it from the blocks"
	case database == chaindb.DBPath(home.DataDir(), chaindb.EvidenceDB):
		return "move " + database + " aside and start the node, which creates a new one"
	}
	return rejoinAdvice(home)
}

// OnlyCopyAdvice follows advice to replace the blocks of a node.
const OnlyCopyAdvice = `(if no other node has the chain, first see "Corrupt database" in docs/recover/troubleshooting.md)`

func rejoinAdvice(home nodehome.Dir) string {
	return "move the contents of " + home.DataDir() + " aside, except priv_validator_*.json, and run `tally join` to fetch the ledger from peers, " +
		"or `tally restore` to restore a backup " + OnlyCopyAdvice
}
