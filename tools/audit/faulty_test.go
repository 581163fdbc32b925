//go:build long

package audit

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

type faults = map[int64]chaintest.Fault

func wrongRound(c *types.Commit) { c.Round += 7 }

// faultyChain builds a chain of 14 blocks with the given faults. Each validator belongs to a member. When the chain is
// archived, blocks 1 to 10 are in one file, and 11 to 13 in another.
func faultyChain(t *testing.T, f faults) *maker {
	m := newMaker(t, func(spec *genesis.Spec) {
		for i, v := range spec.Validators {
			name := fmt.Sprint("member ", i)
			admin := ledgertest.Address(name)
			spec.Ledger.Accounts = append(spec.Ledger.Accounts, ledger.GenesisAccount{Address: admin, Member: admin})
			spec.Ledger.Members = append(spec.Ledger.Members, ledger.GenesisMember{
				Admin: admin, Name: name, Roles: []string{"validator"}, ConsensusKey: ledger.ConsensusKey(v.ConsensusKey),
				Power: uint64(v.Power), NodeIDs: []ledger.NodeID{ledgertest.NodeID(name)},
			})
		}
	})
	m.faults = f
	for range 14 {
		m.block(m.transfers(1)...)
	}
	return m
}

// home returns an audit source that reads the test chain's databases, as for a node's home directory.
func (m *maker) home() *Home {
	dir := filepath.Join(m.t.TempDir(), "ledger")
	if err := m.ledger.Checkpoint(dir); err != nil {
		m.t.Fatal(err)
	}
	stored, err := store.OpenCopy(dir)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = stored.Close() })
	return &Home{Chain: m.BlockStore, Validators: m.LoadValidators, StateDB: m.states, State: m.state, Ledger: stored}
}

// The audit names each faulty block and its proposer, and verifies the rest of the chain.
func TestFaultyBlocksAreReported(t *testing.T) {
	t.Parallel()
	type want struct {
		height int64
		flaw   archive.Flaw
	}
	const encoding, lastCommit = archive.NonCanonical, archive.WrongLastCommit
	const either = "either" // lastCommit in the signed bytes, and encoding without them
	for name, c := range map[string]struct {
		faults faults
		want   []want
	}{
		"honest later round":   {faults{7: {Round: 2}}, nil},
		"padded":               {faults{7: {Padded: true}}, []want{{7, encoding}}},
		"padded first, last":   {faults{1: {Padded: true}, 13: {Padded: true}}, []want{{1, encoding}, {13, encoding}}},
		"padded in round 1":    {faults{7: {Round: 1, Padded: true}}, []want{{7, encoding}}},
		"round":                {faults{7: {Round: 1, LastCommit: wrongRound}}, []want{{7, lastCommit}}},
		"round, in round 2":    {faults{6: {Round: 3}, 7: {Round: 2, LastCommit: wrongRound}}, []want{{7, lastCommit}}},
		"round, between files": {faults{11: {Round: 1, LastCommit: wrongRound}}, []want{{11, lastCommit}}},
		"height":               {faults{7: {Round: 1, LastCommit: func(c *types.Commit) { c.Height = 0 }}}, []want{{7, lastCommit}}},
		"hash":                 {faults{7: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.Hash = make([]byte, 32) }}}, []want{{7, lastCommit}}},
		"parts":                {faults{7: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }}}, []want{{7, lastCommit}}},
		"both flaws":           {faults{7: {Round: 1, Padded: true, LastCommit: wrongRound}, 11: {Round: 1, Padded: true, LastCommit: wrongRound}}, []want{{7, either}, {11, either}}},
		"consecutive": {
			faults{6: {Padded: true}, 7: {Round: 1, LastCommit: wrongRound}, 8: {Round: 1, LastCommit: wrongRound}},
			[]want{{6, encoding}, {7, lastCommit}, {8, lastCommit}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := faultyChain(t, c.faults)
			// With equal voting powers, the proposer of height h, round r is the same as the proposer of height h+r,
			// round 0.
			proposer := func(height int64) Proposer {
				address := m.LoadBlockMeta(height).Header.ProposerAddress.Bytes()
				member, err := m.ledger.Latest().Get(ledger.KeyKeyOwner(ledger.ConsensusAddress(address)))
				if err != nil {
					t.Fatal(err)
				}
				p := Proposer{ConsensusAddress: fmt.Sprintf("0x%x", address)}
				if copy(p.Member[:], member) == 0 {
					t.Fatalf("validator %x has no member", address)
				}
				return p
			}
			var blocks []FaultyBlock
			for _, w := range c.want {
				round := c.faults[w.height].Round
				b := FaultyBlock{Height: ledger.Height(w.height), Flaw: w.flaw, Round: round}
				for r := range int64(round) + 1 {
					b.Proposers = append(b.Proposers, proposer(w.height+r))
				}
				blocks = append(blocks, b)
			}
			archived := m.options(m.archive())
			home := archived
			home.Source, home.To = m.home(), 14
			check := func(o Options, forEither archive.Flaw) {
				t.Helper()
				blocks := slices.Clone(blocks)
				for i := range blocks {
					if blocks[i].Flaw == either {
						blocks[i].Flaw = forEither
					}
				}
				report, err := Run(t.Context(), o)
				found(t, report, err, "", 0)
				if report.Last != o.To || !reflect.DeepEqual(report.FaultyBlocks, blocks) {
					t.Errorf("up to block %d: %+v, want %+v", report.Last, report.FaultyBlocks, blocks)
				}
			}
			check(home, lastCommit)
			interruptAt(t, archived, 6)
			interruptAt(t, archived, 8)
			check(archived, encoding)
		})
	}
}

