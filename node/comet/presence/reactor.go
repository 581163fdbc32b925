// Package presence tells a node which validators are running, and which peers are connected to them directly.
//
// Each node sends its peers a report whenever that report changes. The report lists the node's own validator, if
// it can vote, and the validators in its peers' reports, each with its distance. A validator is therefore seen
// through sentries, and however late its votes arrive.
//
// Reports are not signed, so consensus uses them only to avoid waiting and duplicate messages. A peer that falsely
// reports a validator restores the configured timeouts, or delays relayed votes until a block is late. A peer
// cannot hide a validator that is reachable by another path. See docs/internals/decisions/0048-validator-presence.md.
package presence

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"
	gogotypes "github.com/cosmos/gogoproto/types"
)

// Channel carries the reports. A message is a protobuf BytesValue that contains one encoded report.
const Channel byte = 0x74

const (
	// interval is how often a node recomputes its report.
	interval = 200 * time.Millisecond
	// absentAfter is how long a validator must be unreachable to count as absent. It covers a reconnection, and the
	// time that a new validator's report needs to spread.
	absentAfter = 2 * time.Second
)

// Local describes this node.
type Local struct {
	Validators []Address // the current validator set; empty until the node takes part in consensus
	Own        Address   // this node's consensus address
	Voting     bool      // the node can sign with that address
}

// Reactor exchanges reports. It is safe for concurrent use.
type Reactor struct {
	p2p.BaseReactor
	view atomic.Pointer[view] // never nil

	mu    sync.Mutex
	peers map[p2p.ID]*peer // guarded by mu
}

// peer is a connection. Reactor.mu guards its fields.
type peer struct {
	connection p2p.Peer
	report     report // its latest; empty before the first
	sent       []byte // the last report that the connection accepted
}

// view is the immutable result of an update.
type view struct {
	at      time.Time
	missing map[Address]time.Time // the unreachable validators, and since when
	meshed  map[p2p.ID]bool
}

// New returns a reactor that finds no validator absent and no peer meshed until Run is called.
func New() *Reactor {
	r := &Reactor{peers: map[p2p.ID]*peer{}}
	r.BaseReactor = *p2p.NewBaseReactor("Presence", r)
	r.view.Store(&view{})
	return r
}

// Absent reports whether a validator has been unreachable or unable to vote for absentAfter. It does not block.
func (r *Reactor) Absent(validator Address) bool {
	v := r.view.Load()
	since, missing := v.missing[validator]
	return missing && v.at.Sub(since) >= absentAfter
}

// Meshed reports whether this node and a peer are both connected directly to every validator that either can
// reach. Neither then needs the other to relay votes. It does not block.
func (r *Reactor) Meshed(id p2p.ID) bool { return r.view.Load().meshed[id] }

// ValidatorOf returns an address that a peer reports as its own, or nil.
func (r *Reactor) ValidatorOf(id p2p.ID) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.peers[id]; p != nil {
		for a, hops := range p.report {
			if hops == 0 {
				return a[:]
			}
		}
	}
	return nil
}

// Run keeps this node's report up to date until ctx ends.
func (r *Reactor) Run(ctx context.Context, local func() Local) {
	for tick := time.Tick(interval); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-tick:
			r.update(local(), now)
		}
	}
}

// update recomputes the report, sends it to the peers that do not have it, and publishes a new view.
func (r *Reactor) update(l Local, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	own, duplicate := r.merge(l)
	next := &view{at: now, missing: map[Address]time.Time{}, meshed: map[p2p.ID]bool{}}
	for _, a := range l.Validators {
		if _, reachable := own[a]; reachable {
			continue
		}
		since, missing := r.view.Load().missing[a]
		if !missing {
			since = now
		}
		next.missing[a] = since
	}
	encoded := own.encode()
	for id, p := range r.peers {
		// If two machines use one key, each must receive the other's votes in order to notice.
		next.meshed[id] = !duplicate && own.direct(p.report)
		if !bytes.Equal(p.sent, encoded) && p.connection.TrySend(p2p.Envelope{ChannelID: Channel, Message: &gogotypes.BytesValue{Value: encoded}}) {
			p.sent = encoded
		}
	}
	r.view.Store(next)
}

// merge computes this node's report, and whether two nodes claim the same validator. It ignores addresses outside
// the validator set, so that a peer cannot fill the report. The caller must hold mu.
func (r *Reactor) merge(l Local) (own report, duplicate bool) {
	own = report{}
	if len(l.Validators) == 0 {
		return own, false // the node relays no votes yet
	}
	for _, a := range l.Validators {
		if a == l.Own && l.Voting {
			own.add(a, 0)
		}
		for _, p := range r.peers {
			if hops, listed := p.report[a]; listed {
				known, ok := own[a]
				duplicate = duplicate || hops == 0 && ok && known <= 1
				own.add(a, hops+1)
			}
		}
	}
	return own, duplicate
}

// GetChannels implements p2p.Reactor.
func (*Reactor) GetChannels() []*p2p.ChannelDescriptor {
	const framingBytes = 16
	return []*p2p.ChannelDescriptor{{
		ID: Channel, Priority: 5, SendQueueCapacity: 2, RecvMessageCapacity: maxEntries*entryBytes + framingBytes, MessageType: &gogotypes.BytesValue{},
	}}
}

// peerKey is the key under which a connection stores its *peer. A report can arrive before AddPeer is called.
const peerKey = "tallystick.presence"

// InitPeer implements p2p.Reactor.
func (*Reactor) InitPeer(p p2p.Peer) p2p.Peer {
	p.Set(peerKey, &peer{connection: p})
	return p
}

// AddPeer implements p2p.Reactor.
func (r *Reactor) AddPeer(p p2p.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.IsRunning() { // otherwise RemovePeer may already have been called
		r.peers[p.ID()] = p.Get(peerKey).(*peer)
	}
}

// RemovePeer implements p2p.Reactor.
func (r *Reactor) RemovePeer(p p2p.Peer, _ any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.peers[p.ID()] == p.Get(peerKey) {
		delete(r.peers, p.ID())
	}
}

// Receive implements p2p.Reactor. An invalid report ends the connection.
func (r *Reactor) Receive(e p2p.Envelope) {
	received, err := decode(e.Message.(*gogotypes.BytesValue).Value)
	if err != nil {
		r.Switch.StopPeerForError(e.Src, err)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Src.Get(peerKey).(*peer).report = received
}
