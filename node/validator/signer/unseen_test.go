package signer

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// sharedSigner is CometBFT's file signer behind a connection that can fail.
type sharedSigner struct {
	*privval.FilePV
	requests      int
	dropped       int  // which request to drop, counting from 1
	failing, mute bool // failing refuses every request; mute signs, but loses the response
}

func (s *sharedSigner) SignVote(chainID string, vote *cmtproto.Vote) error {
	if s.requests++; s.failing {
		return &privval.RemoteSignerError{Description: "too few cosigners"}
	}
	if s.requests == s.dropped {
		return ErrUnreachable
	}
	if err := s.FilePV.SignVote(chainID, vote); err != nil {
		return &privval.RemoteSignerError{Description: err.Error()}
	}
	if s.mute {
		return ErrUnreachable
	}
	return nil
}

// signerClient is a node at height 20 whose key is in a sharedSigner.
type signerClient struct {
	*validator
	shared   *sharedSigner
	external bool
}

func forEachKindOfSigner(t *testing.T, test func(*testing.T, signerClient)) {
	for name, external := range map[string]bool{"remote": false, "external": true} {
		t.Run(name, func(t *testing.T) {
			v := newValidator(t)
			v.chain[19] = &types.Commit{}
			c := signerClient{v, &sharedSigner{FilePV: privval.NewFilePV(v.key, v.path("shared key"), v.path("shared state"))}, external}
			c.restart()
			test(t, c)
		})
	}
}

func (c signerClient) restart() {
	if c.external {
		c.startExternal()
		return
	}
	c.start()
	c.Remote = c.shared
}

func (c signerClient) request(kind cmtproto.SignedMsgType, height int64, round int32, n byte) error {
	if c.enter(height); kind == precommit && n != 0 {
		c.majority(height, round, block(n))
	}
	var key types.PrivValidator = c.Signer
	if c.external {
		key = c.External(c.shared)
	}
	return key.SignVote(chainID, c.ask(kind, height, round, n).ToProto())
}

func (c signerClient) wantPaused(height int64) {
	c.t.Helper()
	if reason, at := c.Paused(); at != height {
		c.t.Fatalf("voting is paused at height %d (%s), want %d", at, reason, height)
	}
}

// Two nodes share a signer. The first has precommitted a block, which locks the validator on it. The second node never
// sees that precommit, but must still not vote at that height, whichever rounds it skips.
func TestNodesSharingASignerNeverViolateTheConsensusLock(t *testing.T) {
	for locked := range int32(3) {
		for visited := range 8 {
			t.Run(fmt.Sprintf("locked in round %d, rounds %03b", locked, visited), func(t *testing.T) {
				forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
					c.check(c.shared.SignVote(chainID, c.ask(precommit, 20, locked, 1).ToProto()))
					for round := range int32(5) {
						if round < 3 && visited>>round&1 == 0 {
							continue
						}
						if c.request(prevote, 20, round, 2) == nil || c.request(precommit, 20, round, 0) == nil {
							t.Fatalf("the node voted in round %d", round)
						}
						c.restart()
					}
					c.wantPaused(20)
					c.check(c.request(prevote, 21, 0, 2))
					c.wantPaused(0)
				})
			})
		}
	}
}

func TestOperatorCanResumeVotingOnANodeThatSharesASigner(t *testing.T) {
	forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
		c.check(c.shared.SignVote(chainID, c.ask(precommit, 20, 0, 1).ToProto()))
		c.fails(c.request(prevote, 20, 1, 2), "paused")
		c.check(Resume(c.path("hold"), 19, 20))
		c.restart()
		c.check(c.request(prevote, 20, 1, 2))

		c.check(c.request(precommit, 20, 1, 2))
		c.check(c.request(prevote, 20, 2, 2))
		c.check(os.Remove(c.path("lock"))) // losing the saved consensus lock again must pause voting again
		c.restart()
		c.fails(c.request(prevote, 20, 3, 1), "paused")
	})
}

