// Package successor turns the last committed state of a halted network into the genesis of a new network.
//
// Export surveys the survivors' stopped nodes and archives, and takes the highest block that any of them has. No
// validator has signed the state root after that block, so Export computes it by auditing the chain from the newest
// snapshot, whose root is signed, or from genesis. It then writes the state and a genesis document that records the
// root. The rules by which that state becomes the successor's initial state are in ledger.Genesis.BuildFrom.
//
// The package never changes its sources, and no node depends on it.
package successor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	sm "github.com/cometbft/cometbft/state"
	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// The files that Export writes, in addition to genesis.StateFileName and the lists of customers.
const (
	GenesisName = "genesis.json"
	ReportName  = "report.json"
)

// Options select the predecessor's data.
type Options struct {
	Sources   []string                      // home directories of stopped nodes, and archives
	Snapshots []string                      // snapshot files or directories, for sources that lack the first blocks
	Progress  func(now, last ledger.Height) // called after each re-executed block

	LastBlock      ledger.Height    // the height at which the members know the chain to end; required
	AbandonBlocks  bool             // consent to omit committed blocks that no source has
	AbandonMembers []crypto.Address // for Export: consent to remove these members, whose admin keys were being recovered
	StrandDeposits bool             // consent to remove members whose deposit assets then never convert again
}

// Export creates the directory `output` with the successor's genesis and a report. The directory must not exist. It
// appears only when it is complete: until then, the files are in a working directory next to it.
func Export(ctx context.Context, o Options, terms genesis.Succession, output string) (report *Report, err error) {
	if output, err = filepath.Abs(output); err != nil {
		return nil, err
	}
	old, err := survey(ctx, o.Sources)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(terms.Check(old.genesis), old.checkOutput(output), old.checkEnd(o.LastBlock), old.checkKeysRetired()); err != nil {
		return nil, err
	}
	err = inWorkDir(output+".partial", func(work string) error {
		if report, err = old.export(ctx, o, terms, work); err != nil {
			return err
		}
		if err := report.checkAbandoned(o.AbandonMembers); err != nil {
			return err
		}
		if err := report.checkDeposits(o.StrandDeposits); err != nil {
			return err
		}
		return atomicfile.Rename(filepath.Join(work, stagedName), output)
	})
	return report, disk.Advise(err, filepath.Dir(output))
}

