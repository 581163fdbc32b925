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
	formOverrides   = jsonrpc.NewForm("nothing, null or {}", jsonrpc.SchemaNamed("EthOverrides"))
	formFilter      = jsonrpc.NewForm("a filter {fromBlock, toBlock, address, topics} or {blockHash, address, topics}", jsonrpc.SchemaNamed("EthFilter"))
	formPercentiles = jsonrpc.NewForm("a list of at most 100 numbers from 0 to 100, ascending", jsonrpc.SchemaNamed("Percentiles"))
	formSlot        = jsonrpc.NewForm("0x and at most 64 hex digits", jsonrpc.SchemaNamed("Slot"))
	formTimeout     = jsonrpc.NewForm("milliseconds, as a number or in hex", jsonrpc.SchemaNamed("EthTimeout"))
	formData        = jsonrpc.NewForm("bytes: 0x and an even number of hex digits", jsonrpc.SchemaNamed("Bytes"))
	formKind        = jsonrpc.NewForm(`"newHeads", "logs" or "newPendingTransactions"`, jsonrpc.SchemaNamed("EthSubscriptionKind"))
	formChoice      = jsonrpc.NewForm("for logs a filter {address, topics, fromBlock}; for newPendingTransactions true or false", jsonrpc.SchemaNamed("EthSubscriptionChoice"))
	formID          = jsonrpc.NewForm("an id, as it was returned", jsonrpc.SchemaNamed("EthID"))
)

var (
	paramAddress     = jsonrpc.Required("address", formAddress, "The account.")
	paramBlock       = jsonrpc.Optional("block", formBlock, "The state after this block; the newest where it is left out.")
	paramBlockNumber = jsonrpc.Required("block", formBlockNumber, "The block's height, or a tag.")
	paramBlockHash   = jsonrpc.Required("hash", native.FormHash, "The block's hash.")
	paramFull        = jsonrpc.Optional("full", formFlag, "true for whole transactions; else their hashes.")
	paramIndex       = jsonrpc.Required("index", formQuantity, "The place in the block, from 0x0.")
	paramsCall       = []jsonrpc.Param{
		jsonrpc.Required("call", formCall, "What would be sent. Gas and fees mean nothing."),
		paramBlock,
		jsonrpc.Optional("state", formOverrides, "Changes of the state are not made: anything in it is refused."),
		jsonrpc.Optional("header", formOverrides, "Changes of the block are not made: anything in it is refused."),
	}
)

