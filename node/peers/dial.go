package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/comet"
)

// CometBFT redials a lost peer with growing delays for about a day, and resolves its name only at
// startup. A validator that was down for a weekend, or whose address changed, would then need the other
// operators to restart their nodes. The node therefore dials its peers itself, indefinitely and often,
// because the chain halts while validators cannot reach each other.
const (
	firstRedial = 250 * time.Millisecond // doubles after each failure
	maxRedial   = time.Second
	// yieldToPeer is how long the node with the higher ID waits before its first dial. Two nodes that
	// dial each other at the same time may each drop the other's connection.
	yieldToPeer = time.Second
	// pollConnected is how often the node checks that a peer is still connected.
	pollConnected = 500 * time.Millisecond
)

// dialer is the part of CometBFT's switch that dialling needs.
type dialer interface {
	DialPeerWithAddress(*p2p.NetAddress) error
	Peers() p2p.IPeerSet
}

// Dial keeps this node connected to the peers in the list, and follows its changes, until ctx ends. It returns
// when all attempts have ended. addressFile stores the last working address of each peer.
func Dial(ctx context.Context, d dialer, addressFile string, list *List, log *slog.Logger) {
	dial(ctx, d, addressFile, list, yieldToPeer, log)
}

// DialAtOnce is Dial for a node that accepts no connections, and so has no reason to wait for a peer to dial first.
func DialAtOnce(ctx context.Context, d dialer, addressFile string, list *List, log *slog.Logger) {
	dial(ctx, d, addressFile, list, 0, log)
}

func dial(ctx context.Context, d dialer, addressFile string, list *List, yield time.Duration, log *slog.Logger) {
	known := loadAddresses(addressFile, log)
	var wg sync.WaitGroup
	defer wg.Wait()
	running := map[string]context.CancelFunc{} // by entry
	for {
		entries, changed := list.watch()
		for entry, cancel := range running {
			if !slices.Contains(entries, entry) {
				cancel()
				delete(running, entry)
			}
		}
		for _, entry := range entries {
			if running[entry] != nil {
				continue
			}
			var wait time.Duration
			if list.self > idOf(entry) {
				wait = yield
			}
			ctx, cancel := context.WithCancel(ctx)
			running[entry] = cancel
			wg.Go(func() { keepPeer(ctx, d, known, list, entry, wait, log) })
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// ErrRejected means that a peer has rejected this node's connection.
var ErrRejected = errors.New("the peer accepts the connection and disconnects at once: the peer does not know this node, has a different history, " +
	"or is connected to another node that has this node's key (a copied home directory must not run at the same time as the original)")

// keepPeer dials one peer whenever it is not connected, starting after `wait`.
func keepPeer(ctx context.Context, d dialer, known *addresses, list *List, peer string, wait time.Duration, log *slog.Logger) {
	log = log.With("peer", peer)
	backoff := firstRedial
	warned := false
	answered := false // whether the last dial succeeded
	for awake.Sleep(ctx, wait) {
		if d.Peers().Has(idOf(peer)) {
			list.setFailure(peer, nil)
			if warned {
				log.Info("peer is connected again")
			}
			wait = pollConnected
			backoff = firstRedial
			warned = false
			answered = false
			continue
		}
		// A dial counts as a failure if the peer accepts and then disconnects at once, so the backoff is
		// reset only when a later check finds the peer connected.
		err := dialPeer(ctx, d, known, peer)
		if ctx.Err() != nil {
			return
		}
		problem := err
		if err == nil && answered {
			problem = ErrRejected
		}
		answered = err == nil
		list.setFailure(peer, problem)
		if problem != nil && backoff == maxRedial && !warned {
			log.Warn("cannot reach a peer; retrying", "err", problem)
			warned = true
		}
		// Jitter keeps two nodes from repeatedly dialling each other at the same time.
		wait = backoff/2 + rand.N(backoff)
		if err == nil {
			wait = max(wait, pollConnected)
		}
		backoff = min(2*backoff, maxRedial)
	}
}

// dialPeer tries each of a peer's addresses until one answers.
func dialPeer(ctx context.Context, d dialer, known *addresses, peer string) error {
	var problems []error
	for address, err := range known.find(ctx, peer) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			err = d.DialPeerWithAddress(address)
		}
		if err == nil && ctx.Err() == nil {
			known.keep(address)
		}
		if err == nil || alreadyConnected(err) {
			return nil
		}
		if rejected, is := errors.AsType[p2p.ErrRejected](err); is && rejected.IsIncompatible() {
			err = fmt.Errorf("%w; if the network IDs differ, %s", err, comet.GenesisDiffers)
		}
		if !slices.ContainsFunc(problems, func(p error) bool { return p.Error() == err.Error() }) {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

// alreadyConnected reports whether dialling failed because the peer has connected to this node.
func alreadyConnected(err error) bool {
	_, busy := errors.AsType[p2p.ErrCurrentlyDialingOrExistingAddress](err)
	rejected, ok := errors.AsType[p2p.ErrRejected](err)
	return busy || ok && rejected.IsDuplicate()
}
