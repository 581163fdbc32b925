//go:build long

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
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

// The successor network lacks the predecessor's blocks, so only a kept store can pay a new key on it. An old release's store is
// kept, either by its mark or because it precedes the marks.
func TestStoresOfOldReleasesStayKept(t *testing.T) {
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.SuccessorNode)
		n.start()
		for _, p := range n.newKeys() {
			n.tally(p.TallyArguments(time.Hour, patience)...)
			if slices.Contains(sinceNinth, r) {
				n.removeMark(p.Store)
				p.Key += ", without the mark"
				n.tallyExits(exitUnknown, p.TallyArguments(time.Hour, patience)...) // the predecessor may have paid it
			}
		}
	})
}

// newKeys returns a payment under a new key for each of the predecessor's stores.
func (n *opened) newKeys() (payments []homes.KeyedPayment) {
	for _, p := range n.predecessor.Keyed {
		if p.Outcome == wire.OutcomePaid {
			payments = append(payments, homes.KeyedPayment{Store: p.Store, Payer: p.Payer, Key: "new", Reference: "INV-18"})
		}
	}
	if len(payments) != 2 {
		n.t.Fatalf("want a payment for each of two stores, got %+v", payments)
	}
	return payments
}

// removeMark deletes the record that marks a directory store as kept.
func (n *opened) removeMark(store string) {
	records, err := filepath.Glob(filepath.Join(n.dir, store, "*", "1.json"))
	check(n.t, err)
	for _, record := range records {
		text, err := os.ReadFile(record)
		check(n.t, err)
		if strings.Contains(string(text), "tallystick-kept-store-1") {
			check(n.t, os.RemoveAll(filepath.Dir(record)))
		}
	}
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
	return n.balanceIn(name, "EUR")
}

// balanceIn is like balance, for any asset.
func (n *opened) balanceIn(name, symbol string) ledger.Amount {
	n.t.Helper()
	balance, err := n.client.Balance(n.t.Context(), ledgertest.Address(name), n.asset(symbol), nil)
	check(n.t, err)
	return balance.Available
}

func (n *opened) asset(symbol string) crypto.Address {
	n.t.Helper()
	var asset wire.Asset
	check(n.t, json.Unmarshal(n.answer(homes.Question{Method: "ledger_getAsset", Params: fmt.Appendf(nil, "[%q]", symbol)}), &asset))
	return asset.Asset
}
