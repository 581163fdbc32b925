package eth

import (
	"bytes"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Transaction is a transaction in Ethereum's form. Fields that do not apply to
// its type are omitted.
type Transaction struct {
	BlockHash            *common.Hash      `json:"blockHash"` // null while pending, like the three fields below
	BlockNumber          *hexutil.Uint64   `json:"blockNumber"`
	BlockTimestamp       *hexutil.Uint64   `json:"blockTimestamp"`
	TransactionIndex     *hexutil.Uint64   `json:"transactionIndex"`
	Hash                 common.Hash       `json:"hash"` // Keccak-256 of the raw bytes
	Type                 hexutil.Uint64    `json:"type"` // 0x0 or 0x2
	From                 common.Address    `json:"from"`
	To                   *common.Address   `json:"to"`
	Nonce                hexutil.Uint64    `json:"nonce"`
	Value                hexutil.U256      `json:"value"`
	Input                hexutil.Bytes     `json:"input"`
	Gas                  hexutil.Uint64    `json:"gas"`
	GasPrice             hexutil.U256      `json:"gasPrice"` // for type 0x2, the effective price, which is zero
	MaxFeePerGas         *hexutil.U256     `json:"maxFeePerGas,omitempty"`
	MaxPriorityFeePerGas *hexutil.U256     `json:"maxPriorityFeePerGas,omitempty"`
	AccessList           *types.AccessList `json:"accessList,omitempty"`
	ChainID              hexutil.Uint64    `json:"chainId"`
	V                    hexutil.U256      `json:"v"`
	R                    hexutil.U256      `json:"r"`
	S                    hexutil.U256      `json:"s"`
	YParity              *hexutil.Uint64   `json:"yParity,omitempty"`
	Partial              bool              `json:"partial,omitempty"` // a bound key is shown only its part of the transaction
}

// Place is a transaction's position in the chain.
type Place struct {
	Height ledger.Height
	Block  crypto.Hash
	Time   ledger.UnixTime
	Index  uint32
	Sender crypto.Address // taken from the receipt, so that no signature has to be recovered
}

// NewTransaction converts a raw transaction to Ethereum's form. For a pending transaction, `at` is
// nil, and NewTransaction recovers the signers (30 to 120 µs each).
//
// An Ethereum envelope is shown exactly as it was signed. A native transaction
// is shown as a legacy transaction with a placeholder signature: go-ethereum,
// ethers, viem and web3.js accept that without verifying it, and
// take the sender from "from". An operation that a wallet could have sent is
// shown in that form: as a value, or as a call of transfer, approve or transferFrom. Every
// other operation is shown as a call to the network's address (from the EIP-712
// domain), with the whole envelope as input.
func NewTransaction(net *ledger.Network, raw []byte, hash crypto.Hash, at *Place) *Transaction {
	f := fieldsOf(net, raw, hash)
	if at != nil {
		return f.transaction(net, hash, at.Sender, at)
	}
	f.tx.RecoverSigners() // on failure the sender stays unknown
	return f.transaction(net, hash, f.tx.Sender, nil)
}

// committedTransaction is NewTransaction for a transaction with a receipt. An Ethereum envelope that spent its nonce
// does not have to be validated again.
func committedTransaction(net *ledger.Network, raw []byte, r *wire.Receipt) *Transaction {
	if ledger.Code(r.Code).SpendsNonce() && len(raw) > 0 && raw[0] != ledger.NativeType {
		if signed := new(types.Transaction); signed.UnmarshalBinary(raw) == nil {
			f := fields{value: new(uint256.Int)}
			f.fromSigned(signed)
			return f.transaction(net, r.Hash, r.Sender, PlaceOf(r))
		}
	}
	return NewTransaction(net, raw, r.Hash, PlaceOf(r))
}

func (f *fields) transaction(net *ledger.Network, hash crypto.Hash, sender crypto.Address, at *Place) *Transaction {
	out := &Transaction{
		Hash: common.Hash(hash), Type: hexutil.Uint64(f.kind), To: f.to, Nonce: hexutil.Uint64(f.nonce),
		Value: hexutil.U256(*f.value), Input: f.input, Gas: hexutil.Uint64(f.gas), ChainID: hexutil.Uint64(net.ChainID),
		From: common.Address(sender), Partial: f.partial,
	}
	if f.signed != nil {
		out.addSigned(f.signed)
	} else {
		out.addPlaceholder()
	}
	if at == nil {
		return out
	}
	out.BlockHash, out.BlockNumber = new(common.Hash(at.Block)), new(hexutil.Uint64(at.Height))
	out.BlockTimestamp, out.TransactionIndex = new(hexutil.Uint64(at.Time)), new(hexutil.Uint64(at.Index))
	return out
}

// addSigned adds the fields that only an Ethereum envelope has.
func (t *Transaction) addSigned(signed *types.Transaction) {
	v, r, s := signed.RawSignatureValues()
	t.V = bigQuantity(v)
	t.R = bigQuantity(r)
	t.S = bigQuantity(s)
	if signed.Type() == types.LegacyTxType {
		t.GasPrice = bigQuantity(signed.GasPrice())
		return
	}
	t.MaxFeePerGas, t.MaxPriorityFeePerGas = new(bigQuantity(signed.GasFeeCap())), new(bigQuantity(signed.GasTipCap()))
	t.YParity, t.AccessList = new(hexutil.Uint64(v.Uint64())), &types.AccessList{}
}

// placeholderR is the smallest positive number that is no x coordinate of secp256k1, so no sender can be recovered
// from a signature with this r.
const placeholderR = 5

// addPlaceholder adds a well-formed EIP-155 signature that is unique to the transaction. go-ethereum computes a hash
// from the fields, which omit the sender, so two customers' payments would otherwise get the same one.
func (t *Transaction) addPlaceholder() {
	v, s := (*uint256.Int)(&t.V), (*uint256.Int)(&t.S)
	v.SetUint64(uint64(t.ChainID)).Lsh(v, 1).AddUint64(v, 35)
	t.R = hexutil.U256{placeholderR}
	s.SetBytes32(t.Hash[:]).Rsh(s, 2) // EIP-2 requires at most half the curve's order
}

func bigQuantity(v *big.Int) hexutil.U256 {
	u, _ := uint256.FromBig(v) // RLP decoding limits it to 256 bits
	return hexutil.U256(*u)
}

// fields holds the transaction data that blocks, transactions and receipts
// display.
type fields struct {
	tx      *ledger.Tx
	signed  *types.Transaction // nil for a native envelope
	kind    byte               // the type shown
	nonce   uint64
	to      *common.Address
	value   *uint256.Int
	input   []byte
	gas     uint64 // the limit
	used    uint64
	partial bool // see excerpt
}

// fieldsOf decodes raw. It recovers no signers.
func fieldsOf(net *ledger.Network, raw []byte, hash crypto.Hash) *fields {
	tx, code := ledger.DecodeHashed(net, raw, hash)
	f := &fields{tx: tx, value: new(uint256.Int)}
	if bytes.Equal(raw, genesisRaw) {
		f.fromSigned(genesisTx)
		return f
	}
	if code == ledger.Applied && tx.Envelope != ledger.EnvelopeNative {
		signed := new(types.Transaction)
		if signed.UnmarshalBinary(raw) == nil {
			f.fromSigned(signed)
			return f
		}
	}
	f.fromNative(net, code == ledger.Applied)
	return f
}

func (f *fields) fromSigned(signed *types.Transaction) {
	f.signed = signed
	f.kind = signed.Type()
	f.nonce = signed.Nonce()
	f.to = signed.To()
	f.input = signed.Data()
	f.gas = signed.Gas()
	f.value.SetFromBig(signed.Value())
	f.used = min(GasOf(f.input), f.gas)
}

// fromNative adapts a native transaction, or undecodable bytes. Such bytes have
// no effect, and appear in a block only if dishonest validators agreed on it.
func (f *fields) fromNative(net *ledger.Network, valid bool) {
	f.to, f.input = addressOf(net.VerifyingContract()), f.tx.Raw
	if valid {
		f.nonce = uint64(f.tx.Nonce)
		f.asWalletSends(net)
	}
	f.used = GasOf(f.input)
	f.gas = f.used
}

// asWalletSends presents a native operation as the equivalent Ethereum transaction, if there is one.
// skimNative must agree with it.
func (f *fields) asWalletSends(net *ledger.Network) {
	switch o := f.tx.Op.(type) {
	case *ledger.Approve:
		f.to, f.input = addressOf(o.Asset), callData(selectorApprove, o.Amount, o.Spender)
	case *ledger.TransferFrom:
		if leg := &o.Legs[0]; len(o.Legs) == 1 {
			f.to, f.input = addressOf(leg.Asset), callData(selectorTransferFrom, leg.Amount, leg.From, leg.To)
		}
	case *ledger.Transfer:
		switch leg := &o.Legs[0]; {
		case len(o.Legs) != 1 || leg.From != f.tx.Sender:
		case leg.Asset == net.Settlement:
			f.to = addressOf(leg.To)
			f.value = Wei(net, leg.Amount)
			f.input = []byte{}
		default:
			f.to, f.input = addressOf(leg.Asset), callData(selectorTransfer, leg.Amount, leg.To)
		}
	}
}

// callData encodes a call of a function whose parameters are the addresses and then the amount.
func callData(function selector, amount ledger.Amount, addresses ...crypto.Address) []byte {
	data := slices.Clone(function[:])
	for _, a := range addresses {
		data = append(data, topicOf(a).Bytes()...)
	}
	return append(data, abiUint(amount.Uint256())...)
}
