package payrun

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// pageSize is the largest page that a node serves.
const pageSize = 1000

// txLeg identifies the equal legs of one transaction.
type txLeg struct {
	hash crypto.Hash
	leg  ledger.Leg
}

// search finds the earlier payments that resemble some rows. It has three sources: the
// payer's other journals, the node's pending transactions, and the payer's history. It retains no other payments.
type search struct {
	*Run
	options ReviewOptions
	status  *wire.Status
	review  *Review

	sender crypto.Address // of the rows' transactions
	rows   int            // the number of rows
	// These describe the rows, and are built on first use. identical has their legs. The others select at least the payments that
	// resemble a row, on the node and in a journal.
	identical    func() map[ledger.Leg]bool
	filter       func() client.DebitFilter
	fingerprints func() map[fingerprint]bool

	journals   []*journalFile
	runs       []*otherRun
	own        map[crypto.Hash]bool
	counted    map[txLeg]int // the legs that are candidates, or are paired with skipped rows
	candidates []*candidate
	// coveredFrom is the height from which the history has been read without a gap, if review.Pruned is set.
	coveredFrom uint64

	// Only Compare sets these fields.
	compared    *crypto.Hash         // the body hash of the rows, which may be paid during the search
	knownBodies map[crypto.Hash]bool // that hash and those of the drafts, which the mempool must not add again
}

func newSearch(r *Run, rows []int, o ReviewOptions, status *wire.Status, review *Review) *search {
	s := &search{Run: r, options: o, status: status, review: review, sender: r.Sender(), rows: len(rows),
		own: map[crypto.Hash]bool{}, counted: map[txLeg]int{}}
	s.identical = sync.OnceValue(func() map[ledger.Leg]bool {
		set := make(map[ledger.Leg]bool, len(rows))
		for _, row := range rows {
			set[normal(r.payment(row).Leg)] = true
		}
		return set
	})
	s.filter = sync.OnceValue(func() client.DebitFilter { return client.DebitFilter{Payees: r.payees(), Sieve: r.sieveOf(rows)} })
	s.fingerprints = sync.OnceValue(func() map[fingerprint]bool { return r.fingerprintsOf(rows) })
	for _, result := range r.Results {
		if result.Hash != nil && result.Status != Skipped {
			s.own[*result.Hash] = true
		}
	}
	return s
}

// run reads the journals first, because only they have invoice texts. It reads the history last, so that a transaction
// that is committed during the search is not missed.
func (s *search) run(ctx context.Context) error {
	for _, skipped := range s.skipped {
		if err := s.assets.resolve(ctx, s.node, skipped.leg); err != nil {
			return err
		}
		s.counted[txLeg{skipped.hash, s.assets.canonical(skipped.leg)}]++
	}
	if err := s.readJournals(ctx, s.node.Network()); err != nil {
		return err
	}
	if err := s.readEarlierJournals(ctx); err != nil || s.rows == 0 {
		return err
	}
	if err := s.readNode(ctx); err != nil {
		return err
	}
	readOtherNodes(ctx, s.node, []*search{s})
	return nil
}

// readNode adds the pending transactions and then the history. The payer's history includes the payments of all its
// spenders. If a spender's API key cannot read that history, the spender's history still has the spender's payments.
func (s *search) readNode(ctx context.Context) error {
	if err := s.readPending(ctx, s.Sender()); err != nil {
		return err
	}
	if !s.Spender.IsZero() {
		err := s.readPending(ctx, s.Payer)
		if s.review.SpenderOnly = client.IsNotPermitted(err); err != nil && !s.review.SpenderOnly {
			return err
		}
	}
	return s.readCommitted(ctx)
}

// readCommitted adds the payments in the node's blocks.
func (s *search) readCommitted(ctx context.Context) error {
	if s.review.SpenderOnly {
		return s.readHistory(ctx, s.Spender)
	}
	return s.readDebits(ctx)
}

// resembles reports whether a row has the payee of a leg, and also its amount or its reference.
func (s *search) resembles(leg ledger.Leg) bool { return s.hasAmountOf(leg) || s.hasReferenceOf(leg) }

func (s *search) hasAmountOf(leg ledger.Leg) bool { return s.fingerprints()[amountFingerprint(leg)] }

