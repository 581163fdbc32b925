package payrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// OnDuplicate says what to do with a row that matches an earlier payment.
type OnDuplicate int

// The choices for duplicates.
const (
	Stop   OnDuplicate = iota // mark the row as Duplicate, which prevents Pay
	Skip                      // do not pay the row
	Repeat                    // pay the row again
	// Continue finishes a run that was repeating payments. It repeats those from before that run, and skips the others.
	Continue
)

func (on OnDuplicate) repeats() bool { return on == Repeat || on == Continue }

// ReviewOptions configure Review.
type ReviewOptions struct {
	// Period is how far the duplicate check looks back from the start of the run. The outage before a successor
	// network began does not count.
	Period      time.Duration
	OnDuplicate OnDuplicate
	// Recurring allows rows that reuse the reference of an earlier payment, unless they are duplicates.
	Recurring bool
	// AcceptShortHistory lets the run pay although the nodes and the journals lack part of the period.
	AcceptShortHistory bool
	// StopAtStale marks a row as Duplicate instead of skipping it, if its match is older than the period. Abandon then also
	// applies to the runs that were completed late.
	StopAtStale bool
	// Replaces is the nonce of the sender's draft that is being built again, or nil. The earlier draft is not a
	// duplicate, because only one transaction with that nonce can be paid.
	Replaces *ledger.Nonce
	// Abandon reports whether an unfinished run that began at the given time is a different set of payments. Its
	// payments then count only within the period. If Abandon is nil, no run is abandoned.
	Abandon func(started time.Time) bool
	// AbandonAll abandons unfinished runs of any age, except a run of the same plan on an earlier network.
	AbandonAll bool
	// Doubts say why rows may not be due, and Unconfirmed has the repeated rows unless the user has confirmed them. Both stop
	// the run until their rows are signed or skipped.
	Doubts      []csvfile.Problem
	Unconfirmed []RepeatedRow
	// MustResume stops a run that Open has not resumed.
	MustResume bool
	// Draft means that the run only builds a transaction file, so that Check.Problems do not stop it.
	Draft bool
	// Progress receives status messages.
	Progress func(string)
}

func (o ReviewOptions) abandons(started time.Time) bool {
	return o.AbandonAll || o.Abandon != nil && o.Abandon(started)
}

// Suspect is a row that resembles an earlier payment, but is not known to repeat it.
type Suspect struct {
	Row    int
	Hash   *crypto.Hash // of the earlier payment; nil for a draft
	Reason string
}

// Conflict is a row whose reference and invoice text disagree about whether it is an earlier payment.
type Conflict struct {
	Row int
	// SameInvoice reports that the invoice texts and message IDs are equal. Otherwise the references are equal.
	SameInvoice bool
	// Pending reports that the earlier payment can still fail.
	Pending bool
}

