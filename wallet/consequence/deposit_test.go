package consequence

import (
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var deposits = crypto.Address{4} // Alice's deposit asset, whose reserve asset is the euro

func TestKeyChangeIsHarmIfTheAccountHasChosenABankOrThatIsUnknown(t *testing.T) {
	chosen := wire.DepositChoicePage{Items: []wire.DepositChoice{{ReserveAsset: euro, Asset: deposits}}}
	for _, c := range []struct {
		protocol uint64
		choices  any
		harm     Harm
		want     string
	}{
		{ledger.ProtocolDeposits, chosen, SurvivingChoices, deposits.String() + `, of the member ` + bob.String() + ` ("Bank")`},
		{ledger.ProtocolDeposits, wire.DepositChoicePage{}, "", ""},
		{ledger.ProtocolDeposits, "malformed", SurvivingChoices, "it is unknown"},
		{ledger.ProtocolGrowthLimit, "malformed", "", ""}, // such a node can lack the method
	} {
		got := answers{
			"getParams": wire.Params{Protocol: c.protocol}, "listAllowances": wire.AllowancePage{}, "listDepositChoices": c.choices,
			"getDeposit": wire.Deposit{Asset: deposits, Member: bob, MemberName: "Bank"},
		}.withNewKeys().findings(t, &ledger.SetKeys{})
		expect(t, got, c.want)
		expectHarm(t, got, c.harm)
	}
	offline := simulated(&ledger.SetKeys{}, 0).Assess(t.Context(), nil)
	expect(t, offline, "it is unknown whether the account has chosen a bank")
	expectHarm(t, offline, SurvivingAllowances)
}

func TestRemovalNamesTheDepositAssetsThatItStops(t *testing.T) {
	removal, a := &ledger.Propose{Actions: ledger.ActionList{&ledger.RemoveMemberAction{Member: bob}}}, network(4, 4)
	a["getProposal"] = wire.Proposal{Status: "open", Actions: removal.Actions, DryRun: &wire.ProposalDryRun{}}
	for _, op := range []ledger.Operation{removal, &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}} {
		for want, sponsored := range map[string]any{
			deposits.String(): wire.Sponsored{DepositAssets: []crypto.Address{deposits}}, "it is unknown": "malformed", "": wire.Sponsored{Accounts: 1},
		} {
			a["getSponsored"] = sponsored
			got := a.findings(t, op)
			expect(t, got.Unaccepted([]Harm{StrandedAccounts}), want)
			expect(t, got.Unaccepted([]Harm{StrandedAccounts, StrandedDeposits}), "")
		}
	}
}

func TestChoiceThatOutlastsTheLimitIsHarmEvenForItsSender(t *testing.T) {
	for validFor, want := range map[time.Duration]string{0: "never expires", 8 * 24 * time.Hour: "override a newer choice", time.Hour: ""} {
		tx := simulated(&ledger.ChooseDeposit{Asset: deposits}, validFor)
		tx.SenderOnly = true
		expect(t, tx.Assess(t.Context(), nil).Unaccepted(nil), want)
	}
}

// asBank returns a transaction of Alice as the issuer of a deposit asset, and a node at which 60 of her reserve are uncommitted.
func asBank(t *testing.T, op ledger.Operation, committed uint64, events ...ledger.Event) (Transaction, *client.Client) {
	tx := simulated(op, time.Hour)
	tx.Simulation.Authorisers = []wire.Authority{{Account: alice, DepositAsset: &deposits}}
	for _, e := range events {
		tx.Simulation.Events = append(tx.Simulation.Events, wire.Event{Event: e})
	}
	position := &wire.BankPosition{Committed: ledger.NewAmount(committed), Uncommitted: ledger.NewAmount(60)}
	node, _ := answers{"getAllowance": nil, "getDeposit": wire.Deposit{Issuer: alice, ReserveAsset: euro, Position: position}}.dial(t, "internal")
	return tx, node
}

