package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	neturl "net/url"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Names of the errors that the client generates. All other names come from the
// node.
const (
	NameUnreachable = "unreachable" // no node answered
	NameTimeout     = "timeout"     // the context, or the node's own limit, ended the wait
	NameNetwork     = "network"     // the nodes belong to different networks, or report an invalid network
	NameNotFound    = "notFound"    // the requested object is not on the ledger
	NameAnswer      = "answer"      // the node's response is not valid for the method
	NameSigner      = "signer"      // a signer failed, or signed something else
	NameAddress     = "address"     // a node's address is not a usable URL
	NamePruned      = "blockPruned" // every node has pruned the block; nodes use this name too
	NameRecord      = "record"      // PayOptions.Record failed

	NameTooManyDrafts = "tooManyDrafts" // Build has no nonce left to reserve
	NameStartRequired = "startRequired" // Follow needs a cursor for receipts

	NameIdempotencyKey      = "idempotencyKey"      // the key is invalid, or other options do not allow one
	NameIdempotencyConflict = "idempotencyConflict" // the key belongs to another payment or network
	NameIdempotencyStore    = "idempotencyStore"    // the store failed, or its record is corrupt
	NameIdempotencyPending  = "idempotencyPending"  // the key has a pending transaction other than the stored one
	NameIdempotencyHistory  = "idempotencyHistory"  // no node can search far enough back to show that the key has not paid

	NameHistoryChanged = wire.NameHistoryChanged // the block of a stored receipt or a cursor now has another hash
)

// NameNotPermitted names the error with which a node denies a call because the API key is bound to other
// accounts. The error says nothing about the account or payment that the call concerned.
const NameNotPermitted = "notPermitted"

// IsNotPermitted reports whether err is an *Error with the name NameNotPermitted.
func IsNotPermitted(err error) bool {
	e, is := errors.AsType[*Error](err)
	return is && e != nil && e.Name == NameNotPermitted
}

// nameUnknown is the name given to a JSON-RPC error without a name, such as a
// gateway's.
const nameUnknown = "error"

const (
	codeMethodNotFound = -32601
	codeInvalidParams  = -32602
)

// IsMethodNotFound reports whether err may mean that the node's release, or a gateway, lacks the method. Gateways
// report that with all kinds of HTTP statuses and codes, so any answer that is not a node's counts. It therefore never
// proves that the requested record does not exist.
func IsMethodNotFound(err error) bool {
	e, is := errors.AsType[*Error](err)
	return is && e != nil && (e.Code == codeMethodNotFound || e.Name == NameAnswer || e.Name == nameUnknown)
}

const (
	oneNetworkHint  = "use only nodes of the same network"
	endpointHint    = "check that the URL is the node's JSON-RPC endpoint"
	unreachableHint = "check that the node is running and that the URL is correct"
	urlFormHint     = "use a URL such as http://127.0.0.1:8545 or ws://127.0.0.1:8545"
)

// nameHalted names the error from a node that executes no more blocks until its operator intervenes. Another
// node may still be running, but if all are halted, waiting does not help.
const nameHalted = "halted"

