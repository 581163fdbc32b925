//go:build long

package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// caught returns evidence that a validator voted twice at a height.
func (m *maker) caught(height int64) *types.DuplicateVoteEvidence {
	m.t.Helper()
	set, err := m.LoadValidators(height)
	if err != nil {
		m.t.Fatal(err)
	}
	who := set.Validators[1]
	e, err := types.NewMockDuplicateVoteEvidenceWithValidator(height, m.LoadBlockMeta(height).Header.Time, m.keys[string(who.Address)], m.state.ChainID)
	if err != nil {
		m.t.Fatal(err)
	}
	e.ValidatorPower, e.TotalVotingPower = who.VotingPower, set.TotalVotingPower()
	return e
}

// The audit detects an invalid block at the right height, even if all validators signed it.
func TestSignedButInvalidBlocksAreDetected(t *testing.T) {
	t.Parallel()
	hash := make([]byte, 32)
	for _, c := range []struct {
		name, subject string
		height        ledger.Height // the height at which the audit must report a mismatch
		change        func(*maker)
	}{
		{"nothing", "", 0, func(*maker) {}},
		{"a proof against a validator", "", 0, func(m *maker) { m.evidence = []types.Evidence{m.caught(5)} }},
		{"root", State, 6, func(m *maker) { m.lie = func(b *types.Block) { b.AppHash = hash } }},
		{"results", Results, 6, func(m *maker) { m.lie = func(b *types.Block) { b.LastResultsHash = hash } }},
		{"next validators", Validators, 7, func(m *maker) { m.lie = func(b *types.Block) { b.NextValidatorsHash = hash } }},
		{"block before", Link, 7, func(m *maker) { m.lie = func(b *types.Block) { b.LastBlockID.Hash = hash } }},
		{"time", Header, 7, func(m *maker) { m.lie = func(b *types.Block) { b.Time = b.Time.Add(time.Millisecond) } }},
		{"proposer", Header, 7, func(m *maker) { m.lie = func(b *types.Block) { b.ProposerAddress = hash[:20] } }},
		{"protocol", Header, 7, func(m *maker) { m.lie = func(b *types.Block) { b.Version.App++ } }},
		{"parameters", Header, 7, func(m *maker) { m.lie = func(b *types.Block) { b.ConsensusHash = hash } }},
		{"a proof with a wrong signature", Evidence, 7, func(m *maker) {
			e := m.caught(5)
			e.VoteB.Signature[3] ^= 1
			m.evidence = []types.Evidence{e}
		}},
		{"a proof with another power", Evidence, 7, func(m *maker) {
			e := m.caught(5)
			e.ValidatorPower++
			m.evidence = []types.Evidence{e}
		}},
		{"a proof with another time", Evidence, 7, func(m *maker) {
			e := m.caught(5)
			e.Timestamp = e.Timestamp.Add(1)
			m.evidence = []types.Evidence{e}
		}},
		{"a proof again", Evidence, 7, func(m *maker) {
			e := m.caught(5)
			m.evidence = []types.Evidence{e, e}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMaker(t)
			for h := range 12 {
				if h == 6 {
					c.change(m)
				}
				m.block(m.transfers(3)...)
			}
			report, err := m.audit(t.Context(), m.archive())
			found(t, report, err, c.subject, c.height)
			if c.subject == "" && (report.Last != 11 || report.Transactions != 33 || report.Signatures != 33 || report.Votes != 44) {
				t.Errorf("%+v", report)
			}
		})
	}
}

// found checks that the audit failed with a Difference error for the given subject and height. If subject is empty, it
// checks that the audit found no mismatch.
func found(t *testing.T, report *Report, err error, subject string, height ledger.Height) {
	t.Helper()
	if subject == "" {
		if err != nil || report.Difference != nil {
			t.Fatalf("%v in %+v", err, report)
		}
		return
	}
	d, is := errors.AsType[*Difference](err)
	if !is || d.Subject != subject || d.Height != height || report.Difference != d || report.Last != height-1 {
		t.Errorf("%v in %+v, want %s of block %d", err, report, subject, height)
	}
}

