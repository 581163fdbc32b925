//go:build long

package compat

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// In each old release's fixture, alice has granted bob an allowance with 40 of 100 cents remaining. When bob collects 40
// cents on the current node, the allowance must be used up.
func TestAllowanceKeepsItsRemainingAmountAfterUpgrade(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.proposeAtRecordedTime()
		n.start()
		bob := ledgertest.Key("bob")
		receipt, err := n.client.Receipt(t.Context(), n.send(bob, &ledger.TransferFrom{Legs: []ledger.Leg{
			{From: ledgertest.Address("alice"), To: bob.Address(), Asset: n.client.Network().Settlement, Amount: ledger.NewAmount(40)},
		}}))
		check(t, err)
		if receipt.Height != n.was.Height+1 {
			t.Errorf("the debit is in block %d, but must be in the first new block, or it will fail once the mandate expires", receipt.Height)
		}
		for _, event := range receipt.Events {
			if event.Type == ledger.EventAllowanceEnded {
				return
			}
		}
		t.Errorf("the debit did not exhaust the mandate: %+v", receipt.Events)
	})
}
