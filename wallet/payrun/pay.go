package payrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// The number of transactions in flight starts at firstInFlight, and grows by one with each payment up to
	// maxInFlight. A mistake that affects every row therefore leaves only a few signed transactions.
	firstInFlight = 8
	maxInFlight   = 256
	// maxLead is how far a new nonce can be above that of the oldest unresolved transaction. The ledger allows
	// twice as much, which leaves space for the account's other senders.
	maxLead = ledger.WindowBelow / 2
	// maxNonceSkip bounds the random jump after a conflict, which separates two senders of one account.
	maxNonceSkip = 512
	// maxAttempts limits the number of times that one process signs a row whose transactions lose their nonce or
	// expire.
	maxAttempts = 10
)

// PayOptions configure Pay.
type PayOptions struct {
	Signers []client.Signer
	// Tag is appended to the memo of each new transaction. Unlike the plan's memo, it can change when a run resumes.
	Tag string
	// ValidFor is how long each transaction is valid after it is signed. 0 means no expiry.
	ValidFor time.Duration
	// Timeout is how long Pay waits for the next outcome of a transaction.
	Timeout time.Duration
	// Reserved holds the nonces of the account's drafts, which Pay does not use.
	Reserved nonces.Reservations
	// Progress receives the number of rows that this call has paid.
	Progress func(rows int)
}

// RowError means that Pay stopped at a transaction that was not paid.
type RowError struct {
	Code    ledger.Code // the ledger's reason, or ledger.Applied if there is none
	message string
}

func (e *RowError) Error() string { return e.message }

// Pay resends the unresolved transactions and pays the remaining rows. Review must have succeeded, and Pay fails if it has stopped the run.
//
// Pay stops signing at the first row that is not paid, or when ctx ends. It then waits for the transactions in
// flight, and returns the cause. Results says what happened to each row.
func (r *Run) Pay(ctx context.Context, o PayOptions) error {
	if r.stop != CauseNone {
		return errors.New(string(r.stop))
	}
	s := &sender{Run: r, options: o, queue: r.Remaining(), limit: firstInFlight, stale: true,
		inFlight: map[*attempt]bool{}, used: map[ledger.Nonce]bool{}, attempts: map[int]int{}, ended: make(chan ending, maxInFlight)}
	if err := r.begin(); err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	s.sending, s.abandon = context.WithCancel(context.WithoutCancel(ctx))
	defer s.abandon()
	for _, a := range r.unresolved {
		s.used[a.tx.Nonce] = true
		s.send(a)
	}
	for r.unresolved = nil; ; s.wait() {
		if s.stopped = cmp.Or(s.stopped, ctx.Err()); s.stopped == nil {
			s.stopped = s.fill(ctx)
		}
		if len(s.inFlight) == 0 {
			err := s.sync() // a stopped run must also record its outcomes
			if s.stopped != nil {
				return s.stopped
			}
			return err
		}
	}
}

// sender is the state of one call of Pay. Only Pay's goroutine uses it; the goroutines that wait for receipts
// report through the ended channel.
type sender struct {
	*Run
	options PayOptions
	queue   []int // the rows to sign
	paid    int
	stopped error // why no more rows are signed

	inFlight map[*attempt]bool
	limit    int
	ended    chan ending
	sending  context.Context // outlives an interrupt, so that outcomes are still collected
	abandon  func()

	nonce    ledger.Nonce          // the next candidate
	drafts   ledger.Nonce          // reservations from this nonce upwards are ignored, so that some nonces are always free
	used     map[ledger.Nonce]bool // by resent transactions
	stale    bool                  // the account's next nonce must be read before signing
	attempts map[int]int           // lost or expired transactions, by their first row
}

// ending is the result of client.ResumePayment.
type ending struct {
	*attempt
	receipt *wire.Receipt
	err     error
}

func (s *sender) sync() error {
	if err := s.journal.sync(); err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	return nil
}

// fill signs as many rows as the limits allow, syncs them to the journal, and only then sends them.
func (s *sender) fill(ctx context.Context) error {
	if s.stale && len(s.queue) > 0 {
		if err := s.refreshNonce(ctx); err != nil {
			return err
		}
	}
	ceiling := s.freeNonce() + maxLead
	for a := range s.inFlight {
		ceiling = min(ceiling, a.tx.Nonce+maxLead)
	}
	var signed []*attempt
	var failure error
	for len(s.queue) > 0 && len(s.inFlight)+len(signed) < s.limit && s.freeNonce() < ceiling {
		var a *attempt
		if a, failure = s.sign(ctx); failure != nil {
			break
		}
		signed = append(signed, a)
	}
	// A crash before this point has sent nothing. After it, the next process finds every transaction that
	// a node may have received.
	if err := s.sync(); err != nil {
		return err
	}
	for _, a := range signed {
		s.send(a)
	}
	return failure
}

