package query

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// maxMergedAssets is the number of an account's assets whose entries a scan merges into chain order.
	maxMergedAssets = 16
	// maxAmountAssets is the number of assets to which an amount range applies if the filter names no asset.
	maxAmountAssets = 1000
)

// newPaymentScan translates a filter into SQL conditions, and into the indexes that can find its candidates. The
// indexes that are usually most selective come first.
func (q *reading) newPaymentScan(f PaymentFilter, p Page) *paymentScan {
	s := &paymentScan{reading: q, viewpoint: viewpoint{q.scope(f.Account), f.Asset, f.Payee != nil}, page: p}
	if party := cmp.Or(f.Payer, f.Payee); (f.Payer == nil) != (f.Payee == nil) {
		s.oneSided = s.accounts == nil || s.covers(party[:])
	}
	s.ofType(f)
	ofAsset, eitherSide := s.inAsset(f)
	balances := f // selects the balances whose entries lead to every match
	if eitherSide {
		balances.Asset = nil
	}
	if f.Payee != nil {
		s.ofAccount(*f.Payee, balances.Asset, "side = 1", sqlOf("m.payee = ?", f.Payee[:]))
	}
	if f.Payer != nil {
		s.ofAccount(*f.Payer, balances.Asset, "side <> 1", sqlOf("m.payer = ?", f.Payer[:]))
	}
	if f.Account != nil {
		s.ofAccount(*f.Account, f.Asset, "", sqlOf("(m.payer = ? OR m.payee = ?)", f.Account[:], f.Account[:]))
	}
	if f.Reference != "" {
		s.withReference(f.Reference)
	}
	if f.Min != nil || f.Max != nil {
		s.withAmount(f)
	}
	if q.binding() != nil {
		s.indexes = []paymentIndex{q.ownEntries(balances)}
	} else if !slices.ContainsFunc(s.indexes, paymentIndex.chronological) {
		s.indexes = append(s.indexes, ofAsset)
	}
	return s
}

// inAsset adds the condition on the asset, and returns the index of its movements, or of all movements.
//
// A conversion matches only on the side of the scan's accounts, or else of the one party that the filter names, so
// that the party's payments in an asset are those on its statement. Otherwise it matches both of its assets.
// eitherSide is true if a named party's entry can be in the other asset.
func (s *paymentScan) inAsset(f PaymentFilter) (index paymentIndex, eitherSide bool) {
	if f.Asset == nil {
		return paymentIndex{{table: "movements", where: sqlOf("1 = 1")}}, false
	}
	where, paid := sqlOf("asset = ?", f.Asset[:]), sqlOf("m.asset = ?", f.Asset[:])
	if !s.isDeposit(f.Asset) {
		s.conditions = append(s.conditions, paid)
		return paymentIndex{{table: "movements", where: where}}, false
	}
	received := receivedIn(*f.Asset)
	if s.accounts != nil {
		paid = joinSQL([]fragment{paid, anyOf([]fragment{sqlOf("NOT " + isConverted), oneOf("m.payer", s.accounts)})}, " AND ")
		received = joinSQL([]fragment{received, oneOf("m.payee", s.accounts)}, " AND ")
	}
	either := []fragment{paid, received}
	switch {
	case s.oneSided && s.ofPayee:
		either[0] = paid.inside("", " AND NOT "+isConverted)
	case s.oneSided:
		either = either[:1]
	}
	s.conditions = append(s.conditions, anyOf(either))
	return paymentIndex{{table: "movements", where: where}, {table: "supplies", where: where}}, !s.oneSided && (f.Payer != nil || f.Payee != nil)
}

// wantsReserves reports whether the filter can single out transfers of reserves. In other lists, each would repeat the
// payment that it settles.
func (f PaymentFilter) wantsReserves() bool {
	return f.Type != "" || f.Asset != nil || f.Account != nil || f.Payer != nil || f.Payee != nil
}

func (s *paymentScan) ofType(f PaymentFilter) {
	var names []string
	var types []ledger.EventType
	for _, t := range PaymentTypes {
		names = append(names, t.Name())
		if (f.Type == "" || f.Type == t.Name()) && (t != ledger.EventReservesMoved || f.wantsReserves() || s.binding() != nil) {
			types = append(types, t)
		}
	}
	if len(types) == 0 {
		s.fail(&InvalidError{"type", "must be one of " + strings.Join(names, ", ")})
	}
	s.conditions = append(s.conditions, sqlOf(hasType(types...)))
}

