package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// BlockRange is the blocks above After, up to and including Through.
type BlockRange struct{ After, Through ledger.Height }

// within returns the part of s that is in the range, or all of s if the range is nil.
func (b *BlockRange) within(s span) span {
	if b == nil {
		return s
	}
	return span{max(s.low, int64(store.OwnAt(b.After+1))), min(s.high, int64(store.OwnAt(b.Through+1))-1)}
}

// Parties returns the payers and payees of all movements in the blocks. The caller must keep the range short.
func (r *Reader) Parties(ctx context.Context, blocks BlockRange) (map[crypto.Address]bool, error) {
	return peek(ctx, r, func(q *reading) map[crypto.Address]bool {
		parties, s := map[crypto.Address]bool{}, blocks.within(everything)
		var payer, payee *crypto.Address
		for range q.rows("the parties of movements", "SELECT payer, payee FROM movements WHERE position BETWEEN ? AND ?",
			[]any{s.low, s.high}, store.OrNil(&payer), store.OrNil(&payee)) {
			for _, party := range []*crypto.Address{payer, payee} {
				if party != nil {
					parties[*party] = true
				}
			}
		}
		return parties
	})
}