func (s *search) hasReferenceOf(leg ledger.Leg) bool {
	return slices.ContainsFunc(referenceFingerprints(leg), func(f fingerprint) bool { return s.fingerprints()[f] })
}

// sieveOf returns a sieve that passes at least the legs that resemble the given rows. It has both forms in which
// references are compared, because a symbol such as ㎡ has a digit in only one of them.
func (p Plan) sieveOf(rows []int) wire.Sieve {
	sieve := wire.NewSieve(2 * len(rows))
	for _, index := range rows {
		row := &p.Rows[index]
		sieve.AddAmount(row.To, row.Amount)
		if short := compact(row.Reference); short != "" {
			sieve.AddReference(row.To, short)
			sieve.AddReference(row.To, words(row.Reference))
		}
	}
	return sieve
}

// add considers payments of one transaction. After an error, it still considers the others in their own assets.
func (s *search) add(ctx context.Context, o origin, reported map[txLeg]int, payments []payment) (err error) {
	for _, p := range payments {
		if err == nil {
			err = s.assets.resolve(ctx, s.node, p.Leg)
		}
		p.Leg = s.assets.canonical(p.Leg)
		s.addPayment(o, reported, p)
	}
	return err
}

// addPayment counts a payment once, whichever sources report it. `reported` counts the legs that the same source has
// reported before.
func (s *search) addPayment(o origin, reported map[txLeg]int, p payment) {
	if p.From != s.Payer || !s.resembles(p.Leg) || o.hash != nil && s.own[*o.hash] {
		return
	}
	if o.run != nil && o.run.state != ended && s.identical()[normal(p.Leg)] {
		o.run.overlaps = true
	}
	if inPeriod := o.pending() || int64(o.time) >= s.review.Since.Unix() || o.run.countsAtAnyAge(); !inPeriod {
		return
	}
	if o.hash != nil {
		key := txLeg{*o.hash, normal(p.Leg)}
		if reported[key]++; reported[key] <= s.counted[key] {
			return
		}
		s.counted[key]++
	}
	s.candidates = append(s.candidates, &candidate{payment: p, origin: o})
}

// addFromNode considers all the legs of a transaction.
func (s *search) addFromNode(ctx context.Context, o origin, legs []ledger.Leg) error {
	return s.add(ctx, o, map[txLeg]int{}, new(header).payments(nil, legs...))
}

// readJournals adds the payments of the payer's other runs on a network, whoever sent them. They cover blocks that the
// node has pruned, and transactions that were signed but have not reached this node.
func (s *search) readJournals(ctx context.Context, network *ledger.Network) error {
	files, err := listJournals(journalDir(filepath.Dir(s.dir), network, s.Payer), network)
	if err != nil {
		return err
	}
	// A payment belongs to the first journal that records it, so those that are not closed come first.
	slices.SortStableFunc(files, func(a, b *journalFile) int { return closedAt(a.path).Compare(closedAt(b.path)) })
	for _, file := range files {
		if file.path == s.journal.path && s.Resumed {
			continue
		}
		s.journals = append(s.journals, file)
		closed := closedAt(file.path)
		run := &otherRun{journalFile: file, old: file.ModTime().Before(s.review.Since)}
		if run.old && !closed.IsZero() && closed.Before(s.review.Since) {
			continue
		}
		if err := s.readJournal(ctx, run); err != nil {
			return err
		}
	}
	return nil
}

