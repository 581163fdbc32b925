package payrun

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// olderSearch collects the journals' payments from before the period that have the payee, asset and reference of some rows.
// For a row without a reference, it collects only equal payments that a run has skipped, because those show that a file keeps
// its paid rows, and those that were made since the file was first paid.
//
// The search for a row ends at its latest equal payment, or a rent would have every journal parsed. After a payment with another
// amount, it continues only for an equal one, which shows when the row's file was paid.
type olderSearch struct {
	*search
	cache    *journalCache
	wanted   map[fingerprint]int          // how often each fingerprint occurs in waiting
	waiting  map[ledger.Leg][]fingerprint // those of the rows, by the key of a payment that ends the search for them
	found    referenceIndex
	byAmount amountIndex
	equal    map[ledger.Leg]*candidate // the payments without a reference, by searchKey
	garbled  []*candidate              // the payments whose references can be garbled
	// firstPaid is zero unless other rows show that the file has been paid. The cache cannot shorten such a search.
	firstPaid time.Time
}

// searchKey identifies a leg by its reference, or by its amount if it has none.
func searchKey(leg ledger.Leg) ledger.Leg {
	if hasReference(leg) {
		return payment{Leg: leg}.withoutAmount()
	}
	return payment{Leg: leg}.withReference("")
}

// exactKey is like searchKey, but always includes the amount.
func exactKey(leg ledger.Leg) ledger.Leg {
	key := searchKey(leg)
	key.Amount = leg.Amount
	return key
}

// findOlder searches all the journals, newest first, for the given rows.
func (s *search) findOlder(ctx context.Context, rows []int, firstPaid time.Time) (*olderSearch, error) {
	o := &olderSearch{
		search: s, cache: newJournalCache(s.dir, olderSuffix), firstPaid: firstPaid,
		wanted: map[fingerprint]int{}, waiting: map[ledger.Leg][]fingerprint{},
		found: referenceIndex{}, byAmount: amountIndex{}, equal: map[ledger.Leg]*candidate{},
	}
	if len(rows) == 0 || len(s.journals) == 0 {
		return o, nil
	}
	for _, row := range rows {
		leg := s.payment(row).Leg
		o.want(searchKey(leg), appendFingerprints(nil, leg))
		o.want(exactKey(leg), appendExactFingerprints(nil, leg))
		if !firstPaid.IsZero() {
			o.want(exactKey(leg), appendGarbledFingerprint(nil, leg))
		}
	}
	slices.SortFunc(s.journals, func(a, b journalFile) int { return b.ModTime().Compare(a.ModTime()) })
	for _, file := range s.journals {
		if err := o.read(ctx, file); err != nil {
			return nil, err
		}
	}
	o.cache.removeUnused()
	return o, nil
}

// want searches for some fingerprints until a payment has the key.
func (o *olderSearch) want(key ledger.Leg, list []fingerprint) {
	o.waiting[key] = append(o.waiting[key], list...)
	for _, f := range list {
		o.wanted[f]++
	}
}

// endSearches ends the searches that wait for a key. A shared fingerprint would not suffice, because 1-12 and 11-2 have one.
func (o *olderSearch) endSearches(key ledger.Leg) {
	for _, f := range o.waiting[key] {
		o.wanted[f]--
	}
	delete(o.waiting, key)
}

