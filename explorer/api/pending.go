package api

import (
	"context"

	"github.com/tallystick/tallystick/explorer/query"
)

const statusDoc = "If the transaction is not in the index, the explorer asks its node, and returns 502 if the node does not " +
	"respond. `unknown` is no reason to pay again: a transaction that a node rejected leaves no record, but neither does one " +
	"that is pending only on another node. A bound key gets `unknown` for a pending or refused payment to its accounts."

const pendingDoc = "Returns the account's oldest 100 transactions in the node's mempool, or 502 if the node does not respond. " +
	"Other nodes can have other pending transactions."

func (s *server) transactionStatus(ctx context.Context, in *HashParam) (*response[query.TransactionStatus], error) {
	return current(s.q.TransactionStatus(ctx, s.mempool, in.hash))
}

func (s *server) pending(ctx context.Context, in *AccountParam) (*response[query.PendingList], error) {
	return current(s.q.Pending(ctx, s.mempool, in.address))
}
