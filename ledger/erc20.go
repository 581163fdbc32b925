package ledger

import (
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
)

// Selectors of the supported ERC-20 calls: the first four bytes of the Keccak-256 hash of each signature.
var (
	transferSelector     = [4]byte{0xa9, 0x05, 0x9c, 0xbb} // transfer(address,uint256)
	approveSelector      = [4]byte{0x09, 0x5e, 0xa7, 0xb3} // approve(address,uint256)
	transferFromSelector = [4]byte{0x23, 0xb8, 0x72, 0xdd} // transferFrom(address,address,uint256)
)

// tokenCall parses call data that consists of exactly the selector, the given addresses and an amount. ok is false
// for any other data, and for a call that also sends a value.
func (f *ethFields) tokenCall(selector [4]byte, addresses ...*crypto.Address) (amount *uint256.Int, ok bool) {
	const word, padding = 32, 32 - crypto.AddressSize
	dataMatches := len(f.data) == len(selector)+word*(len(addresses)+1) && [4]byte(f.data) == selector
	if len(f.to) == 0 || !dataMatches || !f.value.IsZero() {
		return nil, false
	}
	rest := f.data[len(selector):]
	for _, a := range addresses {
		if !isZero(rest[:padding]) {
			return nil, false
		}
		*a, rest = crypto.Address(rest[padding:word]), rest[word:]
	}
	return new(uint256.Int).SetBytes(rest), true
}

func (f *ethFields) tokenTransfer(asset crypto.Address) (Leg, Code) {
	leg := Leg{Asset: asset}
	amount, ok := f.tokenCall(transferSelector, &leg.To)
	if !ok {
		return Leg{}, CodeUnsupportedCall
	}
	if leg.Amount, ok = AmountFromUint256(amount); !ok {
		return Leg{}, CodeAmountOutOfRange
	}
	return leg, Applied
}

// allowanceCall converts a call of approve or transferFrom to an operation, which is nil for any other transaction.
// If the code is not Applied, only the operation's kind is meaningful.
func (f *ethFields) allowanceCall() (Operation, Code) {
	var a, b crypto.Address
	if word, ok := f.tokenCall(approveSelector, &a); ok {
		amount, fits := AmountFromUint256(word)
		if !fits {
			return new(Approve), CodeUnlimitedAllowance
		}
		return &Approve{Asset: crypto.Address(f.to), Spender: a, Amount: amount}, Applied
	}
	if word, ok := f.tokenCall(transferFromSelector, &a, &b); ok {
		amount, fits := AmountFromUint256(word)
		if !fits {
			return new(TransferFrom), CodeAmountOutOfRange
		}
		return &TransferFrom{Legs: []Leg{{From: a, To: b, Asset: crypto.Address(f.to), Amount: amount}}}, Applied
	}
	return nil, Applied
}

// EthereumAllowanceCall returns the *Approve or *TransferFrom for an Ethereum transaction with the given recipient,
// value and call data. The operation is nil for any other transaction: see EthereumLeg. If the code is not Applied,
// only the operation's kind is meaningful. Decode uses the same rule.
func EthereumAllowanceCall(to *crypto.Address, value *uint256.Int, data []byte) (Operation, Code) {
	if to == nil {
		return nil, Applied
	}
	return (&ethFields{to: to[:], value: value, data: data}).allowanceCall()
}
