package query

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The methods in this file call the node. Do not call them within Reader.Together, which holds a database connection.

// ErrNodeUnavailable means that the node could not be asked. The error that wraps it can name the node, so it must
// not be shown to users.
var ErrNodeUnavailable = errors.New("the explorer could not ask its node, so it does not know which transactions are pending")

const (
	nodeTimeout  = 5 * time.Second // for one call, including the wait for its turn
	maxNodeCalls = 4               // concurrent
	maxPending   = 100             // in a PendingList
)

// TransactionStatus says how far a transaction has progressed.
type TransactionStatus struct {
	Stamp
	Hash      crypto.Hash     `json:"hash"`
	Status    string          `json:"status" doc:"applied, refused, pending, committed (the result is not indexed yet) or unknown"`
	Final     bool            `json:"final" doc:"True if the status cannot change"`
	Message   string          `json:"message" doc:"The meaning of the status, or the reason for a refusal"`
	CodeName  string          `json:"codeName,omitempty" doc:"The result of an applied or refused transaction"`
	Sender    *crypto.Address `json:"sender,omitempty"`
	Requested *Requested      `json:"requested,omitempty" doc:"Omitted if the transaction was applied, or requests no payment"`
	Body      *ledger.Body    `json:"body,omitempty" doc:"Only if the status is pending or committed, and partial is false"`
	Partial   bool            `json:"partial,omitempty" doc:"True if the API key can see only a part of the transaction"`
}

// PendingList contains the oldest pending transactions that an account sent.
type PendingList struct {
	Stamp
	Items []PendingTransaction `json:"items"`
	More  bool                 `json:"more" doc:"True if the account has further pending transactions"`
}

// PendingTransaction is a transaction in the node's mempool.
type PendingTransaction struct {
	Hash      crypto.Hash `json:"hash"`
	Nonce     uint64      `json:"nonce"`
	Kind      string      `json:"kind"`
	WaitingMs uint64      `json:"waitingMs" doc:"The time since the node received the transaction"`
	Reason    string      `json:"reason" doc:"As in ledger_pending, except that every position in the queue is reported as queued"`
	Message   string      `json:"message" doc:"The reason's meaning"`
}

// askNode makes one bounded call. Every error is an ErrNodeUnavailable.
func (r *Reader) askNode(ctx context.Context, node explorer.Mempool, call func(context.Context) error) (err error) {
	if node == nil {
		return ErrNodeUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	release, ok := r.nodeShares.Acquire(ctx)
	if !ok {
		return fmt.Errorf("%w: %w", ErrNodeUnavailable, ctx.Err())
	}
	defer release()
	select {
	case r.nodeCalls <- struct{}{}:
		defer func() { <-r.nodeCalls }()
		err = call(ctx)
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNodeUnavailable, err)
	}
	return nil
}

// TransactionStatus looks for a transaction in the index, and then on the node.
func (r *Reader) TransactionStatus(ctx context.Context, node explorer.Mempool, hash crypto.Hash) (*TransactionStatus, error) {
	searched, err := r.AsOf(ctx) // read first, so that a miss never claims to cover a later block
	if err != nil {
		return nil, err
	}
	t, err := r.Transaction(ctx, hash)
	if errors.Is(err, ErrNotFound) {
		s, err := r.StatusOnNode(ctx, node, hash)
		if err == nil {
			s.AsOf = searched
		}
		return s, err
	}
	if err != nil {
		return nil, err
	}
	code := ledger.Code(t.Code)
	return &TransactionStatus{
		Hash: hash, Status: t.Status, Final: code.SpendsNonce(), Message: code.Info().Meaning, CodeName: t.CodeName,
		Sender: &t.Sender, Requested: t.Requested, Partial: t.Partial,
	}, nil
}

// StatusOnNode returns the status of a transaction that was not found in the index. A bound key gets "unknown"
// unless one of its accounts authorises the transaction.
func (r *Reader) StatusOnNode(ctx context.Context, node explorer.Mempool, hash crypto.Hash) (*TransactionStatus, error) {
	var body *ledger.Body
	var committed bool
	err := r.askNode(ctx, node, func(ctx context.Context) (err error) {
		body, committed, err = node.FindTransaction(ctx, hash)
		return err
	})
	if err != nil {
		return nil, err
	}
	binding := apikey.BindingOf(ctx)
	if body == nil || !visible.Party(binding, body, nil) {
		return &TransactionStatus{Hash: hash, Status: "unknown", Message: unknownMessage}, nil
	}
	s := &TransactionStatus{Hash: hash, Status: "pending", Message: "the transaction is waiting for a block", Sender: &body.Sender}
	if committed {
		s.Status, s.Message = "committed", "the transaction is in a block, but its result is not indexed yet"
	}
	seen, partial := visible.Body(binding, body, nil)
	if s.Partial = partial; !partial {
		s.Body = &seen
		if err := limit.Memory(ctx).Fit(describe.SentenceCount(seen.Op) * bytesPerAction); err != nil {
			return nil, err
		}
	}
	return peek(ctx, r, func(q *reading) *TransactionStatus {
		s.Requested = q.requested(&seen)
		return s
	})
}

const unknownMessage = "no record was found, and body hashes are not searched: " +
	"a transaction that a node rejected leaves no record, but this one may be pending " +
	"on another node, or hidden from your API key; check its outcome with ledger_getOutcome before you pay again"

// Pending lists the pending transactions that an account sent.
func (r *Reader) Pending(ctx context.Context, node explorer.Mempool, sender crypto.Address) (*PendingList, error) {
	if !apikey.BindingOf(ctx).Allows(sender) {
		return nil, ErrForbidden
	}
	var items []wire.PendingItem
	err := r.askNode(ctx, node, func(ctx context.Context) (err error) {
		items, err = node.PendingFrom(ctx, sender, maxPending+1)
		return err
	})
	if err != nil {
		return nil, err
	}
	list := &PendingList{Items: []PendingTransaction{}, More: len(items) > maxPending}
	for _, item := range items[:min(len(items), maxPending)] {
		reason := pendingReason(item.Reason)
		list.Items = append(list.Items, PendingTransaction{
			Hash: item.Hash, Nonce: item.Nonce, Kind: item.Kind, WaitingMs: item.WaitingMs, Reason: reason.Name, Message: reason.Meaning,
		})
	}
	return list, nil
}

// pendingReason describes a reason. It merges those that depend on other senders' transactions, which a bound key
// must not learn about.
func pendingReason(name string) wire.PendingReason {
	switch name {
	case wire.PendingHalted, wire.PendingCatchingUp, wire.PendingNoBlocks, wire.PendingDoubted:
		for _, reason := range wire.PendingReasons {
			if reason.Name == name {
				return reason
			}
		}
	}
	return wire.PendingReason{Name: wire.PendingQueued, Meaning: "it is waiting for a block"}
}
