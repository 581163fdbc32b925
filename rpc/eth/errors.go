package eth

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The `reverted` function reports a refusal as a contract revert with a reason, which every wallet and library
// displays.
func reverted(reason string) *jsonrpc.Error {
	e := jsonrpc.KindReverted.With("execution reverted: %s", reason)
	e.PlainData = hexutil.Encode(Revert(reason))
	return e
}

// sendRefusal returns the error for a rejected transaction, worded as
// go-ethereum would. For nonce errors, next is the sender's next nonce.
func sendRefusal(v native.Verdict, tx *ledger.Tx, net *ledger.Network, next uint64) *jsonrpc.Error {
	e := native.RefusalAt(v.Code, v.Location)
	e.Code = wire.CodeInvalidInput
	if v.UpgradeHint != "" { // wallets show only the message
		e.Message, e.Data.Hint = e.Message+"; "+v.UpgradeHint, v.UpgradeHint
	}
	meaning := e.Message
	switch v.Code {
	case ledger.CodeNonceSpent, ledger.CodeNonceTooLow:
		e.Message = fmt.Sprintf("nonce too low: next nonce %d, tx nonce %d: %s", next, tx.Nonce, meaning)
	case ledger.CodeNonceTooHigh:
		e.Message = fmt.Sprintf("nonce too high: next nonce %d, tx nonce %d: %s", next, tx.Nonce, meaning)
	case ledger.CodeDuplicateNonce:
		e.Message = "replacement transaction underpriced: another transaction with this nonce is pending and cannot be replaced at any price"
	case ledger.CodeInsufficientBalance, ledger.CodeUnknownSender, ledger.CodeAmountOutOfRange:
		if movesValue(tx, net) {
			e.Message = "insufficient funds for gas * price + value: " + meaning
		}
	case ledger.CodeWrongNetwork:
		e.Message = wrongNetwork(tx.Raw, net, meaning)
	case ledger.CodeUnsupportedType:
		e.Message = "transaction type not supported: transaction type not valid here: " + meaning
	case ledger.CodeTooLarge:
		e.Message = "oversized data: " + meaning
	case ledger.CodeInvalidSignature:
		e.Message = "invalid sender: " + meaning
	}
	switch {
	case v.HolderHash != nil:
		e.Message += fmt.Sprintf(" (transaction %s)", *v.HolderHash)
		e.Data.Hash, e.Data.BodyHash = v.HolderHash, v.HolderBodyHash
	case v.Code == ledger.CodeNonceSpent || v.Code == ledger.CodeNonceTooLow:
		// Omit data.hash: for these codes it names the transaction that spent the nonce, which is unknown here.
		e.Message += "; this transaction may have been paid earlier, so check its outcome before paying again"
	default:
		e.Data.Hash = &v.Hash
	}
	return e
}

// movesValue reports whether a transaction moves the settlement asset, even if
// its amount is out of range.
func movesValue(tx *ledger.Tx, net *ledger.Network) bool {
	if t, ok := tx.Op.(*ledger.Transfer); ok {
		return len(t.Legs) > 0 && t.Legs[0].Asset == net.Settlement
	}
	var envelope types.Transaction
	return envelope.UnmarshalBinary(tx.Raw) == nil && len(envelope.Data()) == 0
}
