//go:build long

package signer

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"pgregory.net/rapid"
)

// lockGame is a model-based test of the consensus locking rule. It makes random signing requests at height 20, as a faulty
// consensus engine could, and restarts the validator between them.
type lockGame struct {
	*validator
	kind          string
	file          *sharedSigner // a remote or external signer
	signs         types.PrivValidator
	at            HRS
	majorities    map[int32]byte // for each round, the block with a quorum of prevotes
	voted         HRS            // the latest vote
	votedFor      byte
	lockRound     int32
	locked        byte // the block that the validator is locked on; 0 for none
	withoutRecord bool // the file that saves the consensus lock was deleted
}

func (g *lockGame) restart() {
	switch g.kind {
	case "local":
		g.start()
		g.signs = g.Signer
	case "remote":
		g.remoteAtStart = g.file
		g.start()
		g.signs = g.Signer
	case "external":
		g.startExternal()
		g.voted = HRS{} // without a last-sign state, the node may not know that its last request was signed
		g.signs = g.External(g.file)
	}
	g.enter(20)
	g.StartHeight(20)
	for round, n := range g.majorities {
		g.majority(20, round, block(n))
	}
}

func (g *lockGame) allowed(n byte) bool {
	if g.at.Step == StepPrecommit {
		return n == 0 || g.majorities[g.at.Round] == n
	}
	for round, chosen := range g.majorities {
		if round > g.lockRound && chosen != g.locked {
			return true
		}
	}
	if g.at.Step == StepProposal && g.kind != "local" { // the proposal is for block 1, and must not rule out the prevote
		return g.locked <= 1
	}
	return g.at.Step == StepProposal || g.locked == 0 || g.locked == n
}

func (g *lockGame) request(n byte) error {
	if g.at.Step == StepProposal {
		return g.signs.SignProposal(chainID, types.NewProposal(20, g.at.Round, -1, block(1)).ToProto())
	}
	vote := g.ask(map[int8]cmtproto.SignedMsgType{StepPrevote: prevote, StepPrecommit: precommit}[g.at.Step], 20, g.at.Round, n)
	if _, err := types.SignAndCheckVote(vote, g.signs, chainID, false); err != nil {
		return err
	}
	if g.at.Step == StepPrecommit && n != 0 {
		g.lockRound, g.locked = g.at.Round, n
	}
	g.voted, g.votedFor = g.at, n
	g.appends(g.logged(vote, ""))
	return nil
}

// followsPrevote reports whether this round's prevote was for nil or for block n, so that tmkms would precommit that block.
func (g *lockGame) followsPrevote(n byte) bool {
	return g.voted == HRS{20, g.at.Round, StepPrevote} && (g.votedFor == 0 || g.votedFor == n)
}

func (g *lockGame) step(t *rapid.T) {
	n := rapid.ByteRange(0, 2).Draw(t, "block")
	allowed := g.allowed(n)
	err := g.request(n)
	if errors.Is(err, ErrSecondBlock) && g.kind != "local" && n != 0 && !g.followsPrevote(n) { // the validator votes nil instead
		allowed = allowed || g.allowed(0)
		err = g.request(0)
	}
	if errors.Is(err, ErrPaused) && g.withoutRecord {
		return
	}
	refused := errors.Is(err, ErrLockRule) || g.at.Step == StepProposal && err != nil && strings.Contains(err.Error(), "locked on another block")
	if allowed && err != nil || !allowed && !refused {
		t.Fatalf("the %s for block %d: %v; it is allowed: %t", g.at, n, err, allowed)
	}
	switch rapid.SampledFrom([]string{"nothing", "restart", "flood", "flood", "delete the record"}).Draw(t, "next") {
	case "nothing":
		return
	case "flood":
		g.lock.since = time.Time{} // simulates a long round, in which the consensus lock is saved to disk
		g.SaveSlowRound()
		g.overflow()
	case "delete the record":
		g.withoutRecord = true
		g.check(os.RemoveAll(g.path("lock")))
	}
	g.restart()
}

func TestEverySignerTypeEnforcesTheConsensusLockingRule(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		g := &lockGame{validator: newValidator(t), majorities: map[int32]byte{}}
		g.kind = rapid.SampledFrom([]string{"local", "remote", "external"}).Draw(r, "signer")
		g.file = &sharedSigner{FilePV: privval.NewFilePV(g.key, g.path("remote key"), g.path("remote state"))}
		g.chain[19] = &types.Commit{}
		g.ends(19)
		g.restart()
		for round := range int32(4) {
			if n := rapid.ByteRange(0, 3).Draw(r, "majority"); n < 3 {
				g.majorities[round] = n
				g.majority(20, round, block(n))
			}
			for _, step := range []int8{StepProposal, StepPrevote, StepPrecommit} {
				g.at = HRS{20, round, step}
				g.step(r)
			}
		}
	})
}
