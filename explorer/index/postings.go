package index

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// A posting is one account's side of a movement. It becomes a row of entries once the account's balance is known.
//
// That balance is in the account's last entry, on the page that receives the new entry. Postings therefore wait until
// the commit, and are then written in account order, so that each page is read and written once.
type posting struct {
	balanceID
	amount   ledger.Amount
	position store.Position
	n        int64
	order    uint32 // the index in state.postings before sorting
	event    ledger.EventType
	change   ledger.BalanceChange
}

// postingsPerGroup is the number of postings whose balances are loaded together. Their pages must fit in SQLite's cache.
const postingsPerGroup = 2048

// sides maps a balance change to the number stored in the side column of entries.
var sides = [...]int64{
	ledger.BalanceDebit: 0, ledger.BalanceCredit: 1, ledger.BalanceHold: 2, ledger.BalanceRelease: 3, ledger.BalanceDebitHeld: 4,
}

func (h *blockIndexer) post(e *ledger.Event, account crypto.Address, change ledger.BalanceChange) {
	if change != ledger.BalanceUnchanged {
		h.postings = append(h.postings, posting{balanceID{account, e.Asset}, e.Amount, h.position, h.movementIndex(e), uint32(len(h.postings)), e.Type, change})
	}
}

// writePostings writes the entries of the open transaction, and everything that depends on their balances.
func (s *state) writePostings(ctx context.Context) error {
	postings := s.postings
	s.postings = nil
	slices.SortFunc(postings, func(a, b posting) int {
		return cmp.Or(bytes.Compare(a.account[:], b.account[:]), cmp.Compare(a.order, b.order))
	})
	for len(postings) > 0 {
		end := min(postingsPerGroup, len(postings))
		for end < len(postings) && postings[end].account == postings[end-1].account {
			end++
		}
		if err := s.writeGroup(ctx, postings[:end]); err != nil {
			return err
		}
		postings = postings[end:]
	}
	return s.ranker.Write(ctx)
}

// writeGroup writes all postings of some accounts, which are sorted by account and then in chain order.
func (s *state) writeGroup(ctx context.Context, postings []posting) error {
	set, err := s.loadBalances(ctx, postings)
	if err != nil {
		return err
	}
	for len(postings) > 0 {
		end := 1
		for end < len(postings) && postings[end].account == postings[0].account && postings[end].position == postings[0].position {
			end++
		}
		if err := s.writeEntries(ctx, set, postings[:end]); err != nil {
			return err
		}
		postings = postings[end:]
	}
	for _, b := range set.balances {
		if err := s.writeBalance(b); err != nil {
			return err
		}
	}
	return s.w.Flush(ctx)
}

// writeEntries writes an account's postings at one position. It adds a row to subjects unless readers find the
// position through an entry in one of the account's store.MainAssets.
func (s *state) writeEntries(ctx context.Context, set *balanceSet, postings []posting) error {
	implied := false
	for i := range postings {
		p := &postings[i]
		b, err := set.apply(p)
		if err != nil {
			return err
		}
		implied = implied || !b.extra
		s.w.Add(store.Entries, p.account[:], p.asset[:], int64(p.position), p.n, sides[p.change],
			store.AmountBytes(p.amount), store.AmountBytes(b.Available), store.AmountBytes(b.Held))
	}
	if !implied {
		s.addSubject(postings[0].account, postings[0].position)
	}
	return s.w.FlushIfLarge(ctx)
}
