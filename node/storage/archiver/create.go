// Package archiver writes a node's blocks to archives: continuously to the configured archive, and on
// request for `tally archive create`. Package archive defines the format.
package archiver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// restFactor is the ratio of idle time to working time when a running node writes an archive, which
// leaves most of the CPU to consensus.
const restFactor = 2

// lockWait is how long `tally archive create` waits for another writer of the archive.
const lockWait = 30 * time.Second

// corruptAdvice replaces the general advice for a corrupt database, because a restore would lose the blocks that the operator
// is trying to save.
const corruptAdvice = "check the disk; if no other node has the chain, keep this node's data and see " +
	`"Recovering from a damaged old block" in docs/recover/one-node.md; ` + "otherwise recover the node with `tally restore` or `tally join`"

// RangeBlocks overrides archive.RangeBlocks in tests, unless it is 0.
var RangeBlocks ledger.Height

// newWriter returns a writer that copies the node's blocks to the archive in dir. The writer stops when ctx
// ends. `rest` is the ratio of the writer's idle time to its working time.
func newWriter(ctx context.Context, home nodehome.Dir, chain chaindb.Chain, dir string, rest time.Duration) (*archive.Writer, error) {
	if err := datadir.CheckOutside(home, dir); err != nil {
		return nil, err
	}
	g, err := datadir.ReadGenesis(home)
	if err != nil {
		return nil, err
	}
	var worked time.Duration
	return &archive.Writer{
		Dir:           dir,
		RangeBlocks:   RangeBlocks,
		Chain:         foundedChain{chain, home, g.Founders()},
		Network:       g.Doc.ChainID,
		Genesis:       []byte(g.Text()),
		CopyStateFile: g.CopyStateFile,
		Step: func(took time.Duration) error {
			if worked += took; worked < 10*time.Millisecond {
				return ctx.Err()
			}
			awake.Sleep(ctx, rest*worked)
			worked = 0
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return disk.CheckSpare(dir, "archives", "free some space or use another disk; the completed files are kept")
		},
	}, nil
}

// foundedChain uses the genesis validators in place of a lost validator set, if the block's header has their hash. A sole
// validator can then save its blocks without its state database.
type foundedChain struct {
	chaindb.Chain
	home     nodehome.Dir
	founders *types.ValidatorSet
}

func (c foundedChain) LoadValidators(height int64) (*types.ValidatorSet, error) {
	set, err := datadir.LoadValidators(c.home, c.Chain, height)
	if chaindb.IsMissing(err) {
		if meta := c.LoadBlockMeta(height); meta != nil && bytes.Equal(meta.Header.ValidatorsHash, c.founders.Hash()) {
			return c.founders, nil
		}
	}
	return set, err
}

// Options are the optional settings of Create.
type Options struct {
	// New permits starting a new archive even in a directory to which this node has archived before.
	New bool
	// Final includes the last block of a stopped node, with the commit that the node saw.
	Final bool
	// Timeout limits how long a running node may show no progress. 0 means a minute.
	Timeout time.Duration
	control.Reporter
}

// Create writes all blocks of the node in home to the archive in dir. It creates the archive if needed, and
// checks and repairs existing files. If the node is running, Create asks the node to do this work. It also fails, after
// saving the blocks, if the node has lost later ones, or if the archive cannot be recorded in the home directory.
func Create(ctx context.Context, home nodehome.Dir, dir string, o Options) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if o.Notify == nil {
		o.Reporter = control.Reporter{Progress: func(string) {}, Notify: func(string) {}}
	}
	if !datadir.HasBlockStore(home) {
		return fmt.Errorf("the node in %s has no blocks yet: start it first", home)
	}
	if err := disk.CheckLinks(dir); err != nil {
		return err
	}
	known := archive.KnownIn(string(home))
	existed, err := archive.Exists(dir)
	if err != nil {
		return disk.Advise(err, dir)
	}
	if !existed && !o.New && known.MayContain(dir) {
		return fmt.Errorf("this node has archived to %s before, but %w", dir, archive.Missing(dir))
	}
	client := control.Client{DataDir: home.DataDir(), Timeout: cmp.Or(o.Timeout, time.Minute), Reporter: o.Reporter}
	request := control.Request{Command: control.Archive, Dir: dir, ExtendOnly: existed, Seen: control.SeenDir(disk.Identify(dir))}
	var lost error // the stopped node's evidence of later blocks
	offline := func() (err error) {
		defer chaindb.OnDatabaseFailure(func(cause error) { err = cause })
		return datadir.InspectBlocks(home, func(chain chaindb.Chain) error {
			if o.Final { // this salvages what a damaged node has left, so markFinal reports lost blocks
				chain.BlockStore = finalBlocks{chain.BlockStore}
			} else {
				lost = datadir.CheckNoLostBlocks(home, home, chain)
			}
			return extend(ctx, home, chain, request, 0, o.Reporter)
		})
	}
	if !o.Final {
		_, err = client.CallOr(ctx, request, offline)
	} else if err = offline(); errors.Is(err, store.ErrLocked) {
		err = fmt.Errorf("%s is in use, so its last block is not final: stop the node first", home)
	}
	if pebbledb.IsCorrupt(err) {
		return fmt.Errorf("%w; %s", err, corruptAdvice)
	}
	if err != nil {
		return err
	}
	last, err := lastBlock(home, dir)
	if err != nil {
		return err
	}
	unrecorded := cmp.Or(datadir.RecordCopy(home, last), known.Add(dir))
	if lost == nil && !o.Final { // a running node recorded any loss when it started
		recorded, err := datadir.ReadLostBlocks(home, last.Network)
		lost = cmp.Or(err, recorded.Check(last.Height+1)) // a block is archived once the next block has its commit
	}
	if lost != nil {
		return fmt.Errorf("the archive ends at block %d, and is incomplete because %w", last.Height, lost)
	}
	if unrecorded != nil {
		return fmt.Errorf("the archive was saved up to block %d, but could not be recorded: %w", last.Height, unrecorded)
	}
	return nil
}

