// Package audit verifies a chain from its genesis document, without trusting its source.
//
// A Source supplies the blocks. For each block, in order:
//
//   - its header must be consistent with the previous block: hash, time, versions, parameters;
//   - its commit must come from that height's validators, and every signature must be valid;
//   - its evidence must prove the misbehaviour that it alleges;
//   - it is executed by the node's own code, on the audit's separate state;
//   - the computed results and state root must match the next header, and the validators
//     must match the outcome of the members' votes;
//   - any other data that the source stores, such as a node's results, must match.
//
// Finally, each asset's balances must add up to its supply. A failed check is reported as a
// Difference. Any other error means that the audit could not continue. A block with an archive.Flaw is
// reported as a FaultyBlock, and the audit continues.
//
// While earlier blocks execute, the audit reads later blocks and recovers their signers on all cores.
package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/libs/log"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/gofrs/flock"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// Source supplies a chain's blocks. It must support concurrent and nested calls to Blocks.
type Source interface {
	// Blocks calls `use` for each block in ascending order, and returns the first error from `use`.
	Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error
	// Compare checks the source's other stored data against a block's computed outcome.
	Compare(*Outcome) error
	// Finish performs the remaining checks after the last block.
	Finish(context.Context) error
}

// Difference is a failed check.
type Difference struct {
	Height  ledger.Height `json:"height"`  // the first affected block
	Subject string        `json:"subject"` // one of the constants below
	Text    string        `json:"text"`
}

func (d *Difference) Error() string {
	return fmt.Sprintf("block %d: %s: %s", d.Height, d.Subject, d.Text)
}

// These are the values of Difference.Subject, which says what kind of check failed.
const (
	Link       = "link"       // the block does not link to the previous block
	Header     = "header"     // another header field is invalid
	Votes      = "votes"      // the commit is invalid
	Validators = "validators" // the validator set does not match the members' votes
	Evidence   = "evidence"   // the block contains invalid evidence
	Results    = "results"    // the transaction results differ
	State      = "state"      // the state after the block differs
	Supply     = "supply"     // an asset's balances do not add up to its supply
	Record     = "record"     // the source's stored data about the block differs
)

func differs(height int64, subject, format string, values ...any) error {
	return &Difference{ledger.Height(height), subject, fmt.Sprintf(format, values...)}
}

// Options configure an audit.
type Options struct {
	Source  Source
	Name    string            // of the source, for the report
	Genesis *genesis.Document // trusted
	To      ledger.Height     // the last block
	// Start, if not nil, is a verified state to start from instead of the genesis.
	Start *Start
	// Dir is the work directory. It lets an interrupted audit resume, and is removed when the audit finishes.
	Dir string
	// Progress is called after each block.
	Progress func(now, last ledger.Height)
	// Finished, if set, is called with the states after the last block, once all checks have passed.
	Finished func(sm.State, ledger.Reader)
	// SaveEvery is the interval between checkpoints; 0 means 30 seconds.
	SaveEvery time.Duration
}

// Start is a state in the middle of a chain.
type Start struct {
	State   sm.State                             // of CometBFT
	Restore func(dir string) error               // creates the ledger store in dir
	Header  func(height int64) *types.LightBlock // returns a verified earlier header, or nil
	// FirstBlock is the height of the source's oldest block.
	FirstBlock ledger.Height
}

// auditor holds the state of a running audit.
type auditor struct {
	Options
	store    *store.Store
	app      *app.Application
	chain    chain
	punished map[string]int64 // height of the block that included each piece of evidence, by hash
	report   *Report
	before   Top           // the report's Top before the last block
	verified ledger.Height // the last fully verified height
	saved    ledger.Height // the last saved height
}

// Run performs an audit. If it finds a Difference, it returns a report together with that error. After any other
// error, calling Run again with the same options resumes the audit.
func Run(ctx context.Context, o Options) (report *Report, err error) {
	a := &auditor{Options: o, punished: map[string]int64{}}
	a.chain.executor = sm.NewBlockExecutor(nil, log.NewNopLogger(), nil, nil, sm.EmptyEvidencePool{}, nil)
	a.SaveEvery = cmp.Or(a.SaveEvery, 30*time.Second)
	if err := atomicfile.MkdirAll(a.Dir, 0o700); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(a.Dir, "lock"))
	if locked, err := lock.TryLock(); err != nil || !locked {
		return nil, errors.Join(fmt.Errorf("%s is in use: another audit of this source is running", a.Dir), err)
	}
	defer lock.Close() // held until the directory is removed
	if err = a.open(); err == nil {
		err = a.run(ctx)
	}
	difference, failed := errors.AsType[*Difference](err)
	if err != nil && !failed {
		err = errors.Join(err, a.save())
	}
	if err := a.close(); err != nil {
		return nil, err
	}
	if failed {
		a.report.Difference, err = difference, difference
		if difference.Height == a.report.Last {
			a.report.Top = a.before
		}
	}
	if err == nil || failed {
		err = errors.Join(err, a.removeDir(lock.Path()))
	}
	return a.report, err
}

