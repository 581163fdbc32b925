package wire

import (
	"encoding/hex"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// AppendJSON appends the receipt's JSON encoding to out. The output is identical to
// that of encoding/json, which a test verifies, but is much cheaper to produce. This
// matters because a node encodes a receipt for every transaction.
func (r *Receipt) AppendJSON(out []byte) ([]byte, error) {
	out = appendHash(append(out, `{"hash":`...), &r.Hash)
	out = appendHash(append(out, `,"bodyHash":`...), &r.BodyHash)
	out = strconv.AppendUint(append(out, `,"height":`...), r.Height, 10)
	out = strconv.AppendUint(append(out, `,"index":`...), uint64(r.Index), 10)
	out = appendHash(append(out, `,"blockHash":`...), &r.BlockHash)
	out = strconv.AppendUint(append(out, `,"blockTime":`...), r.BlockTime, 10)
	out = appendAddress(append(out, `,"sender":`...), r.Sender)
	out = strconv.AppendUint(append(out, `,"nonce":`...), r.Nonce, 10)
	out = appendString(append(out, `,"kind":`...), r.Kind)
	out = strconv.AppendUint(append(out, `,"code":`...), uint64(r.Code), 10)
	out = appendString(append(out, `,"status":`...), r.Status)
	out = appendString(append(out, `,"message":`...), r.Message)
	out, err := appendEvents(append(out, `,"events":`...), r.Events)
	if err != nil {
		return nil, err
	}
	if r.Partial {
		out = append(out, `,"partial":true`...)
	}
	if r.Adopted {
		out = append(out, `,"adopted":true`...)
	}
	return append(out, '}'), nil
}

// appendEvents appends a list of events, or null if events is nil.
func appendEvents(out []byte, events []Event) (_ []byte, err error) {
	if events == nil {
		return append(out, "null"...), nil
	}
	out = append(out, '[')
	for i := range events {
		if i > 0 {
			out = append(out, ',')
		}
		if out, err = events[i].appendJSON(out); err != nil {
			return nil, err
		}
	}
	return append(out, ']'), nil
}

// The `numbers` set lists the event fields that are encoded as JSON numbers.
var numbers = setOf("decimals", "flags", "threshold", "roles", "power", "expiry", "reason",
	"proposal", "delay", "choice", "code", "failedAction", "effect", "value", "version", "height", "numerator", "denominator",
	"period", "monthly", "renews")

// The `addresses` set lists the event fields that are encoded as EIP-55 addresses.
var addresses = setOf("account", "issuer", "from", "to", "asset", "member", "hold", "arbiter", "owner", "spender",
	"payer", "payee", "reserveAsset")

func setOf(names ...string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// appendJSON writes the event's type, then its fields in the same order as in the ledger's outcome encoding.
// Fields in the `numbers` set are JSON numbers, and all others are strings.
//
// The events of payments are the most frequent, so their fields are not converted to text and back.
func (e *Event) appendJSON(out []byte) ([]byte, error) {
	switch e.Type {
	case ledger.EventTransfer:
		out = appendAddress(append(out, `{"type":"transfer","from":`...), e.From)
		out = e.appendAmount(appendAddress(append(out, `,"to":`...), e.To))
		out = appendString(append(out, `,"reference":`...), e.Reference)
	case ledger.EventPaidOut:
		out = appendAddress(append(out, `{"type":"paidOut","from":`...), e.From)
		out = e.appendAmount(appendAddress(append(out, `,"payee":`...), e.Account))
		out = appendString(append(out, `,"reference":`...), e.Reference)
	case ledger.EventReservesMoved:
		out = appendAddress(append(out, `{"type":"reservesMoved","from":`...), e.From)
		out = e.appendAmount(appendAddress(append(out, `,"to":`...), e.To))
		out = appendAddress(append(out, `,"payer":`...), e.Other)
		out = appendAddress(append(out, `,"payee":`...), e.Account)
	case ledger.EventPaidIn:
		out = appendAddress(append(out, `{"type":"paidIn","payer":`...), e.Account)
		out = e.appendAmount(appendAddress(append(out, `,"to":`...), e.To))
		out = appendString(append(out, `,"reference":`...), e.Reference)
		out = appendAddress(append(out, `,"hold":`...), e.Other)
	default:
		return e.appendAttributes(out)
	}
	return append(out, '}'), nil
}

// appendAmount appends the fields asset and amount.
func (e *Event) appendAmount(out []byte) []byte {
	out = appendAddress(append(out, `,"asset":`...), e.Asset)
	return appendString(append(out, `,"amount":`...), e.Amount.String())
}

// appendAttributes implements appendJSON for any event.
func (e *Event) appendAttributes(out []byte) ([]byte, error) {
	out = appendString(append(out, `{"type":`...), e.Type.Name())
	for _, a := range e.Attributes() {
		out = append(appendString(append(out, ','), a.Key), ':')
		switch {
		case numbers[a.Key]:
			out = append(out, a.Value...)
		case addresses[a.Key]:
			address, err := crypto.ParseAddress(a.Value)
			if err != nil {
				return nil, err
			}
			out = appendAddress(out, address)
		default:
			out = appendString(out, a.Value)
		}
	}
	return append(out, '}'), nil
}

func appendAddress(out []byte, a crypto.Address) []byte {
	return append(append(append(out, '"'), a.String()...), '"')
}

func appendHash(out []byte, h *crypto.Hash) []byte {
	return append(hex.AppendEncode(append(out, `"0x`...), h[:]), '"')
}

// appendString appends s as a JSON string. Most strings need no escaping and are copied
// directly.
func appendString(out []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return append(out, quote(s)...)
		}
	}
	return append(append(append(out, '"'), s...), '"')
}
