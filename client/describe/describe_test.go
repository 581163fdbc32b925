package describe

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// known provides the names of one asset and one member.
type known struct{}

func (known) Asset(a crypto.Address) (AssetName, bool) {
	return AssetName{"USD", 2}, a == crypto.Address{19: 1}
}

func (known) Account(a crypto.Address) string {
	if a == (crypto.Address{19: 2}) {
		return "First Bank"
	}
	return ""
}

func (known) Hold(a crypto.Address) (crypto.Address, bool) {
	return crypto.Address{19: 1}, a == crypto.Address{19: 4}
}

// Every kind of operation, action and event has a dedicated description.
func TestEveryOperationActionAndEventHasADescription(t *testing.T) {
	describer := Describer{known{}}
	for _, kind := range ledger.Kinds() {
		op := ledger.NewOperation(kind)
		switch o := op.(type) {
		case *ledger.Transfer:
			o.Legs = []ledger.Leg{{}}
		case *ledger.TransferFrom:
			o.Legs = []ledger.Leg{{}}
		case *ledger.Settle:
			o.Captures = []ledger.Capture{{}}
			o.Legs = []ledger.Leg{{}}
			o.Holds = []ledger.Hold{{}}
		}
		list, _ := describer.Operation(crypto.Address{}, op)
		if text := list[0].String(); strings.HasSuffix(text, ": "+kind.String()) || text == "" {
			t.Errorf("%s is not said: %q", kind, text)
		}
	}
	for _, kind := range ledger.AllActionKinds() {
		if text := describer.Action(ledger.NewAction(kind)).String(); text == kind.String() {
			t.Errorf("%s is not said", kind)
		}
	}
	for _, kind := range ledger.EventTypes() {
		if text := describer.Event(&ledger.Event{Type: kind}).String(); text == kind.Name() {
			t.Errorf("%s is not said", kind.Name())
		}
	}
}

