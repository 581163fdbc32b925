package node

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// CometBFT redials a peer that went away for about a day, less and less often,
// and resolves its name once, when the node starts. A validator that was down
// for a weekend, or whose address has changed, would have to wait for the
// others' operators. So the node dials its peers itself, for ever, and often: while
// validators are cut off from each other no block is made.
const (
	firstRedial = 250 * time.Millisecond // after the first failure
	lastRedial  = time.Second            // and at most, doubling in between
	// yieldToPeer is how long the node with the higher ID waits before it
	// dials: two that dial each other at once may each drop the other's call.
	yieldToPeer = time.Second
	// watchPeer is how often a connected peer is looked after.
	watchPeer = 500 * time.Millisecond
)

// dialer is the part of CometBFT's switch that dialling needs.
type dialer interface {
	DialPeerWithAddress(*p2p.NetAddress) error
	Peers() p2p.IPeerSet
}

// redial keeps the node connected to peers (nodeID@host:port) until ctx ends,
// and returns once every attempt under way has ended. self is the node's ID.
func redial(ctx context.Context, d dialer, where *addresses, self p2p.ID, peers []string, log *slog.Logger) {
	var wg sync.WaitGroup
	for _, peer := range peers {
		id, _, _ := strings.Cut(peer, "@")
		if p2p.ID(id) == self {
			continue
		}
		wg.Go(func() { keepPeer(ctx, d, where, self, p2p.ID(id), peer, log) })
	}
	wg.Wait()
}

// errHungUp describes a peer that rejects this node.
var errHungUp = errors.New("it accepts the connection and disconnects at once: it does not know this node, has a different history, " +
	"or is connected to another node with this node's key (a copied home must not run at the same time as the original)")

// keepPeer dials one peer whenever it is not connected.
func keepPeer(ctx context.Context, d dialer, where *addresses, self, id p2p.ID, peer string, log *slog.Logger) {
	log = log.With("peer", peer)
	wait := time.Duration(0)
	if self > id {
		wait = yieldToPeer
	}
	backoff, told, answered := firstRedial, false, false // answered: the last dial
	for pause(ctx, wait) {
		if d.Peers().Has(id) {
			if told {
				log.Info("peer is connected again")
			}
			wait, backoff, told, answered = watchPeer, firstRedial, false, false
			continue
		}
		// A peer that takes the call and hangs up at once counts as a failure:
		// only one that is seen connected later resets the backoff.
		err := dialPeer(ctx, d, where, peer)
		problem := err
		if err == nil && answered {
			problem = errHungUp
		}
		answered = err == nil
		if problem != nil && backoff == lastRedial && !told {
			log.Warn("peer cannot be reached; dialling goes on", "err", problem)
			told = true
		}
		// A random part keeps two nodes from dialling each other in step.
		wait = backoff/2 + rand.N(backoff)
		if err == nil {
			wait = max(wait, watchPeer)
		}
		backoff = min(2*backoff, lastRedial)
	}
}

// dialPeer dials a peer wherever it may be, until it answers somewhere.
func dialPeer(ctx context.Context, d dialer, where *addresses, peer string) error {
	places, problems := where.find(ctx, peer)
	for _, place := range places {
		err := d.DialPeerWithAddress(place)
		if err == nil && ctx.Err() == nil {
			where.keep(place)
		}
		if err == nil || connected(err) {
			return nil
		}
		problems = errors.Join(problems, err)
	}
	return problems
}

// connected reports whether dialling failed because the peer has come in by itself
// meanwhile.
func connected(err error) bool {
	_, busy := errors.AsType[p2p.ErrCurrentlyDialingOrExistingAddress](err)
	rejected, is := errors.AsType[p2p.ErrRejected](err)
	return busy || is && rejected.IsDuplicate()
}

// pause waits; false if ctx ended first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
