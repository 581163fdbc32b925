package web

import (
	"slices"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// fullViews maps the views on which someone checks a payment, or a right to funds, to their templates. These views
// shorten no address, and show a name only next to its address. A payer can cheaply find an address that has the same
// short form as the payee's, pay that address, and show the payee a genuine page.
var fullViews = map[string]string{
	"transaction": "transaction", "unindexed": "unindexed", "proof": "proof", "payment": "payment",
	"hold": "hold", "allowances": "allowances", "proposal": "proposal",
	"mysearch": "mysearch", "paymentsFiltered": "payments", "transactionsByReference": "transactions",
}

// assetsIn returns the known assets that the sentences mention, each once. Pages show their addresses, because one
// symbol can resemble another, as EUR0 resembles EURO. A sentence already has the address of an unknown asset.
func assetsIn(names describe.Names, sentences []describe.Sentence) (assets []query.AssetRef) {
	seen := map[string]bool{}
	for _, part := range slices.Concat(sentences...) {
		if part.Kind != describe.Money && part.Kind != describe.Asset || seen[part.ID] {
			continue
		}
		seen[part.ID] = true
		address, _ := crypto.ParseAddress(part.ID) // package describe has formatted it
		if name, ok := names.Asset(address); ok {
			assets = append(assets, query.AssetRef{Asset: address, Symbol: name.Symbol, Decimals: name.Decimals})
		}
	}
	return assets
}

// eventSentences describes each event.
func eventSentences(d describe.Describer, events []query.Event) (sentences []describe.Sentence) {
	for _, e := range events {
		sentences = append(sentences, d.Event(&e.Event.Event))
	}
	return sentences
}
