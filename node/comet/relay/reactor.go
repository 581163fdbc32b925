// Package relay wraps CometBFT's consensus reactor, so that consensus needs fewer and faster messages.
//
// CometBFT polls for votes and block parts that a peer lacks, relays every vote to every peer, and announces every
// vote that it receives. Polling delays each step, and the number of messages grows with the cube of the number
// of validators. This package changes the following:
//
//   - A validator pushes its own votes and small proposals to each peer as soon as the peer is ready (push.go).
//   - CometBFT's gossip runs on a connection only while pushing is not enough (gossip.go).
//   - A node acknowledges a block, and gives its proposer a head start before relaying it (parts.go).
//   - Two of the nodes that have a block relay it to a peer before the others do (holders.go).
//   - A node that knows the decided block but lacks it tells its peers, which gossip omits (decision.go).
//   - A peer in an earlier round gets the votes that let it skip to the current round (rounds.go).
//   - A locked node sends its peers the majority that releases their earlier locks (lock.go).
//
// Gossip always resumes if a block is late, so liveness never depends on pushing. The messages are
// CometBFT's, so peers need not use this package.
package relay

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// Reactor is the consensus reactor. It is safe for concurrent use.
type Reactor struct {
	*consensus.Reactor
	consensus *consensus.State
	address   types.Address // this node's consensus address
	peers     Peers
	// startGossip starts CometBFT's gossip routines, which run until the peer's IsRunning returns false.
	startGossip func(p2p.Peer)

	mu       sync.Mutex // guards the fields below, and the links' fields
	links    map[p2p.ID]*link
	progress progress
	turn     position              // the latest round in which this validator was the proposer
	own      []ownMessage          // the latest messages, oldest first
	arrivals map[position]*arrival // of the last two heights

	lateAfter time.Duration // overrides the constant unless it is 0
}

// link is a connection to a peer.
type link struct {
	peer   p2p.Peer
	state  *consensus.PeerState
	round  peerRound
	holds  acknowledgement // the latest one
	pushed uint64          // the number of the last own message that was sent or skipped
	gossip *session        // nil while gossip is stopped
	needed time.Time       // when gossip was last needed

	quorum, lock backoff[position] // of announceRound and announceLock
}

// Peers is what the reactor needs to know about peers.
type Peers struct {
	// Self is the ID by which peers know this node.
	Self p2p.ID
	// Meshed reports whether a peer and this node both receive every vote from its author. It must not block.
	Meshed func(p2p.ID) bool
	// Admits reports whether a peer's message may reach consensus.
	Admits func(p2p.Envelope) bool
}

// New wraps the consensus reactor of the node with the given consensus address.
func New(r *consensus.Reactor, state *consensus.State, address types.Address, peers Peers) *Reactor {
	return &Reactor{
		Reactor: r, consensus: state, address: address, peers: peers, startGossip: r.AddPeer,
		links: map[p2p.ID]*link{}, arrivals: map[position]*arrival{},
	}
}

// Run pushes this validator's messages, starts and stops gossip, and announces rounds, locks and decisions, until ctx ends.
func (r *Reactor) Run(ctx context.Context, bus *types.EventBus) {
	const subscriber = "relay"
	var announcer sync.WaitGroup
	defer announcer.Wait()
	announcer.Go(func() { r.announce(ctx) })
	for ctx.Err() == nil {
		votes, err := bus.Subscribe(ctx, subscriber, types.EventQueryVote, 1024)
		if err != nil {
			return // the node is stopping
		}
		r.follow(ctx, votes)
		_ = bus.UnsubscribeAll(context.WithoutCancel(ctx), subscriber) // fails only if already unsubscribed
	}
}

// follow returns when ctx ends, or when CometBFT cancels the subscription because it is read too slowly.
func (r *Reactor) follow(ctx context.Context, votes types.Subscription) {
	for tick := time.Tick(r.reviewInterval()); ; {
		select {
		case <-ctx.Done():
			return
		case <-votes.Canceled():
			return
		case <-tick:
			r.review(time.Now())
		case m := <-votes.Out():
			if vote := m.Data().(types.EventDataVote).Vote; bytes.Equal(vote.ValidatorAddress, r.address) {
				r.voted(vote, r.consensus.GetRoundState)
				r.review(time.Now())
			}
		}
	}
}

// SetSwitch implements p2p.Reactor.
func (r *Reactor) SetSwitch(s p2p.Switcher) { r.Reactor.SetSwitch(broadcaster{s, r}) }

// AddPeer implements p2p.Reactor. A connection starts with gossip.
func (r *Reactor) AddPeer(p p2p.Peer) {
	l := &link{peer: p, state: p.Get(types.PeerStateKey).(*consensus.PeerState), gossip: &session{Peer: p}, needed: time.Now()}
	first := l.gossip
	r.mu.Lock()
	if p.IsRunning() { // otherwise RemovePeer may already have been called
		r.links[p.ID()] = l
	}
	r.mu.Unlock()
	r.startGossip(first)
}

// RemovePeer implements p2p.Reactor.
func (r *Reactor) RemovePeer(p p2p.Peer, reason any) {
	r.mu.Lock()
	if l := r.links[p.ID()]; l != nil && l.peer == p {
		delete(r.links, p.ID())
	}
	r.mu.Unlock()
	r.Reactor.RemovePeer(p, reason)
}

// Receive implements p2p.Reactor.
func (r *Reactor) Receive(e p2p.Envelope) {
	if r.peers.Admits(e) {
		r.Reactor.Receive(e)
		r.received(e)
	}
}

// received records acknowledgements, and sends a peer that enters a round the messages that it was not ready for. It starts
// gossip if a large block is proposed, so that peers share its parts. A forged proposal can only start gossip needlessly.
func (r *Reactor) received(e p2p.Envelope) {
	switch m := e.Message.(type) {
	case *cmtcons.NewRoundStep:
		r.mu.Lock()
		defer r.mu.Unlock()
		if l := r.links[e.Src.ID()]; l != nil {
			l.round.update(l.state.GetRoundState(), time.Now())
			l.push(r.own)
		}
	case *cmtcons.NewValidBlock:
		r.mu.Lock()
		defer r.mu.Unlock()
		if l := r.links[e.Src.ID()]; l != nil {
			l.recordAcknowledgement(m, time.Now())
		}
	case *cmtcons.Proposal:
		if m.Proposal.BlockID.PartSetHeader.Total > maxPushedParts {
			r.setUnpushed(true)
			r.review(time.Now())
		}
	}
}
