package explorertest

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Mempool implements explorer.Mempool. Its fields must not change during a call.
type Mempool struct {
	Txs       []*ledger.Tx
	Committed bool  // Txs are in a block, and no longer pending
	Err       error // the result of every call, if it is set
}

// FindTransaction implements explorer.Mempool.
func (m *Mempool) FindTransaction(_ context.Context, hash crypto.Hash) (*ledger.Body, bool, error) {
	for _, tx := range m.Txs {
		if tx.Hash == hash && m.Err == nil {
			return &tx.Body, m.Committed, nil
		}
	}
	return nil, false, m.Err
}

// PendingFrom implements explorer.Mempool.
func (m *Mempool) PendingFrom(_ context.Context, sender crypto.Address, limit int) (items []wire.PendingItem, err error) {
	for _, tx := range m.Txs {
		if tx.Sender == sender && !m.Committed && len(items) < limit {
			kind := tx.Op.Kind().String()
			items = append(items, wire.PendingItem{Hash: tx.Hash, Nonce: uint64(tx.Nonce), Kind: kind, Reason: wire.PendingPaced})
		}
	}
	return items, m.Err
}
