package contenthash

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestHasTagMatchesOnlyAWellFormedTagAtTheEndOfAMemo(t *testing.T) {
	digits := strings.Repeat("0f", 16)
	tag := TagPrefix + digits
	for memo, want := range map[string]bool{
		tag: true, "rent " + tag: true, "rent" + tag: true,
		"": false, digits: false, tag[1:]: false, tag[:36]: false, tag + "0": false, tag + " ": false,
		tag[:20] + "F" + tag[21:]: false,
	} {
		if HasTag(memo) != want {
			t.Errorf("%q: want %t", memo, want)
		}
	}
}

func TestContentHashIgnoresOnlyTheNonceAndExpiryTimes(t *testing.T) {
	network, one := &ledger.Network{ChainID: 7}, ledger.NewAmount(1)
	for _, op := range []func(ledger.UnixTime) ledger.Operation{
		func(ledger.UnixTime) ledger.Operation { return &ledger.Transfer{Legs: []ledger.Leg{{Amount: one}}} },
		func(at ledger.UnixTime) ledger.Operation { return &ledger.CreateHold{Amount: one, Expiry: at} },
		func(at ledger.UnixTime) ledger.Operation {
			grant := new(ledger.GrantAllowance)
			grant.Expiry = at
			return grant
		},
	} {
		body := &ledger.Body{Nonce: 1, ValidUntil: 2, Memo: "rent", Op: op(3)}
		signed := network.BodyHash(body)
		if Of(network, body) != network.BodyHash(&ledger.Body{Memo: "rent", Op: op(0)}) || network.BodyHash(body) != signed {
			t.Errorf("%T: the hash is wrong, or the body was modified", body.Op)
		}
	}
}
