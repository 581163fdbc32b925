//go:build long

package node

import (
	"sync/atomic"
	"testing"

	cometsync "github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cometstate "github.com/cometbft/cometbft/statesync"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/peers/retention"
)

// claim connects with the given member's node key, and tells block sync that it has all blocks up to height.
func (f *faultyPeer) claim(member int, height int64) p2p.Peer {
	peer := f.dial(member)
	if peer != nil { // the node may have refused the connection
		peer.Send(p2p.Envelope{ChannelID: cometsync.BlocksyncChannel, Message: &bcproto.StatusResponse{Base: min(1, height), Height: height}})
	}
	return peer
}

// takeChain stops the node and deletes its blocks. It returns those blocks as they were committed, by height.
func (f *faultyPeer) takeChain() map[int64][]byte {
	chain, blocks := f.nodes[0].engine.Chain, map[int64][]byte{}
	for height := int64(1); height <= chain.Height(); height++ {
		for i := range int(chain.LoadBlockMeta(height).BlockID.PartSetHeader.Total) {
			blocks[height] = append(blocks[height], chain.LoadBlockPart(height, i).Bytes...)
		}
	}
	f.stop(0)
	f.forget(0)
	return blocks
}

func TestBlockSyncBlamesOnlyThePeerThatSentAnAlteredBlock(t *testing.T) {
	for name, alter := range map[string]func(*cmtproto.Block){
		"another transaction":   func(b *cmtproto.Block) { b.Data.Txs = [][]byte{make([]byte, 100)} },
		"empty transactions":    func(b *cmtproto.Block) { b.Data.Txs = make([][]byte, 1_000_000) },
		"too large":             func(b *cmtproto.Block) { b.Data.Txs = [][]byte{make([]byte, 9<<20)} },
		"another round":         func(b *cmtproto.Block) { b.LastCommit.Round++ },
		"another block's parts": func(b *cmtproto.Block) { b.LastCommit.BlockID.PartSetHeader.Total++ },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFaultyPeer(t)
			const height, falsified = 8, 3
			for range height {
				f.commitValidBlock()
			}
			blocks := f.takeChain()
			var block cmtproto.Block
			f.must(block.Unmarshal(blocks[falsified]))
			alter(&block)
			var asked atomic.Bool
			f.serve = func(member int, h int64) proto.Message {
				if member == 1 && h == falsified {
					asked.Store(true)
					return nil
				}
				return &blocksync.Block{Encoded: blocks[h]}
			}
			node := f.start(0)
			f.peer = f.claim(1, height)
			f.until("the node requests the block", asked.Load)
			f.send(cometsync.BlocksyncChannel, &bcproto.BlockResponse{Block: &block})
			f.send(cometsync.BlocksyncChannel, &bcproto.StatusResponse{Base: 2, Height: height})
			f.until("the node has received the block and the status that follows it", func() bool {
				claimed, _ := retention.RangeOf(node.engine.Peers()[0])
				return claimed.Base == 2
			})
			honest := f.claim(2, height)
			f.until("block sync ends", func() bool { return !node.engine.Syncing() })
			if got := node.engine.Chain.Height(); got < height-2 || !honest.IsRunning() {
				t.Fatalf("block sync ended at height %d, and the honest peer's connection is running: %v", got, honest.IsRunning())
			}
			if commit := node.engine.Chain.LoadSeenCommit(falsified - 1); commit.Round != node.engine.Chain.LoadBlockCommit(falsified-1).Round {
				t.Errorf("the node stored a commit of round %d", commit.Round)
			}
			f.wantBlamed(peerMember)
		})
	}
}

