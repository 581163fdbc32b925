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
	target, value, data := common.Address(to), bigOf(amount), []byte(nil)
	if asset == net.Settlement {
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(ledger.MaxDecimals-net.SettlementDecimals)), nil)
		value.Mul(value, scale)
	} else {
		target, value = common.Address(asset), new(big.Int)
		data = TokenCall(to, bigOf(amount))
	}
	if envelope == ledger.EnvelopeLegacy {
		return &types.LegacyTx{Nonce: uint64(nonce), GasPrice: big.NewInt(1), Gas: 21000, To: &target, Value: value, Data: data}
	}
	return &types.DynamicFeeTx{
		ChainID: new(big.Int).SetUint64(net.ChainID), Nonce: uint64(nonce), GasTipCap: big.NewInt(1), GasFeeCap: big.NewInt(2),
		Gas: 21000, To: &target, Value: value, Data: data,
	}
}

// TokenCall returns the call data of transfer(address,uint256).
func TokenCall(to crypto.Address, amount *big.Int) []byte {
	selector := crypto.Keccak256([]byte("transfer(address,uint256)"))
	data := append([]byte(nil), selector[:4]...)
	data = append(data, make([]byte, 12)...)
	data = append(data, to[:]...)
	return append(data, amount.FillBytes(make([]byte, 32))...)
}
