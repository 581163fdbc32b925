package client

import (
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A store is kept if it has a record of every key that can still be repeated. Only a kept store can stand in for the
// blocks that the nodes lack. Its mark is a record under markPrefix followed by the network's ID, so that a payment on a
// test network marks nothing on another.
const (
	markPrefix = "tallystick-kept-store:"
	markRecord = `{"format":"tallystick-kept-store-1"}`
)

// DeclareStoreKept marks a store as having the records of every idempotency key that can still be repeated on the client's
// network. Pay then accepts a new key without PayOptions.Since, although the nodes lack old blocks.
//
// Call it once, for example in a migration, and never at startup: it would also mark the empty store that replaces a lost
// one, whose keys could then pay again.
func (c *Client) DeclareStoreKept(ctx context.Context, store IdempotencyStore) error {
	if _, err := store.Create(ctx, markPrefix+c.network.ID, 1, []byte(markRecord)); err != nil {
		return &Error{Name: NameIdempotencyStore, Message: fmt.Sprintf("cannot mark the store as kept: %v", err), cause: err}
	}
	return nil
}

// hasMark reports whether the store is marked as kept on any of the networks.
func (p *payCall) hasMark(ctx context.Context, networks ...*ledger.Network) (bool, error) {
	for _, network := range networks {
		if _, version, err := p.options.Store.Load(ctx, markPrefix+network.ID); err != nil || version > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// checkCoverage returns an error unless the node's history and the store together would show any earlier payment of the
// key. It must follow the node's answer: an earlier status could include blocks that the node has pruned in between.
func (p *payCall) checkCoverage(ctx context.Context, node *Client) error {
	marked, _ := p.hasMark(ctx, node.network) // a failure is reported below, if the mark is needed
	if p.options.Since.IsZero() && (marked || p.keyIsStored) {
		return nil
	}
	url := node.nodes[0].url
	status, err := node.Status(ctx)
	if err == nil {
		err = node.sameNetwork(url, status)
	}
	switch {
	case err != nil:
		return err
	case status.EarliestHeight == 1 && status.Predecessor == nil:
		if !marked {
			_ = node.DeclareStoreKept(ctx, p.options.Store) // without the mark, later calls are only stricter
		}
		return nil
	case status.Height == 0:
		return &Error{Code: wire.CodeUnavailable, Name: "catchingUp", Node: url, Message: "node " + url + " has no block yet"}
	case !p.options.Since.IsZero():
		if status.EarliestBlockTime != 0 && !historyStart(status).After(p.searchStart()) {
			return nil
		}
	default:
		marked, err = p.hasMark(ctx, append(wire.EarlierNetworks(status.Predecessor), node.network)...)
		if err != nil {
			return p.storeError(err)
		}
		if marked {
			return nil
		}
	}
	return p.missingHistory(url, status)
}

func historyStart(status *wire.Status) time.Time {
	return time.Unix(int64(status.EarliestBlockTime), 0).UTC()
}

func (p *payCall) missingHistory(url string, status *wire.Status) *Error {
	e := &Error{Name: NameIdempotencyHistory, Node: url, Message: "node " + url + " does not report where its history starts"}
	if status.EarliestBlockTime != 0 {
		e.Message = "node " + url + " has no history before " + historyStart(status).Format(time.RFC3339)
	}
	if p.options.Since.IsZero() {
		e.Message += ", and the store may lack older payments"
		e.Hint = "pass the order's creation time as PayOptions.Since, add a node with complete history, " + oldOrdersHint
	} else {
		e.Hint = "add a node that can search from " + p.searchStart().Format(time.RFC3339) + ", " + oldOrdersHint
	}
	return e
}

const oldOrdersHint = `or follow "Old orders" in docs/PAYMENTS.md`
