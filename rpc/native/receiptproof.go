package native

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// NotYetProvableError means that the receipt exists, but cannot be proved until the next block is committed.
type NotYetProvableError struct{ Height uint64 }

func (e *NotYetProvableError) Error() string {
	return fmt.Sprintf("the receipt exists, but cannot be proved before block %d, whose header will commit to it", e.Height+1)
}

// ErrBlockPruned means that a block needed for the proof has been pruned.
var ErrBlockPruned = errors.New("the transaction's block or the block after it has been pruned")

func (a *API) receiptProof(_ context.Context, req *jsonrpc.Request, hash crypto.Hash) (*wire.ReceiptProof, error) {
	return proved(hash, a.Metered(req.Memory()).node.ReceiptProof)
}

// fullReceiptProof returns a wire.FullReceiptProof as a stream, because it contains the genesis document.
func (a *API) fullReceiptProof(_ context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	proof, err := proved(hash, a.Metered(req.Memory()).node.FullReceiptProof)
	if proof == nil || err != nil {
		return nil, err
	}
	own := *proof
	own.Genesis = "" // all readers share the document
	text, err := own.MarshalJSON()
	if err != nil {
		return nil, err
	}
	return req.AcceptStream(len(text), proof.WriteJSON)
}

// The `proved` function calls the given proof function, and converts its errors to JSON-RPC errors.
func proved[T any](hash crypto.Hash, prove func(crypto.Hash) (*T, error)) (*T, error) {
	proof, err := prove(hash)
	var early *NotYetProvableError
	switch {
	case errors.As(err, &early):
		return nil, jsonrpc.KindNotProvable.With("%s", early.Error()).About(hash)
	case errors.Is(err, ErrBlockPruned):
		return nil, jsonrpc.KindBlockPruned.Plain().About(hash)
	}
	return proof, err
}
