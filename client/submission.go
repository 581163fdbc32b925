package client

import (
	"context"
	"errors"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// These timeouts are variables so that tests can shorten them.
var (
	// failoverWait is how long to wait for a receipt from one node before sending the transaction to the next
	// node. An unresponsive node therefore causes this much delay.
	failoverWait = 5 * time.Second
	// answerSlack is the time that a node may need beyond the requested wait.
	answerSlack = 3 * time.Second
)

// singleNodeWait replaces failoverWait if there is no other node.
const singleNodeWait = 20 * time.Second

var errWrongTransaction = errors.New("the result is incomplete or belongs to another transaction")

// submission sends one signed transaction and determines its outcome.
type submission struct {
	client   *Client
	hash     crypto.Hash
	tx       *ledger.Tx // nil if only the hash is known, or the bytes do not decode
	identity identity
	method   string // the call that waits for the receipt
	argument any    // its first parameter

	keyed     bool // the transaction is an attempt under an idempotency key
	inDoubt   bool // a node may have admitted the transaction
	ambiguous bool // a committed transaction may be this payment, and no node can tell
}

func (c *Client) newSubmission(raw []byte, id identity) *submission {
	tx, code := ledger.Decode(c.network, raw)
	s := &submission{client: c, hash: tx.Hash, identity: id, method: "ledger_sendRawTransactionSync", argument: wire.Bytes(raw)}
	if code == ledger.Applied && (tx.Envelope == ledger.EnvelopeNative || tx.RecoverSigners() == ledger.Applied) {
		s.tx = tx
	}
	if tx.Envelope != ledger.EnvelopeNative {
		s.identity = byEnvelope
	}
	return s
}

// wait tries the nodes in rounds until the outcome is final, retrying cannot help, or
// ctx ends.
func (s *submission) wait(ctx context.Context) (*wire.Receipt, *Error) {
	var pause backoff
	for {
		receipt, failure, retry := s.round(ctx)
		if receipt == nil {
			receipt, failure = s.resolve(ctx, failure)
		}
		if receipt != nil || failure.Outcome == wire.OutcomeFailed {
			return receipt, failure
		}
		undecidable := s.ambiguous || failure.Name == NamePredecessor
		if undecidable || !retry && ctx.Err() == nil { // an ended context is reported below, as a timeout
			return nil, failure
		}
		if !pause.wait(ctx) {
			timeout := &Error{Name: NameTimeout, Message: "no receipt arrived in time", cause: ctx.Err()}
			if failure.Name != NameTimeout {
				timeout.Message += " (last error: " + failure.Message + ")"
			}
			return nil, s.report(timeout, wire.OutcomeUnknown)
		}
	}
}

// round tries each node until one returns the receipt or rejects the transaction.
// retry reports whether another round can help.
func (s *submission) round(ctx context.Context) (receipt *wire.Receipt, failure *Error, retry bool) {
	for _, at := range s.client.order() {
		receipt, err := s.waitOn(ctx, at)
		if err == nil {
			s.client.current.Store(int32(at))
			return receipt, nil, false
		}
		failure = s.note(ctx, err)
		transient := s.transient(failure)
		if failure.final() && !transient {
			return nil, failure, false
		}
		retry = retry || transient
	}
	return nil, failure, retry
}

// transient reports whether resending the same bytes after e can lead to a final outcome.
func (s *submission) transient(e *Error) bool {
	nonceConflict := e.LedgerCode == ledger.CodeDuplicateNonce || e.LedgerCode == ledger.CodeNonceSpent
	if s.identity == bySignatures || s.keyed { // Pay waits for conflicts to resolve, and for lagging nodes
		return e.retryable() || nonceConflict || e.LedgerCode == ledger.CodeNonceTooHigh
	}
	sameBody := s.tx != nil && e.BodyHash != nil && *e.BodyHash == s.tx.BodyHash
	return e.waitingMayHelp() || nonceConflict && sameBody
}

// waitOn makes one call to one node, and waits for the receipt.
func (s *submission) waitOn(ctx context.Context, at int) (*wire.Receipt, error) {
	c, limit := s.client, failoverWait
	if len(c.nodes) == 1 {
		limit = singleNodeWait
	}
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(min(limit, time.Until(deadline)), time.Millisecond)
	}
	var receipt *wire.Receipt
	if err := c.attempt(ctx, at, limit+answerSlack, &receipt, s.method, s.argument, limit.Milliseconds()); err != nil {
		return nil, err
	}
	if receipt == nil || receipt.Hash != s.hash || !validReceipt(receipt) {
		return nil, badAnswer(c.nodes[at].url, errWrongTransaction)
	}
	if code := ledger.Code(receipt.Code); s.tx != nil && !code.SpendsNonce() {
		// An earlier transaction in the block invalidated the submitted transaction. The invalidated transaction is now
		// public and its nonce is unspent, so a later block can still apply it.
		s.inDoubt = true
		return nil, Rejected(code)
	}
	return receipt, nil
}

