package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Client talks to the nodes of one network.
type Client struct {
	nodes   []*node
	network *ledger.Network
	current atomic.Int32 // index of the node that reads go to first

	// The following fields are shared with the clients that the At method returns.
	nonces       *memoryAllocator
	paymentSlots chan struct{} // one element for each running call of Pay
}

// requestTimeout is the timeout for one read from one node, so that a node that
// accepts connections but never responds does not prevent failover.
const requestTimeout = 10 * time.Second

// Dial connects to the nodes at urls (http, https, ws or wss). At least one
// node must respond, and all that respond must belong to the same network.
// Unreachable nodes are retried when needed, and their network is checked
// before any other response from them is used. The error is an *Error.
func Dial(ctx context.Context, urls ...string) (*Client, error) {
	return DialWith(ctx, Options{}, urls...)
}

// DialWith is Dial with options.
func DialWith(ctx context.Context, o Options, urls ...string) (*Client, error) {
	if len(urls) == 0 {
		return nil, &Error{Name: NameUnreachable, Message: "no node URL was given"}
	}
	c := &Client{network: o.Network, nonces: &memoryAllocator{}, paymentSlots: make(chan struct{}, maxPaymentsInFlight)}
	for _, u := range urls {
		n, err := newNode(u, o)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(c.nodes, func(other *node) bool { return other.url == n.url && other.dialled != n.dialled }) {
			n.url += fmt.Sprintf("#%d", len(c.nodes)+1)
		}
		c.nodes = append(c.nodes, n)
	}
	if c.network != nil {
		return c, nil
	}
	if err := c.identify(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// identify asks every node which network it belongs to.
func (c *Client) identify(ctx context.Context) error {
	statuses, results := make([]wire.Status, len(c.nodes)), make([]chan error, len(c.nodes))
	for i, n := range c.nodes {
		results[i] = make(chan error, 1)
		go func() { results[i] <- n.attempt(ctx, requestTimeout, &statuses[i], "ledger_status") }()
	}
	var first *wire.Status
	var failure error
	for i, n := range c.nodes {
		status, err := &statuses[i], <-results[i]
		if err == nil {
			n.probe.Store(finished(*status))
		}
		switch {
		case err != nil:
			failure = cmp.Or(failure, err)
		case first == nil:
			first = status
			c.current.Store(int32(i))
			n.identified.Store(true)
		case first.NetworkID != status.NetworkID || first.ChainID != status.ChainID:
			return &Error{Name: NameNetwork, Node: n.url, Message: fmt.Sprintf(
				"node %s belongs to network %q (chain %d), but node %s belongs to %q (chain %d)", n.url, status.NetworkID,
				status.ChainID, c.nodes[c.current.Load()].url, first.NetworkID, first.ChainID),
				Hint: oneNetworkHint}
		default:
			n.identified.Store(true)
		}
	}
	if first == nil {
		return failure
	}
	return c.setNetwork(ctx, first)
}

// setNetwork derives the network's identity from a status.
func (c *Client) setNetwork(ctx context.Context, s *wire.Status) error {
	var decimals uint8
	if !s.SettlementAsset.IsZero() {
		asset, err := c.At(int(c.current.Load())).Asset(ctx, s.SettlementAsset.String())
		if err != nil {
			return err
		}
		decimals = asset.Decimals
	}
	network, err := ledger.NewNetwork(s.NetworkID, s.ChainID, s.SettlementAsset, decimals)
	if err != nil {
		return &Error{Name: NameNetwork, Message: fmt.Sprintf("node %s: %v", c.nodes[c.current.Load()].url, err), cause: err}
	}
	c.network = network
	return nil
}

// Network returns the identity of the network, which every signature is bound
// to.
func (c *Client) Network() *ledger.Network { return c.network }

// URLs returns the node URLs that were passed to Dial, for display. "…" replaces a user name, password, path or query,
// which may contain a secret. A URL that would then look like an earlier one ends with its position, such as "#2".
func (c *Client) URLs() []string {
	urls := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		urls[i] = n.url
	}
	return urls
}

// At returns a client that uses only the node at index i of URLs. It shares c's
// connections: closing either client closes them for both.
func (c *Client) At(i int) *Client {
	return &Client{nodes: c.nodes[i : i+1], network: c.network, nonces: c.nonces, paymentSlots: c.paymentSlots}
}

// order returns the indexes of the nodes, starting with the one that reads go to.
func (c *Client) order() []int {
	start, order := int(c.current.Load()), make([]int, len(c.nodes))
	for i := range order {
		order[i] = (start + i) % len(order)
	}
	return order
}

// Close closes the connections. Calls in progress fail.
func (c *Client) Close() {
	for _, n := range c.nodes {
		n.close()
	}
}

// attempt calls a method on one node. If the node was unreachable during Dial, attempt first checks which
// network the node belongs to.
func (c *Client) attempt(ctx context.Context, at int, limit time.Duration, result any, method string, args ...any) error {
	n := c.nodes[at]
	if c.network != nil && !n.identified.Load() {
		var s wire.Status
		if err := n.pacedAttempt(ctx, limit, &s, "ledger_status"); err != nil {
			if e, is := errors.AsType[*Error](err); is {
				e.unsent = true
			}
			return err
		}
		if err := c.sameNetwork(n.url, &s); err != nil {
			return err
		}
		n.identified.Store(true)
	}
	return n.pacedAttempt(ctx, limit, result, method, args...)
}

// sameNetwork returns an error if the client's network is known and the node
// belongs to a different one.
func (c *Client) sameNetwork(node string, s *wire.Status) error {
	own := c.network
	if own == nil || s.NetworkID == own.ID && s.ChainID == own.ChainID {
		return nil
	}
	hint := oneNetworkHint
	if s.Predecessor != nil && s.Predecessor.NetworkID == own.ID {
		hint = "that network is the successor of this client's network: connect again to make new payments on it"
	}
	return &Error{Name: NameNetwork, Node: node, Message: fmt.Sprintf("node %s belongs to network %q (chain %d), not %q (chain %d)",
		node, s.NetworkID, s.ChainID, own.ID, own.ChainID), Hint: hint}
}

// read calls a read-only method on each node in turn until one gives a definite answer. If the call is rate
// limited, read waits and retries up to rateRounds times.
func (c *Client) read(ctx context.Context, result any, method string, args ...any) error {
	for round := 1; ; round++ {
		err := c.readRound(ctx, result, method, args...)
		if err == nil || round > rateRounds || !waitRetryAfter(ctx, err) {
			return err
		}
	}
}

// readRound asks each node once. Nodes that say that they are behind are asked last.
func (c *Client) readRound(ctx context.Context, result any, method string, args ...any) error {
	var failure error
	queue := c.order()
	for i := 0; i < len(queue); i++ {
		next := queue[i]
		var err error
		if 1 < len(c.nodes) && i < len(c.nodes) {
			var behind bool
			if behind, err = c.checkHealth(ctx, next, len(queue) > len(c.nodes)); behind {
				queue = append(queue, next)
				continue
			}
		}
		if err == nil {
			if err = c.attempt(ctx, next, requestTimeout, result, method, args...); err == nil {
				c.current.Store(int32(next))
				return nil
			}
			if e, ok := errors.AsType[*Error](err); !ok || e.final() {
				return err
			}
		} else if ctx.Err() != nil {
			return err
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

// NextNonce returns the nonce after the highest one that sender has spent. It ignores
// pending transactions and reserves nothing; Pay and Build allocate distinct nonces.
func (c *Client) NextNonce(ctx context.Context, sender crypto.Address) (ledger.Nonce, error) {
	account, err := c.AccountInfo(ctx, sender, nil)
	if err != nil {
		return 0, err
	}
	return ledger.Nonce(account.NextNonce), nil
}
