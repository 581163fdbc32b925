package explorer

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Prover fetches receipt proofs from a node. The index stores no proofs.
type Prover interface {
	// ReceiptProof returns a transaction and its result, with a proof that can be verified without trusting the
	// node or the explorer. It returns nil if the node does not know the hash. Errors: ErrNoProof until the
	// next block exists, ErrPruned.
	ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error)
	// FullReceiptProof is like ReceiptProof, but the genesis hash is enough to verify it.
	FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error)
	// Pruned reports whether the node has reached height but no longer retains that block.
	Pruned(ctx context.Context, height ledger.Height) (bool, error)
}

// Prove fetches the proof of a transaction that is indexed at height. The prove argument is one of Prover's
// proof methods. If the node does not know the hash, Prove checks whether the block at height was pruned, and if
// so returns ErrPruned. Prove returns nil without an error if the node is behind the index.
func Prove[T any](
	ctx context.Context,
	p Prover,
	prove func(Prover, context.Context, crypto.Hash) (*T, error),
	hash crypto.Hash,
	height ledger.Height,
) (*T, error) {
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
