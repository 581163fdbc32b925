package gossip

import (
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
)

const (
	// relayAfter delays the announcement of a transaction that came from a peer. By then, most
	// transactions are committed or have reached the other peers directly.
	relayAfter = 250 * time.Millisecond
	// promptPerSecond is the number of each member's transactions whose announcement is never postponed.
	promptPerSecond = 8
	// successors is the number of validators that follow this node in the ring, and get every announcement promptly. Fewer
	// faulty validators than that cannot break the ring.
	successors = 4
	// An announcement is postponed by postponeStep for each position in the ring, and by at most maxPostponement.
	postponeStep    = 2 * time.Second
	maxPostponement = 30 * time.Second
)

// Mesh describes the connections of peers, according to their own unverified reports. It must be safe for concurrent use.
type Mesh interface {
	// Meshed reports whether a peer and this node are both connected directly to every reachable validator.
	Meshed(p2p.ID) bool
	// ValidatorOf returns a peer's consensus address, or nil if the peer does not vote.
	ValidatorOf(p2p.ID) []byte
}

// schedule sets each peer's postponement. The meshed validators form a ring in the order of their node IDs. Nothing is
// postponed at distances that are powers of two, so that a transaction crosses the ring in a logarithmic number of steps.
func (r *Reactor) schedule(peers []*peer) {
	var ring []p2p.ID
	for _, p := range peers {
		if r.mesh.Meshed(p.id) && r.mesh.ValidatorOf(p.id) != nil {
			ring = append(ring, p.id)
		}
	}
	slices.Sort(ring)
	first, _ := slices.BinarySearch(ring, r.self)
	for _, p := range peers {
		p.postponement = 0
		if i, inRing := slices.BinarySearch(ring, p.id); inRing {
			if distance := (i-first+len(ring))%len(ring) + 1; distance > successors && bits.OnesCount(uint(distance)) > 1 {
				p.postponement = min(time.Duration(distance)*postponeStep, maxPostponement)
			}
		}
	}
}

// announcements records what a peer has been told since its last greeting. The cursors are sequence numbers.
type announcements struct {
	joined    uint64 // the last transaction before the greeting; hashes up to it are announced without delay
	announced uint64 // hashes up to here were announced or postponed
	// All postponed hashes are after `settled`, and not after `postponed`.
	settled, postponed uint64

	second time.Time              // when `prompt` was last reset
	prompt map[crypto.Address]int // how much of promptPerSecond each member has used
}

// announce sends a peer the hashes that are due, until the connection is full.
func (r *Reactor) announce(p *peer, now time.Time) {
	if now.Sub(p.told.second) >= time.Second {
		p.told.second, p.told.prompt = now, map[crypto.Address]int{}
	}
	for {
		next := p.told // takes effect only if the message is sent
		next.prompt = maps.Clone(next.prompt)
		hashes := r.takeNew(p, &next, now)
		hashes = r.appendPostponed(hashes, p, &next, now)
		if len(hashes) > 0 && !p.try(newHashes(kindHave, hashes)) {
			return
		}
		if p.told = next; len(hashes) < maxHashes {
			return
		}
	}
}

// takeNew returns the hashes of two kinds of transactions: all that were pending at the peer's last greeting, and those that
// came from other peers, have been pending for relayAfter and are not postponed.
func (r *Reactor) takeNew(p *peer, a *announcements, now time.Time) (hashes []crypto.Hash) {
	a.announced = r.pool.WaitingAfter(a.announced, func(w app.Waiting) bool {
		old := w.Seq <= a.joined
		switch {
		case !old && now.Sub(w.Since) < r.relayAfter || len(hashes) == maxHashes:
			return false
		case w.Peer == string(p.id) || !old && w.Peer == "":
		case old || p.postponement == 0 || !r.mesh.Meshed(p2p.ID(w.Peer)):
			hashes = append(hashes, w.Tx.Hash)
		case a.prompt[w.Member] < promptPerSecond:
			a.prompt[w.Member]++
			hashes = append(hashes, w.Tx.Hash)
		default:
			if a.settled >= a.postponed {
				a.settled = w.Seq - 1
			}
			a.postponed = w.Seq
		}
		return true
	})
	return hashes
}

// appendPostponed appends the postponed hashes that are due. It also repeats the few between them that were not postponed,
// which saves a record for each transaction and peer.
func (r *Reactor) appendPostponed(hashes []crypto.Hash, p *peer, a *announcements, now time.Time) []crypto.Hash {
	if a.settled >= a.postponed {
		return hashes
	}
	a.settled = r.pool.WaitingAfter(a.settled, func(w app.Waiting) bool {
		if w.Seq > a.postponed || now.Sub(w.Since) < p.postponement || len(hashes) == maxHashes {
			return false
		}
		if w.Peer != string(p.id) && w.Peer != "" {
			hashes = append(hashes, w.Tx.Hash)
		}
		return true
	})
	return hashes
}