// readJournal adds the payments of one journal. The payments that the run has skipped count like its own.
func (s *search) readJournal(ctx context.Context, run *otherRun) error {
	reported := map[txLeg]int{}
	var failure error // of the node, so it must not be reported as the journal's
	read, err := s.readResembling(run.journalFile, func(c *contents, e *entry, a *attempt) error {
		switch s.classify(run, &c.header); {
		case e.Status == Unknown: // even if it has failed, its assets are needed to recognise the header's digests
			failure = s.assets.resolve(ctx, s.node, legsOf(&a.tx.Body)...)
		case e.Status == Paid:
			failure = s.add(ctx, s.originOf(run, e), reported, c.payments(e.Rows, legsOf(&a.tx.Body)...))
		case e.Status == Skipped && e.Leg != nil:
			failure = s.add(ctx, origin{hash: &e.Hash, time: e.Time, run: run}, reported, c.payments(e.Rows, *e.Leg))
		}
		return failure
	})
	if err != nil {
		return cmp.Or(failure, err)
	}
	s.classify(run, &read.header)
	if draft := read.Draft; draft == nil || !s.replaces(run.network, draft) {
		read.unresolved = read.withDraft()
	} else if !s.review.Replacing {
		o, err := s.node.OutcomeOn(ctx, run.network, *draft) // only the advice depends on it, so an error does not stop the run
		s.review.Replacing = err != nil || o.Reason == wire.ReasonOpen
	}
	for _, a := range read.unresolved {
		if err := s.addUnresolved(ctx, run, a.tx, read.payments(a.rows, legsOf(&a.tx.Body)...)); err != nil {
			return err
		}
	}
	s.runs = append(s.runs, run)
	if run.old || s.isEarlier(run.network) {
		return nil
	}
	if err := s.checkHistory(ctx, run.path, read.lastPaid); !client.IsNotPermitted(err) {
		return err
	}
	return nil // the API key cannot read another sender's transaction
}

// readResembling is like readJournal, but may omit the entries of a closed journal that resemble no row.
func (s *search) readResembling(file *journalFile, visit entryVisitor) (*contents, error) {
	if closedAt(file.path).IsZero() { // its header's digests need the assets of all its entries
		s.options.Progress("Checking for duplicates in unfinished runs and drafts.")
		return readJournal(file.path, file.network, visit)
	}
	return s.readIndexed(file, func(*journalIndex) bool { return true }, visit)
}

// replaces reports whether the run builds a draft again. Each sender has separate nonces.
func (s *search) replaces(network *ledger.Network, draft *ledger.Body) bool {
	return s.options.Replaces != nil && *s.options.Replaces == draft.Nonce && draft.Sender == s.sender && !s.isEarlier(network)
}

// addUnresolved adds a journaled transaction, or a draft if tx has no bytes, unless its outcome proves that it failed.
// If the API key cannot read the outcome, the transaction counts as pending. So it does if the node no longer has the
// outcome, but only within the period or while the run is unfinished, because it would otherwise match every month.
func (s *search) addUnresolved(ctx context.Context, run *otherRun, tx *ledger.Tx, payments []payment) error {
	if run.state == ended && tx.ValidUntil != 0 && tx.ValidUntil < ledger.UnixTime(s.review.Since.Unix()) {
		return nil
	}
	pending := origin{validUntil: tx.ValidUntil, run: run}
	if tx.Raw != nil {
		pending.hash = &tx.Hash
	}
	if s.isEarlier(run.network) {
		pending.network = run.network.ID
	}
	switch o, err := s.outcomeOf(ctx, run.network, tx); {
	case err != nil && !pruned(err) && !client.IsNotPermitted(err):
		return err
	case run.old && !run.countsAtAnyAge() && beyondHistory(o, err):
		for _, p := range payments {
			if err := s.assets.resolve(ctx, s.node, p.Leg); err != nil {
				return err
			}
			run.overlaps = run.overlaps || s.identical()[normal(s.assets.canonical(p.Leg))]
		}
	case err != nil || o.Outcome == wire.OutcomeUnknown:
		if tx.Raw == nil && tx.Sender == s.Sender() && !beyondHistory(o, err) {
			pending.nonce = &tx.Nonce
		}
		s.review.Unresolved++
		return s.add(ctx, pending, map[txLeg]int{}, payments)
	case o.Outcome == wire.OutcomePaid:
		return s.add(ctx, origin{hash: &o.Receipt.Hash, time: o.Receipt.BlockTime, run: run}, map[txLeg]int{}, payments)
	}
	return nil
}

// beyondHistory reports whether a result of outcomeOf means that the node lacks the blocks that decide the outcome.
func beyondHistory(o *wire.Outcome, err error) bool {
	if err != nil {
		return pruned(err)
	}
	return o.Reason == wire.ReasonNotRetained || o.Reason == wire.ReasonPredecessor
}

