// Package signerprogram implements both ends of the protocol between tally and a signer program, which signs with
// an account key that tally cannot read. docs/reference/formats.md specifies the protocol.
//
// Start runs a program and sends it one JSON request per line. The program answers each with one line:
//
//	→ {"version":1,"method":"address"}
//	← {"address":"0x7E5F…"}
//	→ {"version":1,"method":"sign","digest":"0x1c8a…","typedData":{…}}
//	← {"signature":"0x8ca3…"} or {"error":"rejected on the device"}
//
// Serve is the program's end. The package does not decide what is signed, and never sends a transaction.
package signerprogram

import (
	"encoding/hex"
	"errors"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

const (
	version       = 1
	methodAddress = "address"
	methodSign    = "sign"

	// maxRequestBytes is enough for the typed data of the largest transaction, even if every character is escaped.
	maxRequestBytes  = 16 << 20
	maxResponseBytes = 4096
)

type request struct {
	Version   int          `json:"version"`
	Method    string       `json:"method"`
	Digest    *crypto.Hash `json:"digest,omitempty"`
	TypedData any          `json:"typedData,omitempty"` // a ledger.TypedData
}

type response struct {
	Address   crypto.Address `json:"address,omitzero"`
	Signature string         `json:"signature,omitempty"`
	Error     string         `json:"error,omitempty"`
}

// ParseSignature converts a hexadecimal signature to the ledger's form, and checks that signer made it over digest.
// It accepts r ‖ s, r ‖ s ‖ v and DER, with s in either half of its range. It computes v instead of trusting it.
func ParseSignature(text string, digest crypto.Hash, signer crypto.Address) (crypto.Signature, error) {
	raw, err := hex.DecodeString(strings.TrimPrefix(text, "0x"))
	switch {
	case err == nil && (len(raw) == 64 || len(raw) == crypto.SignatureSize):
		return crypto.CompleteSignature([32]byte(raw[:32]), [32]byte(raw[32:64]), digest, signer)
	case err == nil && len(raw) > 0 && raw[0] == 0x30: // the tag of a DER sequence
		return crypto.SignatureFromDER(raw, digest, signer)
	}
	return crypto.Signature{}, errors.New("signature: must be 64 bytes, 65 bytes or DER, in hexadecimal")
}
