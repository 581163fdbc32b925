package remote

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// FindTransaction implements explorer.Mempool. It asks each node in turn, until one has the transaction.
func (s *Source) FindTransaction(ctx context.Context, hash crypto.Hash) (*ledger.Body, bool, error) {
	tx, err := s.nodes.Transaction(ctx, hash)
	if err != nil || tx == nil {
		return nil, false, err
	}
	return &tx.Tx, tx.Height != nil, nil
}

// PendingFrom implements explorer.Mempool.
func (s *Source) PendingFrom(ctx context.Context, sender crypto.Address, limit int) ([]wire.PendingItem, error) {
	page, err := s.nodes.Pending(ctx, wire.PendingFilter{Account: &sender}, wire.Page{Limit: limit})
	if err != nil {
		return nil, err
	}
	return page.Items, nil
}
