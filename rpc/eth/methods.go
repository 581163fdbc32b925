package eth

import (
	"context"
	"fmt"
	"runtime"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	formAddress     = jsonrpc.NewForm("an address: 0x and 40 hex digits", jsonrpc.SchemaOf[crypto.Address]())
	formBlock       = jsonrpc.NewForm(`"latest", "pending", "safe", "finalized", "earliest", a number in hex without leading zeros, a block hash, or an object with blockNumber or blockHash`, jsonrpc.SchemaNamed("EthBlockID"))
	formBlockNumber = jsonrpc.NewForm(`"latest", "pending", "safe", "finalized", "earliest", or a number in hex without leading zeros`, jsonrpc.SchemaNamed("EthBlockNumber"))
	formQuantity    = jsonrpc.NewForm("a number in hex without leading zeros", jsonrpc.SchemaNamed("Quantity"))
	formFlag        = jsonrpc.NewForm("true or false", jsonrpc.SchemaNamed("Flag"))
	formCall        = jsonrpc.NewForm("a transaction {from, to, value, data}", jsonrpc.SchemaNamed("EthCall"))
	formOverrides   = jsonrpc.NewForm("null or {}, if present", jsonrpc.SchemaNamed("EthOverrides"))
	formFilter      = jsonrpc.NewForm("a filter {fromBlock, toBlock, address, topics} or {blockHash, address, topics}", jsonrpc.SchemaNamed("EthFilter"))
	formPercentiles = jsonrpc.NewForm("a list of at most 100 numbers from 0 to 100, ascending", jsonrpc.SchemaNamed("Percentiles"))
	formSlot        = jsonrpc.NewForm("0x and at most 64 hex digits", jsonrpc.SchemaNamed("Slot"))
	formTimeout     = jsonrpc.NewForm("milliseconds, as a number or in hex", jsonrpc.SchemaNamed("EthTimeout"))
	formData        = jsonrpc.NewForm("bytes: 0x and an even number of hex digits", jsonrpc.SchemaNamed("Bytes"))
	formKind        = jsonrpc.NewForm(`"newHeads", "logs" or "newPendingTransactions"`, jsonrpc.SchemaNamed("EthSubscriptionKind"))
	formChoice      = jsonrpc.NewForm("a filter {address, topics, fromBlock} for logs; true or false for newPendingTransactions", jsonrpc.SchemaNamed("EthSubscriptionChoice"))
	formID          = jsonrpc.NewForm("a subscription or filter ID", jsonrpc.SchemaNamed("EthID"))
)

var (
	paramAddress     = jsonrpc.Required("address", formAddress, "The account.")
	paramBlock       = jsonrpc.Optional("block", formBlock, "The block whose resulting state is read. Defaults to the latest.")
	paramBlockNumber = jsonrpc.Required("block", formBlockNumber, "The block's height, or a tag.")
	paramBlockHash   = jsonrpc.Required("hash", native.FormHash, "The block's hash.")
	paramFull        = jsonrpc.Optional("full", formFlag, "true for full transactions; otherwise only their hashes.")
	paramIndex       = jsonrpc.Required("index", formQuantity, "The index in the block, from 0x0.")
	paramsCall       = []jsonrpc.Param{
		jsonrpc.Required("call", formCall, "The transaction to simulate. Gas and fees are ignored."),
		paramBlock,
		jsonrpc.Optional("state", formOverrides, "State overrides are not supported; must be empty."),
		jsonrpc.Optional("header", formOverrides, "Block overrides are not supported; must be empty."),
	}
)

