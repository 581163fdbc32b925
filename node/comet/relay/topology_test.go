package relay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// These tests simulate the gossip of one block between relay reactors, within a single consensus round. The proposer
// itself is not simulated. They cover sentry nodes, which test/simulation does not.

const latency, gossipSleep = 10 * time.Millisecond, 25 * time.Millisecond

type site struct {
	*Reactor
	id        p2p.ID
	meshed    bool
	withholds bool // acknowledges the block but never relays it
	block     *cstypes.RoundState
	copies    atomic.Int32 // number of times that the node has received the block
	wires     []*wire
}

func (s *site) receiveBlock() {
	s.PartAdded(s.block)
	s.copies.Add(1)
}

// wire is a node's end of a connection.
type wire struct {
	p2p.Peer // nil; only the methods below are used
	to       *site
	back     *wire
	state    *consensus.PeerState
}

func (w *wire) ID() p2p.ID                  { return w.to.id }
func (w *wire) IsRunning() bool             { return true }
func (w *wire) Get(string) any              { return w.state }
func (w *wire) Set(_ string, state any)     { w.state = state.(*consensus.PeerState) }
func (w *wire) TrySend(e p2p.Envelope) bool { return w.Send(e) }

func (w *wire) Send(e p2p.Envelope) bool {
	decoded, err := consensus.MsgFromProto(e.Message)
	if err != nil {
		panic(err)
	}
	time.AfterFunc(latency, func() {
		if m, ok := decoded.(*consensus.NewValidBlockMessage); ok {
			w.back.state.ApplyNewValidBlockMessage(m)
			w.to.received(p2p.Envelope{Src: w.back, Message: e.Message})
		} else {
			w.to.receiveBlock()
		}
	})
	return true
}

type topology []*site

// add adds a node that is connected to the given ones.
func (nodes *topology) add(meshed bool, peers ...*site) {
	s := &site{id: p2p.ID(fmt.Sprint(len(*nodes))), meshed: meshed, block: proposed(100)}
	inner := &consensus.Reactor{}
	inner.Logger = log.NewNopLogger()
	s.Reactor = New(inner, nil, types.Address(s.id), Peers{Self: s.id, Meshed: func(id p2p.ID) bool {
		return s.meshed && slices.ContainsFunc(s.wires, func(w *wire) bool { return w.to.id == id && w.to.meshed })
	}})
	s.startGossip = func(p2p.Peer) {}
	for _, peer := range peers {
		out, in := &wire{to: peer}, &wire{to: s}
		out.back, in.back = in, out
		s.connect(out)
		peer.connect(in)
	}
	*nodes = append(*nodes, s)
}

func (s *site) connect(w *wire) {
	s.wires = append(s.wires, w)
	s.AddPeer(s.InitPeer(w))
	w.state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: 7, Step: cstypes.RoundStepPropose})
	w.state.SetHasProposal(s.block.Proposal)
	s.received(p2p.Envelope{Src: w, Message: &cmtcons.NewRoundStep{}})
}

// gossipFor runs the loop of CometBFT's gossipDataRoutine on every connection.
func (nodes topology) gossipFor(d time.Duration) {
	var routines sync.WaitGroup
	defer routines.Wait()
	for _, s := range nodes {
		for _, w := range s.wires {
			routines.Go(func() {
				for end := time.Now().Add(d); time.Now().Before(end); {
					if peer := w.state.GetRoundState(); s.copies.Load() > 0 && !s.withholds && !peer.ProposalBlockParts.IsFull() {
						w.state.SendPartSetHasPart(s.block.ProposalBlockParts.GetPart(0), peer)
					} else {
						time.Sleep(gossipSleep)
					}
				}
			})
		}
	}
}

func TestFullyConnectedValidatorsReceiveALateBlockOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes topology
		for i := range 15 {
			nodes.add(true, nodes...)
			time.AfterFunc(lateAfter+time.Duration(i+1)*latency, nodes[i].receiveBlock)
		}
		nodes.gossipFor(4 * lateAfter)
		for _, s := range nodes {
			if n := s.copies.Load(); n != 1 {
				t.Errorf("node %s received the block %d times", s.id, n)
			}
		}
	})
}

