package explorer

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Mempool asks a node about transactions that the index does not have. It does not filter for bound API keys.
// An error means that the answer is unknown.
type Mempool interface {
	// FindTransaction returns a pending or committed transaction, or a nil body if the node does not know the hash.
	FindTransaction(ctx context.Context, hash crypto.Hash) (body *ledger.Body, committed bool, err error)
	// PendingFrom returns up to limit of a sender's pending transactions, in order of arrival. Only their Hash,
	// Nonce, Kind, WaitingMs and Reason need to be set.
	PendingFrom(ctx context.Context, sender crypto.Address, limit int) ([]wire.PendingItem, error)
}
