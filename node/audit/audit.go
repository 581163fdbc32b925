// Package audit checks a whole chain again, from its genesis document on, and believes nobody.
//
// A Source hands over the blocks. For each of them, in order,
//
//   - its header must follow from the block before: hash, time, versions, parameters;
//   - the votes for it must be of the validators of its height, each signature included;
//   - its evidence must hold against the validators whom it accuses;
//   - it is executed, on a state of the audit's own, by the code that nodes run;
//   - the results and the root that come out must be those that the next header names, and the
//     validators those that the members' votes lead to;
//   - what the source keeps besides, such as a node's own results, must be the same.
//
// At the end each asset's balances must add up to its supply. What does not hold is a Difference.
// Any other error says why the audit could not go on.
//
// Blocks are read, and their signers recovered, on all cores while earlier ones run.
package audit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/libs/log"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/gofrs/flock"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
)

// Source is where a chain is read from. Blocks may be called while Blocks runs.
type Source interface {
	// Blocks hands over blocks, ascending, until use returns an error, which comes back.
	Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error
	// Compare compares what the source keeps besides the blocks with what a block came to.
	Compare(*Outcome) error
	// Finish looks, after the last block, at what is left.
	Finish(context.Context) error
}

// Difference is what does not hold.
type Difference struct {
	Height  ledger.Height `json:"height"`  // of the first block that it concerns
	Subject string        `json:"subject"` // what of it: see the constants
	Text    string        `json:"text"`
}

func (d *Difference) Error() string {
	return fmt.Sprintf("block %d: %s: %s", d.Height, d.Subject, d.Text)
}

// The subjects of differences.
const (
	Link       = "link"       // the block does not follow the one before it
	Header     = "header"     // something else in its header is wrong
	Votes      = "votes"      // the validators have not voted for it
	Validators = "validators" // others than those that the members' votes lead to
	Evidence   = "evidence"   // it accuses a validator, and does not prove it
	Results    = "results"    // its transactions have other ones
	State      = "state"      // the state after it is another
	Supply     = "supply"     // the balances of an asset have another sum
	Record     = "record"     // a node's own record of the block says something else
)

func differs(height int64, subject, format string, values ...any) error {
	return &Difference{ledger.Height(height), subject, fmt.Sprintf(format, values...)}
}

// Options say what is audited.
type Options struct {
	Source  Source
	Name    string            // of the source, for the report
	Genesis *genesis.Document // of the network, which is believed
	To      ledger.Height     // the last block
	// Start is a proven state to begin with, in place of the genesis.
	Start *Start
	// Dir is where the audit has its state. What is left there by one that was interrupted is
	// gone on with; at the end Dir is removed.
	Dir string
	// Progress is called after each block.
	Progress func(now, last ledger.Height)
	// SaveEvery is how often the work is saved; 0: each half minute.
	SaveEvery time.Duration
}

// Start is a state in the middle of a chain.
type Start struct {
	State   sm.State                             // of CometBFT
	Restore func(dir string) error               // makes the ledger's state, with package store
	Header  func(height int64) *types.LightBlock // a proven one of before; nil: there is none
}

// auditor is an audit at work.
type auditor struct {
	Options
	store    *store.Store
	app      *app.Application
	chain    chain
	punished map[string]int64 // the height of each piece of evidence, by its hash
	report   *Report
	before   Top           // of the report, without the last block
	whole    ledger.Height // up to which everything is checked
	saved    ledger.Height // up to which that is saved
}

// Run audits. With a Difference comes a report too. After any other error the next Run of the same
// goes on where this one was.
func Run(ctx context.Context, o Options) (report *Report, err error) {
	a := &auditor{Options: o, punished: map[string]int64{}}
	a.chain.executor = sm.NewBlockExecutor(nil, log.NewNopLogger(), nil, nil, sm.EmptyEvidencePool{}, nil)
	if a.SaveEvery == 0 {
		a.SaveEvery = 30 * time.Second
	}
	if err := os.MkdirAll(a.Dir, 0o700); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(a.Dir, "lock"))
	if locked, err := lock.TryLock(); err != nil || !locked {
		return nil, errors.Join(fmt.Errorf("%s is in use: another audit of the same is running", a.Dir), err)
	}
	defer lock.Close() // held until the directory is removed
	if err = a.open(); err == nil {
		err = a.run(ctx)
	}
	difference, unsound := errors.AsType[*Difference](err)
	if err != nil && !unsound {
		err = errors.Join(err, a.save())
	}
	if err := a.close(); err != nil {
		return nil, err
	}
	if unsound {
		a.report.Difference, err = difference, difference
		if difference.Height == a.report.Last {
			a.report.Top = a.before
		}
	}
	if err == nil || unsound {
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

// run audits the blocks that are left.
func (a *auditor) run(ctx context.Context) error {
	saved, began, worked := time.Now(), time.Now(), a.report.Seconds
	err := a.ahead(ctx, func(b *readBlock) error {
		if err := a.take(ctx, b); err != nil {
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
		err = a.report.sum(a.store.Latest())
	}
	if err == nil {
		err = a.Source.Finish(ctx)
	}
	return err
}

// take audits one block.
func (a *auditor) take(ctx context.Context, b *readBlock) error {
	if err := a.chain.check(b); err != nil {
		return err
	}
	if err := a.checkEvidence(ctx, b); err != nil {
		return err
	}
	response, err := a.app.ReplayBlock(b.Block.Block)
	if err != nil {
		return fmt.Errorf("run block %d: %w", b.Height, advised(err))
	}
	if err := a.chain.follow(b, response); err != nil {
		return err
	}
	done, _ := a.app.Executed(ledger.Height(b.Height))
	a.before = a.report.Top
	a.report.add(b, &done)
	if err := a.Source.Compare(&Outcome{ledger.Height(b.Height), response, a.chain.state, a.store}); err != nil {
		return err
	}
	a.whole = ledger.Height(b.Height)
	return nil
}

// open opens the state of an audit that was interrupted, or begins.
func (a *auditor) open() error {
	saved, err := a.resume()
	if err != nil {
		return err
	}
	if !saved {
		if err := a.forget(); err != nil {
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
	a.app, err = app.New(a.store, app.Options{Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), SignerCacheBytes: 64 << 20})
	if err != nil {
		return advised(err)
	}
	if saved {
		return a.save() // the copy is used up
	}
	a.report = newReport(&a.Options)
	if a.Start != nil {
		a.chain.state = a.Start.State
		return nil
	}
	root, err := a.app.InitGenesis(a.Genesis.Doc)
	if err != nil {
		return err
	}
	return a.chain.begin(a.Genesis, root)
}

// advised says of rules that this program does not know what an auditor can do, who has no node to
// upgrade.
func advised(err error) error {
	unknown, is := errors.AsType[*app.OutdatedError](err)
	if !is {
		return err
	}
	return fmt.Errorf("block %d follows protocol version %d, which this program does not know: audit with the release that the validators run, or only the blocks before",
		unknown.Needs.Height, unknown.Needs.Version)
}

// missing reports whether err says that there is no file.
func missing(err error) bool { return errors.Is(err, fs.ErrNotExist) }