func (a *auditor) close() error {
	if a.app != nil {
		a.app.Close()
	}
	if a.store != nil {
		return a.store.Close()
	}
	return nil
}

// run audits the remaining blocks.
func (a *auditor) run(ctx context.Context) error {
	saved := time.Now()
	began := time.Now()
	worked := a.report.Seconds
	err := a.pipeline(ctx, func(b *readBlock) error {
		if err := a.verify(ctx, b); err != nil {
			return err
		}
		a.report.Seconds = worked + time.Since(began).Seconds()
		a.Progress(ledger.Height(b.Height), a.To)
		if time.Since(saved) < a.SaveEvery {
			return nil
		}
		saved = time.Now()
		return a.save()
	})
	if err == nil {
		err = a.report.checkSupplies(a.store.Latest())
	}
	if err == nil {
		err = a.Source.Finish(ctx)
	}
	if err == nil && a.Finished != nil {
		a.Finished(a.chain.state, a.store.Latest())
	}
	return err
}

// verify audits one block.
func (a *auditor) verify(ctx context.Context, b *readBlock) error {
	if err := a.chain.check(b); err != nil {
		return err
	}
	if err := a.checkCorrected(ctx, b); err != nil {
		return err
	}
	if err := a.checkEvidence(ctx, b); err != nil {
		return err
	}
	response, err := a.app.ReplayBlock(b.Block.Block)
	if err != nil {
		return fmt.Errorf("replay block %d: %w", b.Height, withUpgradeAdvice(err))
	}
	if err := a.reportFlaw(b); err != nil {
		return err
	}
	if err := a.chain.advance(b, response); err != nil {
		return err
	}
	done, _ := a.app.Executed(ledger.Height(b.Height))
	a.before = a.report.Top
	a.report.add(b, &done)
	if err := a.Source.Compare(&Outcome{ledger.Height(b.Height), response, a.chain.state, a.store}); err != nil {
		return err
	}
	a.verified = ledger.Height(b.Height)
	return nil
}

// open resumes an interrupted audit, or starts a new one.
func (a *auditor) open() error {
	saved, err := a.resume()
	if err != nil {
		return err
	}
	if !saved {
		if err := a.removeSaved(); err != nil {
			return err
		}
		if a.Start != nil {
			if err := a.Start.Restore(a.ledgerDir()); err != nil {
				return err
			}
		}
	}
	if a.store, err = store.Open(a.ledgerDir(), store.Options{ProvableHeights: 1, ProvablePeriod: time.Nanosecond}); err != nil {
		return err
	}
	a.store.DeferSyncs(nil) // an audit resumes only from a checkpoint, which is synced
	a.app, err = app.New(a.store, app.Options{
		Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), SignerCacheBytes: 64 << 20, SuccessorState: a.Genesis.InitialState,
	})
	if err != nil {
		return withUpgradeAdvice(err)
	}
	if saved {
		return a.save() // resuming consumed the checkpoint
	}
	a.report = newReport(&a.Options)
	if a.Start != nil {
		a.chain.state = a.Start.State
		return nil
	}
	root, err := a.app.InitGenesis(a.Genesis.Doc, a.Genesis.Founders())
	if err != nil {
		return err
	}
	if a.report.Opening, err = openingOf(a.Genesis); err != nil {
		return err
	}
	return a.chain.begin(a.Genesis, root)
}

// withUpgradeAdvice rewords an unsupported protocol error for the person who runs the audit, who has no node to
// upgrade.
func withUpgradeAdvice(err error) error {
	unknown, is := errors.AsType[*app.OutdatedError](err)
	if !is {
		return err
	}
	return fmt.Errorf("block %d uses protocol version %d, which this release does not support: "+
		"use the release that the validators run, or audit only earlier blocks",
		unknown.Needs.Height, unknown.Needs.Version)
}
