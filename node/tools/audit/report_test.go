package audit

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// lastReviewed is the last event type for which it was decided whether reports count it.
const lastReviewed = ledger.EventPowerMoved

func TestEveryEventIsCountedOrIgnored(t *testing.T) {
	asset, amount := crypto.Address{1}, ledger.NewAmount(5)
	counted := map[ledger.EventType]Period{
		ledger.EventIssue:             {Issues: 1, Amounts: map[crypto.Address]*Amounts{asset: {Issued: amount}}},
		ledger.EventRedeem:            {Redemptions: 1, Amounts: map[crypto.Address]*Amounts{asset: {Redeemed: amount}}},
		ledger.EventClawback:          {Clawbacks: 1, Amounts: map[crypto.Address]*Amounts{asset: {ClawedBack: amount}}},
		ledger.EventAccountFrozen:     {Freezes: 1},
		ledger.EventHolderFrozen:      {Freezes: 1},
		ledger.EventBalanceFrozen:     {Freezes: 1},
		ledger.EventVoteCast:          {Votes: 1},
		ledger.EventPowerMoved:        {PowerChanges: 1},
		ledger.EventValidatorPunished: {PowerChanges: 1},
	}
	for _, kind := range ledger.EventTypes() {
		if kind > lastReviewed {
			t.Errorf("decide whether Period.count counts %s, then update lastReviewed", kind.Name())
		}
		got := Period{Amounts: map[crypto.Address]*Amounts{}}
		got.count([]ledger.Event{{Type: kind, Asset: asset, Amount: amount}})
		if len(got.Amounts) == 0 {
			got.Amounts = nil
		}
		if !reflect.DeepEqual(got, counted[kind]) {
			t.Errorf("%s is counted as %+v, want %+v", kind.Name(), got, counted[kind])
		}
	}
}
