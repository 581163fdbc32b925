package client

import (
	"context"
	"errors"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	proofPollInterval = 250 * time.Millisecond
	maxProofWait      = time.Minute // an idle network commits a block every 10 seconds by default
)

// ReceiptProof returns a transaction's outcome with a proof that package client/proof can verify, or nil if no committed
// transaction has this hash. The proof needs the block after the transaction's, so ReceiptProof waits for that block. If
// ctx ends or a minute passes first, the error is Temporary and has the name notYetProvable.
func (c *Client) ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	return awaitProof(ctx, hash, c.ReceiptProofNow)
}

// FullReceiptProof is like ReceiptProof, but also links the signing validators
// to the genesis document, so that proof.VerifyFull needs only the genesis
// hash. It returns the same errors as ReceiptProof.
func (c *Client) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	return awaitProof(ctx, hash, c.FullReceiptProofNow)
}

// ReceiptProofNow is like ReceiptProof, but does not wait.
func (c *Client) ReceiptProofNow(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	return findOnAny[wire.ReceiptProof](ctx, c, "ledger_getReceiptProof", hash)
}

// FullReceiptProofNow is like FullReceiptProof, but does not wait.
func (c *Client) FullReceiptProofNow(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	return findOnAny[wire.FullReceiptProof](ctx, c, "ledger_getFullReceiptProof", hash)
}

func awaitProof[T any](ctx context.Context, hash crypto.Hash, request func(context.Context, crypto.Hash) (*T, error)) (*T, error) {
	var notYet error
	for deadline := time.Now().Add(maxProofWait); ; {
		p, err := request(ctx, hash)
		if err != nil && notYet != nil && ctx.Err() != nil {
			return nil, notYet
		}
		if e, is := errors.AsType[*Error](err); !is || e.Name != "notYetProvable" {
			return p, err
		}
		if notYet = err; time.Now().After(deadline) || !awake.Sleep(ctx, proofPollInterval) {
			return nil, notYet
		}
	}
}