func TestEventsAreDescribedWithAccountAndAssetNames(t *testing.T) {
	describer := Describer{known{}}
	bank := crypto.Address{19: 2}
	other := crypto.Address{19: 3}
	usd := crypto.Address{19: 1}
	for want, event := range map[string]ledger.Event{
		"First Bank paid 1,234.50 USD to " + other.String() + ", reference “<b>7</b>”": {
			Type: ledger.EventTransfer, From: bank, To: other, Asset: usd, Amount: ledger.NewAmount(123450), Reference: "<b>7</b>"},
		"7 smallest units of " + other.String() + " was issued to First Bank": {
			Type: ledger.EventIssue, To: bank, Asset: other, Amount: ledger.NewAmount(7)},
		other.String() + " used 1 account of the allowance that First Bank granted it to admit accounts, leaving 1,000 accounts": {
			Type: ledger.EventAllowanceUsed, From: bank, To: other, Name: "admit", Amount: ledger.NewAmount(1), Remaining: ledger.NewAmount(1000)},
		"The allowance from First Bank for " + other.String() + " to pay USD expired": {
			Type: ledger.EventAllowanceEnded, From: bank, To: other, Name: "pay", Asset: usd, Symbol: "expired"},
		"The recovery of the admin account of First Bank was cancelled, because the member changed its keys": {
			Type: ledger.EventRecoveryEnded, Other: bank, Symbol: "keysChanged"},
		other.String() + " used 1 operation of the allowance that First Bank granted it to freeze holders of USD, leaving 9 operations": {
			Type: ledger.EventAllowanceUsed, From: bank, To: other, Name: "freeze", Asset: usd, Amount: ledger.NewAmount(1), Remaining: ledger.NewAmount(9)},
		"First Bank paid 0.07 USD to " + other.String() + " at another bank": {
			Type: ledger.EventPaidOut, From: bank, Account: other, Asset: usd, Amount: ledger.NewAmount(7)},
		other.String() + " received 0.07 USD from First Bank at another bank, by a capture of hold " + usd.String(): {
			Type: ledger.EventPaidIn, Account: bank, To: other, Other: usd, Asset: usd, Amount: ledger.NewAmount(7)},
		"Reserves of 0.07 USD moved from First Bank to " + other.String() + ", to settle the payment from " + other.String() + " to First Bank": {
			Type: ledger.EventReservesMoved, From: bank, To: other, Other: other, Account: bank, Asset: usd, Amount: ledger.NewAmount(7)},
		other.String() + " is a deposit asset of the member First Bank, and settles with other banks in USD": {
			Type: ledger.EventDepositCreated, Asset: other, Other: bank, To: usd},
		"First Bank voted veto on proposal 4":              {Type: ledger.EventVoteCast, Other: bank, Number: 4, Decimals: 3},
		"The proposal 4 ended: executed":                   {Type: ledger.EventProposalEnded, Number: 4, Name: "executed"},
		"Protocol version 3 took effect (“genesis”)":       {Type: ledger.EventUpgradeApplied, Number: 3, Name: "genesis"},
		"The account First Bank was frozen by the network": {Type: ledger.EventAccountFrozen, Account: bank},
	} {
		if got := describer.Event(&event).String(); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestDelegatedAllowancesCountOperationsUnlessTheyRedeem(t *testing.T) {
	for purpose, want := range map[ledger.Purpose]string{
		ledger.PurposeRedeem:   "redeem up to 5.00 USD in total, from any holder",
		ledger.PurposeApprove:  "approve and revoke holders of USD, in up to 500 operations in total, for any account",
		ledger.PurposeFreeze:   "freeze holders of USD, in up to 500 operations in total, for any account",
		ledger.PurposeUnfreeze: "unfreeze holders of USD, in up to 500 operations in total, for any account",
	} {
		terms := ledger.AllowanceTerms{Purpose: purpose, Asset: crypto.Address{19: 1}, Amount: ledger.NewAmount(500), AnyPayee: true}
		if got := (Describer{known{}}).AllowanceTerms(&terms).String(); !strings.HasPrefix(got, want+", until") {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestFlagNamesIncludeDepositAndUnknownBits(t *testing.T) {
	if got := strings.Join(FlagNames(ledger.FlagClawback|ledger.FlagDeposit|16), " "); got != "clawback deposit 16" {
		t.Error(got)
	}
}

// When a hold is captured, the amount is shown in the held asset's unit, even if the transaction was refused.
func TestCapturedAmountIsShownInTheUnitOfTheHeldAsset(t *testing.T) {
	amount := ledger.NewAmount(123450)
	there := crypto.Address{19: 4}
	gone := crypto.Address{19: 5}
	for want, op := range map[string]ledger.Operation{
		"First Bank captures 1,234.50 USD of the hold " + there.String(): &ledger.CaptureHold{Hold: there, Amount: amount},
		"First Bank captures 123,450 smallest units of the hold " + gone.String(): &ledger.Settle{
			Captures: []ledger.Capture{{Hold: gone, By: crypto.Address{19: 2}, Amount: amount}},
		},
	} {
		if list, _ := (Describer{known{}}).Operation(crypto.Address{19: 2}, op); list[0].String() != want {
			t.Errorf("%s\nwant %s", list[0], want)
		}
	}
	list, more := Describer{known{}}.Operation(crypto.Address{}, &ledger.Settle{Captures: make([]ledger.Capture, 300), Legs: make([]ledger.Leg, 2)})
	if len(list) != MaxSentences || more != 302-MaxSentences {
		t.Errorf("%d sentences and %d more", len(list), more)
	}
}

// A sentence is a list of typed parts. User-supplied strings must never be in the Text parts, which hold its fixed
// wording.
func TestUserSuppliedTextIsKeptApartFromASentencesFixedWording(t *testing.T) {
	const foreign = "FOREIGN"
	describer := Describer{known{}}
	for _, kind := range ledger.EventTypes() {
		e := ledger.Event{Type: kind, Reference: foreign, Name: foreign}
		for _, p := range describer.Event(&e) {
			own := kind == ledger.EventProposalEnded || kind == ledger.EventParameterChanged ||
				kind == ledger.EventThresholdChanged // the names in these events are not user-supplied
			if strings.Contains(p.Text, foreign) && p.Kind == Text && !own {
				t.Errorf("%s: %q is plain text", kind.Name(), p.Text)
			}
		}
	}
}

func TestDescriptionOfALongTransferIsTruncated(t *testing.T) {
	list, more := Describer{known{}}.Operation(crypto.Address{}, &ledger.Transfer{Legs: make([]ledger.Leg, ledger.MaxLegs)})
	if len(list) != MaxSentences || more != ledger.MaxLegs-MaxSentences {
		t.Errorf("%d sentences and %d more", len(list), more)
	}
}

func TestDecimalFormatsAmountsWithThousandsSeparators(t *testing.T) {
	for _, c := range []struct {
		amount   uint64
		decimals uint8
		want     string
	}{
		{0, 0, "0"}, {0, 2, "0.00"}, {5, 2, "0.05"}, {100, 2, "1.00"}, {123456789, 2, "1,234,567.89"}, {1000, 0, "1,000"},
		{999, 0, "999"}, {1_500_000_000_000_000_000, 18, "1.50"}, {1, 18, "0.000000000000000001"}, {10_000_000, 6, "10.00"},
	} {
		if got := Decimal(ledger.NewAmount(c.amount), c.decimals); got != c.want {
			t.Errorf("%d with %d: %s, want %s", c.amount, c.decimals, got, c.want)
		}
	}
	if got := Decimal(ledger.MaxAmount, 18); got != "340,282,366,920,938,463,463.374607431768211455" {
		t.Error(got)
	}
}

// Policies and durations are shown in words. Other settings remain numbers.
func TestParameterValuesAreFormattedForDisplay(t *testing.T) {
	for _, c := range []struct {
		name  string
		value uint64
		want  string
	}{
		{"accountPolicy", 1, "admitted accounts only"},
		{"accountPolicy", 2, "open to every account"},
		{"accountPolicy", 3, "3"},
		{"keyRotationCooldown", 86_400, "1 day"},
		{"maxMultiPartyLifetime", 90_061, "1 day 1 hour 1 minute 1 second"}, {"minProposalDelay", 0, "none"}, {"maxBlockBytes", 4 << 20, "4 MiB"},
		{"maxBlockBytes", 1_000_000, "1,000,000 bytes"}, {"maxNewAccounts", 10_000, "10,000"},
	} {
		if got := Setting(c.name, c.value); got != c.want {
			t.Errorf("%s %d: %s, want %s", c.name, c.value, got, c.want)
		}
	}
	for _, name := range ledger.ParameterNames() {
		if length := strings.HasSuffix(name, "Lifetime") || strings.HasSuffix(name, "Delay") ||
			strings.HasSuffix(name, "Cooldown"); length && Setting(name, 86_400) != "1 day" {
			t.Errorf("%s is a number of seconds: %s", name, Setting(name, 86_400))
		}
	}
	text := Describer{known{}}.Action(&ledger.SetParameterAction{Name: "accountPolicy", Value: 2}).String()
	if want := "Set the parameter accountPolicy to open to every account"; text != want {
		t.Errorf("%s, want %s", text, want)
	}
}

func TestDurationsAreFormattedInWords(t *testing.T) {
	for seconds, want := range map[uint64]string{
		0:     "0 seconds",
		1:     "1 second",
		61:    "1 minute 1 second",
		3600:  "1 hour",
		90061: "1 day 1 hour",
		86401: "1 day",
	} {
		if got := Lasting(seconds); got != want {
			t.Errorf("%d: %s, want %s", seconds, got, want)
		}
	}
	if got := UTC(1800000000); got != "2027-01-15 08:00:00 UTC" {
		t.Error(got)
	}
	if got := UTC(1 << 53); !strings.HasPrefix(got, "second ") {
		t.Error(got)
	}
}
