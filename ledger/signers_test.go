package ledger_test

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestNeededSignersReturnsTheKeysRequiredForTheThreshold(t *testing.T) {
	type addresses = []crypto.Address
	self := crypto.Address{9}
	a := crypto.Address{1}
	b := crypto.Address{2}
	c := crypto.Address{3}
	shared := ledger.Authority{Threshold: 3, Keys: []ledger.Key{{Address: a, Weight: 1}, {Address: b, Weight: 1}, {Address: c, Weight: 2}}}
	for name, test := range map[string]struct {
		authority     ledger.Authority
		signers, want addresses
		ok            bool
	}{
		"own key":           {ledger.Authority{}, addresses{a, self}, addresses{self}, true},
		"own key missing":   {ledger.Authority{}, addresses{a}, nil, false},
		"below threshold":   {shared, addresses{a, b, self}, nil, false},
		"any order":         {shared, addresses{c, a}, addresses{a, c}, true},
		"above threshold":   {shared, addresses{a, b, c}, addresses{c}, true},
		"repeated signer":   {shared, addresses{c, c}, nil, false},
		"invalid authority": {ledger.Authority{Threshold: 1, Keys: slices.Repeat(shared.Keys[:1], 17)}, addresses{a}, nil, false},
	} {
		if got, ok := test.authority.NeededSigners(self, test.signers); ok != test.ok || !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, %t; want %v, %t", name, got, ok, test.want, test.ok)
		}
	}
}