// changed wraps a block source and alters one block.
type changed struct {
	Archives
	height int64
	change func(*archive.Block)
}

func (s changed) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	return s.Archives.Blocks(ctx, from, to, func(b *archive.Block) error {
		if b.Height == s.height {
			s.change(b)
		}
		return use(b)
	})
}

// The audit detects data that the validators did not sign.
func TestForgedBlocksAreDetected(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for range 12 {
		m.block(m.transfers(3)...)
	}
	a := m.archive()
	for name, c := range map[string]struct {
		subject string
		change  func(*archive.Block)
	}{
		"signature":   {Votes, func(b *archive.Block) { b.Commit.Signatures[2].Signature[5] ^= 1 }},
		"votes":       {Votes, func(b *archive.Block) { b.Commit.Signatures = b.Commit.Signatures[:3] }},
		"no votes":    {Votes, func(b *archive.Block) { b.Commit = nil }},
		"transaction": {Votes, func(b *archive.Block) { b.Txs[1], b.DataHash = b.Txs[0], nil }},
		"validators": {Validators, func(b *archive.Block) {
			b.Validators = b.Validators.Copy()
			b.Validators.Validators[0].VotingPower++
		}},
	} {
		o := m.options(a)
		o.Source = changed{Archives{a}, 7, c.change}
		report, err := Run(t.Context(), o)
		t.Log(name, err)
		found(t, report, err, c.subject, 7)
	}
}

// The commit for block 6 is stored twice: with block 6, and as block 7's LastCommit. Only the second copy is corrupted
// here, so the audit must verify both.
func TestTheAuditDetectsAnInvalidSignatureInABlocksLastCommit(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for range 6 {
		m.block()
	}
	good := m.commit
	m.lie = func(b *types.Block) {
		b.LastCommit = &types.Commit{Height: good.Height, Round: good.Round, BlockID: good.BlockID, Signatures: slices.Clone(good.Signatures)}
		signature := &b.LastCommit.Signatures[2].Signature
		*signature = bytes.Clone(*signature)
		(*signature)[5] ^= 1
		b.LastCommitHash = b.LastCommit.Hash()
	}
	m.block()
	m.block()
	a := m.archive()
	o := m.options(a)
	o.Source = changed{Archives{a}, 6, func(b *archive.Block) { b.Commit = good }}
	report, err := Run(t.Context(), o)
	found(t, report, err, Votes, 7)
}

// rereads is a block source whose blocks change or become unreadable when they are read a second time.
type rereads struct {
	Archives
	again func(*archive.Block) error
	top   *atomic.Int64 // the last block that was read
}

func (s rereads) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	return s.Archives.Blocks(ctx, from, to, func(b *archive.Block) error {
		if b.Height > s.top.Load() {
			s.top.Store(b.Height)
		} else if err := s.again(b); err != nil {
			return err
		}
		return use(b)
	})
}

// To verify double-signing evidence, the audit rereads earlier blocks. It must detect blocks that have changed since the
// first read. An I/O error must not be reported as an invalid chain.
func TestTheAuditDetectsBlocksThatChangeWhenRereadToVerifyEvidence(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for h := range 12 {
		if h == 8 {
			m.evidence = []types.Evidence{m.caught(5)}
		}
		m.block()
	}
	a, gone := m.archive(), errors.New("the disk is gone")
	audit := func(again func(*archive.Block) error) (*Report, error) {
		o := m.options(a)
		o.Source = rereads{Archives{a}, again, new(atomic.Int64)}
		return Run(t.Context(), o)
	}
	report, err := audit(func(*archive.Block) error { return nil })
	found(t, report, err, "", 0)
	for height := int64(5); height <= 8; height++ {
		_, err = audit(func(b *archive.Block) error {
			if b.Height == height {
				b.Block = &types.Block{Header: b.Header, LastCommit: b.LastCommit} // copy the block to drop its cached hash
				b.Validators = types.NewValidatorSet(b.Validators.Validators[:3])
				b.ValidatorsHash = b.Validators.Hash()
			}
			return nil
		})
		if d, is := errors.AsType[*Difference](err); !is || d.Subject != Link {
			t.Errorf("another block %d: %v", height, err)
		}
	}
	_, err = audit(func(b *archive.Block) error {
		if b.Height == 6 { // clearing ValidatorsHash makes the header's Hash method return nil
			b.Block = &types.Block{Header: b.Header, LastCommit: b.LastCommit}
			b.ValidatorsHash = nil
		}
		return nil
	})
	if d, is := errors.AsType[*Difference](err); !is || d.Subject != Link {
		t.Errorf("a block without a hash: %v", err)
	}
	_, err = audit(func(*archive.Block) error { return gone })
	if _, is := errors.AsType[*Difference](err); is || !errors.Is(err, gone) {
		t.Errorf("a block that cannot be read again: %v", err)
	}
}

