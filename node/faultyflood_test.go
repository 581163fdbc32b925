//go:build long

package node

import (
	"bytes"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func TestBlockPartsAreRateLimited(t *testing.T) {
	f := newFaultyPeer(t)
	part, err := types.NewPartSetFromData(bytes.Repeat([]byte{1}, 1<<20), types.BlockPartSizeBytes).GetPart(0).ToProto()
	f.must(err)
	if f.proposer(0) == nil {
		f.prevote() // wait for the node's vote now, because it resets the peer's traffic allowance
	}
	const flood, allowance = 100 << 20, 32 << 20
	began := time.Now()
	for sent := 0; sent < flood && time.Since(began) < 5*time.Second; {
		if f.peer.TrySend(p2p.Envelope{ChannelID: consensus.DataChannel, Message: &cmtcons.BlockPart{Height: 1, Part: *part}}) {
			sent += len(part.Bytes)
		} else {
			time.Sleep(time.Millisecond)
		}
	}
	f.until("the node logs the parts", func() bool { return f.walBytes() > allowance/2 })
	time.Sleep(time.Second) // if the rate limit were broken, the WAL would outgrow the limit in this time
	if size, limit := f.walBytes(), allowance+int64(time.Since(began).Seconds()*70_000); size > limit {
		t.Errorf("the WAL has %d bytes, want at most %d", size, limit)
	}
}

// The peer sends 3,000 votes at each of three heights. The total exceeds its traffic allowance unless each height resets
// it.
func TestPeerRateLimitResetsEachHeight(t *testing.T) {
	f := newFaultyPeer(t)
	for range 3 {
		f.takeTurn()
		rs, b := f.round(), f.encode(f.validBlock())
		vote := f.signedVote(f.validators()[0], cmtproto.PrevoteType, rs.Height, rs.Round, b.id).ToProto()
		for range 3000 {
			f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: vote})
		}
		f.decide(b)
	}
}

func TestHugeEvidenceListDisconnectsPeer(t *testing.T) {
	f := newFaultyPeer(t)
	f.send(evidence.EvidenceChannel, &cmtproto.EvidenceList{Evidence: make([]cmtproto.Evidence, 400_000)})
	f.until("the node disconnects the peer", func() bool { return !f.peer.IsRunning() })
	f.wantBlamed(peerMember)
}
