package client

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// checkResend decides whether a stored attempt may be sent, since a caller with another store may have paid the key. If the
// key has paid, it stores the receipt as the given version, and returns it. The attempt may be sent if both results are nil.
func (p *payCall) checkResend(ctx context.Context, r keyRecord, version int) (*wire.Receipt, *Error) {
	if p.options.SkipLookup || r.BodyHash == p.lookedUpFor {
		return nil, nil
	}
	own, found, e := p.lookUpWithOutcome(ctx, r)
	switch {
	case own != nil:
		p.storeReceipt(ctx, r, own, version)
		return own, nil
	case e != nil:
		return nil, r.undecided(lookupFailure(e))
	case found == nil || found.BodyHash == r.BodyHash && found.Outcome != wire.OutcomePaid:
		return nil, nil
	case found.BodyHash == r.BodyHash:
		found.Adopted = r.Adopted
		p.storeReceipt(ctx, *found, found.Receipt, version)
		return found.Receipt, nil
	case found.Outcome == wire.OutcomePaid:
		if e := p.storeFound(ctx, *found, version); e != nil {
			return nil, e
		}
		return found.Receipt, nil
	}
	within, cancel := optionalWait(ctx)
	defer cancel()
	if p.outcomeOf(within, *found).Outcome == wire.OutcomeFailed { // a lagging node can still list it
		p.failed = append(p.failed, found.BodyHash)
		return p.checkResend(ctx, r, version) // it may have hidden another node's attempt
	}
	// The record stays, because its attempt can still be paid if the pending one fails.
	return nil, found.undecided(&Error{Name: NameIdempotencyPending, Hint: sameKeyHint,
		Message: fmt.Sprintf("another transaction with the idempotency key %q is pending, so nothing was sent", r.Key)})
}

// lookUpWithOutcome is like lookUp, but returns the attempt's own receipt as soon as a node reports that it was applied.
// Both questions are asked at once, so that neither can use up the other's time.
func (p *payCall) lookUpWithOutcome(ctx context.Context, r keyRecord) (own *wire.Receipt, found *keyRecord, e *Error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	receipts := make(chan *wire.Receipt, 1)
	go func() {
		defer close(receipts)
		if o := p.outcomeOf(ctx, r); o.Outcome == wire.OutcomePaid {
			receipts <- o.Receipt
			cancel()
		}
	}()
	if found, e = p.lookUp(ctx); e == nil {
		cancel()
	}
	return <-receipts, found, e
}

// outcomeOf asks for an attempt's outcome without sending it. The outcome is unknown if no node answers.
func (p *payCall) outcomeOf(ctx context.Context, r keyRecord) *wire.Outcome {
	tx, _ := ledger.Decode(p.client.network, r.Raw) // load or lookUpOn has verified the bytes
	o, err := p.client.outcome(ctx, tx, byBody)
	if err != nil {
		return &wire.Outcome{Outcome: wire.OutcomeUnknown}
	}
	return o
}

// undecided adds to e that the record's transaction may be committed.
func (r keyRecord) undecided(e *Error) *Error {
	hash := crypto.Keccak256(r.Raw)
	e.Hash, e.Submitted = &hash, &hash
	e.Outcome, e.Pending = wire.OutcomeUnknown, true
	return e
}