// read searches a journal, unless the cache shows that it has no wanted payment.
func (o *olderSearch) read(ctx context.Context, file journalFile) error {
	key, err := o.cache.key(file.path)
	if err != nil || len(o.waiting) == 0 {
		return err
	}
	if o.firstPaid.IsZero() {
		if all, cached := o.cache.load(key); cached && !o.wantsAny(all) {
			return nil
		}
	} else if !closedAt(file.path).IsZero() && file.ModTime().Before(o.firstPaid) { // a draft can be paid long after it was written
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	read, all, err := o.parse(ctx, file)
	if err != nil {
		return err
	}
	o.cache.store(key, all)
	if !read.Started.Before(o.review.Since) {
		return nil
	}
	if read.Draft != nil && !o.replaces(file.network, read.Draft) {
		read.unresolved = append(read.unresolved, &attempt{tx: &ledger.Tx{Body: *read.Draft}})
	}
	for _, a := range read.unresolved {
		if err := o.addAttempt(ctx, file.network, read.Started, a.tx); err != nil {
			return err
		}
	}
	return nil
}

// parse adds a journal's paid and skipped rows. It returns the fingerprints of all that any search could find in it.
func (o *olderSearch) parse(ctx context.Context, file journalFile) (read *contents, all []fingerprint, err error) {
	o.options.Progress("Checking for payments from before the duplicate period.")
	var failure error // of the node, so it must not be reported as the journal's
	read, err = readJournal(file.path, file.network, func(c *contents, e *entry, a *attempt) error {
		switch {
		case e.Status == Unknown:
			all = appendAllFingerprints(all, referenced(&a.tx.Body)...)
		case e.Status == Paid:
			failure = o.addPaid(ctx, c.Started, e.Hash, e.Time, o.sought(&a.tx.Body, e.Time)...)
		case e.Status == Skipped && e.Leg != nil:
			all = appendAllFingerprints(all, *e.Leg)
			failure = o.addPaid(ctx, c.Started, e.Hash, e.Time, *e.Leg)
		}
		return failure
	})
	if err == nil && read.Draft != nil {
		all = appendAllFingerprints(all, referenced(read.Draft)...)
	}
	return read, all, cmp.Or(failure, err)
}

// referenced returns the legs of a transaction that have a reference.
func referenced(body *ledger.Body) []ledger.Leg {
	return slices.DeleteFunc(slices.Clone(legsOf(body)), func(leg ledger.Leg) bool { return !hasReference(leg) })
}

// sought returns the legs that count if a transaction was paid at the given block time.
func (o *olderSearch) sought(body *ledger.Body, blockTime uint64) []ledger.Leg {
	if o.firstPaid.IsZero() || int64(blockTime) < o.firstPaid.Unix() {
		return referenced(body)
	}
	return legsOf(body)
}

// addAttempt adds a journaled transaction or a draft, unless its outcome proves that it was not paid. One that is still open is
// a candidate of the duplicate check.
func (o *olderSearch) addAttempt(ctx context.Context, network *ledger.Network, started time.Time, tx *ledger.Tx) error {
	legs := slices.DeleteFunc(slices.Clone(o.sought(&tx.Body, never)), func(leg ledger.Leg) bool { return !o.wants(leg) })
	if len(legs) == 0 {
		return nil
	}
	switch outcome, err := o.outcomeOf(ctx, network, tx); {
	case err != nil && !pruned(err) && !client.IsNotPermitted(err):
		return err
	case err != nil || outcome.Outcome == wire.OutcomeUnknown && outcome.Reason != wire.ReasonOpen:
		return o.addUndated(ctx, started, &tx.Body, legs)
	case outcome.Outcome == wire.OutcomePaid:
		return o.addPaid(ctx, started, outcome.Receipt.Hash, outcome.Receipt.BlockTime, o.sought(&tx.Body, outcome.Receipt.BlockTime)...)
	}
	return nil
}

// addUndated adds the given legs of a transaction whose outcome the node cannot tell.
func (o *olderSearch) addUndated(ctx context.Context, started time.Time, body *ledger.Body, legs []ledger.Leg) error {
	if err := o.assets.resolve(ctx, o.node, legsOf(body)...); err != nil {
		return err
	}
	ofThisFile := slices.ContainsFunc(referenced(body), func(leg ledger.Leg) bool { return o.identical()[normal(o.assets.canonical(leg))] })
	for _, leg := range legs {
		if hasReference(leg) || ofThisFile {
			o.collect(&candidate{o.assets.payment(leg), origin{undated: true, started: started}})
		}
	}
	return nil
}

// addPaid ignores the payments that the duplicate check has counted, because those account for other rows.
func (o *olderSearch) addPaid(ctx context.Context, started time.Time, hash crypto.Hash, blockTime uint64, legs ...ledger.Leg) error {
	if int64(blockTime) >= o.review.Since.Unix() || o.own[hash] {
		return nil
	}
	for _, paid := range legs {
		if !o.wants(paid) {
			continue
		}
		if err := o.assets.resolve(ctx, o.node, paid); err != nil {
			return err
		}
		leg := o.assets.canonical(paid)
		if o.counted[txLeg{hash, normal(leg)}] > 0 {
			continue
		}
		o.collect(&candidate{o.assets.payment(paid), origin{hash: &hash, time: blockTime, started: started}})
		o.endSearches(searchKey(leg))
		o.endSearches(exactKey(leg))
	}
	return nil
}

func (o *olderSearch) collect(c *candidate) {
	if canBeGarbled(c.Leg) && c.countsAsOld(o.firstPaid) {
		o.garbled = append(o.garbled, c)
	}
	if hasReference(c.Leg) {
		o.found.add(c)
		o.byAmount.add(c)
	} else {
		o.equal[searchKey(c.Leg)] = c
	}
}

func (o *olderSearch) wants(leg ledger.Leg) bool { return o.wantsAny(appendAllFingerprints(nil, leg)) }

func (o *olderSearch) wantsAny(list []fingerprint) bool {
	return slices.ContainsFunc(list, func(f fingerprint) bool { return o.wanted[f] > 0 })
}
