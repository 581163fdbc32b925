package jsonrpc

import (
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/budget"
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

	// PlainData, if set, replaces the object in the error's JSON `data` field, in which Ethereum tools expect a
	// hex string. Data still holds the error's name, for metrics.
	PlainData string

	// bare omits the data object; see Method.NoErrorData.
	bare bool
	// full is set if the call can be repeated once there is memory for it.
	full *budget.FullError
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
		panic("rpc: cannot marshal an error: " + err.Error())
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

// These are the errors that the server and the methods return. Other errors with the code wire.CodeRejected
// take their names and meanings from ledger.Codes.
var (
	KindParse = ErrorKind{
		"parseError", CodeParseError,
		"the message is not valid JSON or UTF-8",
		"send one JSON-RPC 2.0 request object, or an array of them, in UTF-8",
	}
	KindRequest = ErrorKind{
		"invalidRequest", CodeInvalidRequest,
		"the message is not a valid JSON-RPC 2.0 request, or the HTTP request is invalid",
		`send {"jsonrpc":"2.0","id":1,"method":"ledger_status","params":[]} by POST with content-type application/json`,
	}
	KindBatchTooLarge = ErrorKind{"batchTooLarge", CodeInvalidRequest, "the batch has more calls than the node allows", "send several smaller batches"}
	KindTooLarge      = ErrorKind{"requestTooLarge", CodeInvalidRequest, "the message exceeds the node's size limit", "send a shorter message"}
	KindMethod        = ErrorKind{"methodNotFound", CodeMethodNotFound, "the method does not exist", "rpc.discover lists the methods"}
	KindParams        = ErrorKind{"invalidParams", CodeInvalidParams, "a parameter is missing, unexpected or malformed; the message names it", ""}
	KindBatchWaits    = ErrorKind{
		"tooManyWaitingInBatch", wire.CodeInvalidInput,
		"the batch has too many calls that wait for a receipt; the calls of a batch run one at a time",
		"send these calls separately; on a WebSocket, many can wait concurrently",
	}
	KindResponse = ErrorKind{
		"responseTooLarge", wire.CodeInvalidInput,
		"the responses to this batch exceed the node's size limit",
		"send this call in a separate request",
	}
	KindNoKey = ErrorKind{
		"keyMissing", wire.CodeInvalidInput,
		"this node requires an API key",
		"ask the node's operator for a key, and send it as authorization: Bearer KEY, or in the path: /key/KEY",
	}
	KindUnknownKey = ErrorKind{
		"keyUnknown", wire.CodeInvalidInput,
		"this node does not know the API key: it may be mistyped, revoked, expired, not loaded yet or meant for another node",
		"compare it with the key that the node's operator gave you, or ask for a new one",
	}
	KindScope = ErrorKind{
		"scopeMissing", wire.CodeInvalidInput,
		"the API key lacks the scope that the method requires; the message names the scope",
		"ask the node's operator for a key with that scope",
	}
	KindBound = ErrorKind{
		"notPermitted", wire.CodeInvalidInput,
		"the API key is bound to accounts, and the call concerns other accounts or the whole ledger",
		"use one of the key's accounts, or ask the node's operator for another key",
	}
	KindRate = ErrorKind{
		"rateLimited", wire.CodeUnavailable,
		"the rate limit for this API key or address was exceeded; the call was not processed",
		"retry after data.retryAfterMs milliseconds, and send calls more slowly",
	}
	KindWebSocketOnly = ErrorKind{
		"webSocketOnly", wire.CodeInvalidInput,
		"subscriptions require a WebSocket and cannot be part of a batch",
		"open a WebSocket to the same address (ws:// or wss://) and send the call outside a batch",
	}
	KindSubscriptions = ErrorKind{
		"tooManySubscriptions", wire.CodeUnavailable,
		"the connection, the API key or the node has reached its subscription limit",
		"end some subscriptions, use fewer with broader filters, or try another node",
	}
	KindLagging = ErrorKind{"lagging", wire.CodeUnavailable, "the subscription fell too far behind and was ended", "subscribe again from the cursor"}
	KindNotKept = ErrorKind{
		"notKept", wire.CodeNotFound,
		"the node does not retain the requested blocks, or the blocks after this cursor",
		"use a node that retains them, or start from a later block",
	}
	KindUnknownHeight = ErrorKind{
		"unknownHeight", wire.CodeNotFound,
		"the height is above the latest block, or its state or block has been pruned",
		"ledger_status returns the latest height; omit the height to read the latest state",
	}
	KindNoSuchAsset = ErrorKind{"noSuchAsset", wire.CodeNotFound, "no asset has this symbol", "ledger_listAssets lists the assets and their symbols"}
	KindTimeout     = ErrorKind{
		"timeout", wire.CodeUnavailable,
		"timed out waiting for the receipt; data.hash is the transaction hash",
		"call ledger_waitReceipt to keep waiting; resending the same bytes is safe",
	}
	KindBusy         = ErrorKind{"busy", wire.CodeUnavailable, "the node is serving too many calls", "try again shortly, or use another node"}
	KindPoolFull     = ErrorKind{"poolFull", wire.CodeUnavailable, "the mempool is full", "resend the same bytes shortly, or send them to another node"}
	KindAccountQuota = ErrorKind{
		"accountQuota", wire.CodeUnavailable,
		"the sender has reached its quota of pending transactions",
		"resend the same bytes after some of the account's transactions are committed, or send them to another node",
	}
	KindMemberQuota = ErrorKind{
		"memberQuota", wire.CodeUnavailable,
		"the sender's member has reached its quota of pending transactions (accounts without a member share one quota)",
		"resend the same bytes shortly, or send them to another node",
	}
	KindCatchingUp = ErrorKind{
		"catchingUp", wire.CodeUnavailable,
		"the node is catching up with the network",
		"try again when ledger_status reports catchingUp false, or use another node",
	}
	KindHalted = ErrorKind{
		"halted", wire.CodeUnavailable,
		"the node has halted, because its release does not support the next block's protocol version; the message has details",
		"use another node; if all nodes have halted, contact their operators",
	}
	KindBodyTimeout  = ErrorKind{"requestTimeout", wire.CodeUnavailable, "the rest of the request did not arrive in time", "send the request again"}
	KindShuttingDown = ErrorKind{"shuttingDown", wire.CodeUnavailable, "the node is shutting down", "use another node, or try again after this node restarts"}
	KindCancelled    = ErrorKind{
		"cancelled", wire.CodeUnavailable,
		"the client disconnected or lost a permission before the response was ready",
		"send the request again",
	}
	KindInternal = ErrorKind{
		"internal", wire.CodeUnavailable,
		"internal error; the node's log has the cause",
		"try again, or use another node; if the error persists, contact the operator",
	}
)

var (
	KindNotProvable = ErrorKind{
		"notYetProvable", wire.CodeUnavailable,
		"the receipt exists, but its proof needs the header of the next block",
		"try again after the next block; an idle network produces one every heartbeat interval",
	}
	KindBlockPruned = ErrorKind{
		"blockPruned", wire.CodeNotFound,
		"this node has pruned the transaction's block or the block after it",
		"use a node that retains all blocks",
	}
)

// KindIndexing replaces KindCatchingUp if the node has the blocks, but has not indexed them.
var KindIndexing = ErrorKind{
	KindCatchingUp.Name, KindCatchingUp.Code,
	"the node is still indexing its blocks, so it cannot rule out an earlier payment",
	"try again later, or use another node",
}

// KindOperation replaces KindBound if the key's list of operations does not allow a transaction.
var KindOperation = ErrorKind{KindBound.Name, KindBound.Code, KindBound.Meaning, "ask the node's operator for a key that allows the operation"}

// KindUnavailableToBound replaces KindBound if naming another account cannot help.
var KindUnavailableToBound = ErrorKind{
	KindBound.Name, KindBound.Code,
	KindBound.Meaning,
	"ask the node's operator for the result, or for a key that is not bound to accounts",
}

// KindWithheld replaces a rejection that could reveal another account's state to a bound key. It has no ledger
// code, so that no client takes it as proof that the payment failed.
var KindWithheld = ErrorKind{"reasonWithheld", wire.CodeRejected,
	"the ledger rejects the transaction in its current state; the reason is withheld because it may concern another account",
	"check your own balances and holds, and ask the other parties to check theirs; sign under a new nonce only if ledger_getOutcome says failed"}

// KindPredecessor replaces a rejection on a successor network. Its code is the only one that makes clients of
// releases up to 0.2.0 report an unknown outcome, although retrying does not help.
var KindPredecessor = ErrorKind{"predecessor", wire.CodeUnavailable,
	"the network is a successor and cannot apply the transaction, which may have been paid on its predecessor; " +
		"the outcome is unknown, and resending does not change that",
	wire.PredecessorHint}

// KindNotRetained replaces KindPredecessor if the node also lacks some of the successor's own blocks. It has the same
// code, for the same reason.
var KindNotRetained = ErrorKind{"notRetained", wire.CodeUnavailable,
	"the network is a successor, and the transaction may have been paid in a block that this node does not retain, " +
		"or on the predecessor; the outcome is unknown",
	"do not pay again: first ask a node that retains all of the successor's blocks; see docs/PAYMENTS.md#successor-networks"}

// Error codes that Ethereum tools recognise.
const (
	CodeReverted      = 3      // data is the revert reason
	CodeSyncTimeout   = 4      // for eth_sendRawTransactionSync (EIP-7966); data is the hash
	CodeLimitExceeded = -32005 // EIP-1474
)

var (
	KindEthRate = ErrorKind{
		KindRate.Name, CodeLimitExceeded,
		"eth_*, net_*, web3_*: the rate limit was exceeded; Ethereum libraries retry on this code and its HTTP status, 429",
		KindRate.Hint,
	}
	KindEthBusy = ErrorKind{
		KindBusy.Name, CodeLimitExceeded,
		"eth_*, net_*, web3_*: too many large requests are in progress, so no call of this one was executed; the HTTP status is 429",
		KindBusy.Hint,
	}
	KindReverted = ErrorKind{
		"executionReverted", CodeReverted,
		"eth_call, eth_estimateGas: the transaction would be refused; the message gives the reason, " +
			"and data encodes it as the ABI's Error(string)",
		"fix the problem in the message; ledger_simulate returns the ledger's result code",
	}
	KindSyncTimeout = ErrorKind{
		"transactionTimeout", CodeSyncTimeout,
		"eth_sendRawTransactionSync: timed out waiting for the receipt; data is the transaction hash",
		"call eth_getTransactionReceipt; the transaction may still be committed",
	}
	KindAlreadyKnown = ErrorKind{
		"alreadyKnown", wire.CodeInvalidInput,
		"eth_sendRawTransaction: the same transaction is already pending; data.hash is its hash",
		"call eth_getTransactionReceipt",
	}
	KindNoSubscription = ErrorKind{"subscriptionNotFound", wire.CodeInvalidInput, "subscription not found", "a subscription ends when its WebSocket closes"}
	KindNoFilter       = ErrorKind{
		"filterNotFound", wire.CodeInvalidInput,
		"filter not found",
		"create a new filter; filters expire after five minutes without polling, and when the node restarts",
	}
	KindFilters = ErrorKind{
		"tooManyFilters", wire.CodeUnavailable,
		"the node has reached its filter limit",
		"uninstall unused filters, or use eth_subscribe",
	}
	KindManyLogs = ErrorKind{
		"tooManyLogs", wire.CodeInvalidInput,
		"eth_getLogs: the query covers too many logs or blocks; the message suggests a smaller range",
		"query the suggested range, then continue from its end",
	}
)

// ErrorKinds lists all kinds in the order used in the documentation.
var ErrorKinds = []ErrorKind{
	KindParse, KindRequest, KindBatchTooLarge, KindTooLarge, KindMethod, KindParams,
	KindReverted, KindSyncTimeout, KindAlreadyKnown, KindManyLogs, KindNoSubscription, KindNoFilter, KindFilters,
	KindBatchWaits, KindResponse, KindWebSocketOnly, KindNoKey, KindUnknownKey, KindScope, KindBound,
	KindUnknownHeight, KindNoSuchAsset, KindNotKept, KindBlockPruned,
	KindSubscriptions, KindLagging, KindTimeout, KindBusy, KindEthBusy, KindRate, KindEthRate, KindPoolFull,
	KindAccountQuota, KindMemberQuota, KindCatchingUp, KindHalted, KindNotProvable, KindBodyTimeout, KindShuttingDown, KindCancelled, KindInternal,
	KindWithheld, KindPredecessor, KindNotRetained,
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
