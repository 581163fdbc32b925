//go:build long

package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/tools/archiveproof"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
)

// This test runs the recovery procedures in docs/releases/faulty-blocks.md on a chain that contains a faulty block.
func TestNodeCanJoinFromASnapshotTakenAfterAMalformedBlock(t *testing.T) {
	for name, c := range map[string]struct {
		flaw     archive.Flaw
		padded   bool
		misstate func(*types.Commit)
	}{
		"unknown field":             {archive.NonCanonical, true, nil},
		"wrong round":               {archive.WrongLastCommit, false, func(c *types.Commit) { c.Round++ }},
		"both flaws":                {archive.WrongLastCommit, true, func(c *types.Commit) { c.Round++ }},
		"wrong height and block ID": {archive.WrongLastCommit, false, func(c *types.Commit) { c.Height, c.BlockID.Hash = 1, make([]byte, 32) }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStoppedFaultyPeer(t)
			joiner := f.addFollower()
			f.connect()
			receipt := f.commitTransferBeforeTwoTurns()
			want := f.commitFaultyBlock(c.padded, c.misstate)
			want.Flaw = c.flaw

			f.stop(0)
			f.wantAudit(0, want)
			f.connect()
			f.commitValidBlock()
			f.takeSnapshot()
			joined, err := f.join(joiner)
			if err != nil || joined.Height != want.Height+1 {
				t.Fatalf("joined at %+v, want height %d: %v", joined, want.Height+1, err)
			}
			f.forgetHeaders(joiner, want.Height)
			f.start(joiner)
			for range 3 {
				f.commitValidBlock()
				f.reach(joiner, ledger.Height(f.round().Height-1))
			}
			if f.balance(joiner) != f.balance(0) {
				t.Errorf("the new node has the balance %s, want %s", f.balance(joiner), f.balance(0))
			}
			f.until("the new node has the older headers", func() bool { return f.nodes[joiner].engine.Chain.LoadBlockMeta(1) != nil })
			f.stop(joiner)
			f.wantAudit(joiner)

			t.Run("receipt proof", func(t *testing.T) { f.checkReceiptProof(t, receipt) })
			t.Run("backup", func(t *testing.T) {
				dir := t.TempDir()
				_, _, err := recovery.Backup(t.Context(), string(f.files.Home(0)), dir, quietly)
				noErrors(t, err)
				_, err = recovery.CheckBackup(t.Context(), dir, false, quietly)
				noErrors(t, err)
			})

			if c.padded { // an archive lacks the signed bytes
				want.Flaw = archive.NonCanonical
			}
			f.checkArchiveRestore(joiner, want, receipt)
		})
	}
}

// checkArchiveRestore archives node 0, and checks that the archive verifies and replays. It then rebuilds stopped node i from
// that archive, and checks that the node follows the chain and passes a backup and an audit.
func (f *faultyPeer) checkArchiveRestore(i int, want audit.FaultyBlock, receipt crypto.Hash) {
	ctx, home := f.t.Context(), string(f.files.Home(i))
	archives := []*archive.Archive{f.archived(0, f.t.TempDir())}
	p, err := archiveproof.ProveReceipt(ctx, archives, receipt, func(_, _ ledger.Height) {})
	f.must(err)
	_, err = proof.VerifyFull(p, sha256.Sum256([]byte(f.nodes[0].data.Genesis.Text())))
	f.must(err)

	f.forget(i)
	_, err = recovery.RestoreArchives(ctx, f.configuration(i), home, archives, recovery.Options{Log: f.log}, func(_, _ ledger.Height) {})
	f.must(err)
	f.start(i)
	f.commitValidBlock()
	f.reach(i, ledger.Height(f.round().Height-1))
	f.stop(i)
	_, _, err = recovery.Backup(ctx, home, f.t.TempDir(), quietly)
	f.must(err)
	f.wantAudit(i, want)
}

