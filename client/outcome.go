package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Outcome reports whether a transaction body was paid, can never be paid, or is undecided. It
// ignores who signed the body, and submits nothing. It asks one node after another until one has a
// final outcome, and returns an error only if no node answers.
//
// A body does not name its network. On a successor network, Outcome therefore reports a failure only if a block
// refused the transaction; use OutcomeOn instead.
func (c *Client) Outcome(ctx context.Context, body ledger.Body) (*wire.Outcome, error) {
	if e := c.checkBody(&body); e != nil {
		return nil, e
	}
	return c.outcome(ctx, &ledger.Tx{Body: body, BodyHash: c.network.BodyHash(&body)}, byBodyOnAnyNetwork)
}

// PaymentOutcome is like Outcome, but takes the bytes that Pay passed to PayOptions.Record. An
// identical body with other signatures counts as another sender's payment.
func (c *Client) PaymentOutcome(ctx context.Context, raw []byte) (*wire.Outcome, error) {
	tx, code := ledger.Decode(c.network, raw)
	if code == ledger.CodeWrongNetwork {
		return c.otherNetworkOutcome(ctx, raw)
	}
	if code != ledger.Applied {
		return nil, Rejected(code)
	}
	return c.outcome(ctx, tx, bySignatures)
}

// identity is the rule for deciding whether a committed transaction is a given payment.
type identity int

const (
	// byBody matches any transaction with the same body. Co-signers can send one
	// body with different subsets of their signatures.
	byBody identity = iota
	// bySignatures matches only the same bytes. If two senders share a key and make identical payments, only Pay's
	// randomised signatures tell the payments apart.
	bySignatures
	// byEnvelope matches only the same Ethereum transaction. A transaction that differs only in its gas
	// fields can be a wallet's replacement or a separate payment.
	byEnvelope
	// byBodyOnAnyNetwork is like byBody, for an unsigned body that may have been built for a predecessor network.
	byBodyOnAnyNetwork
)

func (c *Client) outcome(ctx context.Context, tx *ledger.Tx, id identity) (*wire.Outcome, error) {
	var unknown *wire.Outcome
	var failure error
	for _, at := range c.order() {
		o, err := c.At(at).nodeOutcome(ctx, tx, id)
		twin := err == nil && tx.Raw != nil && showsTwin(o.Receipt, tx)
		if twin {
			o, err = c.At(at).twinOutcome(ctx, tx, id, o)
		}
		switch {
		case err != nil:
			failure = err
		case o.Outcome != wire.OutcomeUnknown || twin:
			c.current.Store(int32(at))
			return o, nil
		case unknown == nil || o.Height > unknown.Height:
			unknown = o
		}
	}
	if unknown == nil {
		return nil, failure
	}
	return unknown, nil
}

// nodeOutcome asks c's only node, and checks that the reply is consistent and about tx.
func (c *Client) nodeOutcome(ctx context.Context, tx *ledger.Tx, id identity) (*wire.Outcome, error) {
	params := []any{tx.Body}
	if id != byBodyOnAnyNetwork {
		params = append(params, tx.BodyHash)
	}
	o, err := answer[wire.Outcome](ctx, c, "ledger_getOutcome", params...)
	if e, is := errors.AsType[*Error](err); is && e.Code == wire.CodeRejected {
		o, err = c.outcomeByNonce(ctx, tx)
	}
	if err != nil {
		return nil, err
	}
	undecided := o.Outcome == wire.OutcomeUnknown && o.Reason != wire.ReasonApplied && o.Reason != wire.ReasonRefused
	failedWithNonceUnspent := o.Outcome == wire.OutcomeFailed && (o.Reason == wire.ReasonExpired || o.Reason == wire.ReasonNonceSkipped)
	consistent := undecided || failedWithNonceUnspent // any other outcome needs a receipt
	if r := o.Receipt; r != nil {
		implied := wire.OutcomeOf(tx.BodyHash, r)
		sameNonce := r.Sender == tx.Sender && r.Nonce == uint64(tx.Nonce)
		hashesAgree := r.Hash != tx.Hash || r.BodyHash == tx.BodyHash // the same bytes cannot have another body
		supportsOutcome := validReceipt(r) && implied.Outcome == o.Outcome && implied.Reason == o.Reason
		consistent = sameNonce && hashesAgree && supportsOutcome
	}
	if !consistent || o.BodyHash != tx.BodyHash {
		return nil, badAnswer(c.nodes[0].url, errors.New("the outcome is inconsistent or belongs to another transaction"))
	}
	return o, nil
}