func TestMovingCommittedReservesIsHarm(t *testing.T) {
	move := func(kind ledger.EventType, from, to crypto.Address, amount uint64) ledger.Event {
		return ledger.Event{Type: kind, From: from, To: to, Asset: euro, Amount: ledger.NewAmount(amount)}
	}
	pay := func(amount uint64) ledger.Event { return move(ledger.EventTransfer, alice, bob, amount) }
	settle, other := move(ledger.EventReservesMoved, alice, bob, 30), pay(61)
	other.Asset = deposits
	for _, c := range []struct {
		committed uint64
		events    []ledger.Event
		want      string
	}{
		{30, []ledger.Event{pay(60)}, ""},
		{30, []ledger.Event{pay(61)}, "takes 61 units"},
		{0, []ledger.Event{pay(61)}, ""},
		{30, []ledger.Event{other}, ""},
		{30, []ledger.Event{pay(40), move(ledger.EventHoldCreated, alice, bob, 40)}, "takes 80 units"},
		{30, []ledger.Event{move(ledger.EventRedeem, alice, crypto.Address{}, 61)}, "takes 61 units"},
		{30, []ledger.Event{pay(61), move(ledger.EventTransfer, bob, alice, 1)}, ""},
		{30, []ledger.Event{{Type: ledger.EventPaidOut}, settle, pay(31)}, "takes 61 units"},
		{30, []ledger.Event{{Type: ledger.EventHoldPaidOut}, settle, pay(31)}, ""},
	} {
		tx, node := asBank(t, &ledger.Settle{}, c.committed, c.events...)
		got := tx.Assess(t.Context(), node)
		expect(t, got.Unaccepted(nil), c.want)
		expect(t, got.Unaccepted([]Harm{CommittedReserve}), "")
	}
	tx, _ := asBank(t, &ledger.Settle{}, 30, pay(1))
	failing, _ := answers{}.dial(t, "internal")
	expectHarm(t, tx.Assess(t.Context(), failing), CommittedReserve)
}

func TestOnlyUnsignedPaymentsOfABankAreHarm(t *testing.T) {
	type legs = []ledger.Leg
	pay := func(to, asset crypto.Address, amount uint64) ledger.Leg {
		return ledger.Leg{From: alice, To: to, Asset: asset, Amount: ledger.NewAmount(amount)}
	}
	_, node := asBank(t, nil, 30)
	for _, c := range []struct {
		unsigned, signed legs
		want             string
	}{
		{legs{pay(bob, euro, 30), pay(bob, euro, 30)}, nil, ""},
		{legs{pay(bob, euro, 30), pay(bob, euro, 31)}, nil, "takes 61 units"},
		{legs{pay(bob, euro, 1)}, legs{pay(bob, euro, 60)}, "takes 61 units"},
		{legs{pay(bob, deposits, 60), pay(bob, euro, 1)}, nil, "takes 61 units"},
		{legs{pay(bob, deposits, 61)}, legs{pay(bob, euro, 61)}, ""},
		{legs{pay(alice, euro, 61), pay(bob, crypto.Address{9}, 61), pay(bob, euro, 1)}, nil, ""},
	} {
		expect(t, AssessBankPayments(t.Context(), node, deposits, c.unsigned, c.signed).Unaccepted(nil), c.want)
	}
}

func TestIssuerIsWarnedOfAllowancesThatReachItsReserve(t *testing.T) {
	for _, c := range []struct {
		op   ledger.Operation
		want string
	}{
		{&ledger.GrantAllowance{Purpose: ledger.PurposeIssue, Asset: deposits}, "can spend the bank's reserves"},
		{&ledger.GrantAllowance{Purpose: ledger.PurposeIssue, Asset: euro}, ""},
		{&ledger.GrantAllowance{Purpose: ledger.PurposeFreeze, Asset: deposits}, ""},
		{&ledger.GrantAllowance{Purpose: ledger.PurposePay, Asset: deposits}, ""},
		{&ledger.GrantAllowance{Purpose: ledger.PurposePay, Asset: euro}, "its bank's reserve"},
		{&ledger.Approve{Asset: euro, Amount: ledger.NewAmount(1)}, "its bank's reserve"},
		{&ledger.Approve{Asset: euro}, ""},
	} {
		tx, node := asBank(t, c.op, 0)
		expect(t, tx.Assess(t.Context(), node), c.want)
	}
}

func TestHiddenSupplyIsNotTakenForZero(t *testing.T) {
	hidden := wire.Asset{Asset: deposits, Symbol: "EUR", Issuer: bob, Status: "retired", Partial: true}
	a := answers{"getAsset": hidden, "listAssets": wire.AssetPage{Items: []wire.Asset{hidden}}}
	expectHarm(t, a.findings(t, &ledger.RetireAsset{Asset: deposits}), StrandedAssets)
	expect(t, a.findings(t, &ledger.CloseAccount{Account: bob}), "supply hidden")
}
