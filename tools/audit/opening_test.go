//go:build long

package audit

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestOpeningBalancesDoNotCountFundsOnHoldTwice(t *testing.T) {
	asset, five := crypto.Address{1}, ledger.NewAmount(5)
	var events ledger.EventSlice
	for _, kind := range []ledger.EventType{
		ledger.EventAccountCreated, ledger.EventIssue, ledger.EventIssue, ledger.EventHoldCreated, ledger.EventAllowanceGranted, ledger.EventBalanceFrozen,
	} {
		events = append(events, ledger.Event{Type: kind, Asset: asset, Amount: five})
	}
	got := Opening{Balances: map[crypto.Address]ledger.Amount{}}
	got.count(events)
	want := Opening{Accounts: 1, Holds: 1, Allowances: 1, Balances: map[crypto.Address]ledger.Amount{asset: ledger.NewAmount(10)}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
