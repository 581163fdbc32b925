// Package jsonrpc serves JSON-RPC 2.0, both single calls and batches, over HTTP
// POST and WebSocket on the same address. The caller supplies a table of
// methods with their handlers. The package is independent of the ledger, except that it defines the ledger's
// error names to keep all errors in one table.
//
// # How a message is answered
//
//  1. The transport (http.go, websocket.go) reads a whole message within its
//     size limit, its deadline and the sender's share of memory (received.go).
//  2. Access control (access.go) identifies the sender by key and address, and
//     finds its permissions. A request that lacks a required key ends here.
//  3. The envelope is validated (message.go): UTF-8, syntax, batch length, version,
//     id, method, the caller's rate limit and scopes, and number of parameters. An
//     invalid call records its error and keeps its position in the batch.
//  4. The calls of the message run in order, and their responses are written
//     (call.go). A WebSocket processes many messages concurrently.
//  5. Each call waits for a concurrency slot (slots.go). Its handler then parses the parameters
//     (request.go) and returns a result. Panics are recovered, errors are converted
//     to Error, and metrics are recorded. On a WebSocket, a handler can instead suspend
//     its call until the result exists (suspend.go). A result of unlimited size is
//     encoded while it is sent (stream.go). A read that finds no memory for its work
//     waits, and then starts again (memory.go).
//
// A call may start a subscription (subscription.go), whose notifications follow
// the call's response on the same WebSocket.
//
// # Bound keys and revocation
//
// Each method declares what a key that is bound to accounts gets (bound.go), and
// an undeclared method is denied to such a key. If a key is revoked, expires or
// changes its accounts, its calls and WebSockets deliver nothing more (grant.go).
//
// # Errors
//
// Every error has a code, a message that says what was wrong and what to do,
// and data (wire.ErrorData) with a stable name. docs/reference/json-rpc.md lists them. Only
// wire.CodeUnavailable means that resending the same request may succeed. Codes
// and HTTP statuses that client libraries retry automatically are never used
// for permanent errors.
package jsonrpc
