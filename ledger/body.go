package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
)

// Limits on a transaction. They are part of the rules.
const (
	MaxTxBytes        = 512 * 1024 // raw bytes of any envelope
	MaxSignatures     = 64
	MaxLegs           = 4096
	MaxMemoBytes      = 256 // of text
	MaxReferenceBytes = 35  // of text: an ISO 20022 end-to-end ID
	MaxSymbolBytes    = 12  // [A-Z0-9]
	MaxNameBytes      = 64  // of text
	MaxDecimals       = 18

	// MaxJSONInteger bounds every number that JSON carries as a number:
	// 2^53 - 1, the largest integer a JavaScript number holds exactly.
	MaxJSONInteger uint64 = 1<<53 - 1
)

// Height numbers a block; genesis is 0 and the first block is 1.
type Height uint64

// UnixTime is a time in whole seconds since 1970-01-01 UTC. A block's time is
// CometBFT's header time with the fraction cut off.
type UnixTime uint64

// Nonce is the number a sender picks to make a transaction distinct, at most
// MaxJSONInteger. Together with the sender it is an idempotency key.
type Nonce uint64

// Body is the unsigned content of a transaction: what its signers authorise.
// The network is not a field; it enters through the digests.
type Body struct {
	Sender     crypto.Address
	Nonce      Nonce
	ValidUntil UnixTime // the last block time at which it may be included; 0 is no limit
	Memo       string   // at most MaxMemoBytes of text, which may have lines; visible to everybody
	Op         Operation
}

// Operation is what a transaction asks for. kindSpecs lists the types.
type Operation interface {
	// Kind is the operation's number.
	Kind() Kind
	fielded
	// apply changes the state, or answers with a refusal. What was changed before
	// a refusal is undone, so that checks may stand in a row (cmp.Or), though each
	// is run.
	apply(s *state, b *Body) Code
}

// authorisers lists the accounts besides the sender that must authorise an
// operation, in order of appearance, perhaps with repeats. The slice is the
// caller's.
func authorisers(o Operation, sender crypto.Address) []crypto.Address {
	if o, others := o.(interface {
		authorisers(sender crypto.Address) []crypto.Address
	}); others {
		return o.authorisers(sender)
	}
	return nil
}

// recipients lists the accounts that would receive or be admitted, each once for
// every time it does. The slice is the caller's.
func recipients(o Operation) []crypto.Address {
	if o, receives := o.(interface{ recipients() []crypto.Address }); receives {
		return o.recipients()
	}
	return nil
}

// legs counts what an operation weighs against the block's cap; at least 1.
func legs(o Operation) int {
	if o, counts := o.(interface{ legs() int }); counts {
		return o.legs()
	}
	return 1
}

func (b *Body) fields(v *visitor) {
	v.address("sender", &b.Sender)
	v.uint("nonce", (*uint64)(&b.Nonce))
	v.uint("validUntil", (*uint64)(&b.ValidUntil))
	v.text("memo", &b.Memo, MaxMemoBytes, validMemo)
	b.Op.fields(v)
}

// Authorisers lists the accounts that must authorise a body, the sender first,
// each once.
func (b *Body) Authorisers() []crypto.Address {
	accounts := []crypto.Address{b.Sender}
	for _, a := range authorisers(b.Op, b.Sender) {
		if !slices.Contains(accounts, a) {
			accounts = append(accounts, a)
		}
	}
	return accounts
}

// bodyCommon is the common part of the JSON form of a Body. Beside it stands
// exactly one operation under its name.
type bodyCommon struct {
	Sender     crypto.Address `json:"sender"`
	Nonce      uint64         `json:"nonce"`
	ValidUntil uint64         `json:"validUntil,omitempty"`
	Memo       string         `json:"memo,omitempty"`
}

// MarshalJSON writes the body as the JSON-RPC and files carry it.
func (b Body) MarshalJSON() ([]byte, error) {
	if b.Op == nil {
		return nil, errors.New("transaction has no operation")
	}
	out, err := json.Marshal(bodyCommon{b.Sender, uint64(b.Nonce), uint64(b.ValidUntil), b.Memo})
	if err != nil {
		return nil, err
	}
	op, err := json.Marshal(b.Op)
	if err != nil {
		return nil, err
	}
	out = append(out[:len(out)-1], `,"`+b.Op.Kind().String()+`":`...)
	return append(append(out, op...), '}'), nil
}

// UnmarshalJSON reads the form that MarshalJSON writes, strictly: validUntil,
// memo and references may be left out, nothing else may be missing, and
// nothing is null. It does not judge the values: CheckBody does.
func (b *Body) UnmarshalJSON(data []byte) error {
	var fields map[string]json.RawMessage
	if err := jsonfile.UnmarshalStrict(data, bodySchema, &fields); err != nil {
		return err
	}
	var head bodyCommon
	if err := jsonfile.Unmarshal(data, &head); err != nil {
		return err
	}
	var op Operation
	count := 0
	for _, s := range kindSpecs {
		raw, given := fields[s.name]
		if !given {
			continue
		}
		count++
		op = s.empty()
		if err := jsonfile.Unmarshal(raw, op); err != nil {
			return jsonfile.At(data, s.name, err)
		}
	}
	if count != 1 {
		return fmt.Errorf("a transaction has exactly one operation, one of %q; this one has %d", KindNames(), count)
	}
	*b = Body{Sender: head.Sender, Nonce: Nonce(head.Nonce), ValidUntil: UnixTime(head.ValidUntil), Memo: head.Memo, Op: op}
	return nil
}