// since is a block source that lacks the blocks below `first`.
type since struct {
	Archives
	first ledger.Height
}

func (s since) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	if from < s.first {
		return fmt.Errorf("there is no block %d", from)
	}
	return s.Archives.Blocks(ctx, from, to, use)
}

// An audit that starts from a snapshot can meet evidence of double-signing before the snapshot's height. It verifies the
// evidence if the snapshot includes that height's header, and otherwise counts it as unverified.
func TestEvidenceFromBeforeASnapshotIsVerifiedOnlyIfTheHeaderIsAvailable(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for range 6 {
		m.block(m.transfers(3)...)
	}
	starts := map[bool]*Start{}
	for _, proven := range []bool{true, false} {
		saved := filepath.Join(t.TempDir(), "saved")
		if err := m.ledger.Checkpoint(saved); err != nil {
			t.Fatal(err)
		}
		starts[proven] = &Start{
			State:   m.state.Copy(),
			Restore: func(dir string) error { return os.Rename(saved, dir) },
			Header: func(height int64) *types.LightBlock {
				if !proven {
					return nil
				}
				set, err := m.LoadValidators(height)
				if err != nil {
					t.Error(err)
				}
				return &types.LightBlock{
					SignedHeader: &types.SignedHeader{
						Header: &m.LoadBlockMeta(height).Header,
						Commit: m.LoadBlockCommit(height),
					},
					ValidatorSet: set,
				}
			},
		}
	}
	m.evidence = []types.Evidence{m.caught(5)}
	for range 6 {
		m.block(m.transfers(3)...)
	}
	a := m.archive()
	for proven, start := range starts {
		o := m.options(a)
		o.Start, o.Source = start, since{Archives{a}, 7}
		start.FirstBlock = 7
		report, err := Run(t.Context(), o)
		found(t, report, err, "", 0)
		if (report.Evidence == 1) != proven || report.Evidence+report.UnverifiedEvidence != 1 {
			t.Errorf("with the header: %t; %d pieces of evidence are verified, and %d are not", proven, report.Evidence, report.UnverifiedEvidence)
		}
	}
}

func TestTheAuditChecksEveryCopyOfABlockInOverlappingArchives(t *testing.T) {
	t.Parallel()
	archived := func(last int) *archive.Archive {
		m := newMaker(t)
		for h := range 25 {
			m.block(m.transfers(1 + h/last)...)
		}
		return m.archive()
	}
	one := archived(25)
	same := archived(25)
	other := archived(16) // differs from the other two archives from block 17 on
	m := newMaker(t)
	report, err := m.audit(t.Context(), one, same)
	found(t, report, err, "", 0)
	if _, err = m.audit(t.Context(), one, other); err == nil ||
		!strings.Contains(err.Error(), "block 17: record: the block differs between "+other.Dir+" and "+one.Dir) {
		t.Errorf("with an archive of other blocks: %v", err)
	}
	file := same.File(same.Ranges[1])
	if err := os.Truncate(file, 300); err != nil {
		t.Fatal(err)
	}
	if _, err = m.audit(t.Context(), one, same); err == nil || !strings.Contains(err.Error(), file+" is truncated") {
		t.Errorf("with a damaged archive: %v", err)
	}
}