// Verify repeats the export that produced a successor's genesis document, and fails unless the result is identical.
// It uses a temporary directory.
func Verify(ctx context.Context, o Options, g *genesis.Document) (report *Report, err error) {
	p := g.Ledger.Predecessor
	if p == nil {
		return nil, fmt.Errorf("network %q is not a successor, so it has no predecessor to compare it with", g.Doc.ChainID)
	}
	old, err := survey(ctx, o.Sources)
	if err != nil {
		return nil, err
	}
	switch last := uint64(old.highest().Height); {
	case old.genesis.Hash != p.GenesisHash:
		return nil, fmt.Errorf("the given data belongs to network %q (genesis hash %x), but the predecessor is %q (%x)",
			old.genesis.Doc.ChainID, old.genesis.Hash, p.NetworkID, p.GenesisHash[:])
	case last < p.Height:
		return nil, fmt.Errorf("the given data ends at block %d, but the successor continues from block %d: "+
			"use a copy that has that block; an archive has it only after `tally archive create --final`",
			last, p.Height)
	case uint64(o.LastBlock) > p.Height:
		return nil, fmt.Errorf("%w: it continues from block %d, but --last-block is %d", ErrDiffers, p.Height, o.LastBlock)
	case last > p.Height:
		return nil, fmt.Errorf("%w: it continues from block %d, but %s has blocks up to %d", ErrDiffers, p.Height, old.highest().Path, last)
	}
	work, err := os.MkdirTemp("", "tally-successor-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	terms := genesis.Succession{NetworkID: g.Network.ID, ChainID: g.Network.ChainID, Time: g.Doc.GenesisTime, Cards: g.Cards}
	if report, err = old.export(ctx, o, terms, work); err != nil {
		return nil, disk.Advise(err, work)
	}
	if want := report.Predecessor; report.Hash != fmt.Sprintf("%x", g.Hash) {
		return nil, fmt.Errorf("%w: the old chain's block %d has the hash %s and the state root %s, which give a document with the hash %s",
			ErrDiffers, want.Height, want.BlockHash, want.StateRoot, report.Hash)
	}
	// These are checked last, because a difference is the more definite result.
	return report, cmp.Or(old.checkEnd(o.LastBlock), report.checkDeposits(o.StrandDeposits))
}

// ErrDiffers means that a genesis document is not the result of exporting the given chain.
var ErrDiffers = errors.New("the genesis document does not match the old chain")

// The entries of a working directory.
const (
	stagedName    = "output"
	auditName     = "audit"
	snapshotsName = "snapshots"
	lockName      = "lock"
)

// inWorkDir calls `use` with a locked directory, and then removes the directory. It first removes what an
// interrupted export left there, and nothing else.
func inWorkDir(dir string, use func(dir string) error) error {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	lock := flock.New(filepath.Join(dir, lockName))
	if locked, err := lock.TryLock(); err != nil || !locked {
		return errors.Join(fmt.Errorf("%s is in use: another export to the same directory is running", dir), err)
	}
	defer lock.Close()
	clean := func() error {
		return errors.Join(os.RemoveAll(filepath.Join(dir, stagedName)), os.RemoveAll(filepath.Join(dir, auditName)),
			os.RemoveAll(filepath.Join(dir, snapshotsName)))
	}
	err := clean()
	if err == nil {
		err = use(dir)
	}
	if clean() == nil && os.Remove(lock.Path()) == nil {
		_ = os.Remove(dir) // fails only if the directory contains someone else's files
	}
	return err
}

// export re-executes the predecessor's last blocks, and writes all output into a subdirectory of `work`.
func (p *predecessor) export(ctx context.Context, o Options, terms genesis.Succession, work string) (*Report, error) {
	if err := p.checkSpace(work); err != nil {
		return nil, err
	}
	dir := filepath.Join(work, stagedName)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	var report *Report
	err := p.audit(ctx, o, work, func(last sm.State, state ledger.Reader) error {
		later, err := laterBlocks(p.sources, last)
		if err != nil {
			return err
		}
		committed := lastCommitted(p.sources, later)
		if committed > p.highest().Height && !o.AbandonBlocks {
			return fmt.Errorf("the sources end at block %d, but their votes or other stores show that block %d was committed: "+
				"add a copy that has it, or run the survivors' old nodes together "+
				"until they have it and repeat all of step 1 of docs/recover/successor.md; if it is lost everywhere, "+
				"--abandon-blocks voids the payments after block %[1]d", last.LastBlockHeight, committed)
		}
		block := genesis.LastBlock{
			Height: ledger.Height(last.LastBlockHeight),
			Hash:   crypto.Hash(last.LastBlockID.Hash),
			Time:   ledger.UnixTime(last.LastBlockTime.Unix()),
			Root:   crypto.Hash(last.AppHash),
		}
		g, err := writeGenesis(dir, terms, p.genesis, block, state)
		if err != nil {
			return err
		}
		if report, err = newReport(g, state); err != nil {
			return err
		}
		report.Sources = p.sources
		report.LaterBlocks = later
		report.LastCommitted = committed
		return nil
	})
	if err != nil {
		return nil, err
	}
	// The files are read back as a node reads them, which also checks the cards against the state.
	if report.Report, err = genesis.Describe(filepath.Join(dir, GenesisName)); err != nil {
		return nil, err
	}
	return report, report.write(dir)
}

// writeGenesis writes the state file and the genesis document.
func writeGenesis(dir string, terms genesis.Succession, old *genesis.Document, last genesis.LastBlock, state ledger.Reader) (*genesis.Document, error) {
	hash := sha256.New()
	err := atomicfile.Write(filepath.Join(dir, genesis.StateFileName), 0o644, func(w io.Writer) error {
		return genesis.WriteState(io.MultiWriter(w, hash), state)
	})
	if err != nil {
		return nil, err
	}
	text, err := terms.Document(old, last, state, crypto.Hash(hash.Sum(nil)))
	if err != nil {
		return nil, err
	}
	if err := atomicfile.WriteFile(filepath.Join(dir, GenesisName), 0o644, text); err != nil {
		return nil, err
	}
	return genesis.Parse(text)
}