// meshWithHolders returns 15 fully connected nodes in random order. The first ones, as many as holders, have the block.
func meshWithHolders(random *rand.Rand, holders int) (nodes topology) {
	for range 15 {
		nodes.add(true, nodes...)
	}
	random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, s := range nodes[:holders] {
		s.receiveBlock()
	}
	return nodes
}

func TestValidatorThatTheProposerOmitsReceivesTheBlockFromTwoPeers(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			nodes := meshWithHolders(rand.New(rand.NewPCG(seed, 0)), 14)
			nodes.gossipFor(3 * lateAfter)
			if n := nodes[14].copies.Load(); n != 2 {
				t.Errorf("seed %d: the omitted node received the block %d times", seed, n)
			}
		})
	}
}

// One node that acknowledges a block and withholds it delays nothing. Any number add at most half of timeout_propose.
func TestFalseAcknowledgementsDelayABlockOnlyBriefly(t *testing.T) {
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			faulty, limit := 1, lateAfter
			if seed%2 == 1 {
				faulty, limit = 2+random.IntN(11), 2*lateAfter
			}
			nodes := meshWithHolders(random, faulty+1+random.IntN(14-faulty))
			for _, s := range nodes[:faulty] {
				s.withholds = true
			}
			nodes.gossipFor(limit + gossipSleep + latency)
			for _, s := range nodes {
				if s.copies.Load() == 0 {
					t.Errorf("seed %d: with %d faulty nodes, node %s lacks the block after %s", seed, faulty, s.id, limit)
				}
			}
		})
	}
}

// A faulty proposer can give different blocks to different nodes, and at different times.
func TestRelayIsPostponedOnlyIfOtherNodesCanSendTheBlockInTime(t *testing.T) {
	block := proposed(100).ProposalBlockParts
	for name, c := range map[string]struct {
		parts               *types.PartSet // that two other nodes acknowledge
		round               int32
		after               time.Duration
		unmeshed, committed bool
		postponed           bool
	}{
		"the same block":       {parts: block, postponed: true},
		"another block":        {parts: proposed(101).ProposalBlockParts},
		"a missing part":       {parts: types.NewPartSetFromHeader(block.Header())},
		"another round":        {parts: block, round: 1},
		"after the head start": {parts: block, after: lateAfter},
		"not meshed":           {parts: block, unmeshed: true},
		"a committed block":    {parts: block, committed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var nodes topology
			for _, meshed := range []bool{true, !c.unmeshed, !c.unmeshed, true} {
				nodes.add(meshed, nodes...)
			}
			nodes[0].receiveBlock()
			time.Sleep(c.after)
			header := c.parts.Header()
			for _, holder := range nodes[1:3] {
				holder.wires[0].Send(p2p.Envelope{Message: &cmtcons.NewValidBlock{
					Height: 7, Round: c.round, BlockPartSetHeader: header.ToProto(), BlockParts: c.parts.BitArray().ToProto(),
				}})
			}
			time.Sleep(2 * latency)
			if c.committed {
				nodes[0].progress.height = 8
			}
			wait := nodes[0].headStart(nodes[3].id, &cmtcons.BlockPart{Height: 7}, time.Now())
			if postponed := c.after+wait > lateAfter; postponed != c.postponed {
				t.Errorf("%s: the relay waits for %s", name, wait)
			}
		})
	}
}

func TestBlockIsRelayedToAllNodesInRandomTopologies(t *testing.T) {
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var nodes topology
			public, sentries := 3+random.IntN(13), seed%3 == 0
			for range public {
				// In topologies with sentries, random nodes wrongly claim to be directly connected to all validators.
				nodes.add(!sentries || random.IntN(2) == 0, nodes...)
			}
			for _, s := range nodes[:public] {
				if sentries || random.IntN(5) == 0 {
					nodes.add(false, s) // a validator behind its sentry, or a replica
				}
			}
			for _, i := range random.Perm(public)[:1+random.IntN(2)] {
				time.AfterFunc(time.Duration(random.Int64N(int64(lateAfter))), nodes[i].receiveBlock)
			}
			nodes.gossipFor(lateAfter + 2*(gossipSleep+latency))
			for _, s := range nodes {
				if s.copies.Load() == 0 {
					t.Errorf("seed %d: node %s lacks the block", seed, s.id)
				}
			}
		})
	}
}