// paymentScan.ofAccount uses the account's entries, which are in chain order within each asset. `sides` selects
// the entries that can satisfy the condition; side 1 is a credit.
func (s *paymentScan) ofAccount(account crypto.Address, asset *crypto.Address, sides string, condition fragment) {
	s.conditions = append(s.conditions, condition)
	if s.binding() != nil {
		return // the account may be a stranger's, and the scan uses ownEntries
	}
	var assets []crypto.Address
	if asset != nil {
		assets = append(assets, *asset)
	} else {
		assets = all(s.reading, "an account's assets", scanAddress,
			"SELECT asset FROM holdings WHERE account = ? ORDER BY extra, asset LIMIT ?", account[:], maxMergedAssets+1)
	}
	var index paymentIndex
	for _, a := range assets {
		index = append(index, indexRange{table: "entries", where: sqlOf("account = ? AND asset = ?", account[:], a[:]), wanted: sides})
	}
	if len(assets) > maxMergedAssets {
		index = paymentIndex{{table: "entries", where: sqlOf("account = ?", account[:]), sortedBy: "asset", wanted: sides}}
	}
	s.indexes = append(s.indexes, index)
}

func scanAddress(scan store.Scanner) (a crypto.Address, err error) {
	err = scan(store.Bytes(a[:]))
	return a, err
}

func (s *paymentScan) withReference(prefix string) {
	low := store.ReferenceKey(prefix)
	high := append(slices.Clone(low), 0xff) // UTF-8 never contains this byte
	var index paymentIndex
	var either []fragment
	for _, name := range []string{"reference", "hold_reference"} {
		column := name + "_key"
		index = append(index, s.segmentedRange("movements_"+name, sqlOf(column+" BETWEEN ? AND ?", low, high), column))
		either = append(either, sqlOf("m."+column+" BETWEEN ? AND ?", low, high))
	}
	s.conditions, s.indexes = append(s.conditions, s.withVisibleReference(anyOf(either))), append(s.indexes, index)
}

// withAmount adds one range of smallest units for each number of decimals that the assets have.
func (s *paymentScan) withAmount(f PaymentFilter) {
	groups := s.assetsByDecimals(f.Asset)
	var index paymentIndex
	var either []fragment
	for _, decimals := range slices.Sorted(maps.Keys(groups)) {
		low, high := smallestUnits(f.Min, f.Max, decimals)
		if low.Cmp(high) > 0 {
			continue
		}
		bounds := []any{low.FillBytes(make([]byte, amountSize)), high.FillBytes(make([]byte, amountSize))}
		where, sortedBy := sqlOf("amount BETWEEN ? AND ?", bounds...), "amount"
		if low.Cmp(high) == 0 {
			where, sortedBy = sqlOf("amount = ?", bounds[0]), ""
		}
		index = append(index, s.segmentedRange("movements_amount", where, sortedBy))
		condition := sqlOf("m.amount BETWEEN ? AND ?", bounds...)
		if f.Asset == nil { // otherwise inAsset checks the asset
			condition = condition.inside("", " AND m.asset IN ("+store.Marks(len(groups[decimals]))+")", groups[decimals]...)
		}
		either = append(either, condition)
	}
	s.conditions, s.indexes = append(s.conditions, anyOf(either)), append(s.indexes, index)
}

// assetsByDecimals groups the given asset, or all assets if it is nil, as SQL arguments.
func (q *reading) assetsByDecimals(asset *crypto.Address) map[uint8][]any {
	var assets []crypto.Address
	if asset != nil {
		assets = append(assets, *asset)
	} else {
		assets = all(q, "assets", scanAddress, "SELECT asset FROM assets LIMIT ?", maxAmountAssets+1)
	}
	if len(assets) > maxAmountAssets {
		q.fail(&InvalidError{"asset", "is required with an amount, because this network has more than 1,000 assets"})
	}
	groups := map[uint8][]any{}
	for a, ref := range q.refs(assets...) {
		groups[ref.Decimals] = append(groups[ref.Decimals], a[:])
	}
	return groups
}

// smallestUnits returns the least and greatest amount of an asset within a range of whole units. If the range
// contains no amount, low is greater than high.
func smallestUnits(least, most *big.Rat, decimals uint8) (low, high *big.Int) {
	scale := unitsPerWhole(decimals)
	low, high = new(big.Int), ledger.MaxAmount.Uint256().ToBig()
	if least != nil {
		var remainder big.Int
		if low.QuoRem(low.Mul(least.Num(), scale), least.Denom(), &remainder); remainder.Sign() > 0 {
			low.Add(low, big.NewInt(1))
		}
	}
	if most != nil {
		if units := new(big.Int).Mul(most.Num(), scale); units.Quo(units, most.Denom()).Cmp(high) < 0 {
			high = units
		}
	}
	return low, high
}