var (
	resultQuantity    = jsonrpc.Returns("quantity", jsonrpc.SchemaNamed("Quantity"))
	resultCount       = jsonrpc.ReturnsOrNull("count", "there is no such block", jsonrpc.SchemaNamed("Quantity"))
	resultBlock       = jsonrpc.ReturnsOrNull("block", "there is no such block", jsonrpc.SchemaOf[RPCBlock]())
	resultTransaction = jsonrpc.ReturnsOrNull("transaction", "there is no such transaction", jsonrpc.SchemaOf[Transaction]())
	resultUncle       = jsonrpc.ReturnsOrNull("uncle", "the uncle does not exist, which is always the case", jsonrpc.SchemaOf[RPCBlock]())
	resultHash        = jsonrpc.Returns("hash", jsonrpc.SchemaOf[crypto.Hash]())
	resultID          = jsonrpc.Returns("id", jsonrpc.SchemaNamed("EthID"))
	resultEnded       = jsonrpc.Returns("ended", jsonrpc.SchemaNamed("Flag"))
)

// noSuchHeight lists the error codes of methods that read the state at a
// height.
var noSuchHeight = []int{wire.CodeNotFound}

// Methods returns the methods in documentation order. docs/ETHEREUM.md says
// which are exact, adapted or unsupported.
func (a *API) Methods() []*jsonrpc.Method {
	return []*jsonrpc.Method{
		{Name: "eth_chainId", Handle: a.chainId, Summary: "The chain ID (EIP-155).", Result: resultQuantity, Bound: jsonrpc.Allow},
		{Name: "eth_accounts", Handle: constant([]crypto.Address{}), Summary: "Always empty: a node does not store users' keys.", Result: jsonrpc.Returns("accounts", jsonrpc.SchemaNamed("NoAccounts")), Bound: jsonrpc.Allow},
		{Name: "eth_syncing", Handle: a.syncing, Summary: "Whether the node is catching up with the network, and its progress.", Result: jsonrpc.Returns("syncing", jsonrpc.SchemaNamed("Syncing")), Bound: jsonrpc.Allow},
		{Name: "eth_blockNumber", Handle: a.blockNumber, Summary: "The latest block height.", Result: resultQuantity, Bound: jsonrpc.Allow},
		{
			Name: "eth_getBalance", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getBalance), Summary: "An account's balance of the settlement asset, available plus held, scaled to 18 decimals.",
			Params: []jsonrpc.Param{paramAddress, paramBlock}, Result: resultQuantity, Errors: noSuchHeight,
			Bound: jsonrpc.Check(jsonrpc.Answer2(takeOwnAddress, takeBlockID, a.getBalance)),
		}, {
			Name: "eth_getTransactionCount", Handle: jsonrpc.With2(takeAddress, takeBlockID, a.getTransactionCount), Summary: "The next nonce to use.",
			Description: "The result is the account's highest spent nonce plus one, because nonces may be spent in any order. With \"pending\", it also skips nonces used by this node's pending transactions.",
			Params:      []jsonrpc.Param{paramAddress, paramBlock}, Result: resultQuantity, Errors: noSuchHeight,
			Bound: jsonrpc.Check(jsonrpc.With2(takeOwnAddress, takeBlockID, a.getTransactionCount)),
		}, {
			Name: "eth_getCode", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getCode), Summary: "The code at an address. An asset has a few bytes of code that always revert; any other address returns 0x.",
			Params: []jsonrpc.Param{paramAddress, paramBlock}, Result: jsonrpc.Returns("code", jsonrpc.SchemaNamed("Bytes")), Errors: noSuchHeight,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getStorageAt", Handle: jsonrpc.Answer3(takeAddress, takeSlot, takeBlockID, a.getStorageAt), Summary: "Always a word of zeros.",
			Params: []jsonrpc.Param{paramAddress, jsonrpc.Required("slot", formSlot, "The storage slot."), paramBlock}, Result: jsonrpc.Returns("word", jsonrpc.SchemaOf[crypto.Hash]()), Errors: noSuchHeight,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_call", NoErrorData: true, Handle: jsonrpc.Answer2(a.takeCall, takeCallBlock, a.call), Summary: "Call an asset's functions, or simulate a transaction.",
			Description: "An asset has the ERC-20 functions and supportsInterface. A transaction that would be refused reverts with code 3 and the reason.",
			Params:      paramsCall, Result: jsonrpc.Returns("answer", jsonrpc.SchemaNamed("Bytes")), Errors: []int{wire.CodeNotFound, jsonrpc.CodeReverted},
			Bound: jsonrpc.Check(jsonrpc.Answer2(a.takeOwnCall, takeCallBlock, a.call)),
		}, {
			Name: "eth_estimateGas", NoErrorData: true, Handle: jsonrpc.Answer2(a.takeCall, takeCallBlock, a.estimateGas), Summary: "A fixed gas estimate, if the transaction would be applied.",
			Description: "Returns 0x5208 (21,000) for a transaction without data, and 0xfde8 (65,000) otherwise. Gas is free.",
			Params:      paramsCall, Result: resultQuantity, Errors: []int{wire.CodeNotFound, jsonrpc.CodeReverted},
			Bound: jsonrpc.Check(jsonrpc.Answer2(a.takeOwnCall, takeCallBlock, a.estimateGas)),
		},
		{Name: "eth_gasPrice", Handle: constant(hexutil.Uint64(0)), Summary: "Always 0x0.", Result: resultQuantity, Bound: jsonrpc.Allow},
		{Name: "eth_maxPriorityFeePerGas", Handle: constant(hexutil.Uint64(0)), Summary: "Always 0x0.", Result: resultQuantity, Bound: jsonrpc.Allow},
		{
			Name: "eth_feeHistory", Handle: jsonrpc.Answer3(takeQuantity, takeNumberedBlock, takePercentiles, a.feeHistory), Summary: "The fees of recent blocks, which are always zero.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("count", formQuantity, "The number of blocks, at most 1024. A decimal number is also accepted."),
				jsonrpc.Required("newest", formBlockNumber, "The last block of the range."),
				jsonrpc.Optional("percentiles", formPercentiles, "The reward percentiles to return."),
			},
			Result: jsonrpc.Returns("history", jsonrpc.SchemaOf[FeeHistory]()), Errors: noSuchHeight, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getBlockByNumber", Handle: jsonrpc.Answer2(takeNumberedBlock, takeFlag, a.getBlock), Summary: "A block by height or tag.",
			Params: []jsonrpc.Param{paramBlockNumber, paramFull}, Result: resultBlock,
			Bound: jsonrpc.Filter(jsonrpc.With2(takeNumberedBlock, takeFlag, a.getOwnBlock)),
		}, {
			Name: "eth_getBlockByHash", Handle: jsonrpc.Answer2(takeHashedBlock, takeFlag, a.getBlock), Summary: "A block by hash.",
			Params: []jsonrpc.Param{paramBlockHash, paramFull}, Result: resultBlock,
			Bound: jsonrpc.Filter(jsonrpc.With2(takeHashedBlock, takeFlag, a.getOwnBlock)),
		}, {
			Name: "eth_getBlockTransactionCountByNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countTransactions), Summary: "The number of transactions in a block.",
			Params: []jsonrpc.Param{paramBlockNumber}, Result: resultCount, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getBlockTransactionCountByHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countTransactions), Summary: "The number of transactions in a block.",
			Params: []jsonrpc.Param{paramBlockHash}, Result: resultCount, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getUncleCountByBlockNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countUncles), Summary: "Always 0x0.",
			Params: []jsonrpc.Param{paramBlockNumber}, Result: resultCount, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleCountByBlockHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countUncles), Summary: "Always 0x0.",
			Params: []jsonrpc.Param{paramBlockHash}, Result: resultCount, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleByBlockNumberAndIndex", Handle: jsonrpc.Answer2(takeNumberedBlock, takeQuantity, noUncle), Summary: "Always null.",
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Result: resultUncle, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleByBlockHashAndIndex", Handle: jsonrpc.Answer2(takeHashedBlock, takeQuantity, noUncle), Summary: "Always null.",
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Result: resultUncle, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getTransactionByHash", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionByHash), Summary: "A transaction, committed or pending.",
			Params: []jsonrpc.Param{native.ParamHash}, Result: resultTransaction,
			Bound: jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.getOwnTransaction)),
		}, {
			Name: "eth_getTransactionByBlockNumberAndIndex", Handle: jsonrpc.Answer2(takeNumberedBlock, takeQuantity, a.transactionAt), Summary: "A transaction by block and index.",
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Result: resultTransaction, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getTransactionByBlockHashAndIndex", Handle: jsonrpc.Answer2(takeHashedBlock, takeQuantity, a.transactionAt), Summary: "A transaction by block and index.",
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Result: resultTransaction, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getTransactionReceipt", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionReceipt), Summary: "The receipt of a transaction.",
			Description: "If the transaction is pending on this node, the call returns the receipt or null after 250 ms. Without this delay, libraries that poll once per block could wait for an extra block, or reuse a cached nonce.",
			Params:      []jsonrpc.Param{native.ParamHash}, Result: jsonrpc.ReturnsOrNull("receipt", "no committed transaction has this hash", jsonrpc.SchemaOf[Receipt]()),
			Bound: jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.getOwnReceipt)),
		}, {
			Name: "eth_getBlockReceipts", Handle: jsonrpc.Answer1(takeBlockID, a.getBlockReceipts), Summary: "The receipts of a block.",
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock, "The block.")}, Result: jsonrpc.ReturnsOrNull("receipts", "there is no such block", jsonrpc.SchemaOf[[]Receipt]()), Heavy: true,
			Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getLogs", Handle: jsonrpc.With1(takeFilter, a.getLogs), Summary: "Asset movements and allowances as ERC-20 Transfer and Approval logs.",
			Description: "Returns at most 10,000 logs.",
			Params:      []jsonrpc.Param{jsonrpc.Required("filter", formFilter, "The blocks, addresses and topics to match.")}, Result: jsonrpc.Returns("logs", jsonrpc.SchemaOf[[]Log]()), Errors: noSuchHeight, Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(takeFilter, a.getOwnLogs)),
		}, {
			Name: "eth_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.sendRawTransaction), Summary: "Submit a signed transaction in an Ethereum or native envelope.",
			Description: "Errors use go-ethereum's wording.",
			Params:      []jsonrpc.Param{native.ParamRaw}, Result: resultHash, Scope: apikey.Submit,
			Bound: jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Bytes, a.sendOwnTransaction)),
		}, {
			Name: "eth_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync), Summary: "Submit a signed transaction and wait for its receipt (EIP-7966).",
			Description: "Resubmitting the same bytes waits for the original transaction. At most 4 calls in a batch may wait.",
			Params:      []jsonrpc.Param{native.ParamRaw, jsonrpc.Optional("timeoutMs", formTimeout, "How long to wait; 10000 if omitted or 0. It is capped at the node's maximum wait.")},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[Receipt]()), Errors: []int{jsonrpc.CodeSyncTimeout}, Waits: true, Scope: apikey.Submit,
			Bound: jsonrpc.Check(jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendOwnTransactionSync)),
		},
		{Name: "net_version", Handle: a.version, Summary: "The chain ID in decimal.", Result: jsonrpc.Returns("version", jsonrpc.SchemaNamed("DecimalUint64")), Bound: jsonrpc.Allow},
		{Name: "net_listening", Handle: constant(true), Summary: "Always true.", Result: jsonrpc.Returns("listening", jsonrpc.SchemaNamed("Flag")), Bound: jsonrpc.Allow},
		{Name: "net_peerCount", Handle: a.peerCount, Summary: "The number of connected peers.", Result: resultQuantity, Bound: jsonrpc.Deny},
		{Name: "web3_clientVersion", Handle: constant(fmt.Sprintf("Tallystick/%s/%s-%s/%s", a.program, runtime.GOOS, runtime.GOARCH, runtime.Version())), Summary: "The client name and version.", Result: jsonrpc.Returns("version", jsonrpc.SchemaNamed("Text")), Bound: jsonrpc.Allow},
		{
			Name: "web3_sha3", Handle: jsonrpc.Answer1((*jsonrpc.Request).Bytes, keccak), Summary: "Keccak-256 of bytes.",
			Params: []jsonrpc.Param{jsonrpc.Required("data", formData, "The bytes.")}, Result: resultHash, Bound: jsonrpc.Allow,
		},

		// Subscriptions and filters.
		{
			Name: "eth_subscribe", Handle: jsonrpc.With1(takeKind, a.subscribe), Summary: "Follow new blocks, logs or transactions over this WebSocket.",
			Description: "Returns the subscription ID, then sends eth_subscription notifications. Logs are sent only for new blocks in the range fromBlock to toBlock. Past logs are never sent, because some clients pass fromBlock 0x0 without wanting them. A client that falls far behind is disconnected with status 1013; only ledger_subscribe can resume without a gap.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("kind", formKind, "The type of subscription."),
				jsonrpc.Optional("choice", formChoice, "For logs, a filter. For newPendingTransactions, true to send full transactions instead of hashes."),
			},
			Result: resultID, WebSocketOnly: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(takeKind, a.subscribeOwn)),
		}, {
			Name: "eth_unsubscribe", Handle: jsonrpc.With1(native.TakeID, a.unsubscribe), Summary: "Cancel a subscription on this WebSocket.",
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID, "The subscription's id.")}, Result: resultEnded, WebSocketOnly: true,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_newFilter", Handle: jsonrpc.With1(takeLiveFilter, a.newFilter), Summary: "Watch logs by polling.",
			Description: "eth_getFilterChanges returns new logs. A filter expires if it is not polled for five minutes.",
			Params:      []jsonrpc.Param{jsonrpc.Required("filter", formFilter, "The log filter. blockHash is not accepted.")}, Result: resultID,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_newBlockFilter", Handle: a.newBlockFilter, Summary: "Watch new blocks' hashes by polling.", Result: resultID,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_newPendingTransactionFilter", Handle: jsonrpc.With1(takeFlag, a.newPendingTransactionFilter), Summary: "Watch this node's new pending transactions by polling.",
			Params: []jsonrpc.Param{jsonrpc.Optional("full", formFlag, "true for full transactions.")}, Result: resultID,
			Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getFilterChanges", Handle: jsonrpc.With1(a.takePolledFilter, a.getFilterChanges), Summary: "The changes since the last call, or since the filter was created.",
			Description: "One call covers at most 1000 blocks or transactions, and about 10,000 logs. The next call continues from there.",
			Params:      []jsonrpc.Param{jsonrpc.Required("id", formID, "The filter's id.")}, Result: jsonrpc.Returns("changes", jsonrpc.SchemaNamed("EthChanges")), Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(a.takePolledFilter, a.getOwnFilterChanges)),
		}, {
			Name: "eth_getFilterLogs", Handle: jsonrpc.With1(a.takeLogFilter, a.getLogs), Summary: "All logs that match a filter, as eth_getLogs would return them.",
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID, "The ID of a log filter.")}, Result: jsonrpc.Returns("logs", jsonrpc.SchemaOf[[]Log]()),
			Errors: []int{wire.CodeNotFound}, Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(a.takeLogFilter, a.getOwnLogs)),
		}, {
			Name: "eth_uninstallFilter", Handle: jsonrpc.With1(native.TakeID, a.uninstallFilter), Summary: "Remove a filter.",
			Description: "Returns whether the filter existed.",
			Params:      []jsonrpc.Param{jsonrpc.Required("id", formID, "The filter's id.")}, Result: resultEnded, Bound: jsonrpc.Allow,
		},
	}
}

// constant returns a handler that always returns value.
func constant(value any) jsonrpc.Handler {
	return func(context.Context, *jsonrpc.Request) (any, error) { return value, nil }
}

func keccak(data wire.Bytes) (crypto.Hash, error) { return crypto.Keccak256(data), nil }