// Error describes why a call failed.
type Error struct {
	// Code is the JSON-RPC code, one of wire.Code…, or 0 if no node answered.
	Code int
	// Name is a stable identifier for programs: the node's name for the error,
	// the name of a ledger result code, or one of the Name… constants.
	Name    string
	Message string // what was wrong
	Hint    string // what to do next; may be empty
	// LedgerCode is the ledger's result code if Code is wire.CodeRejected.
	LedgerCode ledger.Code
	// Hash identifies the transaction that the error is about. For nonceSpent and duplicateNonce, Hash and BodyHash
	// identify the transaction that already uses the nonce.
	Hash, BodyHash *crypto.Hash
	// Submitted is the hash of the submitted bytes, if any.
	Submitted *crypto.Hash
	// Outcome is set by the calls that pay or submit. wire.OutcomeFailed means that
	// the payment was not made and never will be; only then is it safe to sign the
	// payment under a new nonce. Otherwise Outcome is wire.OutcomeUnknown, or empty for NameIdempotencyConflict
	// and NameHistoryChanged.
	Outcome string
	// Pending reports that the outcome is unknown and that a node may hold the transaction, or
	// that a predecessor network may have applied it. If Pending is false, the
	// payment may still succeed, because an earlier call may have sent the same body: use Outcome to decide whether
	// to sign again.
	Pending bool
	// Leg is the index, from 0, of the leg that was rejected, and Address is the
	// account, asset or hold that caused the rejection. Each is nil if unknown.
	Leg     *int
	Address *crypto.Address
	// RetryAfter is how long to wait before calling the node again, or 0 if the
	// node did not specify it.
	RetryAfter time.Duration
	// Missing is set for NameNotFound. It is the kind of the object, such as "account", "asset" or "hold".
	Missing string
	// EarliestHeight is set for the error notKept. It is the earliest block that the answering node retains, or 0 if unknown.
	EarliestHeight uint64
	// OnlyPredecessor is set for the error notKept if the node has every block of a successor network, so that only the
	// predecessor's records can have more.
	OnlyPredecessor bool
	// Node is the URL of the node that returned the error or failed to respond.
	Node string

	raw    string // see Raw; a string keeps Error comparable
	cause  error
	unsent bool // the request did not reach the node
}

// Error returns the message, followed by the hint.
func (e *Error) Error() string {
	text := e.Message
	if e.Submitted != nil && (e.Pending || e.Outcome == wire.OutcomeUnknown) && e.Name != NamePredecessor {
		text += fmt.Sprintf("; outcome unknown: transaction %s may still be committed, if it is not already", e.Submitted)
	}
	if e.Hint != "" {
		text += ": " + e.Hint
	}
	return text
}

// Raw returns the signed bytes to pass to ResumePayment if Pay ended with an unknown
// outcome. For other errors the result is empty.
func (e *Error) Raw() []byte { return []byte(e.raw) }

// Unwrap returns the underlying cause, such as a context's error, or nil.
func (e *Error) Unwrap() error { return e.cause }

// Temporary reports whether the same call may succeed later or on another node:
// no node answered, or a node reported that it is temporarily unavailable.
func (e *Error) Temporary() bool {
	return e.Code == wire.CodeUnavailable && e.Name != NamePredecessor || e.Name == NameUnreachable
}

// waitingMayHelp reports whether the failure is temporary, and can end without the node's operator.
func (e *Error) waitingMayHelp() bool {
	return e.Temporary() && e.Name != nameHalted
}

// The final method reports whether asking another node is pointless: a node understood the call and rejected it,
// or the context ended.
func (e *Error) final() bool {
	return !e.retryable() && !e.accessDenied() && e.Name != NameNetwork && e.Name != nameHalted
}

// retryable reports whether the call may succeed if it is repeated on the same node.
func (e *Error) retryable() bool {
	return e.waitingMayHelp() || e.Name == NameAnswer || e.Name == nameUnknown
}

// accessDenied reports whether the node rejected the client's API key, or denied this call to it. Another node may
// have been given another key.
func (e *Error) accessDenied() bool {
	return e.Name == "keyMissing" || e.Name == "keyUnknown" || e.Name == "scopeMissing" || e.Name == NameNotPermitted
}

// overloaded reports whether the node declined to validate a transaction.
func (e *Error) overloaded() bool {
	switch e.Name {
	case "busy", "poolFull", "accountQuota", "memberQuota", "catchingUp", nameHalted, "rateLimited":
		return true
	}
	return false
}

// invalidAsSigned reports whether a transaction was rejected for its bytes alone, or for its
// signatures, including co-signatures without validUntil. Other rejections depend on balances, nonces or
// time, on which nodes routinely differ.
func (e *Error) invalidAsSigned() bool {
	code := e.LedgerCode
	invalidBytes := ledger.Applied < code && code < ledger.CodeUnknownSender
	invalidSignatures := ledger.CodeTooManySignatures <= code && code <= ledger.CodeLifetimeRequired
	return invalidBytes || invalidSignatures
}

// Rejected returns the error that a node would return for a transaction with
// the given result code. code must not be ledger.Applied.
func Rejected(code ledger.Code) *Error {
	info := code.Info()
	return &Error{Code: wire.CodeRejected, Name: info.Name, Message: info.Meaning, LedgerCode: code}
}

