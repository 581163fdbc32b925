//go:build long

package compat

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// An old release's committed hold must convert when it is captured, and free its part of the reserve. A new payment must follow
// the payee's stored choice.
func TestCommittedHoldAndChoiceOfBankStillConvertAfterUpgrade(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.proposeAtRecordedTime()
		n.start()
		paid, before := n.asset(homes.DepositA), n.balanceIn(homes.Merchant, homes.DepositB)
		wantCommitted := func(cents uint64) {
			t.Helper()
			deposit, err := n.client.DepositAsset(t.Context(), paid)
			if check(t, err); deposit.Position.Committed != ledger.NewAmount(cents) {
				t.Errorf("the bank's position is %+v, want %d committed", deposit.Position, cents)
			}
		}
		wantCommitted(homes.CommittedCents)

		hold, err := crypto.ParseAddress(n.was.CommittedHold)
		check(t, err)
		capture := &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(homes.CommittedCents)}
		receipt, err := n.client.Receipt(t.Context(), n.send(ledgertest.Key(homes.Merchant), capture))
		check(t, err)
		if receipt.Height != n.was.Height+1 || !slices.ContainsFunc(receipt.Events, func(e wire.Event) bool { return e.Type == ledger.EventHoldPaidOut }) {
			t.Errorf("the capture must convert in the first new block, or it will fail once the hold expires: %+v", receipt)
		}
		wantCommitted(0)

		n.send(ledgertest.Key(homes.Customer), &ledger.Transfer{Legs: []ledger.Leg{
			{From: ledgertest.Address(homes.Customer), To: ledgertest.Address(homes.Merchant), Asset: paid, Amount: ledger.NewAmount(1)},
		}})
		if received, _ := n.balanceIn(homes.Merchant, homes.DepositB).Sub(before); received != ledger.NewAmount(homes.CommittedCents+1) {
			t.Errorf("the payee received %s cents at its bank, want %d", received, homes.CommittedCents+1)
		}
	})
}
