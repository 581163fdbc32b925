//go:build long

package node

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
)

// The restore stops before, at and after faulty block N, and is interrupted at N in each state that a crash can leave.
func TestNodeIsRestoredInStepsFromArchivesWithAFaultyBlock(t *testing.T) {
	blank := func(c *types.Commit) { c.Height, c.Round, c.BlockID = 0, 0, types.BlockID{} }
	for name, fault := range map[string]chaintest.Fault{
		"last commit":                {LastCommit: blank},
		"fewer parts":                {Short: true},
		"fewer parts and both flaws": {Short: true, LastCommit: blank},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStoppedFaultyPeerAt(t, 3)
			i := f.addFollower()
			home := f.files.Home(i)
			f.connect()
			f.commitTransferBeforeTwoTurns()
			n := f.commitWith(fault)
			for range 3 {
				f.commitValidBlock()
			}
			restore := func(last int64) {
				t.Helper()
				f.restoreUpTo(i, last)
				_, err := audit.OfHome(t.Context(), home, auditOptions(t))
				f.must(err)
			}
			restore(n - 1)
			for _, executed := range []int64{n, n - 1} {
				restore(n)
				rewind(t, home, n-1, executed)
			}
			restore(n + 2)
			rewind(t, home, n-1, n)
			restore(n + 2)
			_, _, err := recovery.Backup(t.Context(), string(home), t.TempDir(), quietly) // which would prove block N
			f.must(err)

			f.must(os.RemoveAll(home.LedgerDir()))
			f.start(i)
			f.commitValidBlock()
			f.reach(i, ledger.Height(f.round().Height-1))
		})
	}
}

// A node that committed block N-1 in consensus has its own seen commit, which often has other votes than block N's last commit.
func TestRestoreResumesAtAFaultyBlockIfTheParentsSeenCommitHasOtherVotes(t *testing.T) {
	f := newStoppedFaultyPeerAt(t, 3)
	i := f.addFollower()
	home := f.files.Home(i)
	f.connect()
	f.commitTransferBeforeTwoTurns()
	n := f.commitWith(chaintest.Fault{LastCommit: func(c *types.Commit) { c.Height, c.Round, c.BlockID = 0, 0, types.BlockID{} }})
	f.commitValidBlock()
	f.commitValidBlock()
	f.restoreUpTo(i, n-1)

	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	f.must(err)
	state, err := chain.States.Load()
	f.must(err)
	seen := chain.LoadSeenCommit(n - 1).Clone()
	seen.Signatures = slices.Clone(seen.Signatures)
	for v, s := range seen.Signatures { // replace one of the simulated validators' votes with an equally valid one
		if key := f.keys[string(s.ValidatorAddress)]; key != nil {
			seen.Signatures[v].Timestamp = s.Timestamp.Add(1)
			seen.Signatures[v].Signature, err = key.Sign(seen.VoteSignBytes(state.ChainID, int32(v)))
			f.must(err)
			break
		}
	}
	f.must(state.LastValidators.VerifyCommit(state.ChainID, state.LastBlockID, n-1, seen))
	f.must(chain.BlockStore.(interface {
		SaveSeenCommit(int64, *types.Commit) error
	}).SaveSeenCommit(n-1, seen))
	f.must(dbs.Close())

	f.restoreUpTo(i, n)
	rewind(t, home, n-1, n) // the crash: the ledger has block N, and CometBFT's state does not
	f.restoreUpTo(i, n+1)
}

// No release that has protocol 4 commits a faulty block, so a wrong commit at the end of its archive is an alteration.
func TestMisstatedLastCommitOfAnArchiveIsAcceptedOnlyUpToProtocol3(t *testing.T) {
	for name, protocol := range map[string]uint64{"protocol 3": 3, "protocol 4": 4} {
		t.Run(name, func(t *testing.T) {
			f := newStoppedFaultyPeerAt(t, protocol)
			f.connect()
			f.commitValidBlock()
			f.commitValidBlock()
			follower, err := archive.Follow(f.nodes[0].data.Genesis)
			f.must(err)
			for b, err := range archive.Walk([]*archive.Archive{f.archivedUpTo(1)}, 1) {
				f.must(err)
				b.Commit.Round++
				if _, err := follower.Take(b.Block); (err == nil) != (protocol == 3) {
					t.Errorf("verification returned %v", err)
				}
			}
		})
	}
}

// commitWith commits a block with a fault, and returns its height.
func (f *faultyPeer) commitWith(fault chaintest.Fault) int64 {
	f.takeTurn()
	block := f.validBlock()
	if fault.Short {
		block = f.blockOf(types.Txs{{0}})
		fault.Fill(f.t, block)
	}
	if fault.LastCommit != nil { // see commitFaultyBlock
		f.propose(f.encode(block))
		f.prevote()
		f.failRound()
		f.takeTurn()
	}
	parts := fault.Apply(f.t, block)
	b := encodedBlock{types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}, parts}
	f.propose(b)
	f.prevote()
	f.decide(b)
	return block.Height
}

// archivedUpTo returns a new archive of running node 0.
func (f *faultyPeer) archivedUpTo(last int64) *archive.Archive {
	n := f.nodes[0]
	w := &archive.Writer{
		Dir: f.t.TempDir(), Chain: n.engine.Chain, Network: n.Network().ID, Genesis: []byte(n.data.Genesis.Text()),
		MayStart: true, Step: func(time.Duration) error { return nil },
	}
	_, err := w.ExtendAll(ledger.Height(last))
	f.must(err)
	a, err := archive.Open(w.Dir)
	f.must(err)
	return a
}

// restoreUpTo restores the blocks of running node 0 into stopped node i.
func (f *faultyPeer) restoreUpTo(i int, last int64) {
	f.t.Helper()
	archives, home := []*archive.Archive{f.archivedUpTo(last)}, string(f.files.Home(i))
	_, err := recovery.RestoreArchives(f.t.Context(), f.configuration(i), home, archives, recovery.Options{Log: f.log}, func(_, _ ledger.Height) {})
	f.must(err)
}