// The note method records whether a node may hold the bytes after a failed attempt. Pay reports a definite
// failure if inDoubt is false. During Pay, this method therefore sets inDoubt for every request that reached a
// node, even if the API key was rejected: a gateway may have retried a request that had already succeeded.
func (s *submission) note(ctx context.Context, err error) *Error {
	e := asError(ctx, "", err)
	if e.unsent || e.Name == NameNetwork {
		return e
	}
	// If the transaction decodes, CodeTooLarge refers to this node's mempool limit; other nodes may accept
	// it.
	invalid := e.invalidAsSigned() && (s.tx == nil || e.LedgerCode != ledger.CodeTooLarge)
	mayBeAdmitted := !e.accessDenied() && !e.overloaded() && !invalid
	s.inDoubt = s.inDoubt || s.identity == bySignatures || mayBeAdmitted
	return e
}

// resolve determines the outcome after a failed attempt. It returns the receipt if the
// transaction was committed, and otherwise an error that states the outcome.
func (s *submission) resolve(ctx context.Context, e *Error) (*wire.Receipt, *Error) {
	// Under a rate limit, outcome queries would use up the calls that concurrent submissions need for sending.
	canQuery := s.tx != nil && ctx.Err() == nil && e.Name != "rateLimited"
	mayHaveBeenValidated := s.inDoubt || e.Code == wire.CodeRejected
	if !canQuery || !mayHaveBeenValidated {
		return nil, s.report(e, wire.OutcomeUnknown)
	}
	o, err := s.client.outcome(ctx, s.tx, s.identity)
	switch {
	case err == nil && (o.Reason == wire.ReasonApplied || o.Reason == wire.ReasonRefused):
		return o.Receipt, nil
	case err == nil && o.Outcome == wire.OutcomeFailed:
		return nil, s.report(failureOf(o, e.Node), wire.OutcomeFailed)
	case err == nil && o.Reason == wire.ReasonNonceSpent:
		s.ambiguous, s.inDoubt = true, true
		e = failureOf(o, e.Node)
	case err == nil && o.Reason == wire.ReasonPredecessor:
		s.inDoubt = true
		e = &Error{Code: wire.CodeUnavailable, Name: NamePredecessor, Message: o.Message, Node: e.Node}
	case s.provesFailure(e):
		return nil, s.report(e, wire.OutcomeFailed)
	}
	return nil, s.report(e, wire.OutcomeUnknown)
}

// provesFailure reports whether a rejection alone shows that the transaction can never be paid. The client relies
// on this check when it cannot query the outcome, because the API key is submit-only or the node runs an older
// release.
func (s *submission) provesFailure(e *Error) bool {
	if e.Code != wire.CodeRejected || e.Name != e.LedgerCode.String() {
		return false
	}
	if e.LedgerCode == ledger.CodeNonceSpent {
		spentByOtherBytes := e.Hash != nil && *e.Hash != s.hash
		spentByOtherBody := e.BodyHash != nil && *e.BodyHash != s.tx.BodyHash
		return spentByOtherBytes && spentByOtherBody
	}
	// The ledger checks the nonce first, so "expired" implies that the nonce is unspent.
	return e.LedgerCode == ledger.CodeExpired
}

// failureCodes maps failure reasons to the ledger's result codes, for failures that have no receipt.
var failureCodes = map[string]ledger.Code{
	wire.ReasonNonceSpent:   ledger.CodeNonceSpent,
	wire.ReasonExpired:      ledger.CodeExpired,
	wire.ReasonNonceSkipped: ledger.CodeNonceTooLow,
}

func failureOf(o *wire.Outcome, node string) *Error {
	e := Rejected(failureCodes[o.Reason])
	e.Message, e.Node = o.Message, node
	if o.Receipt != nil {
		e.Hash, e.BodyHash = &o.Receipt.Hash, &o.Receipt.BodyHash
	}
	return e
}

// report returns a copy of e that names the transaction and its outcome.
func (s *submission) report(e *Error, outcome string) *Error {
	out := *e
	out.Submitted = &s.hash
	out.Outcome = outcome
	out.Pending = s.inDoubt && outcome == wire.OutcomeUnknown
	if out.Hash == nil {
		out.Hash = &s.hash
	}
	if out.Pending { // the hint for this one error may advise signing again
		out.Hint = resendHint
	}
	if out.Name == NamePredecessor {
		out.Hint = wire.PredecessorHint
	}
	if s.ambiguous {
		out.Hint = "before you pay again, check whether another sender claims that transaction as its own payment"
	}
	return &out
}

const resendHint = "resend the same bytes, which is always safe; do not sign the payment under a new nonce"
