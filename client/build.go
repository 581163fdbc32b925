package client

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// DefaultValidFor is the default time until a transaction expires.
const DefaultValidFor = 10 * time.Minute

// BuildOptions set the nonce, expiry and memo of a transaction. The zero value works.
type BuildOptions struct {
	Nonce *ledger.Nonce // nil: the sender's next nonce that this Client has not reserved
	// ValidFor is the time until the transaction expires, by this machine's clock. 0
	// means DefaultValidFor, and a negative value means no expiry.
	ValidFor time.Duration
	Memo     string // up to ledger.MaxMemoBytes
}

// Build creates an unsigned transaction for Sign, and runs the checks that need no state. Unless a nonce is
// given, Build reserves a nonce until the transaction expires, so every call on one Client builds a separate
// payment. If two Clients build identical bodies, only one payment is made; use Pay to avoid that. The body
// has its own copy of op. The error is an *Error.
func (c *Client) Build(ctx context.Context, sender crypto.Address, op ledger.Operation, o BuildOptions) (ledger.Body, error) {
	body := ledger.Body{Sender: sender, Memo: o.Memo, Op: op, ValidUntil: validUntil(o.ValidFor)}
	if o.Nonce != nil {
		body.Nonce = *o.Nonce
	}
	if e := c.checkBody(&body); e != nil {
		return ledger.Body{}, e
	}
	body.Op = cloneOperation(body)
	if o.Nonce == nil {
		next, err := c.NextNonce(ctx, sender)
		if err == nil {
			body.Nonce, err = c.nonces.reserveDraft(sender, next, body.ValidUntil)
		}
		if err != nil {
			return ledger.Body{}, err
		}
	}
	return body, nil
}

// cloneOperation returns a deep copy of a valid body's operation.
func cloneOperation(body ledger.Body) ledger.Operation {
	var copied ledger.Body
	data, err := json.Marshal(ledger.Body{Sender: body.Sender, Op: body.Op})
	if err != nil || json.Unmarshal(data, &copied) != nil { // no node could read such an operation as JSON either
		return body.Op
	}
	return copied.Op
}

// validUntil converts BuildOptions.ValidFor to an expiry.
func validUntil(validFor time.Duration) ledger.UnixTime {
	if validFor < 0 {
		return 0
	}
	return ledger.UnixTime(time.Now().Add(cmp.Or(validFor, DefaultValidFor)).Unix())
}

// checkBody rejects a body that is invalid regardless of the ledger's state.
func (c *Client) checkBody(body *ledger.Body) *Error {
	if code := ledger.CheckBody(c.network, body); code != ledger.Applied {
		return InvalidBody(body, code)
	}
	return nil
}

// InvalidBody is like Rejected, for a code from ledger.CheckBody. The error names the field at fault.
func InvalidBody(body *ledger.Body, code ledger.Code) *Error {
	e := Rejected(code)
	at := ledger.LocateInvalid(body, code)
	if place := at.String(); place != "" {
		e.Message += " (" + place + ")"
	}
	if at.List == "legs" {
		e.Leg = &at.Index
	}
	if at.Role != "" {
		e.Address = &at.Address
	}
	return e
}
