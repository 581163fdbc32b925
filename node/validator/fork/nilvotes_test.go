package fork

import (
	"fmt"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// nilCommit returns a commit made of nil precommits that are falsely flagged as votes for a block.
func nilCommit(t *testing.T, height int64) *types.Commit {
	commit := &types.Commit{Height: height}
	for i, key := range keys {
		vote, err := types.MakeVote(key, chainID, int32(i), height, 0, cmtproto.PrecommitType, types.BlockID{}, time.Now())
		must(t, err)
		signature := vote.CommitSig()
		signature.BlockIDFlag = types.BlockIDFlagCommit
		commit.Signatures = append(commit.Signatures, signature)
	}
	return commit
}

func TestNilPrecommitsAreNotStoredAsForkEvidence(t *testing.T) {
	ours := new(chain).extended(t, "common", 3)
	l, forged := connect(t, newGuard(t, ours), ours), &message{kind: kindResponse, height: 3, commit: nilCommit(t, 3)}
	connectionOf(l).receiveResponse(forged)
	if files, err := conflictFiles(l.guard.options.ConflictsDir); len(files) > 0 || err != nil || !l.guard.Refuses(string(peerID)) {
		t.Errorf("stored %v (%v), or the peer was accepted", files, err)
	}
	encoded, err := forged.Marshal()
	must(t, err)
	if new(message).Unmarshal(encoded) == nil {
		t.Error("the history channel accepts the commit")
	}
}

func TestStoredNilPrecommitsAreNotReportedAsAFork(t *testing.T) {
	ours, other := new(chain).extended(t, "ours", 3), new(chain).extended(t, "other", 4)
	options := newGuard(t, ours).options
	peer := peerID
	for i := range maxConflicts {
		must(t, SaveConflict(options.ConflictsDir, Conflict{
			Peer: peer, Height: 3, LocalHash: ours.blocks[2].Hash(), LocalCommit: ours.commits[2], PeerCommit: nilCommit(t, 3),
		}))
		peer = p2p.ID(fmt.Sprintf("%040d", i))
	}
	expect := func(when string, want int) {
		t.Helper()
		conflicts, err := ReadConflicts(options.ConflictsDir)
		if alarm := New(options).hasEvidence(); err != nil || len(conflicts) != want || alarm != (want > 0) {
			t.Errorf("%s: read %d conflicts (%v), and the alarm is %t", when, len(conflicts), err, alarm)
		}
	}
	expect("after the upgrade", 0)
	l := connect(t, New(options), other)
	l.respond()
	expect("after a real conflict with the same peer", 1)
}
