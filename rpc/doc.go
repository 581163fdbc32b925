// Package rpc is a node's JSON-RPC server, for wallets and back-office systems.
// It assembles these subpackages:
//
//	jsonrpc    the protocol over HTTP and WebSocket: messages, access, limits, errors, subscriptions
//	native     the ledger_* methods
//	eth        the eth_*, net_* and web3_* methods, for Ethereum's tools
//	openrpc    the generator of openrpc.json, the embedded document that describes every method
//	feed       the ledger as one stream, for subscriptions and webhooks
//	wire       the JSON types of the native methods, shared with clients
//	apikey     API keys and their file
//	ratelimit  client addresses and rate limits
//
// docs/internals/extending.md lists the steps for adding a method.
//
// The package never reads the chain or the state itself: the node supplies a
// Backend.
package rpc
