package payrun

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// pageSize is the largest page that a node serves.
const pageSize = 1000

// match is an earlier payment that is identical to a row.
type match struct {
	hash       *crypto.Hash // nil for a draft
	time       uint64       // the block time; 0 if the payment is pending
	validUntil ledger.UnixTime
	network    string // the ID of the earlier network on which the payment was signed; empty for the node's network
}

func (m match) pending() bool { return m.time == 0 }

func (m match) String() string {
	switch {
	case m.network != "" && m.pending():
		return "an identical payment may have been made on the earlier network " + m.network
	case m.network != "":
		return "an identical payment was made on " + describe.UTC(m.time) + ", on the earlier network " + m.network
	case !m.pending():
		return "an identical payment was made on " + describe.UTC(m.time)
	}
	text := "an identical payment is pending"
	if m.hash == nil {
		text = "an identical payment is in a transaction file that may still be sent"
	}
	if m.validUntil != 0 {
		text += ", and is valid until " + describe.UTC(uint64(m.validUntil))
	}
	return text
}

// search finds the earlier payments that are identical to some rows. It has three sources: the payer's other
// journals, the node's pending transactions, and the payer's history. It retains only the matches, so its memory
// does not grow with the history.
type search struct {
	*Run
	options ReviewOptions
	review  *Review
	// matches has a key for each wanted leg. Each value lists applied payments before pending ones.
	matches map[ledger.Leg][]match
	// seen holds this run's transactions and those already in matches.
	seen  map[crypto.Hash]bool
	found int // the number of legs that were added to matches
	// bare has a key for each wanted leg without its reference. Each value says whether an earlier payment of that
	// payee, asset and amount had a reference, or had none.
	bare map[ledger.Leg]references
}

type references struct{ some, none bool }

func withoutReference(leg ledger.Leg) ledger.Leg {
	leg.Reference = ""
	return leg
}

func newSearch(r *Run, rows []int, o ReviewOptions, review *Review) *search {
	s := &search{Run: r, options: o, review: review, matches: make(map[ledger.Leg][]match, len(rows)), seen: map[crypto.Hash]bool{}}
	s.bare = map[ledger.Leg]references{}
	for _, row := range rows {
		s.matches[normal(r.leg(row))], s.bare[withoutReference(r.leg(row))] = nil, references{}
	}
	for _, result := range r.Results {
		if result.Hash != nil && result.Status != Skipped {
			s.seen[*result.Hash] = true
		}
	}
	return s
}

// normal returns the form in which legs are compared.
func normal(leg ledger.Leg) ledger.Leg {
	leg.Reference = wire.NormalReference(leg.Reference)
	return leg
}

// run reads the history last, so that a transaction that is committed during the search is not missed.
func (s *search) run(ctx context.Context, status *wire.Status) error {
	if err := s.readJournals(ctx, status); err != nil {
		return err
	}
	if err := s.readEarlierJournals(status.Predecessor); err != nil {
		return err
	}
	if err := s.readNode(ctx); err != nil {
		return err
	}
	for _, list := range s.matches {
		slices.SortStableFunc(list, func(a, b match) int { return cmp.Compare(b.time, a.time) })
	}
	// A payment that is already paired with a skipped row cannot match another row.
	for row, result := range s.Results {
		if leg := normal(s.leg(row)); result.Status == Skipped {
			if at := slices.IndexFunc(s.matches[leg], func(m match) bool { return m.hash != nil && *m.hash == *result.Hash }); at >= 0 {
				s.matches[leg] = slices.Delete(s.matches[leg], at, at+1)
			}
		}
	}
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
		if s.review.SpenderOnly = client.IsNotPermitted(err); s.review.SpenderOnly {
			return s.readHistory(ctx, s.Spender)
		} else if err != nil {
			return err
		}
	}
	return s.readHistory(ctx, s.Payer)
}

// take removes and returns a match for a leg.
func (s *search) take(leg ledger.Leg) (match, bool) {
	leg = normal(leg)
	list := s.matches[leg]
	if len(list) == 0 {
		return match{}, false
	}
	s.matches[leg] = list[1:]
	return list[0], true
}

// similar reports whether an earlier payment is identical to a leg, except that only one of them has a reference.
// That happens if the file's reference column was ignored in one of two runs.
func (s *search) similar(leg ledger.Leg) bool {
	had := s.bare[withoutReference(leg)]
	return leg.Reference == "" && had.some || leg.Reference != "" && had.none
}

// add considers the legs of one transaction. Each transaction counts once, whichever sources report it.
func (s *search) add(m match, legs []ledger.Leg) {
	if !m.pending() && int64(m.time) < s.review.Since.Unix() || m.hash != nil && s.seen[*m.hash] {
		return
	}
	for _, leg := range legs {
		leg = normal(leg)
		if had, wanted := s.bare[withoutReference(leg)]; wanted {
			s.bare[withoutReference(leg)] = references{had.some || leg.Reference != "", had.none || leg.Reference == ""}
		}
		if list, wanted := s.matches[leg]; wanted {
			s.matches[leg], s.found = append(list, m), s.found+1
			if m.hash != nil {
				s.seen[*m.hash] = true
			}
		}
	}
}

// readJournals adds the payments of the payer's other runs, whoever sent them. They cover blocks that the node has
// pruned, and transactions that were signed but have not reached this node.
func (s *search) readJournals(ctx context.Context, status *wire.Status) error {
	return s.eachJournal(s.dir, func(path string, old bool) error { return s.readJournal(ctx, status, path, old) })
}

