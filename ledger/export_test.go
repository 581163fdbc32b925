package ledger

import "github.com/tallystick/tallystick/crypto"

// AssumeSigners sets the signers of tx without recovering them, for benchmarks that need many transactions.
func (tx *Tx) AssumeSigners(signers ...crypto.Address) {
	tx.Signers = signers
	tx.recovered = true
	tx.sigFault = Applied
}

// KeyAllowanceSlot is the key of one of an owner's MaxAllowances slots.
func KeyAllowanceSlot(owner crypto.Address, number uint8) []byte {
	return appendSlotID([]byte(prefixSlot), slotID{owner, number})
}

// EncodedTypes lists the EIP-712 types of all operations, each with those that
// it uses.
func EncodedTypes() (out []string) {
	for _, s := range kindSpecs {
		out = append(out, s.typ.encoded())
	}
	return out
}
