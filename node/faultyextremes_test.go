//go:build long

package node

import (
	"math"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/mldsa65"
	"github.com/cometbft/cometbft/crypto/secp256k1"
	"github.com/cometbft/cometbft/crypto/secp256k1eth"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// A faulty proposer puts extreme timestamps, which overflow UnixNano, in its proposal and votes. The next block's time
// must stay current, even if the commit has only the minimum number of votes.
func TestExtremeVoteTimestampsDoNotAffectBlockTime(t *testing.T) {
	f := newFaultyPeer(t)
	chainID := f.nodes[0].Network().ID
	for _, at := range []time.Time{
		{}, time.Unix(0, math.MinInt64).Add(-1), time.Unix(0, math.MaxInt64).Add(1), time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC),
	} {
		f.takeTurn()
		began := time.Now()
		rs := f.round()
		b := f.encode(f.validBlock())
		faulty := f.proposer(0)
		honest := f.validators()[0]
		if honest.Equals(faulty) {
			honest = f.validators()[1]
		}
		sign := func(message []byte) []byte {
			signature, err := faulty.Sign(message)
			f.must(err)
			return signature
		}
		proposal := f.proposal(b, -1).ToProto()
		proposal.Timestamp = at
		proposal.Signature = sign(types.ProposalSignBytes(chainID, proposal))
		f.send(consensus.DataChannel, &cmtcons.Proposal{Proposal: *proposal})
		f.sendParts(b)
		f.prevote()
		for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
			vote := f.signedVote(faulty, kind, rs.Height, rs.Round, b.id).ToProto()
			vote.Timestamp = at
			vote.Signature = sign(types.VoteSignBytes(chainID, vote))
			f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: vote})
			f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: f.signedVote(honest, kind, rs.Height, rs.Round, b.id).ToProto()})
		}
		f.await("the node commits", func(now *cstypes.RoundState) bool {
			return now.Height > rs.Height && now.Step > cstypes.RoundStepNewHeight
		})
		if next := f.ownBlock().Time; next.Before(began) || next.After(time.Now()) {
			t.Fatalf("after a vote of %s, the node proposes the time %s", at, next)
		}
	}
	f.stop()
	f.connect() // a restart must be able to reload the votes of the last commit
}

// A proposal contains forged light client evidence with unusual key types and voting powers. The node must reject it
// without a panic, which would stop the consensus goroutine.
func TestForgedLightClientEvidenceIsRejected(t *testing.T) {
	f := newFaultyPeer(t)
	for range 3 {
		f.commitValidBlock()
	}
	postQuantum, err := mldsa65.GenPrivKey()
	f.must(err)
	chain, faulty := f.nodes[0].engine.Chain, f.validators()[0]
	for _, key := range []cometcrypto.PubKey{faulty.PubKey(), secp256k1.GenPrivKey().PubKey(), secp256k1eth.GenPrivKey().PubKey(), postQuantum.PubKey()} {
		for _, power := range []int64{0, types.MaxTotalVotingPower / 2, math.MaxInt64} {
			v, header := types.NewValidator(key, power), chain.LoadBlockMeta(2).Header
			set := &types.ValidatorSet{Validators: []*types.Validator{v, v}, Proposer: v}
			header.ValidatorsHash = set.Hash()
			id := types.BlockID{Hash: header.Hash(), PartSetHeader: header.LastBlockID.PartSetHeader}
			signatures := []types.CommitSig{f.signedVote(faulty, cmtproto.PrecommitType, 2, 0, id).CommitSig(), types.NewCommitSigAbsent()}
			signed := &types.SignedHeader{Header: &header, Commit: &types.Commit{Height: 2, BlockID: id, Signatures: signatures}}
			f.takeTurn()
			rs := f.round()
			f.propose(f.encode(f.validBlock(&types.LightClientAttackEvidence{
				ConflictingBlock: &types.LightBlock{SignedHeader: signed, ValidatorSet: set}, CommonHeight: 1, ByzantineValidators: set.Validators,
				TotalVotingPower: rs.Validators.TotalVotingPower(), Timestamp: chain.LoadBlockMeta(1).Header.Time,
			})))
			f.drain()
			f.failRound()
			if vote := rs.Votes.Prevotes(rs.Round).GetByAddress(f.nodes[0].engine.PubKey.Address()); vote != nil && !vote.BlockID.IsZero() {
				t.Fatalf("the node prevoted for evidence with a key of type %s and the power %d", key.Type(), power)
			}
		}
	}
	f.commitValidBlock()
}
