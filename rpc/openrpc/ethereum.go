package openrpc

import (
	"reflect"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/eth"
)

// ethereumTypes maps the result types of Ethereum methods to schema names.
// Their fields are unrelated to fields of the same name in the native API.
var ethereumTypes = map[reflect.Type]string{
	reflect.TypeFor[hexutil.Uint64]():   "Quantity",
	reflect.TypeFor[hexutil.U256]():     "Quantity",
	reflect.TypeFor[hexutil.Bytes]():    "Bytes",
	reflect.TypeFor[common.Hash]():      "Hash",
	reflect.TypeFor[common.Address]():   "Address",
	reflect.TypeFor[types.Bloom]():      "Bloom",
	reflect.TypeFor[types.BlockNonce](): "BlockNonce",
	reflect.TypeFor[types.AccessList](): "NoAccessList",
	reflect.TypeFor[eth.RPCBlock]():     "EthBlock",
	reflect.TypeFor[eth.Transaction]():  "EthTransaction",
	reflect.TypeFor[eth.Receipt]():      "EthReceipt",
	reflect.TypeFor[eth.Log]():          "EthLog",
	reflect.TypeFor[eth.FeeHistory]():   "EthFeeHistory",
	reflect.TypeFor[eth.SyncProgress](): "EthSyncProgress",
}

func listOf[T any](g *schemas) schema {
	return schema{{"type", "array"}, {"items", refTo[T](g)}}
}

// emptyList is an array that is always empty. Code generators still need its item type.
func emptyList(item schema) schema {
	return schema{{"type", "array"}, {"description", "Always empty"}, {"items", item}, {"maxItems", 0}}
}

func isEth(owner string) bool { return strings.HasPrefix(owner, "Eth") }

const (
	tagPattern    = "^(latest|pending|safe|finalized|earliest)$"
	numberPattern = "^0x(0|[1-9a-f][0-9a-f]{0,15})$"
)

func addEthereum() {
	leafSchemas["Quantity"] = fixed(pattern("A number in hex, without leading zeros", "^0x(0|[1-9a-f][0-9a-f]*)$"))
	leafSchemas["Flag"] = fixed(schema{{"type", "boolean"}})
	leafSchemas["Text"] = fixed(schema{{"type", "string"}})
	leafSchemas["Slot"] = fixed(pattern("A storage slot", "^0x[0-9a-fA-F]{1,64}$"))
	leafSchemas["Bloom"] = fixed(pattern("A 2048-bit Bloom filter of the logs' addresses and topics", "^0x[0-9a-f]{512}$"))
	leafSchemas["BlockNonce"] = fixed(pattern("8 bytes of zeros", "^0x0{16}$"))
	leafSchemas["NoAccessList"] = fixed(emptyList(schema{{"type", "object"}}))
	leafSchemas["NoAccounts"] = func(g *schemas) schema { return emptyList(refTo[crypto.Address](g)) }
	leafSchemas["Percentiles"] = fixed(schema{
		{"type", "array"},
		{"items", schema{{"type", "number"}, {"minimum", 0}, {"maximum", 100}}},
		{"maxItems", eth.MaxPercentiles},
	})
	leafSchemas["EthOverrides"] = fixed(schema{{"type", "object"}, {"description", "Always empty"}, {"maxProperties", 0}})
	leafSchemas["Syncing"] = func(g *schemas) schema {
		return schema{{"oneOf", []schema{{{"type", "boolean"}, {"const", false}}, refTo[eth.SyncProgress](g)}}}
	}
	leafSchemas["EthTimeout"] = func(g *schemas) schema {
		return schema{{"oneOf", []schema{named("TimeoutMs")(g), named("Quantity")(g)}}}
	}
	leafSchemas["EthBlockNumber"] = fixed(schema{
		{
			"oneOf",
			[]schema{
				pattern("A tag; every tag except earliest means the latest block", tagPattern),
				pattern("A height", numberPattern),
			},
		},
	})
	leafSchemas["EthBlockID"] = func(g *schemas) schema {
		byNumber := schema{{"type", "object"}, {"properties", schema{{"blockNumber", named("EthBlockNumber")(g)}}}, {"required", []string{"blockNumber"}}}
		byHash := schema{
			{"type", "object"},
			{"properties", schema{{"blockHash", named("Hash")(g)}, {"requireCanonical", named("Flag")(g)}}},
			{"required", []string{"blockHash"}},
		}
		return schema{{"anyOf", []schema{named("EthBlockNumber")(g), named("Hash")(g), byNumber, byHash}}}
	}
	leafSchemas["EthCall"] = ethCallSchema
	leafSchemas["EthFilter"] = ethFilterSchema
	fieldSchemas["EthBlock.transactions"] = func(g *schemas) schema {
		return schema{{"anyOf", []schema{listOf[common.Hash](g), listOf[eth.Transaction](g)}}}
	}
	fieldSchemas["EthTransaction.type"] = fixed(oneOf("0x0", "0x2"))
	fieldSchemas["EthReceipt.type"] = fixed(oneOf("0x0", "0x2"))
	fieldSchemas["EthReceipt.status"] = fixed(oneOf("0x0", "0x1"))
	fieldSchemas["EthFeeHistory.gasUsedRatio"] = fixed(schema{{"type", "array"}, {"items", schema{{"type", "number"}, {"minimum", 0}, {"maximum", 1}}}})
}

func ethCallSchema(g *schemas) schema {
	quantity, data := named("Quantity")(g), named("Bytes")(g)
	address := refTo[crypto.Address](g)
	return schema{{"type", "object"}, {"description", "A transaction to simulate. Other Ethereum fields are ignored."}, {"properties", schema{
		{"from", address}, {"to", nullable(address)}, {"value", quantity}, {"data", data}, {"input", data},
	}}}
}

func ethFilterSchema(g *schemas) schema {
	hash, block := named("Hash")(g), named("EthBlockNumber")(g)
	some := func(one schema) schema { return schema{{"type", "array"}, {"items", one}, {"maxItems", 1000}} }
	address := refTo[crypto.Address](g)
	return schema{{"type", "object"}, {
		"description",
		"A filter for the logs of one block or a range. A log must match one of the addresses, " +
			"and one of the topics at each position.",
	}, {"properties", schema{
		{"fromBlock", block}, {"toBlock", block}, {"blockHash", hash},
		{"address", schema{{"anyOf", []schema{address, some(address)}}}},
		{"topics", schema{{"type", "array"}, {"items", schema{{"anyOf", []schema{{{"type", "null"}}, hash, some(nullable(hash))}}}}, {"maxItems", 4}}},
	}}}
}
