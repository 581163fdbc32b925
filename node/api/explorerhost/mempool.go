package explorerhost

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// FindTransaction implements explorer.Mempool.
func (s *nodeSource) FindTransaction(ctx context.Context, hash crypto.Hash) (*ledger.Body, bool, error) {
	found, err := s.Backend.Transaction(hash)
	if found == nil && err == nil { // a transaction leaves the mempool before the receipt index has it
		s.Backend.Follow(ctx)
		found, err = s.Backend.Transaction(hash)
	}
	if found == nil || err != nil {
		return nil, false, err
	}
	tx, code := ledger.Decode(s.Network(), found.Raw)
	if code == ledger.Applied && tx.Envelope != ledger.EnvelopeNative {
		code = tx.RecoverSigners() // only the signature identifies the sender
	}
	if code != ledger.Applied { // a faulty proposer included it, and only the index can describe it
		return nil, false, nil
	}
	return &tx.Body, found.Height != 0, nil
}

// PendingFrom implements explorer.Mempool.
func (s *nodeSource) PendingFrom(_ context.Context, sender crypto.Address, limit int) ([]wire.PendingItem, error) {
	pending, err := s.Backend.Pending(native.PendingQuery{Sender: &sender, Limit: limit})
	if err != nil {
		return nil, err
	}
	items := make([]wire.PendingItem, len(pending.Items))
	for i, p := range pending.Items {
		items[i] = wire.PendingItem{
			Hash: p.Tx.Hash, Nonce: uint64(p.Tx.Nonce), Kind: p.Tx.Op.Kind().String(),
			WaitingMs: uint64(max(time.Since(p.Since), 0).Milliseconds()), Reason: p.Reason,
		}
	}
	return items, nil
}
