package explorer

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Prover fetches receipt proofs from a node. The index stores none.
type Prover interface {
	// ReceiptProof returns a transaction and its result, with a proof that needs no trust
	// in the node or the explorer. It returns nil if the node does not know the hash.
	// Errors: ErrNoProof until the next block exists, ErrPruned.
	ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error)
	// FullReceiptProof is like ReceiptProof, but the genesis hash is enough to verify it.
	FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error)
	// Pruned reports whether the node is past the block at height and does not retain it.
	Pruned(ctx context.Context, height ledger.Height) (bool, error)
}

// Prove calls prove, which is one of Prover's proof methods, for a transaction that the index
// has at height. A node forgets the hashes in the blocks that it prunes, so Prove uses the
// height to report ErrPruned. It returns nil without an error if the node is behind the index.
func Prove[T any](ctx context.Context, p Prover, prove func(Prover, context.Context, crypto.Hash) (*T, error), hash crypto.Hash, height ledger.Height) (*T, error) {
	proof, err := prove(p, ctx, hash)
	if proof != nil || err != nil {
		return proof, err
	}
	pruned, err := p.Pruned(ctx, height)
	if pruned {
		return nil, ErrPruned
	}
	return nil, err
}
