package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Together these limits keep a client's nonces inside ledger.WindowAbove.
const (
	maxPaymentsInFlight = 512 // calls of Pay per Client; further calls wait
	maxNonceSkip        = 256 // the most nonces to skip, to avoid conflicts with other machines
)

// PayOptions configure Pay. The zero value works.
type PayOptions struct {
	Memo string // up to ledger.MaxMemoBytes
	// ValidFor is how long the payment can be included, as in BuildOptions.
	ValidFor time.Duration
	// ValidUntil, if not 0, sets the expiry instead of ValidFor.
	ValidUntil ledger.UnixTime
	// Record, if not nil, receives each signed transaction before it is sent. Store
	// tx.Raw durably, replacing the previous one, so that ResumePayment can finish the
	// payment after a crash. If Record fails, the transaction is not sent.
	Record func(tx *ledger.Tx) error
	// Nonces, if not nil, replaces the client's in-memory allocator.
	Nonces NonceAllocator
	// IdempotencyKey identifies the payment among all callers that share Store: see Pay. Set both fields or neither.
	// They cannot be combined with Record.
	IdempotencyKey string
	Store          IdempotencyStore
	// SkipLookup makes Pay rely on Store alone, instead of asking a node whether the key has already paid. Set it only if
	// programs with separate stores use one key for identical payments that must all be made, or for an old order that you
	// have found to be unpaid.
	SkipLookup bool
	// Since, if not zero, is the time at which the caller created the order that IdempotencyKey names. Pay then sends
	// nothing unless it has searched a node whose history starts an hour earlier, or is complete. Otherwise the outcome is
	// unknown. Since is not part of the payment's identity. It cannot be more than an hour in the future, or be combined
	// with SkipLookup. Without Since, a new key needs a node with complete history, or a store that has seen one.
	Since time.Time
}

// Pay builds, simulates, signs and submits an operation, and waits for its receipt.
// Without an idempotency key, every successful call is a separate payment, even if other goroutines or machines
// make identical calls for the same account. If another transaction takes the nonce, Pay
// signs again under a new nonce, but only once the first attempt can never be paid.
//
// A nil error means that the operation was applied. Otherwise the error is an *Error,
// and its Outcome says what to do:
//
//   - wire.OutcomeFailed: nothing was paid. Discard any recorded bytes; calling Pay
//     again is safe. If a block refused the transaction, its receipt is returned too.
//   - wire.OutcomeUnknown: do not call Pay again. Pass Error.Raw to ResumePayment
//     until the outcome is known. If the error's name is NamePredecessor, only the
//     records of the predecessor network can show the outcome.
//
// With an idempotency key, Pay is safe to repeat after any result or crash, and concurrently. It pays at most once, and
// returns the first receipt. After an unknown outcome, call Pay again instead of ResumePayment. Using the key for a
// different payment fails with NameIdempotencyConflict, which has no Outcome. A call without signers finishes a stored
// payment, and fails with ledger.CodeUnauthorized if it would have to sign.
//
// Unless the store has a receipt for the key, Pay first asks the nodes for the payment, and adopts it instead of
// paying again: see Receipt.Adopted, and docs/reference/retries.md for the limits. If neither the nodes nor the store
// reach back far enough, the error is NameIdempotencyHistory: see PayOptions.Since and DeclareStoreKept. If a recovery has
// replaced the block of a stored receipt, the error is NameHistoryChanged, which has no Outcome.
//
// Without a key, Pay tells identical payments apart by their randomised signatures. With an external signer that is
// deterministic, identical payments from two Clients may then result in a single payment.
func (c *Client) Pay(ctx context.Context, sender crypto.Address, op ledger.Operation, o PayOptions, signers ...Signer) (_ *wire.Receipt, err error) {
	keyed := o.IdempotencyKey != "" || o.Store != nil
	if keyed {
		if o.Store == nil || o.Record != nil {
			return nil, invalidKey("PayOptions.IdempotencyKey needs Store, and cannot be combined with Record")
		}
		if o.Memo, err = TagMemo(o.Memo, o.IdempotencyKey); err != nil {
			return nil, err
		}
	}
	if e := o.checkSince(ctx); e != nil {
		return nil, e
	}
	select {
	case c.paymentSlots <- struct{}{}:
		defer func() { <-c.paymentSlots }()
	case <-ctx.Done():
		e := notSent(&Error{Name: NameTimeout, Message: "the context ended before the payment was signed", cause: ctx.Err()})
		if keyed { // an earlier call may have paid
			e.Outcome, e.Hint = wire.OutcomeUnknown, sameKeyHint
		}
		return nil, e
	}
	ctx = context.WithValue(ctx, paymentStartKey{}, time.Now())
	if o.ValidUntil == 0 {
		o.ValidUntil = validUntil(o.ValidFor)
	}
	if o.Nonces == nil {
		o.Nonces = c.nonces
	}
	p := &payCall{client: c, options: o, signers: signers, body: ledger.Body{Sender: sender, Op: op, Memo: o.Memo, ValidUntil: o.ValidUntil}}
	if e := c.checkBody(&p.body); e != nil {
		if keyed { // a stored payment is valid, so it is a different one, and it may be paid
			if _, version, err := o.Store.Load(ctx, o.IdempotencyKey); err != nil {
				return nil, p.storeError(err)
			} else if version > 0 {
				return nil, &Error{Name: NameIdempotencyConflict, Message: "the idempotency key was already used, and this payment is invalid: " + e.Message}
			}
		}
		return nil, notSent(e)
	}
	if keyed {
		return p.payWithKey(ctx)
	}
	for {
		if receipt, e := paymentResult(p.attempt(ctx)); e == nil || !e.lostNonce() {
			return plain(receipt, e)
		}
		p.widenSkip()
	}
}

