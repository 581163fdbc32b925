//go:build long

package audit

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// lastReviewed is the newest event type that this test covers. After adding an event type, decide whether the audit
// report should count it, and then update this constant.
const lastReviewed = ledger.EventHoldCommitted

func TestTheAuditReportCountsExactlyTheExpectedEventTypes(t *testing.T) {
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
		ledger.EventAllowanceGranted:  {AllowanceGrants: 1},
		ledger.EventAllowanceUsed:     {AllowanceUses: 1},
		ledger.EventPaidOut:           {Amounts: map[crypto.Address]*Amounts{asset: {PaidOut: amount}}},
		ledger.EventHoldPaidOut:       {Amounts: map[crypto.Address]*Amounts{asset: {PaidOut: amount}}},
		ledger.EventPaidIn:            {Conversions: 1, Amounts: map[crypto.Address]*Amounts{asset: {PaidIn: amount}}},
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

func TestTheAuditReportTotalsAllowancePaymentsAndIssuancesSeparately(t *testing.T) {
	asset := crypto.Address{1}
	use := func(purpose ledger.Purpose, asset crypto.Address, amount uint64) ledger.Event {
		return ledger.Event{Type: ledger.EventAllowanceUsed, Name: string(purpose), Asset: asset, Amount: ledger.NewAmount(amount)}
	}
	got := Period{Amounts: map[crypto.Address]*Amounts{}}
	got.count([]ledger.Event{
		use(ledger.PurposePay, asset, 2), use(ledger.PurposePay, asset, 3), use(ledger.PurposeIssue, asset, 7), use(ledger.PurposeAdmit, crypto.Address{}, 1),
		use(ledger.PurposeRedeem, asset, 11), use(ledger.PurposeFreeze, asset, 1),
	})
	want := Period{AllowanceUses: 6, Amounts: map[crypto.Address]*Amounts{
		asset: {PaidUnderAllowance: ledger.NewAmount(5), IssuedUnderAllowance: ledger.NewAmount(7), RedeemedUnderAllowance: ledger.NewAmount(11)},
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// The report lists the steps of a member's key recovery, even if the recovery began before the audited blocks.
func TestReportListsAKeyRecoveryBegunBeforeTheAuditedRange(t *testing.T) {
	member := crypto.Address{1}
	r := Report{Top: Top{Last: 7, Time: 70}}
	r.listRecoveries([]ledger.Event{
		{Type: ledger.EventRecoveryPostponed, Other: member, Until: 90},
		{Type: ledger.EventVoteCast, Other: member},
		{Type: ledger.EventRecoveryEnded, Other: member, Symbol: string(ledger.RecoveryCompleted)},
	})
	want := []RecoveryStep{
		{Height: 7, Time: 70, Member: member, Step: "postponed", Effect: 90},
		{Height: 7, Time: 70, Member: member, Step: "ended", Cause: ledger.RecoveryCompleted},
	}
	if !reflect.DeepEqual(r.Recoveries, want) {
		t.Errorf("got %+v, want %+v", r.Recoveries, want)
	}
}