func TestInterruptedAuditResumesWithTheSameReport(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for h := range 30 {
		if h == 8 {
			m.evidence = []types.Evidence{m.caught(5)}
		}
		m.block(m.transfers(3)...)
	}
	o := m.options(m.archive())
	want, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	interruptAt(t, o, 14)
	first := ledger.Height(0)
	o.Progress = func(now, _ ledger.Height) {
		if first == 0 {
			first = now
		}
	}
	report, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if first != 15 {
		t.Errorf("it went on with block %d", first)
	}
	report.Seconds = want.Seconds
	if !reflect.DeepEqual(report, want) {
		t.Errorf("%+v, want %+v", report, want)
	}
	if _, err := os.Stat(o.Dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the audit has left %s: %v", o.Dir, err)
	}
}

// interruptAt runs an audit, and cancels it at the given height.
func interruptAt(t *testing.T, o Options, height ledger.Height) {
	t.Helper()
	ctx, interrupt := context.WithCancel(t.Context())
	o.Progress = func(now, _ ledger.Height) {
		if now == height {
			interrupt()
		}
	}
	if _, err := Run(ctx, o); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

func TestTheAuditLosesNoProgressIfKilledWhileResuming(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for range 30 {
		m.block(m.transfers(3)...)
	}
	o := m.options(m.archive())
	interruptAt(t, o, 14)
	for range 2 {
		killed := &auditor{Options: o}
		if saved, err := killed.resume(); err != nil || !saved {
			t.Fatal(saved, err)
		}
	}
	first := o.To
	o.Progress = func(now, _ ledger.Height) { first = min(first, now) }
	if report, err := Run(t.Context(), o); err != nil || report.Last != o.To || first != 15 {
		t.Errorf("it went on with block %d: %+v, %v", first, report, err)
	}
}

// A truncated file must not cause a Difference error, because that error means that the chain itself is invalid.
func TestTheAuditErrorNamesTheTruncatedArchiveFile(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for range 25 {
		m.block(m.transfers(3)...)
	}
	a := m.archive()
	file := a.File(a.Ranges[1])
	if err := os.Truncate(file, 300); err != nil {
		t.Fatal(err)
	}
	report, err := m.audit(t.Context(), a)
	if _, is := errors.AsType[*Difference](err); is || err == nil || !strings.Contains(err.Error(), file+" is truncated") || report.Last != 10 {
		t.Errorf("%v after %+v", err, report)
	}
}

// The error must tell an auditor which release to use, and omit the instructions for restarting a node.
func TestUnsupportedProtocolStopsTheAudit(t *testing.T) {
	t.Parallel()
	err := withUpgradeAdvice(fmt.Errorf("run it: %w", &app.OutdatedError{Needs: ledger.Upgrade{Version: 3, Height: 50, Name: "v3"}}))
	if text := err.Error(); !strings.HasPrefix(text, "block 50 uses protocol version 3") ||
		!strings.Contains(text, "use the release") || strings.Contains(text, "start it") {
		t.Error(text)
	}
}

// All evidence in a block is verified in one pass over the earlier blocks.
func TestVerifyingEvidenceRereadsEachEarlierBlockOnlyOnce(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for h := range 12 {
		if h == 8 {
			m.evidence = []types.Evidence{m.caught(5), m.caught(3), m.caught(8), m.caught(4)}
		}
		m.block()
	}
	a, reads := m.archive(), 0
	o := m.options(a)
	o.Source = rereads{Archives{a}, func(*archive.Block) error { reads++; return nil }, new(atomic.Int64)}
	report, err := Run(t.Context(), o)
	found(t, report, err, "", 0)
	if reads != 6 || report.Evidence != 4 {
		t.Errorf("reread %d blocks for %d pieces of evidence, want blocks 3 to 8 once for 4", reads, report.Evidence)
	}
}