// lostNonce reports whether a sent transaction failed because other transactions took or skipped its nonce.
func (e *Error) lostNonce() bool {
	sentAndFailed := e.Submitted != nil && e.Outcome == wire.OutcomeFailed
	return sentAndFailed && (e.LedgerCode == ledger.CodeNonceSpent || e.LedgerCode == ledger.CodeNonceTooLow)
}

// SignPayment signs a body as Pay does, with randomised signatures. It is for callers that choose nonces
// themselves: store the transaction durably, then send it with ResumePayment.
func (c *Client) SignPayment(ctx context.Context, body ledger.Body, signers ...Signer) (*ledger.Tx, error) {
	return c.Sign(context.WithValue(ctx, randomizeKey{}, true), body, ledger.SchemeTypedData, signers...)
}

// ResumePayment finishes a call of Pay that crashed or ended with an unknown outcome. raw is Error.Raw, or
// the last transaction passed to PayOptions.Record. The call of Pay must have ended, because a running Pay
// could sign again. ResumePayment resends raw, never signs, and returns the same results as Pay.
func (c *Client) ResumePayment(ctx context.Context, raw []byte) (*wire.Receipt, error) {
	s := c.newSubmission(raw, bySignatures)
	s.inDoubt = true
	receipt, e := s.wait(ctx)
	if e != nil && e.Outcome == wire.OutcomeUnknown {
		e.raw = string(raw)
	}
	return plain(paymentResult(receipt, e))
}

// paymentResult turns a refusal in a block into an error.
func paymentResult(receipt *wire.Receipt, e *Error) (*wire.Receipt, *Error) {
	if e != nil || ledger.Code(receipt.Code) == ledger.Applied {
		return receipt, e
	}
	e = Rejected(ledger.Code(receipt.Code))
	e.Hash = &receipt.Hash
	e.Submitted = &receipt.Hash
	e.Outcome = wire.OutcomeFailed
	return receipt, e
}

// payCall is the state of one call of Pay.
type payCall struct {
	client  *Client
	options PayOptions
	signers []Signer
	body    ledger.Body   // only the nonce changes between attempts
	maxSkip ledger.Nonce  // the next attempt skips a random number of nonces up to this
	failed  []crypto.Hash // the body hashes of the key's attempts that are known to have failed

	lookedUpFor crypto.Hash // the body hash of the attempt that this call has signed or adopted after a lookup
	keyIsStored bool        // the store has a record of the key, so it has not lost this key
}

// widenSkip widens the range from which the next attempt picks a random nonce. If competing senders all retried
// with the account's next nonce, only one would succeed per block.
func (p *payCall) widenSkip() { p.maxSkip = min(max(4*p.maxSkip, 16), maxNonceSkip) }

