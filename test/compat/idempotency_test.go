//go:build long

package compat

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// The Go client, which tally uses, continues the keys that either of a release's clients stored.
func TestIdempotencyKeysResume(t *testing.T) {
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		n.repeatKeyed(func(p homes.KeyedPayment) string { return n.tally(p.TallyArguments(time.Hour, patience)...) })

		receipt := n.tally(n.was.Capture.Arguments...) // needs the stored body, because the hold no longer exists
		if difference := covers(decode(t, []byte(receipt)), decode(t, n.was.Capture.Output), "capture"); difference != "" {
			t.Error(difference)
		}
	})
}

// repeatKeyed repeats each recorded payment with a function that returns its receipt. A paid key must pay nothing, an
// unknown one must send the release's transaction, and only a failed one may sign again. A client that derived another
// directory or memo tag from the key would pay again or report a conflict.
func (n *opened) repeatKeyed(pay func(homes.KeyedPayment) string) {
	t := n.t
	t.Helper()
	if len(n.was.Keyed) == 0 {
		t.Fatal("the recording has no idempotency keys")
	}
	for _, p := range n.was.Keyed {
		before, want := n.balance(p.Payer), ledger.NewAmount(homes.KeyedCents)
		if p.Outcome == wire.OutcomePaid {
			want = ledger.NewAmount(0)
		}
		var receipt struct{ Hash string }
		check(t, json.Unmarshal([]byte(pay(p)), &receipt))
		if signedAgain := receipt.Hash != p.Hash; signedAgain != (p.Outcome == wire.OutcomeFailed) {
			t.Errorf("%+v: the receipt is for %s", p, receipt.Hash)
		}
		if paid, _ := before.Sub(n.balance(p.Payer)); paid != want {
			t.Errorf("%+v: the repeat paid %s cents, want %s", p, paid, want)
		}
	}
}

// balance returns the available cents of a ledgertest account.
func (n *opened) balance(name string) ledger.Amount {
	n.t.Helper()
	balance, err := n.client.Balance(n.t.Context(), ledgertest.Address(name), n.client.Network().Settlement, nil)
	check(n.t, err)
	return balance.Available
}
