package jsonrpc

import (
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Standard JSON-RPC 2.0 error codes. The native codes are in package wire.
const (
	CodeParseError     = -32700
	CodeInvalidRequest = -32600
	CodeMethodNotFound = -32601
	CodeInvalidParams  = -32602
)

// Error is the type of every error that a client receives.
type Error struct {
	Code    int
	Message string
	Data    wire.ErrorData

	// PlainData, if set, is sent as data instead of an object, because Ethereum
	// tools expect hex there. Data still holds the name, for metrics.
	PlainData string

	// bare omits the data object; see Method.NoErrorData.
	bare bool
}

func (e *Error) Error() string { return e.Message }

func (e *Error) json() []byte {
	member := struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
		Data    any    `json:"data,omitempty"`
	}{e.Code, e.Message, nil}
	switch {
	case e.PlainData != "":
		member.Data = e.PlainData
	case !e.bare:
		member.Data = e.Data
	}
	out, err := json.Marshal(member)
	if err != nil {
		panic("rpc: an error does not marshal: " + err.Error())
	}
	return out
}

// ErrorKind is one entry of the error table. It maps a name to a code.
type ErrorKind struct {
	Name    string // wire.ErrorData.Name
	Code    int
	Meaning string
	Hint    string
}

// The errors of the server and the methods. For wire.CodeRejected, the names
// and meanings come from ledger.Codes.
var (
	KindParse         = ErrorKind{"parseError", CodeParseError, "the message is not JSON, or not UTF-8", "send one JSON-RPC 2.0 request object, or an array of them, in UTF-8"}
	KindRequest       = ErrorKind{"invalidRequest", CodeInvalidRequest, "the message is JSON but not a JSON-RPC 2.0 request, or the HTTP request is not one that carries it", `send {"jsonrpc":"2.0","id":1,"method":"ledger_status","params":[]} by POST with content-type application/json`}
	KindBatchTooLarge = ErrorKind{"batchTooLarge", CodeInvalidRequest, "the batch has more calls than the node takes", "send several smaller batches"}
	KindTooLarge      = ErrorKind{"requestTooLarge", CodeInvalidRequest, "the message is longer than the node takes", "send a shorter message"}
	KindMethod        = ErrorKind{"methodNotFound", CodeMethodNotFound, "there is no such method", "rpc.discover lists the methods"}
	KindParams        = ErrorKind{"invalidParams", CodeInvalidParams, "a parameter is missing, superfluous or not of the expected form; the message names it", ""}
	KindBatchWaits    = ErrorKind{"tooManyWaitingInBatch", wire.CodeInvalidInput, "the batch has more waiting calls than one batch may, because its calls run one after another", "send waiting calls singly; over one WebSocket many wait at the same time"}
	KindResponse      = ErrorKind{"responseTooLarge", wire.CodeInvalidInput, "the answers of this batch are longer together than the node sends at once", "ask for this in another request"}
	KindNoKey         = ErrorKind{"keyMissing", wire.CodeInvalidInput, "this node asks for an API key, and the request has none", "ask the node's operator for a key, and send it as authorization: Bearer KEY, or in the path: /key/KEY"}
	KindUnknownKey    = ErrorKind{"keyUnknown", wire.CodeInvalidInput, "this node does not know the API key: it is mistyped, of another node, or revoked", "compare it with the key that the node's operator gave you, or ask for a new one"}
	KindScope         = ErrorKind{"scopeMissing", wire.CodeInvalidInput, "the API key has not the scope that the method needs; the message names it", "ask the node's operator for a key with that scope"}
	KindRate          = ErrorKind{"rateLimited", wire.CodeUnavailable, "as many calls came lately with this key, or from this address, as may; the call was not looked at", "make the call again after data.retryAfterMs milliseconds, and fewer calls at a time"}
	KindWebSocketOnly = ErrorKind{"webSocketOnly", wire.CodeInvalidInput, "a subscription needs a WebSocket, where it is a call of its own and in no batch", "open a WebSocket to the same address (ws:// or wss://) and send the call there singly"}
	KindSubscriptions = ErrorKind{"tooManySubscriptions", wire.CodeUnavailable, "the connection, or the node, has as many subscriptions as it may", "end some, or follow more with one of them; or ask another node"}
	KindLagging       = ErrorKind{"lagging", wire.CodeUnavailable, "the subscription fell too far behind and was ended", "subscribe again from the cursor"}
	KindNotKept       = ErrorKind{"notKept", wire.CodeNotFound, "the node does not have the blocks that are asked for, or that are behind this cursor", "ask a node that has them, or begin later"}
	KindUnknownHeight = ErrorKind{"unknownHeight", wire.CodeNotFound, "the height is above the chain's, or its state or block is no longer kept", `ledger_status has the newest height; leave the height out for the newest state`}
	KindNoSuchAsset   = ErrorKind{"noSuchAsset", wire.CodeNotFound, "no asset has this symbol", "ledger_listAssets has the assets and their symbols"}
	KindTimeout       = ErrorKind{"timeout", wire.CodeUnavailable, "the receipt did not come in time; data.hash is the transaction", "ledger_waitReceipt waits on; sending the same bytes again does no harm"}
	KindBusy          = ErrorKind{"busy", wire.CodeUnavailable, "the node is serving as many calls as it may", "try again shortly, or ask another node"}
	KindPoolFull      = ErrorKind{"poolFull", wire.CodeUnavailable, "the pool of pending transactions is full", "send the same bytes again shortly, or to another node"}
	KindAccountQuota  = ErrorKind{"accountQuota", wire.CodeUnavailable, "as many transactions of the sender are pending as one account may have", "send the same bytes again when some of the account's pending transactions have their receipts, or to another node"}
	KindMemberQuota   = ErrorKind{"memberQuota", wire.CodeUnavailable, "as many transactions of the accounts of the sender's member, or of accounts of no member, are pending as these may have together", "send the same bytes again shortly, or to another node"}
	KindCatchingUp    = ErrorKind{"catchingUp", wire.CodeUnavailable, "the node is catching up with the network", "try again when ledger_status says catchingUp false, or ask another node"}
	KindHalted        = ErrorKind{"halted", wire.CodeUnavailable, "the node runs no further block, because the next one follows rules that its program does not know; the message says more", "ask another node; if all say so, their operators must act"}
	KindBodyTimeout   = ErrorKind{"requestTimeout", wire.CodeUnavailable, "the rest of the request did not arrive in time", "send the request again"}
	KindShuttingDown  = ErrorKind{"shuttingDown", wire.CodeUnavailable, "the node is shutting down", "ask another node, or this one after its restart"}
	KindCancelled     = ErrorKind{"cancelled", wire.CodeUnavailable, "the caller went away before the answer", "send the request again"}
	KindInternal      = ErrorKind{"internal", wire.CodeUnavailable, "the node failed to answer; the reason is in its log", "try again, or ask another node; tell the operator if it stays"}
)

