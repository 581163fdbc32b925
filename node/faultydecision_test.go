//go:build long

package node

import (
	"fmt"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
)

// Node 0 has the proposed block but lacks the deciding precommit. Node 1 receives that precommit but lacks the block.
// Both are already in the next round, and must exchange what they have to commit the block.
func TestPeersCommitBlockOfAnEarlierRound(t *testing.T) {
	for _, signsTwice := range []bool{false, true} {
		t.Run(fmt.Sprint("signs twice: ", signsTwice), func(t *testing.T) {
			n := newEvidenceNet(t, ledger.Protocol, 100)
			for n.proposer(0) == nil || n.proposer(1) == nil {
				n.commitBlock()
			}
			height, b := n.round().Height, n.block()
			vote := func(node int, kind cmtproto.SignedMsgType, id types.BlockID, keys ...cometcrypto.PrivKey) {
				for _, key := range keys {
					n.tell([]int{node}, consensus.VoteChannel, &cmtcons.Vote{Vote: n.signedVote(key, kind, height, 0, id).ToProto()})
				}
			}
			n.poll(n.proposal(b, -1), b)
			vote(0, cmtproto.PrevoteType, b.id, n.played...)
			vote(0, cmtproto.PrecommitType, b.id, n.played[:5]...) // with node 0's vote, one short of a quorum
			vote(0, cmtproto.PrecommitType, types.BlockID{}, n.played[5])
			n.awaitRound(n.running(), height, 1)
			n.joining = true
			n.resume(1)
			n.awaitRound(n.running(), height, 1)
			n.until("node 1 knows the round of node 0", func() bool {
				peer := n.nodes[1].engine.Switch().Peers().Get(n.nodes[0].id)
				return peer != nil && peer.Get(types.PeerStateKey).(*consensus.PeerState).GetRoundState().Round == 1
			})

			faulty := n.played[6]
			if signsTwice {
				faulty = n.played[5]
				n.tell([]int{1}, consensus.StateChannel, &cmtcons.VoteSetMaj23{Height: height, Type: cmtproto.PrecommitType, BlockID: b.id.ToProto()})
			}
			vote(1, cmtproto.PrecommitType, b.id, faulty)
			n.awaitRound(n.running(), height+1, 0)
		})
	}
}
