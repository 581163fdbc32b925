// Package txfile reads and writes transaction files and payment records, which
// docs/reference/formats.md specifies. A file contains everything that a signature covers, so it
// can be signed offline. The package never signs or sends a transaction.
package txfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// MaxBytes is the size limit of a file. 4096 legs with references need about 1.2 MiB.
const MaxBytes = 4 << 20

const recordFormat = "tallystick-payment-record-1"

// File is a transaction and the signatures collected so far.
type File struct {
	// IsRecord marks a payment record: the latest signed attempt of a call of client.Pay.
	// Unlike other files, a record is identified by its signatures as well as its body.
	IsRecord   bool
	Network    *ledger.Network // only the network ID and chain ID are stored
	Body       ledger.Body
	Signatures []wire.Signature // Signer is never nil
}

// document is the JSON form of a File.
type document struct {
	Format     string           `json:"format,omitempty"`
	NetworkID  string           `json:"networkId"`
	ChainID    uint64           `json:"chainId"`
	Tx         ledger.Body      `json:"tx"`
	Signatures []wire.Signature `json:"signatures"`
}

func decode(data []byte) (d document, err error) {
	schema := jsonfile.SchemaOf(&d)
	signature := schema[schema.Index("signatures")].Fields
	signature[signature.Index("scheme")].Optional = true // a signature pasted from a wallet has scheme 0
	err = jsonfile.UnmarshalStrict(data, schema, &d)
	return d, err
}

// Parse decodes a file strictly, validates its body and verifies its signatures.
func Parse(data []byte) (*File, error) {
	d, err := decode(data)
	if err != nil {
		return nil, err
	}
	f := &File{IsRecord: d.Format == recordFormat, Body: d.Tx, Signatures: []wire.Signature{}}
	if d.Format != "" && !f.IsRecord {
		return nil, fmt.Errorf("this release does not support the format %q", d.Format)
	}
	if f.IsRecord && len(d.Signatures) == 0 {
		// Only the signatures distinguish the recorded payment from another sender's identical payment.
		return nil, errors.New("the payment record has no signatures")
	}
	if f.Network, err = ledger.NewNetwork(d.NetworkID, d.ChainID, crypto.Address{}, 0); err != nil {
		return nil, err
	}
	if code := CheckBody(f.Network, &f.Body); code != ledger.Applied {
		return nil, fmt.Errorf("%s: %s", code, client.InvalidBody(&f.Body, code).Message)
	}
	if len(d.Signatures) > ledger.MaxSignatures {
		return nil, fmt.Errorf("the file has %d signatures; the limit is %d", len(d.Signatures), ledger.MaxSignatures)
	}
	for i, s := range d.Signatures {
		if err := f.addVerified(s); err != nil {
			return nil, fmt.Errorf("signature %d: %w", i, err)
		}
	}
	return f, nil
}

// addVerified recovers the signer of s, compares it with s.Signer, and adds s.
func (f *File) addVerified(s wire.Signature) error {
	if s.Scheme > uint8(ledger.SchemeBodyHash) {
		return fmt.Errorf("scheme %d is neither 0 nor 1", s.Scheme)
	}
	signature, err := crypto.ParseSignature(s.Signature)
	if err != nil {
		return err
	}
	signer, err := crypto.Recover(f.Network.Digest(&f.Body, ledger.Scheme(s.Scheme)), signature)
	switch {
	case err != nil:
		return err
	case s.Signer != nil && *s.Signer != signer:
		return fmt.Errorf("does not match signer %s: the transaction was changed after it was signed, or the signature is corrupt", *s.Signer)
	case f.SignedBy(signer):
		return fmt.Errorf("%s has already signed", signer)
	}
	f.Add(ledger.Scheme(s.Scheme), signature, signer)
	return nil
}

// CheckBody is like ledger.CheckBody, but works even if the settlement asset is unknown. It accepts a zero
// transfer of any asset from an account to itself, because such a transfer may be a cancellation.
func CheckBody(network *ledger.Network, body *ledger.Body) ledger.Code {
	if t, ok := body.Op.(*ledger.Transfer); ok && isZeroSelfTransfer(t) {
		return ledger.Applied
	}
	return ledger.CheckBody(network, body)
}

func isZeroSelfTransfer(t *ledger.Transfer) bool {
	return len(t.Legs) == 1 && t.Legs[0].Amount.IsZero() && t.Legs[0].From == t.Legs[0].To
}

// IsUnsigned reports whether data is a transaction file without signatures.
func IsUnsigned(data []byte) bool {
	d, err := decode(data)
	return err == nil && len(d.Signatures) == 0
}

// FromTx returns the file form of a signed transaction.
func FromTx(network *ledger.Network, tx *ledger.Tx, isRecord bool) *File {
	f := &File{IsRecord: isRecord, Network: network, Body: tx.Body}
	for i, s := range tx.Signatures {
		f.Add(s.Scheme, s.Signature, tx.Signers[i])
	}
	return f
}

// Add appends a signature without verifying it.
func (f *File) Add(scheme ledger.Scheme, signature crypto.Signature, signer crypto.Address) {
	f.Signatures = append(f.Signatures, wire.Signature{Scheme: uint8(scheme), Signature: signature[:], Signer: &signer})
}

// SignedBy reports whether the file has a signature by this key.
func (f *File) SignedBy(key crypto.Address) bool {
	return slices.ContainsFunc(f.Signatures, func(s wire.Signature) bool { return *s.Signer == key })
}

// Without returns a copy of f that lacks the signatures of the given keys.
func (f *File) Without(keys []crypto.Address) *File {
	out := *f
	out.Signatures = slices.DeleteFunc(slices.Clone(f.Signatures), func(s wire.Signature) bool { return slices.Contains(keys, *s.Signer) })
	return &out
}

// Merge copies signatures from other to f, skipping signers who have already signed f.
// It changes nothing and returns false if other contains a different transaction.
func (f *File) Merge(other *File) bool {
	if other.Network.BodyHash(&other.Body) != f.Network.BodyHash(&f.Body) {
		return false
	}
	for _, s := range other.Signatures {
		if !f.SignedBy(*s.Signer) {
			f.Signatures = append(f.Signatures, s)
		}
	}
	return true
}

// Raw returns the encoded transaction. To encode a cancellation, network must include the settlement asset,
// as the result of Client.Network does.
func (f *File) Raw(network *ledger.Network) ([]byte, error) {
	signatures := make([]ledger.Signature, len(f.Signatures))
	for i, s := range f.Signatures {
		signatures[i] = ledger.Signature{Scheme: ledger.Scheme(s.Scheme), Signature: crypto.Signature(s.Signature)}
	}
	tx, code := ledger.Build(network, f.Body, signatures)
	if code != ledger.Applied {
		return nil, client.InvalidBody(&f.Body, code)
	}
	return tx.Raw, nil
}

// Marshal returns the content of the file.
func (f *File) Marshal() ([]byte, error) {
	d := document{NetworkID: f.Network.ID, ChainID: f.Network.ChainID, Tx: f.Body, Signatures: append([]wire.Signature{}, f.Signatures...)}
	if f.IsRecord {
		d.Format = recordFormat
	}
	data, err := json.MarshalIndent(d, "", "  ")
	return append(data, '\n'), err
}

// Save creates or replaces the file at path, atomically and durably.
func (f *File) Save(path string) error {
	data, err := f.Marshal()
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(path, 0o600, data)
}
