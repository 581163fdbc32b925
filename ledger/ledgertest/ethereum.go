package ledgertest

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// EthereumRaw builds and signs an Ethereum transaction with go-ethereum,
// independently of this ledger's code, and returns its bytes.
func EthereumRaw(net *ledger.Network, key *crypto.PrivateKey, inner types.TxData) []byte {
	signer := types.LatestSignerForChainID(new(big.Int).SetUint64(net.ChainID))
	return ethereumRaw(signer, key, inner)
}

// UnprotectedRaw is like EthereumRaw, but without EIP-155 replay protection.
func UnprotectedRaw(key *crypto.PrivateKey, inner types.TxData) []byte {
	return ethereumRaw(types.HomesteadSigner{}, key, inner)
}

func ethereumRaw(signer types.Signer, key *crypto.PrivateKey, inner types.TxData) []byte {
	unsigned := types.NewTx(inner)
	signature := key.Sign(crypto.Hash(signer.Hash(unsigned)))
	tx, err := unsigned.WithSignature(signer, signature[:])
	if err != nil {
		panic("ledgertest: " + err.Error())
	}
	raw, err := tx.MarshalBinary()
	if err != nil {
		panic("ledgertest: " + err.Error())
	}
	return raw
}

// EthereumInner returns the transaction that a wallet would build for a transfer: a value transfer for the
// settlement asset, or a token call for any other asset. The envelope is EnvelopeLegacy or EnvelopeDynamicFee.
func EthereumInner(net *ledger.Network, envelope ledger.Envelope, nonce ledger.Nonce, to, asset crypto.Address, amount ledger.Amount) types.TxData {
	target := common.Address(to)
	value := bigOf(amount)
	data := []byte(nil)
	if asset == net.Settlement {
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(ledger.MaxDecimals-net.SettlementDecimals)), nil)
		value.Mul(value, scale)
	} else {
		target, value = common.Address(asset), new(big.Int)
		data = TokenCall(to, bigOf(amount))
	}
	return ethereumInner(net, envelope, nonce, target, value, data)
}

// EthereumCall returns the transaction that a wallet would build to call an asset's address with the call data.
func EthereumCall(net *ledger.Network, envelope ledger.Envelope, nonce ledger.Nonce, asset crypto.Address, data []byte) types.TxData {
	return ethereumInner(net, envelope, nonce, common.Address(asset), new(big.Int), data)
}

func ethereumInner(net *ledger.Network, envelope ledger.Envelope, nonce ledger.Nonce, target common.Address, value *big.Int, data []byte) types.TxData {
	if envelope == ledger.EnvelopeLegacy {
		return &types.LegacyTx{Nonce: uint64(nonce), GasPrice: big.NewInt(1), Gas: 21000, To: &target, Value: value, Data: data}
	}
	return &types.DynamicFeeTx{
		ChainID: new(big.Int).SetUint64(net.ChainID), Nonce: uint64(nonce), GasTipCap: big.NewInt(1), GasFeeCap: big.NewInt(2),
		Gas: 21000, To: &target, Value: value, Data: data,
	}
}

// ethereumBody signs the Ethereum transaction that a wallet would build for a body. The operation must be an
// Approve, or a Transfer or TransferFrom with one leg.
func ethereumBody(net *ledger.Network, envelope ledger.Envelope, key *crypto.PrivateKey, b *ledger.Body) []byte {
	var inner types.TxData
	switch op := b.Op.(type) {
	case *ledger.Approve:
		inner = EthereumCall(net, envelope, b.Nonce, op.Asset, ApproveCall(op.Spender, bigOf(op.Amount)))
	case *ledger.TransferFrom:
		l := op.Legs[0]
		inner = EthereumCall(net, envelope, b.Nonce, l.Asset, TransferFromCall(l.From, l.To, bigOf(l.Amount)))
	default:
		l := op.(*ledger.Transfer).Legs[0]
		inner = EthereumInner(net, envelope, b.Nonce, l.To, l.Asset, l.Amount)
	}
	return EthereumRaw(net, key, inner)
}

// TokenCall returns the call data of transfer(address,uint256).
func TokenCall(to crypto.Address, amount *big.Int) []byte {
	return callData("transfer(address,uint256)", amount, to)
}

// ApproveCall returns the call data of approve(address,uint256).
func ApproveCall(spender crypto.Address, amount *big.Int) []byte {
	return callData("approve(address,uint256)", amount, spender)
}

// TransferFromCall returns the call data of transferFrom(address,address,uint256).
func TransferFromCall(from, to crypto.Address, amount *big.Int) []byte {
	return callData("transferFrom(address,address,uint256)", amount, from, to)
}

// callData encodes a call whose arguments are the addresses and then the amount.
func callData(signature string, amount *big.Int, addresses ...crypto.Address) []byte {
	selector := crypto.Keccak256([]byte(signature))
	data := append([]byte(nil), selector[:4]...)
	for _, a := range addresses {
		data = append(data, common.LeftPadBytes(a[:], 32)...)
	}
	return append(data, amount.FillBytes(make([]byte, 32))...)
}
