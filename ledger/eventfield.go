package ledger

import (
	"encoding/hex"
	"math"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
)

func addressField(key string, at func(*Event) *crypto.Address) field {
	return field{
		key:   key,
		write: func(w *encoder, e *Event) { w.address(*at(e)) },
		read:  func(d *decoder, e *Event) { *at(e) = d.address() },
		text:  func(e *Event) string { return "0x" + hex.EncodeToString(at(e)[:]) },
		parse: func(e *Event, s string) bool {
			a, err := crypto.ParseAddress(s)
			*at(e) = a
			return err == nil
		},
	}
}

// hashField returns a 32-byte field whose text form is 0x-prefixed lowercase hex.
func hashField(key string, at func(*Event) *crypto.Hash) field {
	return field{
		key:   key,
		write: func(w *encoder, e *Event) { w.bytes(at(e)[:]) },
		read:  func(d *decoder, e *Event) { d.fixed(at(e)[:]) },
		text:  func(e *Event) string { return at(e).String() },
		parse: func(e *Event, s string) bool { return at(e).UnmarshalText([]byte(s)) == nil },
	}
}

func amountField(key string, at func(*Event) *Amount) field {
	return field{
		key:   key,
		write: func(w *encoder, e *Event) { w.amount(*at(e)) },
		read:  func(d *decoder, e *Event) { *at(e) = d.amount() },
		text:  func(e *Event) string { return at(e).String() },
		parse: func(e *Event, s string) bool { return at(e).UnmarshalText([]byte(s)) == nil },
	}
}

// textField returns a string field whose parsed values must be accepted by the `valid` function.
func textField(key string, at func(*Event) *string, valid func(string) bool) field {
	return field{
		key:   key,
		write: func(w *encoder, e *Event) { w.string(*at(e)) },
		text:  func(e *Event) string { return *at(e) },
		parse: func(e *Event, s string) bool { *at(e) = s; return valid(s) },
	}
}

func numberField[T ~uint8 | ~uint32 | ~uint64](key string, limit uint64, at func(*Event) *T) field {
	return field{
		key:   key,
		write: func(w *encoder, e *Event) { w.uint(uint64(*at(e))) },
		read:  func(d *decoder, e *Event) { *at(e) = T(d.uintUpTo(limit)) },
		text:  func(e *Event) string { return strconv.FormatUint(uint64(*at(e)), 10) },
		parse: func(e *Event, s string) bool {
			v, err := strconv.ParseUint(s, 10, 64)
			*at(e) = T(v)
			return err == nil && v <= limit
		},
	}
}

func number(key string) field {
	return numberField(key, math.MaxUint64, func(e *Event) *uint64 { return &e.Number })
}

func until(key string) field {
	return numberField(key, math.MaxUint64, func(e *Event) *UnixTime { return &e.Until })
}