// eachJournal visits the other runs' journals in dir. old means that a journal was last written before the period.
func (s *search) eachJournal(dir string, visit func(path string, old bool) error) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		path := filepath.Join(dir, file.Name())
		if !strings.HasSuffix(path, journalSuffix) || path == s.journal.path && s.Resumed {
			continue
		}
		info, err := file.Info()
		if err != nil {
			return err
		}
		old := info.ModTime().Before(s.review.Since)
		if old && isClosed(path) { // drafts and unfinished runs are read at any age, because they may still be paid
			continue
		}
		if err := visit(path, old); err != nil {
			return err
		}
	}
	return nil
}

// readJournal adds the payments of one journal.
func (s *search) readJournal(ctx context.Context, status *wire.Status, path string, old bool) error {
	s.options.Progress("Checking for duplicates in earlier runs.")
	before := s.found
	read, err := readJournal(path, s.node.Network(), func(e *entry, a *attempt) error {
		if e.Status == Paid {
			s.add(match{hash: &e.Hash, time: e.Time}, legsOf(&a.tx.Body))
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, a := range read.unresolved {
		if err := s.addUnresolved(ctx, a.tx, old); err != nil {
			return err
		}
	}
	s.noteUnfinished(path, read, before)
	if draft := read.draft; draft != nil && !s.replaces(draft) {
		return s.addUnresolved(ctx, &ledger.Tx{Body: *draft}, old)
	}
	if old {
		return nil
	}
	if err := s.checkHistory(ctx, status, path, read.lastPaid); !client.IsNotPermitted(err) {
		return err
	}
	return nil // the API key cannot read another sender's transaction
}

// noteUnfinished records the start of an unfinished run if its journal has added matches. `before` is the earlier
// value of s.found.
func (s *search) noteUnfinished(path string, read *contents, before int) {
	if s.found > before && !isClosed(path) && read.started.After(s.review.Unfinished) {
		s.review.Unfinished = read.started
	}
}

// replaces reports whether the run builds a draft again. Each sender has separate nonces.
func (s *search) replaces(draft *ledger.Body) bool {
	return s.options.Replaces != nil && *s.options.Replaces == draft.Nonce && draft.Sender == s.Sender()
}

// addUnresolved adds a journaled transaction, or a draft if tx has no bytes, unless its outcome proves that it failed.
// If the journal is old and the node has pruned the outcome, the transaction is ignored, because it would otherwise
// match the same file every month. If the API key cannot read the outcome, the transaction counts as pending.
func (s *search) addUnresolved(ctx context.Context, tx *ledger.Tx, old bool) (err error) {
	if tx.ValidUntil != 0 && tx.ValidUntil < ledger.UnixTime(s.review.Since.Unix()) {
		return nil
	}
	var o *wire.Outcome
	pending := match{validUntil: tx.ValidUntil}
	if tx.Raw == nil {
		o, err = s.node.OutcomeOn(ctx, s.node.Network(), tx.Body)
	} else {
		pending.hash = &tx.Hash
		o, err = s.node.PaymentOutcome(ctx, tx.Raw)
	}
	switch {
	case err != nil && !pruned(err) && !client.IsNotPermitted(err):
		return err
	case old && (pruned(err) || err == nil && (o.Reason == wire.ReasonNotRetained || o.Reason == wire.ReasonPredecessor)):
	case err != nil || o.Outcome == wire.OutcomeUnknown:
		s.add(pending, legsOf(&tx.Body))
		s.review.Unresolved++
	case o.Outcome == wire.OutcomePaid:
		s.add(match{hash: &o.Receipt.Hash, time: o.Receipt.BlockTime}, legsOf(&tx.Body))
	}
	return nil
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
			if s.seen[item.Hash] {
				continue
			}
			found, err := s.node.Transaction(ctx, item.Hash)
			if err != nil && !pruned(err) {
				return err
			}
			if found != nil { // otherwise the node has dropped it since
				s.add(match{hash: &item.Hash, validUntil: found.Tx.ValidUntil}, legsOf(&found.Tx))
			}
		}
		if pending.Next == nil {
			return nil
		}
		page.Cursor = *pending.Next
	}
}

// readHistory adds the transfers in an account's history, back to the start of the period.
func (s *search) readHistory(ctx context.Context, account crypto.Address) error {
	for page := (wire.Page{Limit: pageSize}); ; {
		history, err := s.node.History(ctx, wire.Subject{Account: &account}, page)
		if pruned(err) {
			return s.notePruning(ctx)
		} else if err != nil {
			return err
		}
		for _, item := range history.Items {
			if int64(item.BlockTime) < s.review.Since.Unix() {
				return nil
			}
			if item.Receipt != nil {
				s.add(match{hash: item.Hash, time: item.BlockTime}, transfersOf(item.Receipt))
			}
		}
		if history.Next == nil {
			return nil
		}
		if page.Cursor = *history.Next; len(history.Items) > 0 {
			s.options.Progress("Checking for duplicates; reached " + describe.UTC(history.Items[len(history.Items)-1].BlockTime) + ".")
		}
	}
}

// notePruning records whether the blocks that the node lacks are inside the period.
func (s *search) notePruning(ctx context.Context) error {
	status, err := s.node.Status(ctx)
	if err != nil {
		return err
	}
	earliest := int64(status.EarliestBlockTime)
	if s.review.Pruned = earliest == 0 || earliest >= s.review.Since.Unix(); earliest != 0 {
		s.review.RetainedSince = time.Unix(earliest, 0)
	}
	return nil
}

func transfersOf(receipt *wire.Receipt) (legs []ledger.Leg) {
	for _, e := range receipt.Events {
		if e.Type == ledger.EventTransfer {
			legs = append(legs, ledger.Leg{From: e.From, To: e.To, Asset: e.Asset, Amount: e.Amount, Reference: e.Reference})
		}
	}
	return legs
}
