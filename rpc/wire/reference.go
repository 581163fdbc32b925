package wire

import (
	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/ledger"
)

// NormalReference converts a reference to Unicode NFC, the form in which references are compared. The same text
// can have several encodings that a user cannot tell apart: for example, é can be one character, or e followed
// by a combining accent. The ledger itself stores a reference exactly as signed, and compares bytes.
func NormalReference(reference string) string { return norm.NFC.String(reference) }

// SameReference reports whether two references are equal after normalisation.
func SameReference(a, b string) bool {
	return a == b || NormalReference(a) == NormalReference(b)
}

// PossibleReference reports whether reference could be on the ledger. Either the reference or its normalised
// form must be 1 to ledger.MaxReferenceBytes bytes long.
func PossibleReference(reference string) bool {
	return reference != "" && min(len(reference), len(NormalReference(reference))) <= ledger.MaxReferenceBytes
}
