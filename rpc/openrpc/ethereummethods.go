package openrpc

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	paramEthAddress     = paramDoc{"address", schemaOf[crypto.Address](), "The account."}
	paramEthBlock       = paramDoc{"block", schemaNamed("EthBlockID"), "The block whose resulting state is read. Defaults to the latest."}
	paramEthBlockNumber = paramDoc{"block", schemaNamed("EthBlockNumber"), "The block's height, or a tag."}
	paramEthBlockHash   = paramDoc{"hash", schemaOf[crypto.Hash](), "The block's hash."}
	paramEthFull        = paramDoc{"full", schemaNamed("Flag"), "true for full transactions; otherwise only their hashes."}
	paramEthIndex       = paramDoc{"index", schemaNamed("Quantity"), "The index in the block, from 0x0."}
	paramsEthCall       = []paramDoc{
		{"call", schemaNamed("EthCall"), "The transaction to simulate. Gas and fees are ignored."},
		paramEthBlock,
		{"state", schemaNamed("EthOverrides"), "State overrides are not supported; must be empty."},
		{"header", schemaNamed("EthOverrides"), "Block overrides are not supported; must be empty."},
	}
)

var (
	resultEthQuantity    = returns("quantity", schemaNamed("Quantity"))
	resultEthCount       = returnsOrNull("count", "there is no such block", schemaNamed("Quantity"))
	resultEthBlock       = returnsOrNull("block", "there is no such block", schemaOf[eth.RPCBlock]())
	resultEthTransaction = returnsOrNull("transaction", "there is no such transaction", schemaOf[eth.Transaction]())
	resultEthUncle       = returnsOrNull("uncle", "the uncle does not exist, which is always the case", schemaOf[eth.RPCBlock]())
	resultEthHash        = returns("hash", schemaOf[crypto.Hash]())
	resultEthID          = returns("id", schemaNamed("EthID"))
	resultEthEnded       = returns("ended", schemaNamed("Flag"))
)

// noSuchHeight lists the error codes of methods that read the state at a
// height.
var noSuchHeight = []int{wire.CodeNotFound}

