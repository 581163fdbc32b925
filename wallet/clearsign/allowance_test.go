package clearsign

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestChangingAnyAllowanceFieldChangesItsDescription(t *testing.T) {
	for _, purpose := range ledger.Purposes() {
		op := &ledger.GrantAllowance{}
		fill(reflect.ValueOf(op).Elem(), 1)
		if op.Purpose = purpose; purpose == ledger.PurposeAdmit {
			op.Asset = crypto.Address{}
		}
		everyChange(t, string(purpose), reflect.ValueOf(op).Elem(), func() string { return Offline.Operation(usd, op) })
	}
}

func TestMaxPeriodsCountsAllowancePeriodsUntilExpiry(t *testing.T) {
	const day = 24 * 3600
	now := time.Date(2027, 1, 31, 23, 0, 0, 0, time.UTC).In(time.FixedZone("already February", 2*3600))
	start := ledger.UnixTime(now.Unix())
	for _, c := range []struct {
		terms ledger.AllowanceTerms
		want  uint64
	}{
		{ledger.AllowanceTerms{Expiry: start + 1000*day}, 1},
		{ledger.AllowanceTerms{Period: day, Expiry: start}, 1},
		{ledger.AllowanceTerms{Period: day, Expiry: start + 7*day}, 8},
		{ledger.AllowanceTerms{Period: day, Expiry: start + 7*day + 2}, 9},
		{ledger.AllowanceTerms{Monthly: true, Expiry: start + 3600}, 1},
		{ledger.AllowanceTerms{Monthly: true, Expiry: start + 3601}, 2},
		{ledger.AllowanceTerms{Monthly: true, Expiry: start + 365*day}, 13},
	} {
		if got := maxPeriods(&c.terms, now); got != c.want {
			t.Errorf("%+v: %d periods, want %d", c.terms, got, c.want)
		}
	}
}

func TestStatementDescribesAllowancesAndAdminRecoveries(t *testing.T) {
	network, err := ledger.NewNetwork("bank-net", 7077, usd, 2)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1_700_000_000, 0)
	owner := crypto.Address{19: 3}
	other := crypto.Address{19: 4}
	member := crypto.Address{19: 8}
	expiry, amount := ledger.UnixTime(1_700_000_000+40*24*3600), ledger.NewAmount(1250)
	huge, _ := ledger.MaxAmount.Sub(amount)
	recovery := &ledger.ProposeRecovery{Member: member, Threshold: 1, Keys: []ledger.Key{{Address: other, Weight: 1}}, VotingPeriod: 60}
	recoveryTexts := []string{"member MEMBER: after 7 days", "threshold of 1: OTHER (weight 1)", `take control of the member MEMBER ("Bank`}
	d := informed
	d.FindProposal = func(ledger.ProposalID) *wire.Proposal {
		return &wire.Proposal{Actions: ledger.ActionList{recovery.Action()}}
	}
	names := strings.NewReplacer(owner.String(), "OWNER", other.String(), "OTHER", member.String(), "MEMBER", gold.String(), "GOLD")
	for op, wanted := range map[ledger.Operation][]string{
		&ledger.GrantAllowance{Spender: other, Purpose: ledger.PurposePay, Asset: usd, Amount: amount, Monthly: true, AnyPayee: true, Expiry: expiry}: {
			"grants OTHER an allowance to pay up to 12.5 USD per calendar month (UTC) from the owner's balance, to any payee, until 2023-12-24 22:13:20 UTC",
			"at most 25 USD before the expiry (up to 2 periods", "can choose itself"},
		&ledger.GrantAllowance{Purpose: ledger.PurposeIssue, Asset: gold, Amount: huge, Period: 60, Payees: []crypto.Address{owner, other}, Expiry: expiry}: {
			"units of asset GOLD every minute, only to OWNER, OTHER, until", "at most the maximum amount before"},
		&ledger.Approve{Spender: other, Asset: usd, Amount: amount}: {"for 366 days", "at most 12.5 USD before the expiry\n", "can choose itself"},
		&ledger.Approve{Spender: other, Asset: usd}:                 {"revokes the allowance of OTHER to pay USD"},
		&ledger.TransferFrom{Legs: []ledger.Leg{
			{From: owner, Asset: usd, Amount: amount},
			{From: other, Asset: usd, Amount: amount},
			{From: owner, Asset: gold, Amount: amount},
			{From: owner, Asset: usd, Amount: amount},
		}}: {"total       OWNER pays 25 USD and 1250 units of asset GOLD under its allowance\ntotal       OTHER pays 12.5 USD under its allowance\nasset"},
		recovery: recoveryTexts,
		&ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}: recoveryTexts,
	} {
		text := names.Replace(d.Statement(network, &ledger.Body{Op: op}, now))
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("%q is missing from:\n%s", want, text)
			}
		}
	}
	for _, choice := range []ledger.Choice{ledger.ChoiceNo, ledger.ChoiceVeto} {
		if text := d.Statement(network, &ledger.Body{Op: &ledger.CastVote{Proposal: 1, Choice: choice}}, now); strings.Contains(text, "take control") {
			t.Errorf("a vote against a recovery is described as its approval:\n%s", text)
		}
	}
}
