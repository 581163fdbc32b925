package visible

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	me        = crypto.Address{1}
	sender    = crypto.Address{2}
	other     = crypto.Address{3}
	myHold    = crypto.Address{4}
	otherHold = crypto.Address{5}
)

func TestBodyIsRedactedToTheAPIKeysAccounts(t *testing.T) {
	mine, theirs := ledger.Leg{From: sender, To: me}, ledger.Leg{From: sender, To: other}
	paid := []wire.Event{{Event: ledger.Event{Type: ledger.EventTransfer, From: sender, To: me}}}
	arbitrated := ledger.Hold{From: sender, To: other, Arbiter: me}
	for name, c := range map[string]struct {
		op, want ledger.Operation
		events   []wire.Event
		partial  bool
	}{
		"only payee": {&ledger.Transfer{Legs: []ledger.Leg{mine}}, &ledger.Transfer{Legs: []ledger.Leg{mine}}, paid, false},
		"batch":      {&ledger.Transfer{Legs: []ledger.Leg{theirs, mine}}, &ledger.Transfer{Legs: []ledger.Leg{mine}}, paid, true},
		"settlement": {
			&ledger.Settle{
				Captures: []ledger.Capture{{Hold: myHold, By: sender}, {Hold: otherHold, By: sender}, {Hold: otherHold, By: me}},
				Legs:     []ledger.Leg{mine, theirs}, Holds: []ledger.Hold{{From: sender, To: other}, arbitrated},
			},
			&ledger.Settle{
				Captures: []ledger.Capture{{Hold: myHold, By: sender}, {Hold: otherHold, By: me}},
				Legs:     []ledger.Leg{mine}, Holds: []ledger.Hold{arbitrated},
			},
			[]wire.Event{
				{Event: ledger.Event{Type: ledger.EventHoldCaptured, Other: myHold, From: me, To: sender}},
				{Event: ledger.Event{Type: ledger.EventHoldCaptured, Other: otherHold, From: other, To: sender}},
			},
			true,
		},
		"converted capture": {
			&ledger.Settle{Captures: []ledger.Capture{{Hold: myHold, By: sender}, {Hold: otherHold, By: sender}}},
			&ledger.Settle{Captures: []ledger.Capture{{Hold: myHold, By: sender}}, Legs: []ledger.Leg{}, Holds: []ledger.Hold{}},
			[]wire.Event{{Event: ledger.Event{Type: ledger.EventHoldPaidOut, Other: myHold, From: me, Account: sender}}},
			true,
		},
		"capture from the key's reserve": {&ledger.CaptureHold{Hold: otherHold, Reference: "private"}, &ledger.CaptureHold{}, []wire.Event{
			{Event: ledger.Event{Type: ledger.EventHoldPaidOut, Other: otherHold, From: other, Account: sender}},
			{Event: ledger.Event{Type: ledger.EventReservesMoved, From: me, Other: other, Account: sender}},
		}, true},
		"hidden event": {(*ledger.CreateHold)(&arbitrated), (*ledger.CreateHold)(&arbitrated), []wire.Event{
			{Event: ledger.Event{Type: ledger.EventAccountCreated, Account: other}},
			{Event: ledger.Event{Type: ledger.EventHoldCreated, Account: me}},
		}, true},
		"vote":     {&ledger.CastVote{Proposal: 7, Choice: ledger.ChoiceYes}, &ledger.CastVote{}, paid, true},
		"proposal": {&ledger.Propose{Actions: make(ledger.ActionList, 2)}, &ledger.Propose{Actions: ledger.ActionList{}}, paid, true},
	} {
		body := ledger.Body{Sender: sender, Memo: "memo", Op: c.op}
		seen, partial := Body(apikey.Bind(me), &body, c.events)
		if !reflect.DeepEqual(seen.Op, c.want) || partial != c.partial || (seen.Memo == "") != partial {
			t.Errorf("%s: got %+v with the memo %q, partial %t", name, seen.Op, seen.Memo, partial)
		}
		if Whole(apikey.Bind(me), &body, c.events) == c.partial || !Whole(apikey.Bind(sender), &body, c.events) || !Whole(nil, &body, c.events) {
			t.Errorf("%s: Whole is wrong for the party, the sender or an unbound key", name)
		}
	}
}

func TestUnrelatedAccountCannotSeeTransaction(t *testing.T) {
	body := ledger.Body{Sender: sender, Op: &ledger.Redeem{From: other}}
	events := []wire.Event{{Event: ledger.Event{Type: ledger.EventRedeem, From: other}}}
	// An event's unused address fields are zero. They must not match a key that is bound to the zero address.
	if stranger := apikey.Bind(me, crypto.Address{}); Party(stranger, &body, events) || Whole(stranger, &body, nil) {
		t.Error("a stranger sees the transaction")
	}
	if !Party(apikey.Bind(other), &body, nil) {
		t.Error("a co-signer is not a party to a transaction without events")
	}
}