// attempt makes the payment under one nonce.
func (p *payCall) attempt(ctx context.Context) (*wire.Receipt, *Error) {
	tx, e := p.signAttempt(ctx)
	if e != nil {
		return nil, e
	}
	s := p.client.newSubmission(tx.Raw, bySignatures)
	receipt, e := s.wait(ctx)
	switch {
	case e == nil || e.Outcome == wire.OutcomeFailed:
	case s.inDoubt:
		e.raw = string(tx.Raw)
	default: // the bytes are new, and no request reached a node
		e.Outcome = wire.OutcomeFailed
	}
	return receipt, e
}

// signAttempt signs the payment under a new nonce. After an error, the attempt has failed.
func (p *payCall) signAttempt(ctx context.Context) (*ledger.Tx, *Error) {
	if len(p.signers) == 0 {
		return nil, notSent(Rejected(ledger.CodeUnauthorized))
	}
	if err := p.client.CheckSubmitScope(ctx); err != nil {
		return nil, notSent(asError(ctx, "", err))
	}
	if e := p.prepare(ctx); e != nil {
		return nil, notSent(e)
	}
	tx, e := p.sign(ctx)
	if e != nil {
		p.options.Nonces.Release(p.body.Sender, p.body.Nonce)
		return nil, notSent(e)
	}
	return tx, nil
}

// prepare reserves a nonce under which the payment passes simulation on some node. A rejection at this stage
// proves that the payment failed, because no signed transaction has been sent yet.
func (p *payCall) prepare(ctx context.Context) *Error {
	var pause backoff
	for {
		var failure *Error
		retry := false
		for _, at := range p.client.order() {
			err := p.prepareOn(ctx, p.client.At(at))
			if err == nil {
				p.client.current.Store(int32(at))
				return nil
			}
			failure = asError(ctx, "", err)
			switch code := failure.LedgerCode; {
			case code == ledger.CodeNonceSpent || code == ledger.CodeNonceTooLow:
				p.widenSkip()
				retry = true
			case code == ledger.CodeNonceTooHigh || failure.retryable():
				retry = true
			case failure.final():
				return failure
			}
		}
		if expiry := p.body.ValidUntil; !retry || expiry != 0 && expiry < ledger.UnixTime(time.Now().Unix()) {
			return failure
		}
		if !pause.wait(ctx) {
			return &Error{Name: NameTimeout, Message: "no node accepted payments in time (last error: " + failure.Message + ")", cause: ctx.Err()}
		}
	}
}

func (p *payCall) prepareOn(ctx context.Context, node *Client) error {
	var next ledger.Nonce
	var nonceErr error
	var reading sync.WaitGroup
	reading.Go(func() { next, nonceErr = node.NextNonce(ctx, p.body.Sender) })
	status, err := node.probe(ctx, 0).wait(ctx, node.nodes[0].url)
	reading.Wait()
	if err == nil { // a successor may have replaced the network since Dial
		err = node.sameNetwork(node.nodes[0].url, status)
	}
	switch {
	case err != nil:
		return err
	case status.Halted != "":
		return &Error{Code: wire.CodeUnavailable, Name: nameHalted, Message: status.Halted}
	case status.CatchingUp:
		return &Error{Code: wire.CodeUnavailable, Name: "catchingUp", Message: "the node is catching up with the network"}
	case nonceErr != nil:
		return nonceErr
	}
	p.body.Nonce = p.options.Nonces.Reserve(p.body.Sender, next, rand.N(p.maxSkip+1), p.body.ValidUntil)
	if err = node.Check(ctx, p.body, p.signers...); err != nil {
		p.options.Nonces.Release(p.body.Sender, p.body.Nonce)
	}
	return err
}

// sign signs the body with randomised signatures and records the transaction.
func (p *payCall) sign(ctx context.Context) (*ledger.Tx, *Error) {
	tx, err := p.client.SignPayment(ctx, p.body, p.signers...)
	if err != nil {
		return nil, asError(ctx, "", err)
	}
	if p.options.Record != nil {
		if err := p.options.Record(tx); err != nil {
			return nil, &Error{Name: NameRecord, Message: fmt.Sprintf("cannot record the payment: %v", err), Hint: "nothing was paid", cause: err}
		}
	}
	return tx, nil
}

// notSent returns a copy of e for an attempt that ended before its bytes were sent.
func notSent(e *Error) *Error {
	out := *e
	out.Outcome = wire.OutcomeFailed
	return &out
}