// outcomeByNonce decides the outcome of a body that ledger_getOutcome rejects as invalid. The rejection proves nothing about
// earlier blocks, so only the receipt of the body's nonce can decide it.
func (c *Client) outcomeByNonce(ctx context.Context, tx *ledger.Tx) (*wire.Outcome, error) {
	spender, err := c.ReceiptByNonce(ctx, tx.Sender, tx.Nonce)
	if err != nil {
		return nil, err
	}
	if spender == nil {
		return &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonOpen, BodyHash: tx.BodyHash,
			Message: "the node has no receipt for the transaction's nonce"}, nil
	}
	return wire.OutcomeOf(tx.BodyHash, spender), nil
}

// showsTwin reports whether r, which may be nil, is the receipt of tx's body under another hash.
func showsTwin(r *wire.Receipt, tx *ledger.Tx) bool {
	return r != nil && r.BodyHash == tx.BodyHash && r.Hash != tx.Hash
}

// twinOutcome decides the outcome of tx after its body was committed under another hash. It first fetches and
// verifies the committed transaction, because a corrupted hash in the node's response could make tx look like
// another sender's transaction.
func (c *Client) twinOutcome(ctx context.Context, tx *ledger.Tx, id identity, o *wire.Outcome) (*wire.Outcome, error) {
	found, err := required[wire.Transaction](ctx, c, entity{"transaction", o.Receipt.Hash}, "ledger_getTransaction", o.Receipt.Hash)
	if err != nil {
		return nil, err
	}
	if found.Partial { // a co-signer's API key cannot read the signatures
		if id != byBody && o.Outcome == wire.OutcomePaid {
			o.Outcome, o.Reason = wire.OutcomeUnknown, wire.ReasonNonceSpent
			o.Message = fmt.Sprintf("transaction %s made an identical payment under the same nonce, and may be this payment", o.Receipt.Hash)
		}
		return o, nil
	}
	twin, code := ledger.Decode(c.network, found.Raw)
	if code != ledger.Applied || twin.Hash != o.Receipt.Hash {
		return nil, badAnswer(c.nodes[0].url, errors.New("the transaction does not match its hash"))
	}
	if id == byBody {
		return o, nil
	}
	// If twin shares a signature with tx, twin may be this payment: anyone can copy signatures from tx.
	shared := slices.ContainsFunc(twin.Signatures, func(s ledger.Signature) bool { return slices.Contains(tx.Signatures, s) })
	if (shared || id == byEnvelope) && o.Outcome == wire.OutcomePaid {
		o.Outcome, o.Message = wire.OutcomeUnknown,
			fmt.Sprintf("transaction %s made an identical payment under the same nonce, and may be this payment", twin.Hash)
	} else {
		o.Outcome, o.Message = wire.OutcomeFailed, fmt.Sprintf("nonce %d was spent by another sender's identical transaction, %s", tx.Nonce, twin.Hash)
	}
	o.Reason = wire.ReasonNonceSpent
	return o, nil
}

// showsApplied reports whether r, which may be nil, is a valid receipt of an applied transaction.
func showsApplied(r *wire.Receipt) bool {
	return r != nil && r.Code == 0 && validReceipt(r)
}

// validReceipt reports whether a receipt's status matches its code. Without this check, a missing code would
// decode as 0, which means applied.
func validReceipt(r *wire.Receipt) bool {
	return (r.Status == "applied") == (ledger.Code(r.Code) == ledger.Applied)
}
