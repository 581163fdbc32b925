package client

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Submit sends signed bytes to one node after another, and returns their hash as
// soon as a node admits them. If their body is already committed with other
// signatures, it returns the hash of that transaction. The error is an *Error with
// Submitted and Outcome set.
func (c *Client) Submit(ctx context.Context, raw []byte) (crypto.Hash, error) {
	s := c.newSubmission(raw, byBody)
	var failure *Error
	for _, at := range c.order() {
		var admitted crypto.Hash
		err := c.attempt(ctx, at, requestTimeout, &admitted, "ledger_sendRawTransaction", wire.Bytes(raw))
		if err == nil && admitted != s.hash {
			err = badAnswer(c.nodes[at].url, errWrongTransaction)
		}
		if err == nil {
			return s.hash, nil
		}
		if failure = s.note(ctx, err); failure.final() {
			break
		}
	}
	receipt, failure := s.resolve(ctx, failure)
	if receipt != nil {
		return receipt.Hash, nil
	}
	return s.hash, failure
}

// SubmitTypedData is like Submit, for a body and the signatures that a wallet made. It sorts the signatures
// and encodes the transaction itself, so that every node receives the same bytes.
func (c *Client) SubmitTypedData(ctx context.Context, body ledger.Body, signatures []wire.Signature) (crypto.Hash, error) {
	parsed := make([]ledger.Signature, len(signatures))
	for i, s := range signatures {
		signature, err := crypto.ParseSignature(s.Signature)
		if err != nil {
			return crypto.Hash{}, Rejected(ledger.CodeInvalidSignature)
		}
		parsed[i] = ledger.Signature{Scheme: ledger.Scheme(s.Scheme), Signature: signature}
	}
	tx, code := ledger.Build(c.network, body, parsed)
	if code != ledger.Applied {
		return crypto.Hash{}, InvalidBody(&body, code)
	}
	return c.Submit(ctx, tx.Raw)
}

// SubmitAndWait submits signed bytes and returns the receipt. If the same body was committed with other
// signatures, it returns that transaction's receipt, which has a different hash. A nil error means that the
// operation was applied. If a block refused the transaction, its receipt is returned with the error.
//
// It resends the same bytes, skipping nodes that are offline or busy, until it has
// the receipt, a node rejects the bytes, or ctx ends. It is safe to call repeatedly.
// The error is an *Error with Submitted and Outcome set.
func (c *Client) SubmitAndWait(ctx context.Context, raw []byte) (*wire.Receipt, error) {
	return plain(paymentResult(c.newSubmission(raw, byBody).wait(ctx)))
}

// WaitReceipt waits for the receipt of a previously submitted transaction, or
// until ctx ends. After an error the outcome is unknown. Like Receipt, it only reads, so check the receipt's
// Code: a refusal is not an error. To pay, use SubmitAndWait.
func (c *Client) WaitReceipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
	s := &submission{client: c, hash: hash, method: "ledger_waitReceipt", argument: hash, inDoubt: true}
	return plain(s.wait(ctx))
}

// The plain function converts a nil *Error to a nil error.
func plain(receipt *wire.Receipt, e *Error) (*wire.Receipt, error) {
	if e != nil {
		return receipt, e
	}
	return receipt, nil
}

// The pause between retries starts at firstPause and doubles up to lastPause.
const (
	firstPause = 50 * time.Millisecond
	lastPause  = 2 * time.Second
)

// backoff is the previous pause between retries. The zero value is ready to use.
type backoff time.Duration

// wait pauses before a retry. It returns false if ctx ends first.
func (b *backoff) wait(ctx context.Context) bool {
	pause := min(max(2*time.Duration(*b), firstPause), lastPause)
	*b = backoff(pause)
	return awake.Sleep(ctx, pause)
}