// Review is what the user must know before a run pays.
type Review struct {
	Check
	// Stop is the reason why the run must neither pay nor build a draft, or CauseNone.
	Stop Cause
	// Doubts are the problems that ReviewOptions.Doubts and Unconfirmed have for rows that the run would sign.
	Doubts []csvfile.Problem
	// Earlier is the unfinished run of this plan on an earlier network, or nil. If it is set, Results are that run's,
	// and nothing was checked.
	Earlier *EarlierRun
	// Since is the start of the period that the duplicate check had to cover.
	Since time.Time
	// Pruned reports that the nodes that answered lack part of that period. The check then covered only this machine's
	// journals and the history from RetainedSince, which is zero if the node does not report it.
	Pruned        bool
	RetainedSince time.Time
	// Predecessor is the ID of the predecessor network if the period begins before the node's network did. The check
	// then covered only this machine's journals for the predecessor's part of the period.
	Predecessor string
	// Uncovered reports that this machine's journals do not reach back over the part of the period that the nodes lack,
	// so the rows that remain may have been paid. CoveredSince is the start of the part that the check has covered, or
	// zero if that is unknown.
	Uncovered    bool
	CoveredSince time.Time
	// Open is the number of rows that were compared, because the run had not paid or skipped them. Matches of them match an
	// earlier payment.
	Open, Matches int
	// Conflicts are among those rows. They stop the run, and cannot be skipped.
	Conflicts []Conflict
	// Reused are among the other rows. They stop the run too, and cannot be skipped.
	Reused []Reuse
	// Drafts has the nonces of the sender's drafts that can still be paid, and that have some of the rows at any amount.
	Drafts []ledger.Nonce
	// Replacing reports that ReviewOptions.Replaces is the nonce of another draft that can still be paid.
	Replacing bool
	// OnlyDrafts reports that rows stop the run, and that each of them matches such a draft rather than a payment.
	OnlyDrafts bool
	// Suspects are among the rest. They are paid.
	Suspects []Suspect
	// Stale is the number of matches that StopAtStale has stopped, and StaleSince is the time of the oldest.
	Stale      int
	StaleSince time.Time
	// Unresolved is the number of transactions and drafts of the payer's other runs whose outcome is unknown.
	Unresolved int
	// Unfinished is the start of the latest unfinished run that has paid or signed a matching payment, or zero.
	Unfinished time.Time
	// Repeating reports that such a run, or the resumed one, was told to repeat payments.
	Repeating bool
	// Later is the number of matches that Continue skips, because they were made after that run began.
	Later int
	// Undecided is the start of an unfinished run if it is older than the period, and its journal cannot show whether it has been
	// completed. The run must then not skip rows.
	Undecided time.Time
	// Abandoned has the start of each unfinished run that this run abandons when it pays or builds a draft.
	Abandoned []time.Time
	// BoundKey reports that the API key is bound to accounts. NewAccounts then omits other customers' accounts.
	BoundKey bool
	// SpenderOnly reports that the API key cannot read the payer's account. The payer's balance was not checked, and
	// the duplicate check covered only the spender's payments and this machine's journals.
	SpenderOnly bool
	// Resend lists the rows whose journaled transactions Pay will send again.
	Resend []int
	// Withheld lists the run's transactions that Pay will not send again, because a row matches another payment. Each can
	// still be applied until it expires or its nonce is spent, and only then can its rows be skipped.
	Withheld []*ledger.Tx
}

// Review brings the results up to date, marks duplicates, checks the remaining rows against the ledger, and decides whether
// the run must stop.
func (r *Run) Review(ctx context.Context, o ReviewOptions) (*Review, error) {
	review, err := r.examine(ctx, o)
	if err != nil {
		return nil, err
	}
	r.stop = r.cause(review, o)
	review.Stop = r.stop
	return review, nil
}