// outcomeOf returns the outcome of a journaled transaction, or of a draft if tx has no bytes.
func (s *search) outcomeOf(ctx context.Context, network *ledger.Network, tx *ledger.Tx) (*wire.Outcome, error) {
	switch {
	case s.isEarlier(network):
		return &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonPredecessor}, nil
	case tx.Raw == nil:
		return s.node.OutcomeOn(ctx, network, tx.Body)
	}
	return s.node.PaymentOutcome(ctx, tx.Raw)
}

// readPending adds the transactions that an account has sent to the node's mempool.
func (s *search) readPending(ctx context.Context, account crypto.Address) error {
	for page := (wire.Page{Limit: pageSize}); ; {
		pending, err := s.node.Pending(ctx, wire.PendingFilter{Account: &account}, page)
		if err != nil {
			return err
		}
		s.review.BoundKey = pending.Partial
		for _, item := range pending.Items {
			if s.own[item.Hash] {
				continue
			}
			found, err := s.pendingTransaction(ctx, item.Hash)
			if err != nil && !pruned(err) {
				return err
			}
			if found == nil || s.knownBodies[found.BodyHash] { // nil if the node has dropped it since
				continue
			}
			o := origin{hash: &item.Hash, body: found.BodyHash, validUntil: found.Tx.ValidUntil}
			if err := s.addFromNode(ctx, o, legsOf(&found.Tx)); err != nil {
				return err
			}
		}
		if pending.Next == nil {
			return nil
		}
		page.Cursor = *pending.Next
	}
}

// readDebits adds the payer's transfers that resemble the rows, in any asset.
func (s *search) readDebits(ctx context.Context) error {
	since, filter := ledger.UnixTime(max(s.review.Since.Unix(), 0)), s.filter()
	err := s.readPages(ctx, func(page wire.Page) (*wire.HistoryPage, error) {
		return s.node.DebitsLike(ctx, s.Payer, crypto.Address{}, &filter, since, page)
	})
	if e, is := errors.AsType[*client.Error](err); is && e.Name == "invalidParams" { // a node of 0.9.0 requires an asset
		return s.readHistory(ctx, s.Payer)
	}
	return err
}

// payees returns the distinct payees of the rows.
func (p Plan) payees() (payees []crypto.Address) {
	for i := range p.Rows {
		payees = append(payees, p.Rows[i].To)
	}
	slices.SortFunc(payees, crypto.Address.Compare)
	return slices.Compact(payees)
}

// readHistory adds the payer's transfers in an account's history.
func (s *search) readHistory(ctx context.Context, account crypto.Address) error {
	read := func(page wire.Page) (*wire.HistoryPage, error) {
		return s.node.History(ctx, wire.Subject{Account: &account}, page)
	}
	return s.readPages(ctx, read)
}

// readPages adds the payer's transfers, back to the start of the period.
func (s *search) readPages(ctx context.Context, read func(wire.Page) (*wire.HistoryPage, error)) error {
	for page := (wire.Page{Limit: pageSize}); ; {
		history, err := read(page)
		if pruned(err) {
			return s.notePruning(ctx, err)
		} else if err != nil {
			return err
		}
		for _, item := range history.Items {
			if int64(item.BlockTime) < s.review.Since.Unix() {
				return nil
			}
			if item.Receipt == nil || s.compared != nil && *s.compared == item.Receipt.BodyHash {
				continue
			}
			o := origin{hash: item.Hash, body: item.Receipt.BodyHash, time: item.BlockTime}
			if s.knownBodies[item.Receipt.BodyHash] {
				o.draft = &item.Receipt.BodyHash
			}
			if err := s.addFromNode(ctx, o, s.debitsIn(item.Receipt)); err != nil {
				return err
			}
		}
		if history.Next == nil {
			return nil
		}
		if page.Cursor = *history.Next; len(history.Items) > 0 {
			s.options.Progress("Checking for duplicates; reached " + describe.UTC(history.Items[len(history.Items)-1].BlockTime) + ".")
		} else {
			s.options.Progress("Checking for duplicates.")
		}
	}
}

// debitsIn returns the legs that a transaction has paid from the payer, whether or not they converted.
func (p Plan) debitsIn(receipt *wire.Receipt) (legs []ledger.Leg) {
	for _, e := range receipt.Events {
		if leg, ok := e.Leg(); ok && leg.From == p.Payer {
			legs = append(legs, leg)
		}
	}
	return legs
}