var (
	KindNotProvable = ErrorKind{"notYetProvable", wire.CodeUnavailable, "the receipt is there, but not yet the next block, whose header commits to it", "ask again after the next block: an idle network makes one at its heartbeat"}
	KindBlockPruned = ErrorKind{"blockPruned", wire.CodeNotFound, "this node no longer keeps the block that has the transaction, or the one after it", "ask a node that keeps all blocks"}
)

// Error codes that Ethereum tools recognise.
const (
	CodeReverted      = 3      // data is the revert reason
	CodeSyncTimeout   = 4      // for eth_sendRawTransactionSync (EIP-7966); data is the hash
	CodeLimitExceeded = -32005 // EIP-1474
)

var (
	KindEthRate        = ErrorKind{KindRate.Name, CodeLimitExceeded, "the same of eth_*, net_* and web3_*, in the code and with the HTTP status (429) for which libraries wait and make the call again", KindRate.Hint}
	KindReverted       = ErrorKind{"executionReverted", CodeReverted, "eth_call, eth_estimateGas: the transaction would be refused; the message says why, and data is the ABI's Error(string) with the reason", "what the message says; ledger_simulate tells the ledger's code"}
	KindSyncTimeout    = ErrorKind{"transactionTimeout", CodeSyncTimeout, "eth_sendRawTransactionSync: the receipt did not come in time; data is the transaction's hash", "ask eth_getTransactionReceipt; the transaction may still be committed"}
	KindAlreadyKnown   = ErrorKind{"alreadyKnown", wire.CodeInvalidInput, "eth_sendRawTransaction: these very bytes are waiting on the node; data.hash is the transaction", "ask eth_getTransactionReceipt"}
	KindNoSubscription = ErrorKind{"subscriptionNotFound", wire.CodeInvalidInput, "subscription not found", "subscriptions end with their WebSocket"}
	KindNoFilter       = ErrorKind{"filterNotFound", wire.CodeInvalidInput, "filter not found", "make a filter: one that nobody asks for five minutes ends, and all end with the node"}
	KindFilters        = ErrorKind{"tooManyFilters", wire.CodeUnavailable, "the node has as many filters as it may", "end those that you do not need, or follow with eth_subscribe"}
	KindManyLogs       = ErrorKind{"tooManyLogs", wire.CodeInvalidInput, "eth_getLogs: more logs, or more blocks to look through, than one answer covers; the message has a range that it does", "ask for the range that the message has, and go on from there"}
)

// ErrorKinds lists all kinds in the order used in the documentation.
var ErrorKinds = []ErrorKind{
	KindParse, KindRequest, KindBatchTooLarge, KindTooLarge, KindMethod, KindParams,
	KindReverted, KindSyncTimeout, KindAlreadyKnown, KindManyLogs, KindNoSubscription, KindNoFilter, KindFilters,
	KindBatchWaits, KindResponse, KindWebSocketOnly, KindNoKey, KindUnknownKey, KindScope, KindUnknownHeight, KindNoSuchAsset, KindNotKept, KindBlockPruned,
	KindSubscriptions, KindLagging, KindTimeout, KindBusy, KindRate, KindEthRate, KindPoolFull,
	KindAccountQuota, KindMemberQuota, KindCatchingUp, KindHalted, KindNotProvable, KindBodyTimeout, KindShuttingDown, KindCancelled, KindInternal,
}

// With returns an error of this kind with a custom message.
func (k ErrorKind) With(format string, args ...any) *Error {
	return &Error{Code: k.Code, Message: fmt.Sprintf(format, args...), Data: wire.ErrorData{Name: k.Name, Hint: k.Hint}}
}

// Plain returns an error of this kind with the kind's meaning as its message.
func (k ErrorKind) Plain() *Error { return k.With("%s", k.Meaning) }

// About adds the hash of the transaction that the error is about.
func (e *Error) About(hash crypto.Hash) *Error {
	e.Data.Hash = &hash
	return e
}