// lastBlock describes the last block of the node's archive in dir.
func lastBlock(home nodehome.Dir, dir string) (datadir.CopiedBlock, error) {
	g, err := datadir.ReadGenesis(home)
	if err != nil {
		return datadir.CopiedBlock{}, err
	}
	a, err := archive.OpenManifest(dir)
	if err != nil || len(a.Ranges) == 0 {
		return datadir.CopiedBlock{}, err
	}
	last := a.Ranges[len(a.Ranges)-1]
	return datadir.CopiedBlock{Network: g.Network.Hash, Height: last.Last, Time: last.Time, Source: "the archive in " + dir}, nil
}

// finalBlocks is a block store whose last block has a commit. It avoids looking up the records of the next block, because the
// search for a missing key reads old tables. Their damage would keep an intact last block out of the archive.
type finalBlocks struct{ sm.BlockStore }

func (s finalBlocks) LoadBlockMeta(height int64) *types.BlockMeta {
	if height > s.Height() {
		return nil
	}
	return s.BlockStore.LoadBlockMeta(height)
}

func (s finalBlocks) LoadBlockCommit(height int64) *types.Commit {
	if height == s.Height() {
		if commit := s.LoadSeenCommit(height); commit != nil {
			return commit
		}
	}
	return chaindb.LoadCommit(s.BlockStore, height)
}

// Handler returns the handler with which a running node serves Create's requests, one at a time.
func Handler(home nodehome.Dir, chain chaindb.Chain, log *slog.Logger) control.Handler {
	var busy sync.Mutex
	return func(ctx context.Context, request control.Request, report control.Reporter) (string, error) {
		if seen := disk.Identity(request.Seen); disk.Identify(seen.Path) != seen {
			return "", fmt.Errorf("the running node writes the archive itself, but does not see the same directory as this command at %s: "+
				"mount the archive's directory at that path in the node's container, allow it in the node's systemd unit, or stop the node first", seen.Path)
		}
		if !busy.TryLock() {
			return "", errors.New("another `tally archive create` is running for this node: wait for it to finish")
		}
		defer busy.Unlock()
		log.Info("writing an archive", "dir", request.Dir)
		return "", extend(ctx, home, chain, request, restFactor, report)
	}
}

// extend archives every block that has a commit. That normally excludes the last block, because a block's commit is
// stored in the next block.
func extend(ctx context.Context, home nodehome.Dir, chain chaindb.Chain, request control.Request, rest time.Duration, report control.Reporter) error {
	last := chain.Height()
	_, final := chain.BlockStore.(finalBlocks)
	if !final {
		last--
	}
	if last < 1 {
		return fmt.Errorf("the node in %s has fewer than two blocks, so none can be archived yet: run the command again once it has two", home)
	}
	w, err := newWriter(ctx, home, chain, request.Dir, rest)
	if err != nil {
		return err
	}
	step := w.Step
	w.Step = func(took time.Duration) error {
		report.Progress(fmt.Sprintf("Checking and extending the archive, which ends at block %d.", w.Last()))
		return step(took)
	}
	w.MayStart, w.Notify = !request.ExtendOnly, report.Notify
	for began := time.Now(); ; {
		_, err = w.ExtendAll(ledger.Height(last))
		if err == nil {
			err = markFinal(home, chain, request.Dir, last, final, report)
		}
		if !errors.Is(err, archive.ErrBusy) || time.Since(began) >= lockWait || !awake.Sleep(ctx, control.PollInterval) {
			return disk.Advise(err, request.Dir)
		}
		report.Progress(fmt.Sprintf("Waiting up to %s for another writer of the archive.", lockWait))
	}
}

// markFinal records whether the chain ended at the last archived block, as far as the node knows.
func markFinal(home nodehome.Dir, chain chaindb.Chain, dir string, last int64, final bool, report control.Reporter) error {
	file := archive.FinalFile(dir, ledger.Height(last))
	if !final {
		return errors.Join(os.RemoveAll(file), atomicfile.SyncDir(dir))
	}
	if lost := datadir.CheckNoLostBlocks(home, home, chain); lost != nil {
		report.Notify(fmt.Sprintf("Warning: the archive does not show that the chain ended at block %d, because %s.", last, lost))
		return os.RemoveAll(file)
	}
	if witnessed, err := datadir.Witnessed(home, last); err != nil || !witnessed {
		report.Notify(fmt.Sprintf("Warning: this node may have been restored or catching up, "+
			"so the archive does not show that the chain ended at block %d.", last))
		return err
	}
	return atomicfile.WriteFile(file, 0o640, nil)
}