func (r *Run) examine(ctx context.Context, o ReviewOptions) (*Review, error) {
	status, err := r.node.Status(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkCurrent(status); err != nil {
		return nil, err
	}
	review := &Review{Since: periodStart(status, r.Started, o.Period)}
	if review.Earlier, err = r.findEarlierRun(status.Predecessor, o); err != nil || review.Earlier != nil {
		return review, err
	}
	if err := r.checkHistory(ctx, r.journal.path, r.lastPaid); err != nil {
		return nil, err
	}
	r.resolve(ctx)
	if err := r.markDuplicates(ctx, status, o, review); err != nil {
		return nil, err
	}
	for _, a := range r.unresolved {
		review.Resend = append(review.Resend, a.rows...)
	}
	if review.Check, err = CheckRows(ctx, r.node, r.Plan, r.Remaining(), o.Progress); err != nil {
		return nil, err
	}
	for row, cause := range review.BadRows {
		r.Results[row] = Result{Status: Invalid, Reason: cause}
	}
	if rows := r.Remaining(); review.OK() && len(rows) > 0 { // check the memo, which the simulations omit
		body := ledger.Body{Sender: r.Sender(), Memo: r.Memo, Op: r.Transfer(rows[:1])}
		if code := ledger.CheckBody(r.node.Network(), &body); code != ledger.Applied {
			review.Problems = []string{fmt.Sprintf("the memo must be text of at most %d bytes (%s)", ledger.MaxMemoBytes, code)}
		}
	}
	return review, nil
}

// periodStart returns the start of the duplicate period. It uses the earlier of the two clocks, so that a wrong local
// clock cannot shorten the period.
func periodStart(status *wire.Status, now time.Time, period time.Duration) time.Time {
	since := min(now.Unix(), int64(status.BlockTime)) - int64(period/time.Second)
	return time.Unix(max(excludeOutage(status.Predecessor, since), 0), 0)
}

// checkCurrent rejects a node that may lack the network's latest blocks.
func checkCurrent(status *wire.Status) error {
	const hint, consequence = "try again later, or use another node", ", so it may not know of earlier payments"
	switch {
	case status.Halted != "":
		return &client.Error{Code: wire.CodeUnavailable, Name: "halted", Hint: hint, Message: "the node has halted" + consequence + ": " + status.Halted}
	case status.CatchingUp:
		return &client.Error{Code: wire.CodeUnavailable, Name: "catchingUp", Hint: hint, Message: "the node is catching up with the network" + consequence}
	}
	return nil
}

// checkHistory verifies that the node has a payment that a journal records as paid. A node that lacks it is
// lagging, or belongs to a network that was reset.
func (r *Run) checkHistory(ctx context.Context, path string, paid *ledger.Tx) error {
	if paid == nil {
		return nil
	}
	o, err := r.node.PaymentOutcome(ctx, paid.Raw)
	if err != nil || o.Outcome == wire.OutcomePaid || o.Reason == wire.ReasonNotRetained {
		return err
	}
	return &JournalError{path, fmt.Errorf("it records transaction %s as paid, but the node does not have it, "+
		"so either the node is lagging or the network was reset", paid.Hash)}
}

// resolve asks for the outcome of each journaled transaction, and keeps only those that may still be paid.
// If a query fails, the remaining transactions are kept without asking: resending them is always safe, and
// Pay retries until it has their outcomes.
func (r *Run) resolve(ctx context.Context) {
	var open []*attempt
	for i, a := range r.unresolved {
		o, err := r.node.PaymentOutcome(ctx, a.tx.Raw)
		switch {
		case pruned(err):
			r.set(a.rows, a.unknown(err.Error()))
		case err != nil:
			r.unresolved = append(open, r.unresolved[i:]...)
			return
		case o.Outcome == wire.OutcomePaid:
			r.record(&entry{Status: Paid, Rows: a.rows, Hash: a.tx.Hash, Time: o.Receipt.BlockTime})
		case o.Outcome == wire.OutcomeFailed:
			r.record(&entry{Status: Failed, Rows: a.rows, Hash: a.tx.Hash, Reason: o.Message})
		default:
			r.set(a.rows, a.unknown(o.Message))
			if o.Reason == wire.ReasonOpen {
				open = append(open, a)
			}
		}
	}
	r.unresolved = open
}

// pruned reports whether a node failed because it no longer has the blocks.
func pruned(err error) bool {
	e, is := errors.AsType[*client.Error](err)
	return is && (e.Name == "notKept" || e.Name == client.NamePruned)
}

// ErrUndecided means that an atomic run cannot skip duplicates yet. Leaving out a row whose duplicate later
// fails would split the run into two transactions.
var ErrUndecided = errors.New("an atomic run cannot skip rows while the outcome of a matching payment is unknown")

// ErrNothingToContinue means that Continue has found no unfinished run, so it would pay every row again.
var ErrNothingToContinue = errors.New("no unfinished run has paid or signed any of these rows")

// match pairs rows with payments. It marks the matches that a decision to repeat payments does not cover.
func (s *search) match(rows []int) (map[int]match, error) {
	matches := pair(s.Plan, rows, s.candidates, s.options.OnDuplicate)
	for _, m := range matches {
		if m.run != nil && m.evidence < sameAmount {
			m.run.overlaps = true
		}
	}
	s.noteRuns()
	on, since := s.options.OnDuplicate, s.continuedSince()
	if on == Continue && since == 0 {
		return nil, ErrNothingToContinue
	} else if on.repeats() {
		s.repeats = cmp.Or(since, s.status.BlockTime)
	}
	if since == 0 || !on.repeats() && !s.review.Repeating {
		return matches, nil
	}
	covered := func(c *candidate) bool { return !c.unfinished() && !c.pending() && c.time <= since }
	for row, m := range pair(s.Plan, rows, slices.DeleteFunc(slices.Clone(s.candidates), covered), on) {
		if m.later = m.evidence < sameAmount; !m.later {
			continue
		}
		if s.review.Later++; on.repeats() {
			matches[row] = m
		}
	}
	return matches, nil
}

// action returns what to do with a row that has a match.
func (on OnDuplicate) action(m match) OnDuplicate {
	switch {
	case on.repeats() && !m.later:
		return Repeat
	case on == Repeat || m.evidence.isConflict():
		return Stop
	case on == Continue:
		return Skip
	}
	return on
}

// markDuplicates pairs earlier payments with unpaid rows, one to one.
func (r *Run) markDuplicates(ctx context.Context, status *wire.Status, o ReviewOptions, review *Review) error {
	unsigned := r.Remaining()
	rows := slices.Clone(unsigned) // unsigned rows are paired first, because only they can be skipped at once
	for _, a := range r.unresolved {
		rows = append(rows, a.rows...)
	}
	var err error
	if r.assets, err = resolveAssets(ctx, r.node, r.Plan); err != nil {
		return err
	}
	s := newSearch(r, rows, o, status, review)
	if err := s.run(ctx); err != nil {
		return err
	}
	review.Open, review.Drafts = len(rows), s.draftNonces(unsigned)
	matches, err := s.match(rows)
	if err != nil {
		return err
	}
	if err := s.matchReused(ctx, unsigned, matches); err != nil {
		return err
	}
	withheld := map[int]bool{}
	for i, row := range rows {
		m, found := matches[row]
		if !found {
			continue
		}
		reason := m.describe(r.payment(row))
		if m.reused {
			if m.lastPaid > m.time {
				reason += "; the latest similar payment was made on " + describe.UTC(m.lastPaid)
			}
			r.Results[row] = Result{Duplicate, m.hash, reason}
			review.Reused = append(review.Reused, m.reuse(row, r.payment(row)))
			continue
		}
		if m.evidence >= sameAmount {
			review.Suspects = append(review.Suspects, Suspect{row, m.hash, reason})
			continue
		}
		action := o.OnDuplicate.action(m)
		if action == Skip && o.StopAtStale && review.noteStale(m) {
			action = Stop
		}
		review.Matches++
		switch signed := i >= len(unsigned); {
		case action == Repeat:
		case action == Stop && !signed:
			r.Results[row] = Result{Duplicate, m.hash, reason}
			if m.evidence.isConflict() {
				review.Conflicts = append(review.Conflicts, Conflict{row, m.evidence == sameInvoice, m.pending()})
			}
		case action == Skip && !signed && !m.pending():
			r.record(&entry{Status: Skipped, Rows: []int{row}, Hash: *m.hash, Time: m.time, Leg: new(m.signed()), Reason: reason})
		case action == Skip && r.Atomic && m.nonce != nil:
			return fmt.Errorf("line %d: %w", r.Rows[row].Line, &DraftError{review.Drafts, review.Replacing})
		case action == Skip && r.Atomic:
			return fmt.Errorf("line %d: %w", r.Rows[row].Line, ErrUndecided)
		case signed: // the journaled transaction must expire before the row can be skipped
			r.Results[row].Reason, withheld[row] = "not resent, because "+reason, true
		default: // the next attempt skips the row or pays it, depending on the other payment's outcome
			r.Results[row] = Result{Unknown, m.hash, reason}
		}
	}
	stopped := slices.DeleteFunc(unsigned, func(row int) bool { return r.Results[row].Status != Duplicate })
	review.OnlyDrafts = len(stopped) > 0 && !slices.ContainsFunc(stopped, func(row int) bool { return matches[row].nonce == nil })
	r.unresolved = slices.DeleteFunc(r.unresolved, func(a *attempt) bool {
		if !slices.ContainsFunc(a.rows, func(row int) bool { return withheld[row] }) {
			return false
		}
		review.Withheld = append(review.Withheld, a.tx)
		return true
	})
	return s.checkCoverage()
}