// addFollower configures node 3 as a non-voting node, and returns its index. The node gets a new consensus key, because
// faultyPeer signs with the original one. Scheduled snapshots are disabled on all nodes.
func (f *faultyPeer) addFollower() int {
	const follower = 3
	key, err := os.ReadFile(f.files.Home(f.stranger()).ValidatorKeyFile())
	f.must(err)
	f.must(os.WriteFile(f.files.Home(follower).ValidatorKeyFile(), key, 0o600))
	configure, address := f.o.Configure, f.files.Identities[0].NodeID+"@"+f.configuration(0).P2P.Listen
	f.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		if c.Snapshot.Interval = 0; i == follower {
			c.P2P.Peers = []string{address}
		}
	}
	return follower
}

// commitTransferBeforeTwoTurns commits a transfer and one more block, and returns the transfer's hash. It picks the
// height so that simulated validators are the proposers of the next two rounds.
func (f *faultyPeer) commitTransferBeforeTwoTurns() crypto.Hash {
	f.commitValidBlock()
	for f.proposer(2) == nil || f.proposer(3) == nil {
		f.commitValidBlock()
	}
	tx := f.transfer(f.nodes[0].Network(), 0)
	f.takeTurn()
	b := f.encode(f.blockOf(types.Txs{tx.Raw}))
	f.propose(b)
	f.prevote()
	f.decide(b)
	f.commitValidBlock()
	return tx.Hash
}

// commitFaultyBlock commits a block whose LastCommit is altered by misstate, unless that is nil. A padded block has an unknown
// protobuf field. The simulated validators outvote the real node, which rejects the block.
func (f *faultyPeer) commitFaultyBlock(padded bool, misstate func(*types.Commit)) (want audit.FaultyBlock) {
	proposer := func() audit.Proposer {
		key := f.proposer(0).PubKey()
		member := slices.IndexFunc(f.files.Identities, func(i nodehome.Identity) bool { return bytes.Equal(i.ConsensusKey, key.Bytes()) })
		return audit.Proposer{ConsensusAddress: fmt.Sprintf("0x%x", key.Address().Bytes()), Member: f.admin(member).Address()}
	}
	block := f.validBlock()
	if misstate != nil { // CometBFT does not validate a block again if it has validated one with the same hash
		want.Proposers = append(want.Proposers, proposer())
		f.propose(f.encode(block))
		f.prevote()
		f.failRound()
		misstate(block.LastCommit)
	}
	faulty := f.encode(block)
	if padded {
		faulty = f.encode(block, unknownField(1)...)
	}
	want.Height = ledger.Height(block.Height)
	want.Round = f.round().Round
	want.Proposers = append(want.Proposers, proposer())
	f.wantRejected("a flaw", faulty)
	f.decide(faulty)
	return want
}

// takeSnapshot takes a snapshot at the node's current height. It commits two more blocks, which the snapshot's proof
// needs.
func (f *faultyPeer) takeSnapshot() {
	height := ledger.Height(f.round().Height - 1)
	ctx, started := context.WithCancel(f.t.Context())
	defer started()
	_, _ = f.nodes[0].snapshots.TakeNow(ctx, func(string) { started() }) // returns early; the snapshot finishes in the background
	f.commitValidBlock()
	f.commitValidBlock()
	f.until("the node has the snapshot", func() bool {
		all := f.nodes[0].snapshots.All()
		return len(all) == 1 && all[0].Height == height
	})
}

// wantAudit checks that stopped node i passes the audit, and that the report lists exactly the given faulty blocks.
func (f *faultyPeer) wantAudit(i int, want ...audit.FaultyBlock) {
	f.t.Helper()
	report, err := audit.OfHome(f.t.Context(), f.files.Home(i), auditOptions(f.t))
	f.must(err)
	if got := report.FaultyBlocks; fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Errorf("the audit reports %+v, want %+v", got, want)
	}
}

// checkReceiptProof fetches a receipt proof from the node, and verifies it with only the genesis hash as trusted input.
func (f *faultyPeer) checkReceiptProof(t *testing.T, hash crypto.Hash) {
	p, err := f.nodes[0].backend.FullReceiptProof(hash)
	noErrors(t, err)
	_, err = proof.VerifyFull(p, sha256.Sum256([]byte(f.nodes[0].data.Genesis.Text())))
	noErrors(t, err)
}
