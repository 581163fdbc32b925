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

const (
	formAddress = "an address: 0x and 40 hex digits"
	formBlock   = `"latest", "pending", "safe", "finalized", "earliest", ` +
		`a number in hex without leading zeros, a block hash, or an object with blockNumber or blockHash`
	formBlockNumber = `"latest", "pending", "safe", "finalized", "earliest", or a number in hex without leading zeros`
	formQuantity    = "a number in hex without leading zeros"
	formFlag        = "true or false"
	formCall        = "a transaction {from, to, value, data}"
	formOverrides   = "null or {}, if present"
	formFilter      = "a filter {fromBlock, toBlock, address, topics} or {blockHash, address, topics}"
	formPercentiles = "a list of at most 100 numbers from 0 to 100, ascending"
	formSlot        = "0x and at most 64 hex digits"
	formTimeout     = "milliseconds, as a number or in hex"
	formData        = "bytes: 0x and an even number of hex digits"
	formKind        = `"newHeads", "logs" or "newPendingTransactions"`
	formChoice      = "a filter {address, topics, fromBlock} for logs; true or false for newPendingTransactions"
	formID          = "a subscription or filter ID"
)

var (
	paramAddress     = jsonrpc.Required("address", formAddress)
	paramBlock       = jsonrpc.Optional("block", formBlock)
	paramBlockNumber = jsonrpc.Required("block", formBlockNumber)
	paramBlockHash   = jsonrpc.Required("hash", native.FormHash)
	paramFull        = jsonrpc.Optional("full", formFlag)
	paramIndex       = jsonrpc.Required("index", formQuantity)
	paramsCall       = []jsonrpc.Param{
		jsonrpc.Required("call", formCall),
		paramBlock,
		jsonrpc.Optional("state", formOverrides),
		jsonrpc.Optional("header", formOverrides),
	}
)

