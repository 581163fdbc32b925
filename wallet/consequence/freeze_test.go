package consequence

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func freeze(account crypto.Address, amount uint64) *ledger.FreezeBalance {
	return &ledger.FreezeBalance{Asset: euro, Account: account, Amount: ledger.NewAmount(amount)}
}

// holding returns RPC results for a holder with 5 available units.
func holding(held uint64, holder wire.Holder) answers {
	balance := wire.Balance{Available: ledger.NewAmount(5), Held: ledger.NewAmount(held)}
	return answers{"pending": wire.PendingPage{}, "getBalance": balance, "getHolder": holder}
}

func TestReplacingAFrozenAmountIsHarm(t *testing.T) {
	for _, amount := range []uint64{0, 100, 600, 700} { // an equal amount may be a second order
		holding(0, wire.Holder{FrozenAmount: ledger.NewAmount(600)}).expectHarm(t, freeze(bob, amount), ReplacedFreeze, "600 units")
		holding(0, wire.Holder{}).expectHarm(t, freeze(bob, amount), "", "")
	}
}

func TestReplacingAPendingFreezeIsHarm(t *testing.T) {
	for _, c := range []struct {
		pending ledger.Operation
		nonce   ledger.Nonce // the assessed transaction has 0
		want    string
	}{
		{freeze(bob, 600), 1, "is being frozen by a pending transaction"},
		{freeze(bob, 600), 0, ""},
		{freeze(bob, 0), 1, ""},
		{freeze(alice, 600), 1, ""},
		{&ledger.FreezeBalance{Asset: deposits, Account: bob, Amount: ledger.NewAmount(600)}, 1, ""},
	} {
		a := holding(0, wire.Holder{})
		a["pending"] = wire.PendingPage{Items: []wire.PendingItem{{Kind: c.pending.Kind().String(), Nonce: uint64(c.nonce)}}}
		a["getTransaction"] = &wire.Transaction{Tx: ledger.Body{Sender: alice, Nonce: c.nonce, Op: c.pending}}
		expect(t, a.findings(t, freeze(bob, 100)).Unaccepted(nil), c.want)
	}
}

func TestFreezeThatNeedsHeldFundsIsHarm(t *testing.T) {
	for _, c := range []struct {
		held, amount uint64
		frozen       bool
		harm         Harm
		want         string
	}{
		{9, 6, false, SurvivingHolds, "first run `tally asset freeze "},
		{9, 5, false, "", "does not cover the 9 units"},
		{9, 6, true, "", ""},
		{0, 6, false, "", ""},
		{9, 0, false, "", ""},
	} {
		got := holding(c.held, wire.Holder{Frozen: c.frozen}).findings(t, freeze(bob, c.amount))
		expect(t, got, c.want)
		expectHarm(t, got, c.harm)
	}
	unreadable := holding(0, wire.Holder{})
	delete(unreadable, "getBalance")
	expectHarm(t, unreadable.findings(t, freeze(bob, 1)), SurvivingHolds)
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	for _, node := range []*client.Client{bound, nil} {
		expectHarm(t, simulated(freeze(bob, 1), time.Hour).Assess(t.Context(), node), ReplacedFreeze)
	}
}

func TestOnlyAFreezeIsCheckedBeforeSending(t *testing.T) {
	node, calls := holding(9, wire.Holder{}).dial(t, "internal")
	if got, err := BeforeSending(t.Context(), node, &ledger.Body{Op: &ledger.Transfer{}}); got != nil || err != nil || calls.Load() > 0 {
		t.Errorf("a payment needs %d calls, and finds %v, %v", calls.Load(), got, err)
	}
}

func TestOnlyAReplacedFreezeStopsSendingAndOnlyItsCheckIsRetried(t *testing.T) {
	for _, c := range []struct {
		failing, failure string // a call, and the name of its error
		harm             Harm
		want             string
		retried          bool
	}{
		{"", "", "", "does not cover the 9 units", false},
		{"getBalance", "internal", "", "it is unknown whether the account has held funds", false},
		{"pending", "internal", ReplacedFreeze, "it is unknown whether this replaces", true},
		{"getHolder", "internal", ReplacedFreeze, "it is unknown whether this replaces", true},
		{"getHolder", client.NameNotPermitted, ReplacedFreeze, "the API key may not check this", false},
	} {
		a := holding(9, wire.Holder{})
		delete(a, c.failing)
		node, _ := a.dial(t, c.failure)
		got, err := BeforeSending(t.Context(), node, &ledger.Body{Op: freeze(bob, 6)})
		expectHarm(t, got, c.harm)
		if !strings.Contains(got.Text(), c.want) || (err != nil) != c.retried {
			t.Errorf("%+v: found %q with the error %v", c, got.Text(), err)
		}
	}
}
