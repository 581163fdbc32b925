//go:build long

package leak

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/openrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

type object = map[string]any

// An argument is a value for one parameter.
type argument struct {
	value any
	knowledge
}

func arguments(values ...any) []argument {
	list := make([]argument, len(values))
	for i, v := range values {
		list[i].value = v
	}
	return list
}

func request(method string, params ...any) string {
	return string(must(json.Marshal(object{"jsonrpc": "2.0", "id": 1, "method": method, "params": append([]any{}, params...)})))
}

// methodCalls derives candidate values for each of m's parameters from s, and returns a call for every combination.
func (c *chain) methodCalls(m *jsonrpc.Method, s subject) (calls []call) {
	combinations := [][]argument{nil}
	for _, p := range m.Params {
		var longer [][]argument
		for _, a := range c.argumentsFor(m, p, s) {
			for _, combination := range combinations {
				longer = append(longer, append(slices.Clone(combination), a))
			}
		}
		combinations = longer
	}
	for _, combination := range combinations {
		next := call{entry: m.Name}
		var params []any
		for _, a := range combination {
			params = append(params, a.value)
			next.knowledge = knowledge{next.implied + a.implied, next.pays || a.pays, next.signed || a.signed}
		}
		next.text = request(m.Name, params...)
		calls = append(calls, next)
	}
	return calls
}

// argumentsFor derives arguments from a parameter's schema. A nil value omits an optional parameter.
func (c *chain) argumentsFor(m *jsonrpc.Method, p jsonrpc.Param, s subject) []argument {
	schema := openrpc.ParamSchemaName(m.Name, p.Name)
	switch schema + " " + p.Name {
	case "Body tx":
		return c.bodies(s)
	case "SignedTransaction signed":
		return c.signed(s, asJSON)
	case "Bytes raw":
		return c.signed(s, asRaw)
	case "EthCall call":
		return c.ethereumCalls(s)
	case "Hash hash":
		if strings.Contains(m.Name, "Block") {
			return arguments(c.blockHash(s.height))
		}
		return arguments(s.tx.Hash, c.blockHash(0)) // block 0's hash also identifies the genesis pseudo-transaction
	}
	if m.Name == "ledger_listDebits" && p.Name == "address" { // the customer may name any subject as its payee
		return arguments(s.account(), address(customer))
	}
	values, ok := c.valuesByName(s)[schema+" "+p.Name]
	if !ok {
		values, ok = c.valuesBySchema(s, schema)
	}
	if !ok {
		c.t.Fatalf("%s: no values for the parameter %s of schema %s: add them to valuesBySchema", m.Name, p.Name, schema)
	}
	return arguments(values...)
}

// valuesByName returns test values for parameters whose schema is ambiguous, keyed by schema and parameter name.
func (c *chain) valuesByName(s subject) map[string][]any {
	return map[string][]any{
		"Address address":  {s.account()},
		"Address account":  {s.account()},
		"Address sender":   {s.account()},
		"Address member":   {s.account(), address(member)},
		"Address hold":     {s.hold},
		"Address asset":    c.assetsFor(s),
		"Height height":    {s.height},
		"Height from":      {nil, 1},
		"Hash contentHash": {wire.ContentHash(c.Network(), &s.tx.Body)},
		"Bytes data":       {"0x00"},
		"Hash bodyHash":    {nil, c.blockHash(0)}, // try both no body hash and a wrong one
	}
}

func (c *chain) valuesBySchema(s subject, schema string) ([]any, bool) {
	quantity := fmt.Sprintf("%#x", uint64(s.height))
	switch schema {
	case "TimeoutMs", "EthTimeout", "ProposalNumber", "UnixTime":
		return []any{1}, true
	case "Nonce":
		return []any{0, 1, 2, 3}, true
	case "Flag":
		return []any{false, true}, true
	case "Quantity", "Slot":
		return []any{"0x0", "0x1"}, true
	case "EthOverrides", "Percentiles":
		return []any{nil}, true
	case "StateHeight":
		return []any{nil, 2}, true
	case "EthBlockID":
		if !s.thorough {
			return []any{"latest"}, true
		}
		return []any{"latest", "pending", "0x2"}, true
	case "EthBlockNumber":
		return []any{quantity, "latest", "pending"}, true
	case "BlockSelector":
		return []any{s.height, c.blockHash(s.height), "latest"}, true
	case "AssetSelector":
		return []any{"EUR", c.bond, c.depositA, s.account()}, true
	case "Page":
		return []any{nil, object{"limit": 2}}, true
	case "Payees":
		return []any{nil, []any{s.account()}}, true
	case "Sieve":
		return []any{nil, "0xff"}, true
	case "PendingFilter":
		return []any{nil, object{"account": s.account()}}, true
	case "AllowanceID":
		return c.allowanceIDs(s), true
	case "AllowanceFilter":
		return allowanceFilters(s), true
	case "HistorySubject":
		return []any{
			s.account(), s.hold, address(member), object{"asset": "EUR"}, object{"asset": c.points}, object{"reference": s.reference},
		}, true
	case "StateKey": // a Merkle proof of absence would expose a neighbouring entry
		return []any{wire.Bytes(ledger.KeyBalance(s.account(), c.eur)), wire.Bytes(ledger.KeyHold(s.hold))}, true
	case "EthFilter":
		return append(c.logFilters(s), object{"blockHash": c.blockHash(s.height)}), true
	case "EthID", "SubscriptionID": // only an unknown ID is tried here; streams_test.go covers real IDs
		return []any{unknownID}, true
	}
	return nil, false
}

const unknownID = "0x0123456789abcdef0123456789abcdef"

// logFilters returns Ethereum filters, starting with one that matches every log.
func (c *chain) logFilters(s subject) []any {
	topic := func(a crypto.Address) string { return fmt.Sprintf("0x%064x", a[:]) }
	account, own := topic(s.account()), topic(address(customer))
	return []any{
		object{"fromBlock": "0x0"},
		object{"fromBlock": "0x0", "address": c.eur},
		object{"fromBlock": "0x0", "topics": []any{nil, account}},
		object{"fromBlock": "0x0", "topics": []any{nil, nil, account}},
		object{"fromBlock": "0x0", "topics": []any{nil, []string{own, account}}},
	}
}

func (c *chain) blockHash(height ledger.Height) crypto.Hash {
	return must(c.Backend().Header(height)).Block.Hash
}
