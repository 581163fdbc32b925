package index

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

type balanceID struct{ account, asset crypto.Address }

// balance is an account's balance of an asset.
type balance struct {
	balanceID
	ledger.Balance
	written ledger.Amount // the total in the database
	stored  bool          // it has a row in holdings
	moved   bool          // a posting has changed it
	extra   bool          // the asset is not one of the account's store.MainAssets; valid if stored or moved
}

// total returns the sum of the available and held amounts.
func (b *balance) total() (ledger.Amount, error) {
	total, ok := b.Available.Add(b.Held)
	if !ok {
		return total, fmt.Errorf("%w: balance of %s in asset %s overflows: %s available plus %s held", errInconsistent, b.account, b.asset, b.Available, b.Held)
	}
	return total, nil
}

// balanceSet has the balances that a group of postings changes.
type balanceSet struct {
	balances map[balanceID]*balance
	// mainAssets counts the store.MainAssets of each account that gets a new asset.
	mainAssets map[crypto.Address]int
}

// loadBalances reads the balances that the postings change. An account that the open transaction has created has none.
func (s *state) loadBalances(ctx context.Context, postings []posting) (*balanceSet, error) {
	set := &balanceSet{make(map[balanceID]*balance, min(len(postings), postingsPerGroup)), map[crypto.Address]int{}}
	wanted := map[crypto.Address][]crypto.Address{}
	for i := range postings {
		id := postings[i].balanceID
		if set.balances[id] != nil {
			continue
		}
		set.balances[id] = &balance{balanceID: id}
		if r := s.records[recordID{store.KindAccount, string(id.account[:])}]; r == nil || !r.fresh {
			wanted[id.asset] = append(wanted[id.asset], id.account)
		}
	}
	var newHolders []crypto.Address
	for asset, accounts := range wanted {
		missing, err := set.fetch(ctx, s.w, asset, accounts)
		if err != nil {
			return nil, fmt.Errorf("read balances: %w", err)
		}
		newHolders = append(newHolders, missing...)
	}
	if err := set.countMainAssets(ctx, s.w, newHolders); err != nil {
		return nil, fmt.Errorf("count the assets of accounts: %w", err)
	}
	return set, nil
}

// fetch fills in the accounts' balances of one asset, and returns the accounts that have never held it.
func (set *balanceSet) fetch(ctx context.Context, w *store.Writer, asset crypto.Address, accounts []crypto.Address) (missing []crypto.Address, err error) {
	columns := "(SELECT 1 FROM holdings" + w.IndexedBy("holdings_extra") + " WHERE account = v.column1 AND asset = ? AND extra = 1)," +
		" (SELECT CAST(available || held AS {bytes}) FROM entries WHERE account = v.column1 AND asset = ? ORDER BY position DESC, n DESC, side DESC LIMIT 1)"
	var account crypto.Address
	var extra sql.NullInt64
	var amounts sql.RawBytes
	into := []any{store.Bytes(account[:]), &extra, &amounts}
	err = w.LookUp(ctx, accounts, columns, []any{asset[:], asset[:]}, func(scan store.Scanner) (err error) {
		if err := scan(into...); err != nil {
			return err
		}
		if amounts == nil {
			missing = append(missing, account)
			return nil
		}
		available, availableOK := store.ParseAmountBytes(amounts[:len(amounts)/2])
		held, heldOK := store.ParseAmountBytes(amounts[len(amounts)/2:])
		if !availableOK || !heldOK {
			return fmt.Errorf("corrupt balance %x of %s", amounts, account)
		}
		b := set.balances[balanceID{account, asset}]
		b.Available = available
		b.Held = held
		b.stored = true
		b.extra = extra.Valid
		b.written, err = b.total()
		return err
	})
	return missing, err
}

func (set *balanceSet) countMainAssets(ctx context.Context, w *store.Writer, accounts []crypto.Address) error {
	// Only the primary key has this order. If PostgreSQL analysed the table while it was nearly empty, it would
	// otherwise scan all of holdings_asset for each account.
	column := "(SELECT count(*) FROM (SELECT 1 FROM holdings WHERE account = v.column1 AND extra <= 0 " +
		"ORDER BY account, extra, asset LIMIT " + strconv.Itoa(store.MainAssets) + ") h)"
	return w.LookUp(ctx, accounts, column, nil, func(scan store.Scanner) error {
		var account crypto.Address
		var count int
		err := scan(store.Bytes(account[:]), &count)
		set.mainAssets[account] = count
		return err
	})
}

// apply changes a balance and returns it. An account's postings must be applied in chain order.
func (set *balanceSet) apply(p *posting) (*balance, error) {
	b := set.balances[p.balanceID]
	after, ok := b.After(p.change, p.amount)
	if !ok {
		return nil, fmt.Errorf("block %d: %w: %s of %s cannot be applied to the balance of %s in asset %s",
			p.position.Height(), errInconsistent, p.event.Name(), p.amount, p.account, p.asset)
	}
	if !b.stored && !b.moved {
		if b.extra = set.mainAssets[p.account] >= store.MainAssets; !b.extra {
			set.mainAssets[p.account]++
		}
	}
	b.Balance, b.moved = after, true
	return b, nil
}

// writeBalance records a changed balance in the ranking. Its row of holdings changes only if the balance is new, or
// has changed to or from zero.
func (s *state) writeBalance(b *balance) error {
	total, err := b.total()
	if err != nil {
		return err
	}
	had, has := flag(!b.written.IsZero()), flag(!total.IsZero())
	if !b.stored || had != has {
		s.w.Add(store.Holdings, b.account[:], flag(b.extra), b.asset[:], has)
		s.assetHolders[b.asset] += has - had
	}
	s.ranker.Move(b.asset, b.account, b.written, total)
	return nil
}

// flag converts a truth value to a column value.
func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// lastEntry returns the balance recorded by the last entry before a chain position. ok is false if there is no
// such entry.
func lastEntry(ctx context.Context, r store.Read, id balanceID, before store.Position) (b *balance, ok bool, err error) {
	b = &balance{balanceID: id}
	err = r.QueryRow(ctx,
		"SELECT available, held FROM entries WHERE account = ? AND asset = ? AND position < ? "+
			"ORDER BY position DESC, n DESC, side DESC LIMIT 1",
		id.account[:], id.asset[:], int64(before)).Scan(store.Amount(&b.Available), store.Amount(&b.Held))
	if errors.Is(err, sql.ErrNoRows) {
		return b, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read the balance of %s in %s: %w", id.account, id.asset, err)
	}
	b.written, err = b.total()
	return b, true, err
}
