package ledger

import "github.com/tallystick/tallystick/crypto"

// AssumeSigners sets the signers of tx without recovering them, for benchmarks that need many transactions.
func (tx *Tx) AssumeSigners(signers ...crypto.Address) {
	tx.Signers = signers
	tx.recovered = true
	tx.sigFault = Applied
}

// KeyAllowanceSlot returns the state key of one entry in an account's list of granted allowances.
func KeyAllowanceSlot(owner crypto.Address, number uint8) []byte {
	return appendSlotID([]byte(prefixSlot), slotID{owner, number})
}

// EncodedTypes returns the EIP-712 type string of every operation, including the struct types that it references.
func EncodedTypes() (out []string) {
	for _, s := range kindSpecs {
		out = append(out, s.typ.encoded())
	}
	return out
}
