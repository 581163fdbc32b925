package homes

import (
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// KeyedCents is the amount of every KeyedPayment.
const KeyedCents = 125

// KeyedPayment is a payment to ledgertest's "bob" under an idempotency key.
type KeyedPayment struct {
	Store                string // GoStore or TypeScriptStore
	Payer                string // a ledgertest name, and the directory of that account's key file
	Key, Memo, Reference string
	// Outcome and Hash describe the key's latest attempt. An unknown attempt never reached the node, and is still valid.
	Outcome, Hash string
}

// TallyArguments returns the arguments with which tally makes the payment, in the fixture's directory.
func (p KeyedPayment) TallyArguments(validFor, timeout time.Duration) []string {
	arguments := []string{"transfer", "--to", ledgertest.Address("bob").String(), "--asset", "EUR", "--amount", "1.25",
		"--reference", p.Reference, "--idempotency-key", p.Key, "--idempotency-store", p.Store, "--keys", p.Payer,
		"--valid-for", validFor.String(), "--timeout", timeout.String(), "--yes", "--json"}
	if p.Memo != "" {
		arguments = append(arguments, "--memo", p.Memo)
	}
	return arguments
}

// TypeScriptArguments is like TallyArguments, for client.mjs.
func (p KeyedPayment) TypeScriptArguments(validFor, timeout time.Duration) []string {
	options, _ := json.Marshal(map[string]any{ // these values always encode
		"to": ledgertest.Address("bob"), "amount": "125", "reference": p.Reference, "idempotencyKey": p.Key, "memo": p.Memo,
		"validForMs": validFor.Milliseconds(), "timeoutMs": timeout.Milliseconds(),
	})
	secret := ledgertest.Key(p.Payer).Bytes()
	return []string{"pay", p.Store, hex.EncodeToString(secret[:]), string(options)}
}

// Command is a command line that ran in the fixture's directory, and its output.
type Command struct {
	Arguments []string
	Output    json.RawMessage
}