func (s *sender) refreshNonce(ctx context.Context) error {
	next, err := s.node.NextNonce(ctx, s.Sender())
	if err != nil {
		return err
	}
	s.drafts = cmp.Or(s.drafts, next+nonces.MaxDrafts)
	if len(s.attempts) > 0 {
		next += rand.N[ledger.Nonce](maxNonceSkip)
	}
	s.nonce, s.stale = max(s.nonce, next), false
	return nil
}

// freeNonce advances to the next nonce that no draft or resent transaction uses, and returns it.
func (s *sender) freeNonce() ledger.Nonce {
	for ; ; s.nonce++ {
		if _, reserved := s.options.Reserved[s.nonce]; !s.used[s.nonce] && (!reserved || s.nonce >= s.drafts) {
			return s.nonce
		}
	}
}

// sign signs the next row, or all rows of an atomic run.
func (s *sender) sign(ctx context.Context) (*attempt, error) {
	size := 1
	if s.Atomic {
		size = len(s.queue)
	}
	rows := s.queue[:size:size]
	body := ledger.Body{Sender: s.Sender(), Nonce: s.nonce, Memo: s.Memo + s.options.Tag, Op: s.Transfer(rows)}
	if s.options.ValidFor > 0 {
		body.ValidUntil = ledger.UnixTime(time.Now().Add(s.options.ValidFor).Unix())
	}
	tx, err := s.node.SignPayment(ctx, body, s.options.Signers...)
	if err != nil {
		return nil, err
	}
	s.queue, s.nonce = s.queue[size:], s.nonce+1
	s.record(&entry{Status: Unknown, Rows: rows, Hash: tx.Hash, Raw: tx.Raw})
	return &attempt{rows, tx}, nil
}

func (s *sender) send(a *attempt) {
	s.inFlight[a] = true
	go func() {
		receipt, err := s.node.ResumePayment(s.sending, a.tx.Raw)
		s.ended <- ending{a, receipt, err}
	}()
}

// wait handles the result of at least one transaction. If no result arrives in time, it abandons all transactions in
// flight, whose outcomes then stay unknown.
func (s *sender) wait() {
	timeout, cancel := awake.WithTimeout(s.sending, s.options.Timeout)
	defer cancel()
	select {
	case e := <-s.ended:
		s.handle(e)
	case <-timeout.Done():
		s.stopped = cmp.Or(s.stopped, fmt.Errorf("no payment was confirmed within %s", s.options.Timeout))
		s.abandon()
		s.handle(<-s.ended)
	}
	for len(s.ended) > 0 {
		s.handle(<-s.ended)
	}
	s.options.Progress(s.paid)
}

func (s *sender) handle(e ending) {
	delete(s.inFlight, e.attempt)
	if e.err == nil {
		s.record(&entry{Status: Paid, Rows: e.rows, Hash: e.tx.Hash, Time: e.receipt.BlockTime})
		s.paid, s.limit = s.paid+len(e.rows), min(s.limit+1, maxInFlight)
		return
	}
	cause, ok := errors.AsType[*client.Error](e.err)
	if !ok {
		cause = &client.Error{Message: e.err.Error()}
	}
	if cause.Outcome != wire.OutcomeFailed {
		s.set(e.rows, e.unknown(cause.Message))
	} else if s.record(&entry{Status: Failed, Rows: e.rows, Hash: e.tx.Hash, Reason: cause.Message}); s.retry(e.rows, cause.LedgerCode) {
		return
	}
	stop := &RowError{Code: cause.LedgerCode, message: cause.Message}
	if !s.Atomic {
		stop.message = fmt.Sprintf("line %d: %s", s.Rows[e.rows[0]].Line, cause.Message)
	}
	s.stopped = cmp.Or[error](s.stopped, stop)
}

// retry queues rows again if their transaction failed only because it lost its nonce or expired.
func (s *sender) retry(rows []int, code ledger.Code) bool {
	if code != ledger.CodeNonceSpent && code != ledger.CodeNonceTooLow && code != ledger.CodeExpired {
		return false
	}
	if s.attempts[rows[0]]++; s.attempts[rows[0]] >= maxAttempts {
		return false
	}
	s.queue, s.stale = append(s.queue, rows...), true
	return true
}