// Before a node votes in round 5, it probes the signer by requesting a precommit for each skipped round. The connection
// fails partway, and another node precommits in the first unprobed round. After a restart, the node must detect this and
// pause voting.
func TestPrecommitByANodeSharingTheSignerIsDetectedAfterAnOutage(t *testing.T) {
	for probes := range 5 {
		forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
			c.shared.dropped = probes + 1
			c.fails(c.request(prevote, 20, 5, 2), "unreachable")
			c.check(c.shared.SignVote(chainID, c.ask(precommit, 20, int32(probes), 1).ToProto()))
			c.restart()
			c.fails(c.request(prevote, 20, 5, 2), "paused")
		})
	}
}

// The extra requests detect whether another node that shares the signer precommitted in a skipped round, here 3 to 6.
func TestNodeSendsItsRemoteSignerOneExtraRequestPerSkippedConsensusRound(t *testing.T) {
	forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
		for _, round := range []int32{0, 1, 2, 7} {
			c.check(errors.Join(c.request(prevote, 20, round, 1), c.request(precommit, 20, round, 1)))
		}
		if c.shared.requests != 8+4 {
			t.Errorf("eight votes and four skipped rounds took %d requests", c.shared.requests)
		}
	})
}

func TestVotingDoesNotPauseIfAResponseFromTheSignerIsLost(t *testing.T) {
	for _, kind := range []cmtproto.SignedMsgType{prevote, precommit} {
		for _, round := range []int32{2, 5} {
			forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
				c.check(c.request(precommit, 20, 1, 0))
				c.shared.mute = true
				c.fails(c.request(kind, 20, round, 1), "unreachable")
				c.shared.mute = false
				c.restart()
				c.check(c.request(prevote, 20, 6, 1))
			})
		}
	}
}

func TestVotingResumesWhenTheSignerRecovers(t *testing.T) {
	forEachKindOfSigner(t, func(t *testing.T, c signerClient) {
		c.shared.failing = true
		c.fails(c.request(prevote, 20, 1, 1), "too few cosigners")
		c.wantPaused(20)
		c.shared.failing = false
		c.check(c.request(precommit, 20, 1, 0))
		c.wantPaused(0)
	})
}

func TestSignerRecoveryDoesNotEndAVotingPauseCausedByAnUnknownVote(t *testing.T) {
	v := newValidator(t)
	v.Remote = &sharedSigner{failing: true}
	v.withholds(prevote, 20, 1)
	v.See(v.elsewhere(prevote, 20, 0, 1, v.began))
	v.Remote = &forgetful{t: t, key: v.key}
	v.withholds(prevote, 20, 2)
	v.withholds(prevote, 21, 0)
}

// Zeroed bytes in the WAL can be harmless remains of a power cut, or can hide a precommit. The node must pause voting only
// if its external signer really signed a precommit.
func TestNodeWithAnExternalSignerPausesOnlyIfWALDamageHidesAPrecommit(t *testing.T) {
	for _, precommitted := range []bool{false, true} {
		for _, gap := range []bool{false, true} {
			v := newValidator(t)
			v.chain[19] = &types.Commit{}
			c := signerClient{v, &sharedSigner{FilePV: privval.NewFilePV(v.key, v.path("shared key"), v.path("shared state"))}, true}
			records := [][]byte{v.walRecord("end19", nil), v.walRecord("prevote0", nil), make([]byte, 200)}
			if gap {
				records = append(records, v.walRecord("peer", nil))
			}
			if precommitted {
				v.check(c.shared.SignVote(chainID, v.ask(precommit, 20, 0, 1).ToProto()))
			}
			v.overflow(records...)
			c.restart()
			if err := c.request(prevote, 20, 1, 2); errors.Is(err, ErrPaused) != precommitted || !precommitted && err != nil {
				t.Errorf("precommitted: %t, gap: %t: %v", precommitted, gap, err)
			}
		}
	}
}
