//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file derives requests about a large block from the OpenRPC and OpenAPI documents and the table of pages, so that a new
// method or route is covered automatically. If it has no value for a parameter, it fails and names the function to extend.

type object = map[string]any

// openRPC is the part of the OpenRPC document that describes calls.
type openRPC struct {
	Methods []struct {
		Name   string
		Params []struct {
			Name     string
			Required bool
			Schema   struct {
				Ref string `json:"$ref"`
			}
		}
	}
	Components struct {
		Schemas map[string]struct{ Enum []any }
	}
}

func (p *payroll) openRPC() (document openRPC) {
	text, err := os.ReadFile("../../rpc/openrpc.json")
	p.must(err)
	p.must(json.Unmarshal(text, &document))
	return document
}

// questions returns a call of each method for each combination of its parameters' values, except subscriptions.
func (p *payroll) questions() (questions []Question) {
	for _, m := range p.openRPC().Methods {
		if strings.HasSuffix(m.Name, "subscribe") {
			continue
		}
		combinations := [][]any{{}}
		for _, param := range m.Params {
			values := p.valuesOf(m.Name, param.Name, path.Base(param.Schema.Ref))
			if values == nil && param.Required {
				p.t.Fatalf("%s: no values for the parameter %s: add them to valuesOf", m.Name, param.Name)
			}
			if values == nil {
				values = []any{nil}
			}
			var longer [][]any
			for _, value := range values {
				for _, combination := range combinations {
					longer = append(longer, append(slices.Clone(combination), value))
				}
			}
			combinations = longer
		}
		for _, params := range combinations {
			questions = append(questions, Ask(m.Name, params...))
		}
	}
	return questions
}

// valuesOf returns the values of a parameter that make a call read the most, or nil.
func (p *payroll) valuesOf(method, name, schema string) []any {
	height := fmt.Sprintf("%#x", p.last.Height)
	switch schema {
	case "UnsignedTransaction":
		return []any{p.tx.Body}
	case "SignedTransaction":
		s := p.tx.Signatures[0]
		return []any{object{"tx": p.tx.Body, "signatures": []object{{"scheme": s.Scheme, "signature": wire.Bytes(s.Signature[:])}}}}
	case "Bytes":
		return []any{wire.Bytes(p.tx.Raw)}
	case "Hash":
		switch {
		case name == "contentHash":
			return []any{wire.ContentHash(p.Ledger, &p.tx.Body)}
		case name == "bodyHash":
			return nil
		case strings.Contains(method, "Block"):
			return []any{p.last.BlockHash}
		}
		return []any{p.last.Hash}
	case "Address":
		if name == "asset" {
			return []any{p.asset}
		}
		return []any{p.last.Sender}
	case "HistorySubject":
		return []any{ledgertest.Address(payee), object{"asset": p.asset}}
	case "EthFilter":
		return []any{object{"fromBlock": height, "toBlock": height}, object{"fromBlock": "0x1"}}
	case "Height":
		if name == "from" {
			return nil
		}
	}
	return map[string][]any{
		"Height": {p.last.Height}, "BlockSelector": {p.last.Height}, "EthBlockNumber": {height}, "EthBlockID": {height},
		"Nonce": {p.last.Nonce}, "Quantity": {fmt.Sprintf("%#x", max(p.last.Index, 1))}, "Slot": {"0x0"}, "Flag": {false, true},
		"Page": {object{"limit": 1000}}, "AssetSelector": {p.asset}, "ProposalNumber": {1}, "EthID": {p.filter},
		"TimeoutMs": {1}, "EthTimeout": {1},
		"StateKey":        {wire.Bytes(ledger.KeyAccount(p.last.Sender))},
		"EthCall":         {object{"to": p.asset, "data": "0x313ce567"}}, // decimals()
		"AllowanceFilter": {object{"owner": p.last.Sender}},
		"AllowanceID":     {object{"owner": p.last.Sender, "spender": ledgertest.Address(payee), "purpose": "pay", "asset": p.asset}},
	}[schema]
}

// subscriptions returns a call for each kind of subscription. Those that have a cursor start before the large blocks.
func (p *payroll) subscriptions() (questions []Question) {
	document := p.openRPC()
	for _, m := range document.Methods {
		if !strings.HasSuffix(m.Name, "_subscribe") {
			continue
		}
		for _, kind := range document.Components.Schemas[path.Base(m.Params[0].Schema.Ref)].Enum {
			var options any
			if m.Name == "ledger_subscribe" {
				options = object{"cursor": object{"height": p.before}}
			} else if kind == "newPendingTransactions" {
				options = true
			}
			questions = append(questions, Ask(m.Name, kind, options))
		}
	}
	return questions
}

var pathParameter = regexp.MustCompile(`\{(\w+|\$)\}`)

// pages returns a URL path for each of the explorer's pages and REST routes, except its live stream.
func (p *payroll) pages() (paths []string) {
	patterns := slices.Collect(maps.Keys(web.Policies()))
	for route := range api.New(api.Options{}).OpenAPI().Paths {
		patterns = append(patterns, route)
	}
	slices.Sort(patterns)
	for _, pattern := range patterns {
		if pattern == api.Prefix+"/events" {
			continue
		}
		route := pathParameter.ReplaceAllStringFunc(pattern[strings.Index(pattern, "/"):], func(name string) string {
			return p.textOf(pattern, strings.Trim(name, "{}"))
		})
		switch {
		case strings.Contains(route, "/statement"), strings.HasSuffix(route, "/series"):
			route += fmt.Sprint("?asset=", p.paidAs, "&from=0")
		case strings.HasSuffix(route, "/search"):
			route += fmt.Sprint("?q=", p.last.Hash)
		}
		paths = append(paths, route)
	}
	return paths
}

// textOf returns the value of a path's parameter.
func (p *payroll) textOf(pattern, name string) string {
	switch name {
	case "account", "address", "hold", "member", "validator", "owner", "spender":
		return ledgertest.Address(payee).String()
	case "hash":
		return p.last.Hash.String()
	case "id":
		return fmt.Sprintf("P%d-%d-0", p.last.Height, p.last.Index)
	case "asset":
		return p.asset.String()
	case "block", "height":
		return fmt.Sprint(p.last.Height)
	case "proposal":
		return "1"
	case "$", "name":
		return ""
	}
	p.t.Fatalf("%s: no value for the parameter %s: add it to textOf", pattern, name)
	return ""
}
