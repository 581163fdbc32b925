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

// The current tally command must honour the idempotency keys that an old release's Go and TypeScript clients stored.
func TestIdempotencyKeysPreventDoublePaymentAfterUpgrade(t *testing.T) {
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		n.repeatKeyed(func(p homes.KeyedPayment) string { return n.tally(p.TallyArguments(time.Hour, patience)...) })

		// The hold no longer exists, so repeating its capture works only with the stored transaction body.
		receipt := n.tally(n.was.Capture.Arguments...)
		if difference := covers(decode(t, []byte(receipt)), decode(t, n.was.Capture.Output), "capture"); difference != "" {
			t.Error(difference)
		}
	})
}

// repeatKeyed calls pay to repeat each recorded payment with its idempotency key; pay returns the receipt. A
// completed payment must not be paid again. A payment with an unknown outcome must resend the original transaction.
// Only a failed payment may be signed again. These checks fail if the client now derives a different directory or
// memo tag from the key.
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