// ethereumDocs documents the methods in rpc/eth/methods.go.
var ethereumDocs = map[string]methodDoc{
	"eth_chainId": {
		summary: "The chain ID (EIP-155).",
		result:  resultEthQuantity,
	},
	"eth_accounts": {
		summary: "Always empty: a node does not store users' keys.",
		result:  returns("accounts", schemaNamed("NoAccounts")),
	},
	"eth_syncing": {
		summary: "Whether the node is catching up with the network, and its progress.",
		result:  returns("syncing", schemaNamed("Syncing")),
	},
	"eth_blockNumber": {
		summary: "The latest block height.",
		result:  resultEthQuantity,
	},
	"eth_getBalance": {
		summary: "An account's balance of the settlement asset, available plus held, scaled to 18 decimals.",
		params:  []paramDoc{paramEthAddress, paramEthBlock},
		result:  resultEthQuantity,
		errors:  noSuchHeight,
	},
	"eth_getTransactionCount": {
		summary: "The next nonce to use.",
		description: "The result is the account's highest spent nonce plus one, because nonces may be spent " +
			"in any order. With \"pending\", it also skips nonces used by this node's pending transactions.",
		params: []paramDoc{paramEthAddress, paramEthBlock},
		result: resultEthQuantity,
		errors: noSuchHeight,
	},
	"eth_getCode": {
		summary: "The code at an address. An asset has a few bytes of code that always revert; any other address returns 0x.",
		params:  []paramDoc{paramEthAddress, paramEthBlock},
		result:  returns("code", schemaNamed("Bytes")),
		errors:  noSuchHeight,
	},
	"eth_getStorageAt": {
		summary: "Always a word of zeros.",
		params:  []paramDoc{paramEthAddress, paramDoc{"slot", schemaNamed("Slot"), "The storage slot."}, paramEthBlock},
		result:  returns("word", schemaOf[crypto.Hash]()),
		errors:  noSuchHeight,
	},
	"eth_call": {
		summary:     "Call an asset's functions, or simulate a transaction.",
		description: "An asset has the ERC-20 functions and supportsInterface. A transaction that would be refused reverts with code 3 and the reason.",
		params:      paramsEthCall,
		result:      returns("answer", schemaNamed("Bytes")),
		errors:      []int{wire.CodeNotFound, jsonrpc.CodeReverted},
	},
	"eth_estimateGas": {
		summary:     "A fixed gas estimate, if the transaction would be applied.",
		description: "Returns 0x5208 (21,000) for a transaction without data, and 0xfde8 (65,000) otherwise. Gas is free.",
		params:      paramsEthCall,
		result:      resultEthQuantity,
		errors:      []int{wire.CodeNotFound, jsonrpc.CodeReverted},
	},
	"eth_gasPrice": {
		summary: "Always 0x0.",
		result:  resultEthQuantity,
	},
	"eth_maxPriorityFeePerGas": {
		summary: "Always 0x0.",
		result:  resultEthQuantity,
	},
	"eth_feeHistory": {
		summary: "The fees of recent blocks, which are always zero.",
		params: []paramDoc{
			paramDoc{"count", schemaNamed("Quantity"), "The number of blocks, at most 1024. A decimal number is also accepted."},
			paramDoc{"newest", schemaNamed("EthBlockNumber"), "The last block of the range."},
			paramDoc{"percentiles", schemaNamed("Percentiles"), "The reward percentiles to return."},
		},
		result: returns("history", schemaOf[eth.FeeHistory]()),
		errors: noSuchHeight,
	},
	"eth_getBlockByNumber": {
		summary: "A block by height or tag.",
		params:  []paramDoc{paramEthBlockNumber, paramEthFull},
		result:  resultEthBlock,
	},
	"eth_getBlockByHash": {
		summary: "A block by hash.",
		params:  []paramDoc{paramEthBlockHash, paramEthFull},
		result:  resultEthBlock,
	},
	"eth_getBlockTransactionCountByNumber": {
		summary: "The number of transactions in a block.",
		params:  []paramDoc{paramEthBlockNumber},
		result:  resultEthCount,
	},
	"eth_getBlockTransactionCountByHash": {
		summary: "The number of transactions in a block.",
		params:  []paramDoc{paramEthBlockHash},
		result:  resultEthCount,
	},
	"eth_getUncleCountByBlockNumber": {
		summary: "Always 0x0.",
		params:  []paramDoc{paramEthBlockNumber},
		result:  resultEthCount,
	},
	"eth_getUncleCountByBlockHash": {
		summary: "Always 0x0.",
		params:  []paramDoc{paramEthBlockHash},
		result:  resultEthCount,
	},
	"eth_getUncleByBlockNumberAndIndex": {
		summary: "Always null.",
		params:  []paramDoc{paramEthBlockNumber, paramEthIndex},
		result:  resultEthUncle,
	},
	"eth_getUncleByBlockHashAndIndex": {
		summary: "Always null.",
		params:  []paramDoc{paramEthBlockHash, paramEthIndex},
		result:  resultEthUncle,
	},
	"eth_getTransactionByHash": {
		summary: "A transaction, committed or pending.",
		params:  []paramDoc{paramHash},
		result:  resultEthTransaction,
	},
	"eth_getTransactionByBlockNumberAndIndex": {
		summary: "A transaction by block and index.",
		params:  []paramDoc{paramEthBlockNumber, paramEthIndex},
		result:  resultEthTransaction,
	},
	"eth_getTransactionByBlockHashAndIndex": {
		summary: "A transaction by block and index.",
		params:  []paramDoc{paramEthBlockHash, paramEthIndex},
		result:  resultEthTransaction,
	},
	"eth_getTransactionReceipt": {
		summary: "The receipt of a transaction.",
		description: "If the transaction is pending on this node, the call returns the receipt or null after 250 ms. " +
			"Without this delay, libraries that poll once per block could wait for an extra block, or reuse a cached nonce.",
		params: []paramDoc{paramHash},
		result: returnsOrNull("receipt", "no committed transaction has this hash", schemaOf[eth.Receipt]()),
	},
	"eth_getBlockReceipts": {
		summary: "The receipts of a block.",
		params:  []paramDoc{paramDoc{"block", schemaNamed("EthBlockID"), "The block."}},
		result:  returnsOrNull("receipts", "there is no such block", schemaOf[[]eth.Receipt]()),
	},
	"eth_getLogs": {
		summary:     "Asset movements and allowances as ERC-20 Transfer and Approval logs.",
		description: "Returns at most 10,000 logs.",
		params:      []paramDoc{paramDoc{"filter", schemaNamed("EthFilter"), "The blocks, addresses and topics to match."}},
		result:      returns("logs", schemaOf[[]eth.Log]()),
		errors:      noSuchHeight,
	},
	"eth_sendRawTransaction": {
		summary:     "Submit a signed transaction in an Ethereum or native envelope.",
		description: "Errors use go-ethereum's wording.",
		params:      []paramDoc{paramRaw},
		result:      resultEthHash,
	},
	"eth_sendRawTransactionSync": {
		summary:     "Submit a signed transaction and wait for its receipt (EIP-7966).",
		description: "Resubmitting the same bytes waits for the original transaction. At most 4 calls in a batch may wait.",
		params: []paramDoc{
			paramRaw,
			paramDoc{
				"timeoutMs",
				schemaNamed("EthTimeout"),
				"How long to wait; 10000 if omitted or 0. It is capped at the node's maximum wait.",
			},
		},
		result: returns("receipt", schemaOf[eth.Receipt]()),
		errors: []int{jsonrpc.CodeSyncTimeout},
	},
	"net_version": {
		summary: "The chain ID in decimal.",
		result:  returns("version", schemaNamed("DecimalUint64")),
	},
	"net_listening": {
		summary: "Always true.",
		result:  returns("listening", schemaNamed("Flag")),
	},
	"net_peerCount": {
		summary: "The number of connected peers.",
		result:  resultEthQuantity,
	},
	"web3_clientVersion": {
		summary: "The client name and version.",
		result:  returns("version", schemaNamed("Text")),
	},
	"web3_sha3": {
		summary: "Keccak-256 of bytes.",
		params:  []paramDoc{paramDoc{"data", schemaNamed("Bytes"), "The bytes."}},
		result:  resultEthHash,
	},

	// Subscriptions and filters.
	"eth_subscribe": {
		summary: "Follow new blocks, logs or transactions over this WebSocket.",
		description: "Returns the subscription ID, then sends eth_subscription notifications. " +
			"Logs are sent only for new blocks in the range fromBlock to toBlock. " +
			"Past logs are never sent, because some clients pass fromBlock 0x0 without wanting them. " +
			"A client that falls far behind is disconnected with status 1013; only ledger_subscribe can resume without a gap.",
		params: []paramDoc{
			paramDoc{"kind", schemaNamed("EthSubscriptionKind"), "The type of subscription."},
			paramDoc{
				"choice",
				schemaNamed("EthSubscriptionChoice"),
				"For logs, a filter. For newPendingTransactions, true to send full transactions instead of hashes.",
			},
		},
		result: resultEthID,
	},
	"eth_unsubscribe": {
		summary: "Cancel a subscription on this WebSocket.",
		params:  []paramDoc{paramDoc{"id", schemaNamed("EthID"), "The subscription's id."}},
		result:  resultEthEnded,
	},
	"eth_newFilter": {
		summary:     "Watch logs by polling.",
		description: "eth_getFilterChanges returns new logs. A filter expires if it is not polled for five minutes.",
		params:      []paramDoc{paramDoc{"filter", schemaNamed("EthFilter"), "The log filter. blockHash is not accepted."}},
		result:      resultEthID,
	},
	"eth_newBlockFilter": {
		summary: "Watch new blocks' hashes by polling.",
		result:  resultEthID,
	},
	"eth_newPendingTransactionFilter": {
		summary: "Watch this node's new pending transactions by polling.",
		params:  []paramDoc{paramDoc{"full", schemaNamed("Flag"), "true for full transactions."}},
		result:  resultEthID,
	},
	"eth_getFilterChanges": {
		summary:     "The changes since the last call, or since the filter was created.",
		description: "One call covers at most 1000 blocks or transactions, and about 10,000 logs. The next call continues from there.",
		params:      []paramDoc{paramDoc{"id", schemaNamed("EthID"), "The filter's id."}},
		result:      returns("changes", schemaNamed("EthChanges")),
	},
	"eth_getFilterLogs": {
		summary: "All logs that match a filter, as eth_getLogs would return them.",
		params:  []paramDoc{paramDoc{"id", schemaNamed("EthID"), "The ID of a log filter."}},
		result:  returns("logs", schemaOf[[]eth.Log]()),
		errors:  []int{wire.CodeNotFound},
	},
	"eth_uninstallFilter": {
		summary:     "Remove a filter.",
		description: "Returns whether the filter existed.",
		params:      []paramDoc{paramDoc{"id", schemaNamed("EthID"), "The filter's id."}},
		result:      resultEthEnded,
	},
}