var (
	resultQuantity    = jsonrpc.Returns("quantity", jsonrpc.SchemaNamed("Quantity"))
	resultCount       = jsonrpc.ReturnsOrNull("count", "there is no such block", jsonrpc.SchemaNamed("Quantity"))
	resultBlock       = jsonrpc.ReturnsOrNull("block", "there is no such block", jsonrpc.SchemaOf[RPCBlock]())
	resultTransaction = jsonrpc.ReturnsOrNull("transaction", "there is no such transaction", jsonrpc.SchemaOf[Transaction]())
	resultUncle       = jsonrpc.ReturnsOrNull("uncle", "always: no block ever competes with another", jsonrpc.SchemaOf[RPCBlock]())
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
		{Name: "eth_chainId", Handle: a.chainId, Summary: "The number of the chain (EIP-155).", Result: resultQuantity},
		{Name: "eth_accounts", Handle: constant([]crypto.Address{}), Summary: "No accounts: a node keeps nobody's keys.", Result: jsonrpc.Returns("accounts", jsonrpc.SchemaNamed("NoAccounts"))},
		{Name: "eth_syncing", Handle: a.syncing, Summary: "Whether the node is catching up with the network, and how far it is.", Result: jsonrpc.Returns("syncing", jsonrpc.SchemaNamed("Syncing"))},
		{Name: "eth_blockNumber", Handle: a.blockNumber, Summary: "The newest height.", Result: resultQuantity},
		{
			Name: "eth_getBalance", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getBalance), Summary: "What an account has of the settlement asset, available and held together, scaled to 18 decimals.",
			Params: []jsonrpc.Param{paramAddress, paramBlock}, Result: resultQuantity, Errors: noSuchHeight,
		}, {
			Name: "eth_getTransactionCount", Handle: jsonrpc.With2(takeAddress, takeBlockID, a.getTransactionCount), Summary: "The nonce to take next.",
			Description: "One above the highest spent; nonces may be spent in any order. With \"pending\" the first from there on with which nothing waits on this node.",
			Params:      []jsonrpc.Param{paramAddress, paramBlock}, Result: resultQuantity, Errors: noSuchHeight,
		}, {
			Name: "eth_getCode", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getCode), Summary: "The code at an address: 0x, and for an asset a few bytes that only revert.",
			Params: []jsonrpc.Param{paramAddress, paramBlock}, Result: jsonrpc.Returns("code", jsonrpc.SchemaNamed("Bytes")), Errors: noSuchHeight,
		}, {
			Name: "eth_getStorageAt", Handle: jsonrpc.Answer3(takeAddress, takeSlot, takeBlockID, a.getStorageAt), Summary: "Always a word of zeros.",
			Params: []jsonrpc.Param{paramAddress, jsonrpc.Required("slot", formSlot, "The place of the word."), paramBlock}, Result: jsonrpc.Returns("word", jsonrpc.SchemaOf[crypto.Hash]()), Errors: noSuchHeight,
		}, {
			Name: "eth_call", NoErrorData: true, Handle: a.call, Summary: "Call an asset's functions, or try a movement.",
			Description: "An asset has those of ERC-20 and supportsInterface. What would be refused reverts with the reason, code 3.",
			Params:      paramsCall, Result: jsonrpc.Returns("answer", jsonrpc.SchemaNamed("Bytes")), Errors: []int{wire.CodeNotFound, jsonrpc.CodeReverted},
		}, {
			Name: "eth_estimateGas", NoErrorData: true, Handle: a.estimateGas, Summary: "A fixed figure, if the transaction would be applied.",
			Description: "0x5208 without data, else 0xfde8. Gas costs nothing.",
			Params:      paramsCall, Result: resultQuantity, Errors: []int{wire.CodeNotFound, jsonrpc.CodeReverted},
		},
		{Name: "eth_gasPrice", Handle: constant(hexutil.Uint64(0)), Summary: "Always 0x0.", Result: resultQuantity},
		{Name: "eth_maxPriorityFeePerGas", Handle: constant(hexutil.Uint64(0)), Summary: "Always 0x0.", Result: resultQuantity},
		{
			Name: "eth_feeHistory", Handle: jsonrpc.Answer3(takeQuantity, takeNumberedBlock, takePercentiles, a.feeHistory), Summary: "Fees of the last blocks, all of them zero.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("count", formQuantity, "How many blocks, at most 1024; a decimal number is taken too."),
				jsonrpc.Required("newest", formBlockNumber, "The last of them."),
				jsonrpc.Optional("percentiles", formPercentiles, "For which percentiles to tell rewards."),
			},
			Result: jsonrpc.Returns("history", jsonrpc.SchemaOf[FeeHistory]()), Errors: noSuchHeight,
		}, {
			Name: "eth_getBlockByNumber", Handle: jsonrpc.Answer2(takeNumberedBlock, takeFlag, a.getBlock), Summary: "A block by height or tag.",
			Params: []jsonrpc.Param{paramBlockNumber, paramFull}, Result: resultBlock,
		}, {
			Name: "eth_getBlockByHash", Handle: jsonrpc.Answer2(takeHashedBlock, takeFlag, a.getBlock), Summary: "A block by hash.",
			Params: []jsonrpc.Param{paramBlockHash, paramFull}, Result: resultBlock,
		}, {
			Name: "eth_getBlockTransactionCountByNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countTransactions), Summary: "How many transactions a block has.",
			Params: []jsonrpc.Param{paramBlockNumber}, Result: resultCount,
		}, {
			Name: "eth_getBlockTransactionCountByHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countTransactions), Summary: "How many transactions a block has.",
			Params: []jsonrpc.Param{paramBlockHash}, Result: resultCount,
		}, {
			Name: "eth_getUncleCountByBlockNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countUncles), Summary: "Always 0x0.",
			Params: []jsonrpc.Param{paramBlockNumber}, Result: resultCount,
		}, {
			Name: "eth_getUncleCountByBlockHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countUncles), Summary: "Always 0x0.",
			Params: []jsonrpc.Param{paramBlockHash}, Result: resultCount,
		}, {
			Name: "eth_getUncleByBlockNumberAndIndex", Handle: jsonrpc.Answer2(takeNumberedBlock, takeQuantity, noUncle), Summary: "Always null.",
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Result: resultUncle,
		}, {
			Name: "eth_getUncleByBlockHashAndIndex", Handle: jsonrpc.Answer2(takeHashedBlock, takeQuantity, noUncle), Summary: "Always null.",
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Result: resultUncle,
		}, {
			Name: "eth_getTransactionByHash", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionByHash), Summary: "A transaction, committed or pending.",
			Params: []jsonrpc.Param{native.ParamHash}, Result: resultTransaction,
		}, {
			Name: "eth_getTransactionByBlockNumberAndIndex", Handle: jsonrpc.Answer2(takeNumberedBlock, takeQuantity, a.transactionAt), Summary: "A transaction by its place.",
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Result: resultTransaction,
		}, {
			Name: "eth_getTransactionByBlockHashAndIndex", Handle: jsonrpc.Answer2(takeHashedBlock, takeQuantity, a.transactionAt), Summary: "A transaction by its place.",
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Result: resultTransaction,
		}, {
			Name: "eth_getTransactionReceipt", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionReceipt), Summary: "What became of a transaction.",
			Description: "Of a transaction that is pending on this node when it is asked the answer comes after 250 ms, with the receipt or null: libraries that look once, and again at the next block, need not wait for that, and have forgotten the nonce that they read before.",
			Params:      []jsonrpc.Param{native.ParamHash}, Result: jsonrpc.ReturnsOrNull("receipt", "no committed transaction has this hash", jsonrpc.SchemaOf[Receipt]()),
		}, {
			Name: "eth_getBlockReceipts", Handle: jsonrpc.Answer1(takeBlockID, a.getBlockReceipts), Summary: "The receipts of a block.",
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock, "The block.")}, Result: jsonrpc.ReturnsOrNull("receipts", "there is no such block", jsonrpc.SchemaOf[[]Receipt]()), Heavy: true,
		}, {
			Name: "eth_getLogs", Handle: jsonrpc.With1(takeFilter, a.getLogs), Summary: "Movements of assets as logs of ERC-20 tokens.",
			Description: "At most 10,000 at once.",
			Params:      []jsonrpc.Param{jsonrpc.Required("filter", formFilter, "Which logs.")}, Result: jsonrpc.Returns("logs", jsonrpc.SchemaOf[[]Log]()), Errors: noSuchHeight, Heavy: true,
		}, {
			Name: "eth_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.sendRawTransaction), Summary: "Submit a signed transaction, an Ethereum or a native envelope.",
			Description: "Refusals are worded as go-ethereum words them.",
			Params:      []jsonrpc.Param{native.ParamRaw}, Result: resultHash, Scope: apikey.Submit,
		}, {
			Name: "eth_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync), Summary: "Submit a signed transaction and wait for its receipt (EIP-7966).",
			Description: "The same bytes again are waited for. At most 4 calls of a batch may wait.",
			Params:      []jsonrpc.Param{native.ParamRaw, jsonrpc.Optional("timeoutMs", formTimeout, "How long to wait; 10000 where it is left out or 0. More than the node's longest wait means that.")},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[Receipt]()), Errors: []int{jsonrpc.CodeSyncTimeout}, Waits: true, Scope: apikey.Submit,
		},
		{Name: "net_version", Handle: a.version, Summary: "The number of the chain, decimal.", Result: jsonrpc.Returns("version", jsonrpc.SchemaNamed("DecimalUint64"))},
		{Name: "net_listening", Handle: constant(true), Summary: "Always true.", Result: jsonrpc.Returns("listening", jsonrpc.SchemaNamed("Flag"))},
		{Name: "net_peerCount", Handle: a.peerCount, Summary: "How many nodes this one is connected with.", Result: resultQuantity},
		{Name: "web3_clientVersion", Handle: constant(fmt.Sprintf("Tallystick/%s/%s-%s/%s", a.program, runtime.GOOS, runtime.GOARCH, runtime.Version())), Summary: "The program and its version.", Result: jsonrpc.Returns("version", jsonrpc.SchemaNamed("Text"))},
		{
			Name: "web3_sha3", Handle: jsonrpc.Answer1((*jsonrpc.Request).Bytes, keccak), Summary: "Keccak-256 of bytes.",
			Params: []jsonrpc.Param{jsonrpc.Required("data", formData, "The bytes.")}, Result: resultHash,
		},

		// Subscriptions and filters.
		{
			Name: "eth_subscribe", Handle: a.subscribe, Summary: "Follow new blocks, logs or transactions over this WebSocket.",
			Description: "Returns the subscription's id. Notifications eth_subscription follow. Logs are those of blocks to come, within fromBlock and toBlock: some clients send fromBlock 0x0 and do not mean the past. Who falls far behind is cut off with the status 1013; only ledger_subscribe goes on without a gap.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("kind", formKind, "What to follow."),
				jsonrpc.Optional("choice", formChoice, "Which logs, or whether transactions come whole (true) or as hashes."),
			},
			Result: resultID, WebSocketOnly: true,
		}, {
			Name: "eth_unsubscribe", Handle: jsonrpc.With1(takeID, a.unsubscribe), Summary: "End a subscription of this WebSocket.",
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID, "The subscription's id.")}, Result: resultEnded, WebSocketOnly: true,
		}, {
			Name: "eth_newFilter", Handle: jsonrpc.Answer1(takeLiveFilter, a.newFilter), Summary: "Watch logs by polling.",
			Description: "eth_getFilterChanges tells of new ones. A filter that nobody asks for five minutes ends.",
			Params:      []jsonrpc.Param{jsonrpc.Required("filter", formFilter, "Which logs; blockHash is not taken.")}, Result: resultID,
		}, {
			Name: "eth_newBlockFilter", Handle: a.newBlockFilter, Summary: "Watch new blocks' hashes by polling.", Result: resultID,
		}, {
			Name: "eth_newPendingTransactionFilter", Handle: jsonrpc.Answer1(takeFlag, a.newPendingTransactionFilter), Summary: "Watch the hashes of transactions that come to wait on this node by polling.",
			Params: []jsonrpc.Param{jsonrpc.Optional("full", formFlag, "true for whole transactions.")}, Result: resultID,
		}, {
			Name: "eth_getFilterChanges", Handle: jsonrpc.With1(takeID, a.getFilterChanges), Summary: "What is new since the last call, or since the filter was made.",
			Description: "Of at most 1000 blocks or transactions at a time, and some 10,000 logs; the next call goes on from there.",
			Params:      []jsonrpc.Param{jsonrpc.Required("id", formID, "The filter's id.")}, Result: jsonrpc.Returns("changes", jsonrpc.SchemaNamed("EthChanges")), Heavy: true,
		}, {
			Name: "eth_getFilterLogs", Handle: jsonrpc.With1(takeID, a.getFilterLogs), Summary: "All logs that a filter asks for, as eth_getLogs would answer.",
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID, "The id of a filter of logs.")}, Result: jsonrpc.Returns("logs", jsonrpc.SchemaOf[[]Log]()),
			Errors: []int{wire.CodeNotFound}, Heavy: true,
		}, {
			Name: "eth_uninstallFilter", Handle: jsonrpc.Answer1(takeID, a.filters.remove), Summary: "End a filter.",
			Description: "Returns whether there was one.",
			Params:      []jsonrpc.Param{jsonrpc.Required("id", formID, "The filter's id.")}, Result: resultEnded,
		},
	}
}

// constant returns a handler that always returns value.
func constant(value any) jsonrpc.Handler {
	return func(context.Context, *jsonrpc.Request) (any, error) { return value, nil }
}

func keccak(data wire.Bytes) (crypto.Hash, error) { return crypto.Keccak256(data), nil }
