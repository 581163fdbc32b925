package ledger

import (
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// MaxHoldTime is the maximum number of seconds from the block that creates a hold to
// the hold's expiry: 366 days.
const MaxHoldTime = 366 * 24 * 3600

// dueHold is the kind of scheduled item for a hold's expiry. The item's id is the hold
// ID.
const dueHold dueKind = 1

// Hold reserves part of the payer's (From) balance for the payee (To) until it expires. The amount remains part
// of the payer's balance but cannot be spent. The type represents both the terms of a new hold and its state
// record, in which Amount is the part not yet captured.
type Hold struct {
	From      crypto.Address `json:"from"`             // the payer
	To        crypto.Address `json:"to"`               // the payee, who receives captured funds
	Arbiter   crypto.Address `json:"arbiter,omitzero"` // captures instead of To; zero if none
	Asset     crypto.Address `json:"asset"`
	Amount    Amount         `json:"amount"`              // above 0
	Expiry    UnixTime       `json:"expiry"`              // from this block time, nothing can be captured
	Reference string         `json:"reference,omitempty"` // at most MaxReferenceBytes of text
}

func (h *Hold) fields(v *visitor) {
	v.address("from", &h.From)
	v.address("to", &h.To)
	v.addressOrNone("arbiter", &h.Arbiter)
	v.optional()
	v.address("asset", &h.Asset)
	v.amount("amount", &h.Amount)
	v.uint("expiry", (*uint64)(&h.Expiry))
	v.reference(&h.Reference)
	v.refuseField(h.From == h.To, CodeInvalidField, "to", "must differ from the payer")
	v.refuseField(h.Arbiter == h.From || h.Arbiter == h.To, CodeInvalidField, "arbiter", "must differ from the payer and the recipient")
}

// HoldID returns the ID of a hold created by the transaction with the given sender and nonce. It is the last 20
// bytes of
//
//	keccak256("tallystick/hold" ‖ networkHash ‖ sender ‖ nonce ‖ index)
//
// where nonce is 8 bytes and index is 4 bytes, both big-endian. The index is the hold's
// zero-based position among a settlement's new holds, or 0 for createHold.
func (n *Network) HoldID(sender crypto.Address, nonce Nonce, index uint32) (id crypto.Address) {
	var numbers [8 + 4]byte
	binary.BigEndian.PutUint64(numbers[:8], uint64(nonce))
	binary.BigEndian.PutUint32(numbers[8:], index)
	h := crypto.Keccak256([]byte("tallystick/hold"), n.Hash[:], sender[:], numbers[:])
	return crypto.Address(h[12:])
}

// HoldEnd is the reason why the remainder of a hold was returned to the payer.
type HoldEnd uint8

// Reasons for the end of a hold.
const (
	HoldReleased HoldEnd = 1 // by the payee, the arbiter or the issuer
	HoldExpired  HoldEnd = 2 // automatically
)

var holdEndNames = []string{"released", "expired"}

// String returns the reason's name in events.
func (e HoldEnd) String() string { return enumName(e, holdEndNames) }

// DecodeHold decodes a hold's state record. Its Amount is the part not yet captured.
func DecodeHold(value []byte) (Hold, error) { return decodeRecord[Hold]("hold", value) }

// ReadHold reads a hold from committed state. ok is false if it does not exist.
func ReadHold(r Reader, hold crypto.Address) (h Hold, ok bool, err error) {
	return readRecord(r, KeyHold(hold), DecodeHold)
}

func (s *state) hold(id crypto.Address) *cell[crypto.Address, Hold] {
	return s.holdTable.get(s, id)
}

// Event fields that describe holds.
var (
	fieldHold    = addressField("hold", func(e *Event) *crypto.Address { return &e.Other })
	fieldArbiter = addressField("arbiter", func(e *Event) *crypto.Address { return &e.Account })
	fieldExpiry  = numberField("expiry", MaxJSONInteger, func(e *Event) *UnixTime { return &e.Until })
	fieldHoldEnd = field{
		key:   "cause",
		write: func(w *encoder, e *Event) { w.string(HoldEnd(e.Number).String()) },
		text:  func(e *Event) string { return HoldEnd(e.Number).String() },
		parse: func(e *Event, s string) bool {
			e.Number = uint64(slices.Index(holdEndNames, s) + 1)
			return e.Number != 0
		},
	}
)
