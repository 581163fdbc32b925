package client

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// pages makes the fake node serve a paginated RPC method. The node looks up each call's cursor in byCursor, and returns
// an error if it is missing.
func (n *fakeNode) pages(method string, byCursor map[string]any) {
	n.on(method, func(params []json.RawMessage) (any, *fakeError) {
		var page wire.Page
		if json.Unmarshal(params[len(params)-1], &page) != nil || byCursor[page.Cursor] == nil {
			return nil, &fakeError{wire.CodeNotFound, "not kept", wire.ErrorData{Name: "notKept"}}
		}
		return byCursor[page.Cursor], nil
	})
}

func hasName(err error, name string) bool {
	e, is := errors.AsType[*Error](err)
	return is && e.Name == name
}

func TestListingAllowancesContinuesPastAnEmptyPage(t *testing.T) {
	n := newFake(t, "net-a")
	c, filter := dial(t, n), wire.AllowanceFilter{Spender: &crypto.Address{9}}
	want := []wire.Allowance{{Owner: crypto.Address{1}}, {Owner: crypto.Address{2}}}
	pages := map[string]any{"": wire.AllowancePage{Items: want[:1], Next: new("a")}, "a": wire.AllowancePage{Next: new("b")}}
	n.pages("ledger_listAllowances", pages)
	if got, err := c.Allowances(t.Context(), filter); got != nil || !hasName(err, "notKept") {
		t.Errorf("a list whose last page fails is %+v, %v", got, err)
	}
	n.pages("ledger_listAllowances", map[string]any{"": pages[""], "a": pages["a"], "b": wire.AllowancePage{Items: want[1:]}})
	if got, err := c.Allowances(t.Context(), filter); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAllowanceIsReportedAsNotFoundOnlyIfTheNodeReturnsNull(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	if _, err := c.Allowance(t.Context(), ledger.AllowanceID{}); err == nil || hasName(err, NameNotFound) {
		t.Errorf("a node without the method returns %v", err)
	}
	n.returns("ledger_getAllowance", nil)
	if _, err := c.Allowance(t.Context(), ledger.AllowanceID{}); !hasName(err, NameNotFound) {
		t.Errorf("null returns %v", err)
	}
}

func TestClientMergesAllPagesOfAMembersSponsoredAccountsAndAssets(t *testing.T) {
	n := newFake(t, "net-a")
	c, assets := dial(t, n), []crypto.Address{{1}, {2}}
	n.pages("ledger_getSponsored", map[string]any{
		"":  wire.Sponsored{Accounts: 3, Next: new("a")},
		"a": wire.Sponsored{Accounts: 4, Assets: assets[:1], Next: new("b")},
		"b": wire.Sponsored{Assets: assets[1:]},
	})
	n.returns("ledger_getMember", nil)
	if _, err := c.Sponsored(t.Context(), crypto.Address{9}); !hasName(err, NameNotFound) {
		t.Errorf("a missing member returns %v", err)
	}
	n.returns("ledger_getMember", wire.Member{})
	if got, err := c.Sponsored(t.Context(), crypto.Address{9}); err != nil || !reflect.DeepEqual(got, &wire.Sponsored{Accounts: 7, Assets: assets}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

// Before protocol version 3, a node rejects TransferFrom as malformed. The same transaction becomes valid after an
// upgrade, so the rejection is not final.
func TestDebitRejectedBeforeAnUpgradeHasAnUnknownOutcome(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	key, _ := crypto.GenerateKey()
	leg := ledger.Leg{From: crypto.Address{1}, To: key.Address(), Asset: settlement, Amount: ledger.NewAmount(1)}
	tx, _ := ledger.Sign(c.network, ledger.Body{Sender: key.Address(), Op: &ledger.TransferFrom{Legs: []ledger.Leg{leg}}}, ledger.SchemeBodyHash, key)
	n.on(sync_, func([]json.RawMessage) (any, *fakeError) { return nil, rejection(ledger.CodeMalformed) })
	n.returns("ledger_getReceiptByNonce", nil)
	for _, hasOutcomes := range []bool{false, true} {
		if hasOutcomes {
			n.returns("ledger_getOutcome", wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonOpen, BodyHash: tx.BodyHash})
		}
		_, submitted := c.SubmitAndWait(t.Context(), tx.Raw)
		_, resumed := c.ResumePayment(t.Context(), tx.Raw)
		for _, err := range []error{submitted, resumed} {
			if e, is := errors.AsType[*Error](err); !is || e.Outcome != wire.OutcomeUnknown || e.LedgerCode != ledger.CodeMalformed {
				t.Errorf("%#v", err)
			}
		}
	}
}