// If tampering with the archive could explain an invalid block, the audit must fail without blaming the block's proposer.
func TestProposerIsNotBlamedForPossibleArchiveTampering(t *testing.T) {
	t.Parallel()
	commit := func(b *archive.Block) { b.Commit = b.Commit.Clone(); wrongRound(b.Commit) }
	lastCommit := func(b *archive.Block) { b.LastCommit = b.LastCommit.Clone(); wrongRound(b.LastCommit) }
	for name, c := range map[string]struct {
		faults     faults
		changes    map[int64]func(*archive.Block)
		to, height ledger.Height
	}{
		"altered commit":         {nil, map[int64]func(*archive.Block){6: commit}, 13, 6},
		"altered last commit":    {nil, map[int64]func(*archive.Block){7: lastCommit}, 13, 7},
		"both altered":           {nil, map[int64]func(*archive.Block){6: commit, 7: lastCommit}, 13, 7},
		"altered block 1":        {nil, map[int64]func(*archive.Block){1: lastCommit}, 13, 1},
		"altered faulty commit":  {faults{7: {Round: 1, LastCommit: wrongRound}}, map[int64]func(*archive.Block){6: commit}, 13, 6},
		"altered padded block":   {faults{7: {Padded: true}}, map[int64]func(*archive.Block){7: func(b *archive.Block) { b.Txs = nil }}, 13, 7},
		"ends before the faulty": {faults{7: {Round: 1, LastCommit: wrongRound}}, nil, 6, 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := faultyChain(t, c.faults)
			o := m.options(m.archive())
			o.Source, o.To = altered{o.Source, c.changes}, c.to
			report, err := Run(t.Context(), o)
			found(t, report, err, Votes, c.height)
			if len(report.FaultyBlocks) > 0 {
				t.Errorf("blamed %+v", report.FaultyBlocks)
			}
		})
	}
}

// Only the next block could show that the last commit of an archive was altered, and it may no longer exist.
func TestAuditAcceptsAMisstatedCommitOnlyAtTheEndOfTheArchives(t *testing.T) {
	t.Parallel()
	m := faultyChain(t, nil)
	a := m.archive()
	for _, ranges := range []int{2, 1} {
		a.Ranges = a.Ranges[:ranges]
		auditor := &auditor{Options: Options{Source: Archives{a}, To: 10}}
		b := &readBlock{Block: &archive.Block{Block: m.LoadBlock(10)}, signed: archive.Signed{Corrected: true}}
		for _, b.Version.App = range []uint64{3, 4} {
			if err := auditor.checkCorrected(t.Context(), b); (err == nil) != (ranges == 1 && b.Version.App == 3) {
				t.Errorf("with %d files of protocol %d: %v", ranges, b.Version.App, err)
			}
		}
	}
}

// A node's block store keeps the exact bytes that the validators signed, but an archive does not. So an audit of the
// node's directory can identify a faulty block even if both its encoding and its LastCommit are wrong.
func TestTheAuditOfANodeDirectoryReportsBlocksWithSeveralFaults(t *testing.T) {
	t.Parallel()
	m := faultyChain(t, faults{
		3: {Round: 1, Padded: true, LastCommit: wrongRound},
		6: {Padded: true},
		7: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }},
	})
	o := m.options(m.archive())
	o.Source, o.To = m.home(), 14
	report, err := Run(t.Context(), o)
	found(t, report, err, "", 0)
	got := map[ledger.Height]archive.Flaw{}
	for _, b := range report.FaultyBlocks {
		got[b.Height] = b.Flaw
	}
	if want := (map[ledger.Height]archive.Flaw{
		3: archive.WrongLastCommit,
		6: archive.NonCanonical,
		7: archive.WrongLastCommit,
	}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The audit must fail if a block's stored bytes were altered, even if they still decode to the same block.
func TestAlteredBlockEncodingFailsTheAudit(t *testing.T) {
	t.Parallel()
	for name, faults := range map[string]faults{"canonical block": nil, "padded block": {7: {Padded: true}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := faultyChain(t, faults)
			o, home := m.options(m.archive()), m.home()
			home.Chain = paddedStore{home.Chain, 7}
			o.Source, o.To = home, 14
			report, err := Run(t.Context(), o)
			found(t, report, err, Record, 7)
			if len(report.FaultyBlocks) > 0 {
				t.Errorf("blamed %+v", report.FaultyBlocks)
			}
		})
	}
}

// paddedStore adds an unknown field to the stored bytes of one block.
type paddedStore struct {
	sm.BlockStore
	height int64
}

func (s paddedStore) LoadBlockPart(height int64, index int) *types.Part {
	part := s.BlockStore.LoadBlockPart(height, index)
	if height == s.height {
		part.Bytes = append(part.Bytes, 0xa0, 0x06, 2)
	}
	return part
}

// altered wraps a block source and modifies the blocks at selected heights.
type altered struct {
	Source
	changes map[int64]func(*archive.Block)
}

func (s altered) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	return s.Source.Blocks(ctx, from, to, func(b *archive.Block) error {
		if change := s.changes[b.Height]; change != nil {
			change(b)
		}
		return use(b)
	})
}