// Earlier releases could commit a block with an unknown protobuf field, so block sync must accept it.
func TestBlockSyncAcceptsNonCanonicalBlock(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	f.takeTurn()
	padded := f.encode(f.validBlock(), unknownField(1)...)
	f.decide(padded)
	for range 4 {
		f.commitValidBlock()
	}
	blocks := f.takeChain()
	var reencoded atomic.Bool
	f.serve = func(member int, h int64) proto.Message {
		var block cmtproto.Block
		if member == 1 && block.Unmarshal(blocks[h]) == nil { // re-encode the block, like an earlier release
			reencoded.CompareAndSwap(false, h == 2)
			return &bcproto.BlockResponse{Block: &block}
		}
		return &blocksync.Block{Encoded: blocks[h]}
	}
	node := f.start(0)
	f.claim(1, 6)
	f.until("the earlier release sends the block", reencoded.Load)
	f.claim(2, 6)
	f.until("block sync ends", func() bool { return !node.engine.Syncing() })
	if meta := node.engine.Chain.LoadBlockMeta(2); meta == nil || !meta.BlockID.Equals(padded.id) || len(f.faults()) > 0 {
		t.Errorf("the node stored %v, and counted the faults %v", meta, f.faults())
	}
}

// One peer falsely claims a huge height. The node must start consensus without waiting for that peer to time out, as
// CometBFT's own reactor would.
func TestPeerThatOverstatesItsHeightCannotKeepAValidatorInBlockSync(t *testing.T) {
	f := newStoppedFaultyPeer(t)
	node := f.start(0)
	liar := f.claim(1, 1e9)
	f.until("the node requests a block", f.requested.Load)
	f.claim(2, 0)
	f.claim(3, 0)
	f.until("consensus starts", func() bool { return !node.engine.Syncing() })
	if !liar.IsRunning() {
		t.Error("the node waited for the peer's timeout")
	}
}

func TestUnrequestedBlockDisconnectsItsSender(t *testing.T) {
	f := newFaultyPeer(t)
	block, err := f.validBlock().ToProto()
	f.must(err)
	block.Data.Txs = make([][]byte, 4<<20)
	f.send(cometsync.BlocksyncChannel, &bcproto.BlockResponse{Block: block})
	f.until("the node disconnects the peer", func() bool { return !f.peer.IsRunning() })
	f.wantBlamed(peerMember)
}

func TestNodeQueuesAtMostFourBlocksOrSnapshotChunksPerPeer(t *testing.T) {
	f := newFaultyPeer(t)
	queues := map[byte]int{}
	for _, channel := range f.nodes[0].engine.Peers()[0].Status().Channels {
		queues[channel.ID] = channel.SendQueueCapacity
	}
	for _, channel := range []byte{blocksync.Channel, cometstate.ChunkChannel} {
		if queues[channel] != 4 {
			t.Errorf("the node queues %d messages on channel %#x", queues[channel], channel)
		}
	}
}

// A stalled block sync raises its message size limit for new connections, because maxBlockBytes may have increased. The
// test sends a large unrequested block: the node counts a fault only if that message was within the limit.
func TestStalledBlockSyncAcceptsLargerMessages(t *testing.T) {
	const size = 17 << 20
	f := newFaultyPeer(t)
	block, err := f.validBlock().ToProto()
	f.must(err)
	block.Header.Height = 5000
	large := &blocksync.Block{Encoded: append(f.marshal(block), unknownField(size)...)}
	f.stop(0)
	node := f.start(0)
	f.peer = f.claim(1, 1000)
	reactor, _ := node.engine.Switch().Reactor(comet.BlockSyncReactor)
	f.until("the node raises the limit", func() bool { return reactor.GetChannels()[0].RecvMessageCapacity > size })
	sendLarge := func() {
		f.send(cometsync.BlocksyncChannel, large)
		f.until("the node disconnects the peer", func() bool { return !f.peer.IsRunning() && len(node.engine.Peers()) == 0 })
	}
	if sendLarge(); len(f.faults()) > 0 {
		t.Fatal("the first connection received the large block")
	}
	f.peer = f.dial(1)
	sendLarge()
	f.wantBlamed(peerMember)
}

func TestPeerFilterReactorIsRegistered(t *testing.T) {
	node := newStoppedFaultyPeer(t).start(0)
	if reactor, _ := node.engine.Switch().Reactor("FILTER"); reactor != node.filter.Reactor() {
		t.Errorf("the switch has the reactor %v", reactor)
	}
}
