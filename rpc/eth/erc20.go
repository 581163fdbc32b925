package eth

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Code is the contract code reported at every asset's address: PUSH1 0, DUP1, REVERT. It makes wallets treat
// the address as a contract, and does nothing but revert: the ledger's rules, not code, define an asset's
// behaviour.
var Code = []byte{0x60, 0x00, 0x80, 0xfd}

// selector is the first four bytes of call data, taken from the Keccak-256 of a
// function's signature.
type selector [4]byte

func selectorOf(signature string) selector {
	h := crypto.Keccak256([]byte(signature))
	return selector(h[:])
}

var (
	selectorTransfer     = selectorOf("transfer(address,uint256)")
	selectorApprove      = selectorOf("approve(address,uint256)")
	selectorTransferFrom = selectorOf("transferFrom(address,address,uint256)")
	selectorTotalSupply  = selectorOf("totalSupply()")
	selectorError        = selectorOf("Error(string)")
)

// function is a read-only function of an asset.
type function struct {
	signature string
	words     int // number of 32-byte parameters
	addresses int // number of leading parameters that are addresses
	answer    func(*erc20, []byte) ([]byte, error)
}

// functions holds the read-only functions of ERC-20 and ERC-165.
var functions = func() map[selector]*function {
	out := map[selector]*function{}
	for _, f := range []*function{
		{"name()", 0, 0, func(t *erc20, _ []byte) ([]byte, error) { return abiString(t.Name), nil }},
		{"symbol()", 0, 0, func(t *erc20, _ []byte) ([]byte, error) { return abiString(t.Symbol), nil }},
		{"decimals()", 0, 0, func(t *erc20, _ []byte) ([]byte, error) { return abiUint(uint256.NewInt(uint64(t.Decimals))), nil }},
		{"totalSupply()", 0, 0, func(t *erc20, _ []byte) ([]byte, error) { return abiUint(t.Supply.Uint256()), nil }},
		{"balanceOf(address)", 1, 1, func(t *erc20, args []byte) ([]byte, error) {
			held, err := holding(t.view, crypto.Address(args[12:32]), t.Asset.Asset)
			return abiUint(held.Uint256()), err
		}},
		{"allowance(address,address)", 2, 2, func(t *erc20, args []byte) ([]byte, error) {
			left, err := t.allowance(crypto.Address(args[12:32]), crypto.Address(args[44:64]))
			return abiUint(left.Uint256()), err
		}},
		{"supportsInterface(bytes4)", 1, 0, func(_ *erc20, args []byte) ([]byte, error) {
			return abiBool(slices.Contains(interfaces, selector(args[:4]))), nil
		}},
	} {
		out[selectorOf(f.signature)] = f
	}
	return out
}()

// interfaces lists the IDs that supportsInterface accepts: ERC-165 and ERC-20.
var interfaces = []selector{{0x01, 0xff, 0xc9, 0xa7}, {0x36, 0x37, 0x2b, 0x07}}

// The `refused` map names the well-known token functions that assets do not support.
var refused = map[selector]string{
	selectorOf("increaseAllowance(address,uint256)"):                            "increaseAllowance",
	selectorOf("decreaseAllowance(address,uint256)"):                            "decreaseAllowance",
	selectorOf("permit(address,address,uint256,uint256,uint8,bytes32,bytes32)"): "permit",
}

// IsTransfer reports whether data calls transfer, well formed or not.
func IsTransfer(data []byte) bool { return bytes.HasPrefix(data, selectorTransfer[:]) }

// allowanceKind returns the operation for data that calls approve or transferFrom, well formed or not. The operation
// has the same name as the function.
func allowanceKind(data []byte) (kind ledger.Kind, ok bool) {
	switch {
	case bytes.HasPrefix(data, selectorApprove[:]):
		return ledger.KindApprove, true
	case bytes.HasPrefix(data, selectorTransferFrom[:]):
		return ledger.KindTransferFrom, true
	}
	return 0, false
}

// True returns the ABI-encoded result of a successful transfer, approve or transferFrom.
func True() []byte { return abiBool(true) }

// Refusal returns the reason why assets do not support the function that data
// calls, or "" if they do.
func Refusal(data []byte) string {
	if len(data) < len(selector{}) {
		return fmt.Sprintf("the call data has %d bytes, but must start with a 4-byte function selector", len(data))
	}
	s := selector(data)
	if name, ok := refused[s]; ok {
		return name + " is not possible: an asset's allowances can be set only with approve, or with the native operation grantAllowance"
	}
	if functions[s] == nil && s != selectorTransfer && s != selectorApprove && s != selectorTransferFrom {
		return fmt.Sprintf("an asset has no function 0x%x: only the ERC-20 functions and supportsInterface are supported", s)
	}
	return ""
}

// Read executes a call to a read-only function; ok is false for any other
// function. For a malformed call it returns a revert reason.
func Read(t *erc20, data []byte) (answer []byte, reason string, ok bool, err error) {
	if len(data) < len(selector{}) {
		return nil, "", false, nil
	}
	f := functions[selector(data)]
	if f == nil {
		return nil, "", false, nil
	}
	args := data[len(selector{}):]
	if len(args) < 32*f.words {
		return nil, fmt.Sprintf("%s is called with %d bytes of parameters instead of %d", f.signature, len(args), 32*f.words), true, nil
	}
	for i := range f.addresses {
		if [12]byte(args[32*i:]) != [12]byte{} {
			return nil, f.signature + " is called with a parameter that is not an address", true, nil
		}
	}
	answer, err = f.answer(t, args)
	return answer, "", true, err
}

// Revert returns the ABI encoding of Error(reason), which is what a contract
// returns when it reverts with a reason.
func Revert(reason string) []byte {
	return append(slices.Clone(selectorError[:]), abiString(reason)...)
}

func abiUint(v *uint256.Int) []byte { return v.PaddedBytes(32) }

func abiBool(b bool) []byte {
	out := make([]byte, 32)
	if b {
		out[31] = 1
	}
	return out
}

// abiString ABI-encodes a single string: its offset, its length, and its bytes
// padded with zeros to a whole word.
func abiString(s string) []byte {
	out := make([]byte, 64+(len(s)+31)/32*32)
	out[31] = 32
	binary.BigEndian.PutUint64(out[56:64], uint64(len(s)))
	copy(out[64:], s)
	return out
}
