package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// Limits on a transaction. They are consensus rules.
const (
	MaxTxBytes        = 512 * 1024 // raw bytes of any envelope
	MaxSignatures     = 64
	MaxLegs           = 4096
	MaxMemoBytes      = 256 // UTF-8 text
	MaxReferenceBytes = 35  // UTF-8 text; the length of an ISO 20022 end-to-end ID
	MaxSymbolBytes    = 12  // [A-Z0-9]
	MaxNameBytes      = 64  // UTF-8 text
	MaxDecimals       = 18

	// MaxJSONInteger is the limit for every value that is encoded as a JSON number rather than a string. It is
	// 2^53 - 1, the largest integer a JavaScript number holds exactly.
	MaxJSONInteger uint64 = 1<<53 - 1
)

// Height numbers a block; genesis is 0 and the first block is 1.
type Height uint64

// UnixTime is a time in whole seconds since 1970-01-01 UTC. A block's time is
// CometBFT's header time, truncated to seconds.
type UnixTime uint64

// Nonce is the number a sender picks to make a transaction distinct, at most MaxJSONInteger. The sender and the
// nonce together form an idempotency key.
type Nonce uint64

// Body is the unsigned content of a transaction: what its signers authorise. Body has no network field,
// because the signed digests include the network's identity.
type Body struct {
	Sender     crypto.Address
	Nonce      Nonce
	ValidUntil UnixTime // the latest block time at which the transaction may be included; 0 means no limit
	Memo       string   // public text of at most MaxMemoBytes; may contain line feeds
	Op         Operation
}

// Operation is the state change that a transaction requests. kindSpecs lists the types.
type Operation interface {
	// Kind returns the operation's kind.
	Kind() Kind
	fielded
	// apply changes the state or returns a refusal code. After a refusal, the caller rolls back any changes
	// that apply has already made.
	apply(s *state, b *Body) Code
}

// authorisers lists the accounts other than the sender that must authorise an
// operation, in order of appearance and possibly with duplicates. The caller owns the
// slice.
func authorisers(o Operation, sender crypto.Address) []crypto.Address {
	if o, others := o.(interface {
		authorisers(sender crypto.Address) []crypto.Address
	}); others {
		return o.authorisers(sender)
	}
	return nil
}

// recipients lists the accounts that the operation would credit or admit, once per
// occurrence. The caller owns the slice.
func recipients(o Operation) []crypto.Address {
	if o, receives := o.(interface{ recipients() []crypto.Address }); receives {
		return o.recipients()
	}
	return nil
}

// legs returns how much an operation counts towards the block's leg limit, at least 1. The operation may be nil.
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

// Authorisers lists the accounts that must authorise the body, without duplicates and starting with the sender.
func (b *Body) Authorisers() []crypto.Address {
	accounts := []crypto.Address{b.Sender}
	for _, a := range authorisers(b.Op, b.Sender) {
		if !slices.Contains(accounts, a) {
			accounts = append(accounts, a)
		}
	}
	return accounts
}

// bodyCommon contains the JSON fields that every Body has. The JSON object also
// contains exactly one operation, keyed by its name.
type bodyCommon struct {
	Sender     crypto.Address `json:"sender"`
	Nonce      uint64         `json:"nonce"`
	ValidUntil uint64         `json:"validUntil,omitempty"`
	Memo       string         `json:"memo,omitempty"`
}

// MarshalJSON encodes the body in the form used by JSON-RPC and transaction files.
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

// UnmarshalJSON strictly decodes the form that MarshalJSON writes. The validUntil, memo
// and reference fields are optional, as are a hold's arbiter and a settlement's lists.
// All other fields are required, and none may be null. It does not validate the values;
// use CheckBody for that.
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
		if err := jsonfile.UnmarshalChecked(raw, op); err != nil {
			return jsonfile.At(data, s.name, err)
		}
	}
	if count != 1 {
		return fmt.Errorf("a transaction must have exactly one operation, one of %q; found %d", KindNames(), count)
	}
	*b = Body{Sender: head.Sender, Nonce: Nonce(head.Nonce), ValidUntil: UnixTime(head.ValidUntil), Memo: head.Memo, Op: op}
	return nil
}
