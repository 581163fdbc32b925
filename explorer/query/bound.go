package query

import (
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/visible"
)

// This file and partial.go restrict results for a request whose API key is bound to accounts. A bound key's lists
// read only indexes that start with one of its accounts, so other customers' rows affect neither their cost nor
// their cursors, counts and page lengths. A cursor only narrows that range, so a forged one reveals nothing.

// ErrForbidden means that the request does not name one of its key's accounts. It does not depend on whether the
// named account exists.
var ErrForbidden = errors.New("this API key is bound to accounts, and the request must name one of them")

// binding returns the accounts of the request's key, or nil if the request can see every account.
func (q *reading) binding() *apikey.Binding { return apikey.BindingOf(q.ctx) }

// requireOwn fails unless the key can see the account. Call it before any lookup of the account.
func (q *reading) requireOwn(account crypto.Address) {
	if !q.binding().Allows(account) {
		q.fail(ErrForbidden)
	}
}

// scope returns the accounts whose rows a list covers: the filter's account if it has one, and otherwise those of
// the key. It returns nil if the list covers the whole ledger.
func (q *reading) scope(account *crypto.Address) []crypto.Address {
	if account != nil {
		q.requireOwn(*account)
		return []crypto.Address{*account}
	}
	if b := q.binding(); b != nil && len(b.Accounts()) == 0 {
		q.fail(ErrForbidden)
	}
	return q.binding().Accounts()
}

// oneOf returns the condition that a column contains one of the addresses.
func oneOf(column string, addresses []crypto.Address) fragment {
	if len(addresses) == 0 {
		return anyOf(nil)
	}
	args := make([]any, len(addresses))
	for i := range addresses {
		args[i] = addresses[i][:]
	}
	return sqlOf(column+" IN ("+store.Marks(len(args))+")", args...)
}

// maxMergedBalances is the number of a bound key's balances whose entries a scan merges into chain order. If the
// key has more, the database sorts the entries instead, which is cheaper than planning such a large query.
const maxMergedBalances = 64

// ownEntries returns the only index from which a bound key's payments are read. The other indexes contain other
// customers' payments, which would determine where a scan stops.
func (q *reading) ownEntries(f PaymentFilter) (index paymentIndex) {
	accounts, sides := q.scope(f.Account), ""
	switch {
	case f.Payee != nil && q.binding().Allows(*f.Payee):
		accounts, sides = []crypto.Address{*f.Payee}, "side = 1"
	case f.Payer != nil && q.binding().Allows(*f.Payer):
		accounts, sides = []crypto.Address{*f.Payer}, "side <> 1"
	case f.Payer != nil && f.Payee != nil: // an empty list would suggest that the payer has not paid
		q.fail(ErrForbidden)
	}
	where := oneOf("account", accounts)
	add := func(account, asset crypto.Address) {
		index = append(index, indexRange{table: "entries", where: sqlOf("account = ? AND asset = ?", account[:], asset[:]), wanted: sides})
	}
	if f.Asset != nil {
		where = where.inside("", " AND asset = ?", f.Asset[:])
		for _, account := range accounts {
			add(account, *f.Asset)
		}
	} else {
		query := where.inside("SELECT account, asset FROM holdings WHERE ", " ORDER BY account, extra, asset LIMIT ?", maxMergedBalances+1)
		var account, asset crypto.Address
		for range q.rows("a key's balances", query.text, query.args, store.Bytes(account[:]), store.Bytes(asset[:])) {
			add(account, asset)
		}
	}
	if len(index) > maxMergedBalances {
		return paymentIndex{{table: "entries", where: where, wanted: sides}}
	}
	return index
}

// hideStrangersHold fails with ErrNotFound unless the key can see the hold.
func (q *reading) hideStrangersHold(h *holdRow) {
	if !visible.Hold(q.binding(), &ledger.Hold{From: h.From, To: h.To, Arbiter: h.Arbiter}) {
		q.fail(ErrNotFound)
	}
}

// hideActivity removes the counts that describe other customers from an asset.
func (q *reading) hideActivity(a *Asset) {
	if q.binding() != nil {
		a.Holders = 0
		a.Movements = 0
		a.Partial = true
	}
}

// ForBoundKey returns a copy of the status without the predecessor and the reconciliation, which counts the
// ledger's records.
func (s Status) ForBoundKey() *Status {
	s.Checked, s.Predecessor = nil, nil
	return &s
}