// Methods returns the methods in documentation order. Package openrpc has their descriptions.
// docs/reference/ethereum.md says which are exact, adapted or unsupported.
func (a *API) Methods() []*jsonrpc.Method {
	return []*jsonrpc.Method{
		{Name: "eth_chainId", Handle: a.chainId, Bound: jsonrpc.Allow},
		{Name: "eth_accounts", Handle: constant([]crypto.Address{}), Bound: jsonrpc.Allow},
		{Name: "eth_syncing", Handle: a.syncing, Bound: jsonrpc.Allow},
		{Name: "eth_blockNumber", Handle: a.blockNumber, Bound: jsonrpc.Allow},
		{
			Name: "eth_getBalance", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getBalance),
			Params: []jsonrpc.Param{paramAddress, paramBlock},
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAddress, takeBlockID, a.getBalance)),
		}, {
			Name: "eth_getTransactionCount", Handle: jsonrpc.With2(takeAddress, takeBlockID, a.getTransactionCount),
			Params: []jsonrpc.Param{paramAddress, paramBlock},
			Bound:  jsonrpc.Check(jsonrpc.With2(takeOwnAddress, takeBlockID, a.getTransactionCount)),
		}, {
			Name: "eth_getCode", Handle: jsonrpc.Answer2(takeAddress, takeBlockID, a.getCode),
			Params: []jsonrpc.Param{paramAddress, paramBlock},
			Bound:  jsonrpc.Allow,
		}, {
			Name: "eth_getStorageAt", Handle: jsonrpc.Answer3(takeAddress, takeSlot, takeBlockID, a.getStorageAt),
			Params: []jsonrpc.Param{paramAddress, jsonrpc.Required("slot", formSlot), paramBlock},
			Bound:  jsonrpc.Allow,
		}, {
			Name: "eth_call", NoErrorData: true, Handle: jsonrpc.Answer2(a.takeCall, takeCallBlock, a.call),
			Params: paramsCall,
			Bound:  jsonrpc.Check(jsonrpc.Answer2(a.takeOwnCall, takeCallBlock, a.call)),
		}, {
			Name: "eth_estimateGas", NoErrorData: true, Handle: jsonrpc.Answer2(a.takeCall, takeCallBlock, a.estimateGas),
			Params: paramsCall,
			Bound:  jsonrpc.Check(jsonrpc.Answer2(a.takeOwnCall, takeCallBlock, a.estimateGas)),
		},
		{Name: "eth_gasPrice", Handle: constant(hexutil.Uint64(0)), Bound: jsonrpc.Allow},
		{Name: "eth_maxPriorityFeePerGas", Handle: constant(hexutil.Uint64(0)), Bound: jsonrpc.Allow},
		{
			Name: "eth_feeHistory", Handle: jsonrpc.Answer3(takeQuantity, takeNumberedBlock, takePercentiles, a.feeHistory),
			Params: []jsonrpc.Param{
				jsonrpc.Required("count", formQuantity),
				jsonrpc.Required("newest", formBlockNumber),
				jsonrpc.Optional("percentiles", formPercentiles),
			},
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getBlockByNumber", Handle: jsonrpc.With2(takeNumberedBlock, takeFlag, a.getBlock),
			Params: []jsonrpc.Param{paramBlockNumber, paramFull},
			Bound:  jsonrpc.Filter(jsonrpc.With2(takeNumberedBlock, takeFlag, a.getOwnBlock)),
		}, {
			Name: "eth_getBlockByHash", Handle: jsonrpc.With2(takeHashedBlock, takeFlag, a.getBlock),
			Params: []jsonrpc.Param{paramBlockHash, paramFull},
			Bound:  jsonrpc.Filter(jsonrpc.With2(takeHashedBlock, takeFlag, a.getOwnBlock)),
		}, {
			Name: "eth_getBlockTransactionCountByNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countTransactions),
			Params: []jsonrpc.Param{paramBlockNumber}, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getBlockTransactionCountByHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countTransactions),
			Params: []jsonrpc.Param{paramBlockHash}, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getUncleCountByBlockNumber", Handle: jsonrpc.Answer1(takeNumberedBlock, a.countUncles),
			Params: []jsonrpc.Param{paramBlockNumber}, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleCountByBlockHash", Handle: jsonrpc.Answer1(takeHashedBlock, a.countUncles),
			Params: []jsonrpc.Param{paramBlockHash}, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleByBlockNumberAndIndex", Handle: jsonrpc.Answer2(takeNumberedBlock, takeQuantity, noUncle),
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getUncleByBlockHashAndIndex", Handle: jsonrpc.Answer2(takeHashedBlock, takeQuantity, noUncle),
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Bound: jsonrpc.Allow,
		}, {
			Name: "eth_getTransactionByHash", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionByHash),
			Params: []jsonrpc.Param{native.ParamHash},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.getOwnTransaction)),
		}, {
			Name: "eth_getTransactionByBlockNumberAndIndex", Handle: jsonrpc.With2(takeNumberedBlock, takeQuantity, a.transactionAt),
			Params: []jsonrpc.Param{paramBlockNumber, paramIndex}, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getTransactionByBlockHashAndIndex", Handle: jsonrpc.With2(takeHashedBlock, takeQuantity, a.transactionAt),
			Params: []jsonrpc.Param{paramBlockHash, paramIndex}, Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getTransactionReceipt", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransactionReceipt),
			Params: []jsonrpc.Param{native.ParamHash},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.getOwnReceipt)),
		}, {
			Name: "eth_getBlockReceipts", Handle: jsonrpc.With1(takeBlockID, a.getBlockReceipts),
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock)}, Heavy: true,
			Bound: jsonrpc.Deny,
		}, {
			Name: "eth_getLogs", Handle: jsonrpc.With1(takeFilter, a.getLogs),
			Params: []jsonrpc.Param{jsonrpc.Required("filter", formFilter)}, Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(takeFilter, a.getOwnLogs)),
		}, {
			Name: "eth_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.sendRawTransaction),
			Params: []jsonrpc.Param{native.ParamRaw}, Scope: apikey.Submit,
			Bound: jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Bytes, a.sendOwnTransaction)),
		}, {
			Name: "eth_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync),
			Params: []jsonrpc.Param{native.ParamRaw, jsonrpc.Optional("timeoutMs", formTimeout)},
			Waits:  true, Scope: apikey.Submit,
			Bound: jsonrpc.Check(jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendOwnTransactionSync)),
		},
		{Name: "net_version", Handle: a.version, Bound: jsonrpc.Allow},
		{Name: "net_listening", Handle: constant(true), Bound: jsonrpc.Allow},
		{Name: "net_peerCount", Handle: a.peerCount, Bound: jsonrpc.Deny},
		{
			Name: "web3_clientVersion",
			Handle: constant(
				fmt.Sprintf("Tallystick/%s/%s-%s/%s", a.program, runtime.GOOS, runtime.GOARCH, runtime.Version())),
			Bound: jsonrpc.Allow,
		},
		{
			Name: "web3_sha3", Handle: jsonrpc.Answer1((*jsonrpc.Request).Bytes, keccak),
			Params: []jsonrpc.Param{jsonrpc.Required("data", formData)}, Bound: jsonrpc.Allow,
		},

		// Subscriptions and filters.
		{
			Name: "eth_subscribe", Handle: jsonrpc.With1(takeKind, a.subscribe),
			Params:        []jsonrpc.Param{jsonrpc.Required("kind", formKind), jsonrpc.Optional("choice", formChoice)},
			WebSocketOnly: true,
			Bound:         jsonrpc.Filter(jsonrpc.With1(takeKind, a.subscribeOwn)),
		}, {
			Name: "eth_unsubscribe", Handle: jsonrpc.With1(native.TakeID, a.unsubscribe),
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID)}, WebSocketOnly: true,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_newFilter", Writes: true, Handle: jsonrpc.With1(takeLiveFilter, a.newFilter),
			Params: []jsonrpc.Param{jsonrpc.Required("filter", formFilter)},
			Bound:  jsonrpc.Allow,
		}, {
			Name: "eth_newBlockFilter", Writes: true, Handle: a.newBlockFilter,
			Bound: jsonrpc.Allow,
		}, {
			Name: "eth_newPendingTransactionFilter", Writes: true, Handle: jsonrpc.With1(takeFlag, a.newPendingTransactionFilter),
			Params: []jsonrpc.Param{paramFull},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "eth_getFilterChanges", Handle: jsonrpc.With1(a.takePolledFilter, a.getFilterChanges),
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID)}, Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(a.takePolledFilter, a.getOwnFilterChanges)),
		}, {
			Name: "eth_getFilterLogs", Handle: jsonrpc.With1(a.takeLogFilter, a.getLogs),
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID)},
			Heavy:  true,
			Bound:  jsonrpc.Filter(jsonrpc.With1(a.takeLogFilter, a.getOwnLogs)),
		}, {
			Name: "eth_uninstallFilter", Writes: true, Handle: jsonrpc.With1(native.TakeID, a.uninstallFilter),
			Params: []jsonrpc.Param{jsonrpc.Required("id", formID)}, Bound: jsonrpc.Allow,
		},
	}
}

// constant returns a handler that always returns value.
func constant(value any) jsonrpc.Handler {
	return func(context.Context, *jsonrpc.Request) (any, error) { return value, nil }
}

func keccak(data wire.Bytes) (crypto.Hash, error) { return crypto.Keccak256(data), nil }
