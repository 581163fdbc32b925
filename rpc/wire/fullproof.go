package wire

import (
	"encoding/json"
	"io"

	"github.com/tallystick/tallystick/internal/jsonsplice"
)

// FullReceiptProofFormat is the format of a FullReceiptProof.
const FullReceiptProofFormat = "tallystick-full-receipt-proof-1"

// FullReceiptProof is the result of ledger_getFullReceiptProof: a receipt proof, plus a
// chain of signed headers from the genesis document to the validators that signed the
// receipt. Verifying it requires only the genesis hash, however often the validator set
// has changed.
//
// A proof file must be in the canonical form that MarshalJSON writes, so that a change
// to any byte is detected.
type FullReceiptProof struct {
	Format  string       `json:"format"`  // FullReceiptProofFormat
	Genesis string       `json:"genesis"` // the genesis document's text, whose SHA-256 is the genesis hash
	Links   []ProofLink  `json:"links"`   // in ascending height order
	Receipt ReceiptProof `json:"receipt"`
}

// ProofLink is a signed header between genesis and the receipt's block.
type ProofLink struct {
	Header     ProofHeader      `json:"header"`
	Commit     ProofCommit      `json:"commit"`
	Validators []ProofValidator `json:"validators"` // Header's validators, in validator set order
}

// MarshalJSON implements json.Marshaler. It always produces the same output as json.Marshal, even if the
// calling encoder escapes fewer characters.
func (p FullReceiptProof) MarshalJSON() ([]byte, error) {
	type fields FullReceiptProof
	return json.Marshal(fields(p))
}

// WriteJSON writes the output of MarshalJSON. It encodes the genesis document in parts, because that can be very large.
func (p FullReceiptProof) WriteJSON(w io.Writer) error {
	genesis := p.Genesis
	p.Genesis = ""
	text, err := p.MarshalJSON()
	if err != nil {
		return err
	}
	return jsonsplice.Write(w, text, "genesis", genesis)
}
