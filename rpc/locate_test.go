package rpc

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestRejectionIdentifiesTheFailingPaymentAndAddress(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	asset := h.node.net.Settlement
	one := ledger.NewAmount(1)
	unknown := crypto.Address{19: 7}
	good := ledger.Leg{From: alice, To: bob, Asset: asset, Amount: one}
	hold := ledger.Hold{From: alice, To: bob, Arbiter: unknown, Asset: asset, Amount: one, Expiry: genesisTime + 1000}
	var receipt wire.Receipt
	h.result(t, &receipt, "ledger_sendRawTransactionSync", hexOf(h.signed(t, ledger.Body{Sender: alice, Op: (*ledger.CreateHold)(&hold)}).Raw))
	badHold := hold
	badHold.To = asset
	first, failing := 0, 417
	batch := func(change func(*ledger.Leg)) ledger.Operation {
		legs := slices.Repeat([]ledger.Leg{good}, 500)
		change(&legs[failing])
		return &ledger.Transfer{Legs: legs}
	}
	for _, c := range []struct {
		op      ledger.Operation
		code    ledger.Code
		place   string
		leg     *int
		address crypto.Address
	}{
		{batch(func(l *ledger.Leg) { l.To = asset }), ledger.CodeRecipientIsAsset, "legs[417], recipient", &failing, asset},
		{batch(func(l *ledger.Leg) { l.Asset = unknown }), ledger.CodeUnknownAsset, "legs[417], asset", &failing, unknown},
		{batch(func(l *ledger.Leg) { l.Amount = ledger.NewAmount(1 << 60) }), ledger.CodeInsufficientBalance, "legs[417], payer", &failing, alice},
		{batch(func(l *ledger.Leg) { l.From = unknown }), ledger.CodeUnauthorized, "legs[417], account", &failing, unknown},
		{
			&ledger.Settle{Legs: []ledger.Leg{{From: alice, To: asset, Asset: asset, Amount: one}}},
			ledger.CodeRecipientIsAsset, "legs[0], recipient", &first, asset,
		},
		{&ledger.Settle{Legs: []ledger.Leg{good}, Holds: []ledger.Hold{hold, badHold}}, ledger.CodeRecipientIsAsset, "holds[1], recipient", nil, asset},
		{&ledger.Settle{Captures: []ledger.Capture{{Hold: unknown, By: alice, Amount: one}}}, ledger.CodeUnknownHold, "captures[0], hold", nil, unknown},
		{&ledger.CaptureHold{Hold: h.node.net.HoldID(alice, 0, 0), Amount: one}, ledger.CodeNotHoldParty, "account", nil, alice},
		{&ledger.Issue{Asset: unknown, To: bob, Amount: one}, ledger.CodeUnknownAsset, "asset", nil, unknown},
	} {
		want := fmt.Sprintf("%s (%s %s)", c.code.Info().Meaning, c.place, c.address)
		check := func(method, message string, leg *int, address *crypto.Address) {
			t.Helper()
			if !strings.HasSuffix(message, want) || !reflect.DeepEqual(leg, c.leg) || !reflect.DeepEqual(address, &c.address) {
				t.Errorf("%s: message %q, leg %v, address %v; want %q", method, message, leg, address, want)
			}
		}
		rejects := func(code int, method string, param any) {
			t.Helper()
			e := h.refused(t, code, c.code.String(), method, param)
			check(method, e.Message, e.Data.Leg, e.Data.Address)
		}
		body := ledger.Body{Sender: alice, Nonce: 1, Op: c.op}
		var s wire.Simulation
		h.result(t, &s, "ledger_simulate", body)
		check("ledger_simulate", s.Message, s.Leg, s.Address)

		raw := h.signed(t, body).Raw
		rejects(wire.CodeRejected, "ledger_sendRawTransaction", hexOf(raw))
		rejects(wire.CodeInvalidInput, "eth_sendRawTransaction", hexOf(raw))
	}
}

func TestRejectionOfAnInvalidFieldNamesTheFieldAndItsRule(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	const uuid = "123e4567-e89b-12d3-a456-426614174000"
	asset, one, second := h.node.net.Settlement, ledger.NewAmount(1), 1
	good := ledger.Leg{From: alice, To: bob, Asset: asset, Amount: one}
	batch := func(change func(*ledger.Leg)) ledger.Body {
		legs := []ledger.Leg{good, good, good}
		change(&legs[second])
		legs[2].Amount = ledger.Amount{} // a later or lesser fault is not reported
		return ledger.Body{Op: &ledger.Transfer{Legs: legs}}
	}
	for place, body := range map[string]ledger.Body{
		"legs[1].reference must have at most 35 bytes":          batch(func(l *ledger.Leg) { l.Reference, l.To = uuid, crypto.Address{} }),
		"legs[1].reference has a character that is not allowed": batch(func(l *ledger.Leg) { l.Reference = "\t" }),
		"legs[1].amount must be above zero":                     batch(func(l *ledger.Leg) { l.Amount = ledger.Amount{} }),
		"legs[1].asset must not be the zero address":            batch(func(l *ledger.Leg) { l.Asset = crypto.Address{} }),
		"legs[1].to must not be the zero address":               batch(func(l *ledger.Leg) { l.To = crypto.Address{} }),

		"legs must have at most 4096 items":     {Op: &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{good}, ledger.MaxLegs+1)}},
		"memo must have at most 256 bytes":      {Memo: strings.Repeat("m", 20_000), Op: &ledger.Transfer{Legs: []ledger.Leg{good}}},
		"reference must have at most 35 bytes":  {Op: &ledger.CaptureHold{Hold: bob, Amount: one, Reference: uuid}},
		"name must not be blank":                {Op: &ledger.CreateAsset{Symbol: "EUR"}},
		"captures[0].amount must be above zero": {Op: &ledger.Settle{Captures: []ledger.Capture{{Hold: bob, By: alice}}}},
		"holds[0].arbiter must differ from the payer and the recipient": {
			Op: &ledger.Settle{Holds: []ledger.Hold{{From: alice, To: bob, Arbiter: alice, Asset: asset, Amount: one}}},
		},
	} {
		body.Sender = alice
		hasAddress := strings.Contains(place, "].") && !strings.Contains(place, ".reference")
		check := func(method, message string, leg *int, address *crypto.Address) {
			t.Helper()
			if !strings.HasSuffix(message, "("+place+")") || reflect.DeepEqual(leg, &second) != strings.HasPrefix(place, "legs[") ||
				(address != nil) != hasAddress {
				t.Errorf("%s: message %q, leg %v, address %v; want %q", method, message, leg, address, place)
			}
		}
		var s wire.Simulation
		h.result(t, &s, "ledger_simulate", body)
		check("ledger_simulate", s.Message, s.Leg, s.Address)
		raw := ledger.EncodeNative(h.node.net, &body, nil)
		for method, param := range map[string]any{"ledger_typedData": body, "ledger_getOutcome": body, "ledger_sendRawTransaction": hexOf(raw)} {
			e := h.refused(t, wire.CodeRejected, ledger.Code(s.Code).String(), method, param)
			check(method, e.Message, e.Data.Leg, e.Data.Address)
		}
	}
}
