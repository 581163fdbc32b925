package payrun

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// sourceIndex finds every draft and transaction that a row repeats. Pairing finds only the closest match, which could
// otherwise hide a new one from a user who has accepted that match.
type sourceIndex struct {
	paidDrafts  map[crypto.Hash]*crypto.Hash // the ID of a draft, by the transaction that applied it
	byReference map[referenceKey]idSet
	byAmount    map[ledger.Leg]idSet // the payments without a reference
}

type idSet map[crypto.Hash]bool

func draftsByTransaction(drafts []Draft) map[crypto.Hash]*crypto.Hash {
	ids := map[crypto.Hash]*crypto.Hash{}
	for i, d := range slices.Backward(drafts) { // the first draft of a transaction takes precedence
		if d.Paid != nil {
			ids[*d.Paid] = &drafts[i].ID
		}
	}
	return ids
}

func indexSources(candidates []*candidate, paidDrafts map[crypto.Hash]*crypto.Hash) sourceIndex {
	x := sourceIndex{paidDrafts, map[referenceKey]idSet{}, map[ledger.Leg]idSet{}}
	for _, c := range candidates {
		if !hasReference(c.Leg) {
			addID(x.byAmount, c.withReference(""), x.idOf(c.origin))
			continue
		}
		own, _ := referenceKeys(c.withoutAmount())
		for _, key := range own {
			addID(x.byReference, key, x.idOf(c.origin))
		}
	}
	return x
}

func addID[K comparable](sets map[K]idSet, key K, id crypto.Hash) {
	if sets[key] == nil {
		sets[key] = idSet{}
	}
	sets[key][id] = true
}

// idOf returns the ID of a payment's draft, which does not change when the draft is paid, or else its transaction's hash.
func (x sourceIndex) idOf(o origin) crypto.Hash {
	if o.hash == nil {
		return *o.draft
	}
	return *cmp.Or(x.paidDrafts[*o.hash], o.hash)
}

// repeatedBy returns the sorted IDs of the sources that have a row's payee, asset and reference, except the given ones. If
// the row has no reference, the amount must match instead.
func (x sourceIndex) repeatedBy(row payment, except []crypto.Hash) []crypto.Hash {
	ids := idSet{}
	if hasReference(row.Leg) {
		_, equal := referenceKeys(row.withoutAmount())
		for _, key := range equal {
			maps.Copy(ids, x.byReference[key])
		}
	} else {
		maps.Copy(ids, x.byAmount[row.withReference("")])
	}
	for _, id := range except {
		delete(ids, id)
	}
	return slices.SortedFunc(maps.Keys(ids), func(a, b crypto.Hash) int { return bytes.Compare(a[:], b[:]) })
}