// asError converts an error from go-ethereum's client to an Error.
func asError(ctx context.Context, url string, err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if cause := ctx.Err(); cause != nil {
		return &Error{Name: NameTimeout, Message: fmt.Sprintf("node %s: timed out waiting for a response", url), Node: url, cause: cause}
	}
	if called, ok := errors.AsType[rpc.Error](err); ok {
		return fromNode(url, called)
	}
	if redirect, ok := errors.AsType[*redirectError](err); ok {
		return redirect.at(url)
	}
	if redirect := handshakeRedirect(err); redirect != nil {
		return redirect.at(url)
	}
	var status rpc.HTTPError
	if errors.As(err, &status) && status.StatusCode < 500 && status.StatusCode != 429 {
		return &Error{Name: NameAnswer, Message: fmt.Sprintf("node %s: HTTP status %s", url, status.Status), Node: url, Hint: statusHint(status.Body), cause: err}
	}
	if bytes.HasPrefix(bytes.TrimSpace(status.Body), []byte("<")) { // omit a gateway's HTML page
		return &Error{Name: NameUnreachable, Message: fmt.Sprintf("node %s: HTTP status %s", url, status.Status), Node: url, Hint: unreachableHint, cause: err}
	}
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	if errors.As(err, &syntax) || errors.As(err, &kind) {
		return badAnswer(url, err)
	}
	return &Error{Name: NameUnreachable, Message: fmt.Sprintf("node %s: %s", url, reason(err)), Node: url, Hint: unreachableHint,
		cause: err, unsent: isDialError(err)}
}

// statusHint returns the hint for a response that is not from the API. It recognises what Go's server and nginx answer
// to plain HTTP on a TLS port.
func statusHint(body []byte) string {
	if bytes.Contains(body, []byte("HTTP request to an HTTPS server")) || bytes.Contains(body, []byte("sent to HTTPS port")) {
		return "the port expects TLS: start the URL with https:// or wss://"
	}
	return endpointHint
}

func isDialError(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "dial"
}

// reason returns the text of err without the URL, which the caller already
// reports.
func reason(err error) string {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number.Error()
	}
	if e, ok := errors.AsType[*neturl.Error](err); ok {
		return e.Err.Error()
	}
	return err.Error()
}

func badAnswer(url string, err error) *Error {
	return &Error{Name: NameAnswer, Message: fmt.Sprintf("node %s: invalid response: %v", url, err), Node: url,
		Hint: "check that the URL belongs to a Tallystick node with a compatible version", cause: err}
}

// fromNode converts a JSON-RPC error returned by a node.
func fromNode(url string, called rpc.Error) *Error {
	e := &Error{Code: called.ErrorCode(), Name: nameUnknown, Message: called.Error(), Node: url}
	with, ok := called.(rpc.DataError)
	if !ok || with.ErrorData() == nil {
		return e
	}
	text, err := json.Marshal(with.ErrorData())
	var data wire.ErrorData
	if err != nil || json.Unmarshal(text, &data) != nil {
		return e
	}
	e.Name = cmp.Or(data.Name, nameUnknown)
	e.RetryAfter = time.Duration(min(data.RetryAfterMs, 1<<31)) * time.Millisecond
	e.Hint = data.Hint
	e.EarliestHeight = earliestHeight(data, e.Message)
	e.OnlyPredecessor = data.OnlyPredecessor
	e.LedgerCode = ledger.Code(data.Code)
	e.Hash = data.Hash
	e.BodyHash = data.BodyHash
	e.Leg, e.Address = data.Leg, data.Address
	return e
}

// earliestHeight returns Error.EarliestHeight. A node of 0.9.0 has that height only in its message. Its status is no
// substitute, because a load balancer can send the next call to a node with more history.
func earliestHeight(data wire.ErrorData, message string) (height uint64) {
	if data.Name != "notKept" || data.EarliestHeight != 0 {
		return data.EarliestHeight
	}
	if _, err := fmt.Sscanf(message, "this node retains only the blocks from height %d onwards", &height); err != nil {
		return 0
	}
	return height
}
