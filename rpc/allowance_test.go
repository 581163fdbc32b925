package rpc

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// founder is the only consortium member in newBankWithAllowances. It sponsors every account except Bob's.
var founder = ledgertest.Address("founder")

func newBankWithAllowances(t *testing.T) *bank {
	k := newBank(t, func(g *ledger.Genesis) {
		g.Protocol = ledger.ProtocolAllowances
		for i := range g.Accounts {
			if g.Accounts[i].Address != bob {
				g.Accounts[i].Member = founder
			}
		}
		ledgertest.AddMember(g, "founder", ledger.MinFoundingPower, "validator", "issuer", "registrar")
	})
	k.keys[founder] = ledgertest.Key("founder")
	return k
}

// unbound returns a server for the same node that requires no API key.
func (k *bank) unbound() *harness { return newHarnessOf(k.t, jsonrpc.Options{}, k.node) }

// terms returns an allowance to pay the settlement asset to anyone.
func (k *bank) terms(spender crypto.Address, amount uint64) *ledger.GrantAllowance {
	return &ledger.GrantAllowance{
		Spender: spender, Purpose: ledger.PurposePay, Asset: k.node.net.Settlement, Amount: ledger.NewAmount(amount),
		AnyPayee: true, Expiry: genesisTime + 1000,
	}
}

func (k *bank) allowanceID(owner, spender crypto.Address) ledger.AllowanceID {
	return ledger.AllowanceID{Owner: owner, Spender: spender, Purpose: ledger.PurposePay, Asset: k.node.net.Settlement}
}

func debitOfLegs(legs ...ledger.Leg) *ledger.TransferFrom { return &ledger.TransferFrom{Legs: legs} }

func TestAllowanceQueriesReflectSpendingRenewalAndExpiry(t *testing.T) {
	k := newBankWithAllowances(t)
	terms := k.terms(k.shop, 100)
	terms.Period, terms.Expiry = 60, genesisTime+70
	k.do(bob, terms)
	k.do(k.shop, debitOfLegs(k.leg(bob, k.shop, 30, "")))
	for _, want := range []struct{ height, remaining, renews uint64 }{{60, 70, 61}, {61, 100, 121}, {70, 0, 0}} {
		for uint64(k.node.Height()) < want.height {
			k.node.commit(t)
		}
		got := askFor[wire.Allowance](k, bob, "ledger_getAllowance", k.allowanceID(bob, k.shop))
		list := askFor[wire.AllowancePage](k, k.shop, "ledger_listAllowances", wire.AllowanceFilter{Spender: &k.shop}).Items
		switch {
		case want.renews == 0:
			if got != nil || len(list) != 0 {
				t.Errorf("the expired allowance is %+v, in the list %+v", got, list)
			}
		case got.Remaining != ledger.NewAmount(want.remaining) || *got.Renews != genesisTime+want.renews || !reflect.DeepEqual(list, []wire.Allowance{*got}):
			t.Errorf("at height %d, the allowance is %+v, in the list %+v", want.height, got, list)
		}
	}
}

func TestAllowanceListOrderDoesNotDependOnPageSize(t *testing.T) {
	k := newBankWithAllowances(t)
	accounts := slices.SortedFunc(slices.Values([]crypto.Address{alice, bob, k.shop, founder}), crypto.Address.Compare)
	var all []ledger.AllowanceID
	for _, spender := range accounts {
		for _, owner := range slices.DeleteFunc(slices.Clone(accounts), func(a crypto.Address) bool { return a == spender }) {
			for _, purpose := range []ledger.Purpose{ledger.PurposeAdmit, ledger.PurposeIssue, ledger.PurposePay} {
				terms := k.terms(spender, 5)
				if terms.Purpose = purpose; purpose == ledger.PurposeAdmit {
					terms.Asset = crypto.Address{}
				}
				// Some grants fail, because only Alice may issue the asset, and only the founder may admit accounts.
				if k.node.receipts[k.do(owner, terms).Hash].Code == 0 {
					all = append(all, ledger.AllowanceID{Owner: owner, Spender: spender, Purpose: purpose, Asset: terms.Asset})
				}
			}
		}
	}
	if len(all) != 18 {
		t.Fatalf("%d allowances were granted", len(all))
	}
	h := k.unbound()
	for _, f := range []wire.AllowanceFilter{{Owner: &alice}, {Owner: &founder}, {Spender: &bob}, {Owner: &alice, Spender: &bob}, {Owner: &k.notary}} {
		want := slices.DeleteFunc(slices.Clone(all), func(id ledger.AllowanceID) bool {
			return f.Owner != nil && id.Owner != *f.Owner || f.Spender != nil && id.Spender != *f.Spender
		})
		for _, limit := range []int{1, 2, 100} {
			var got []ledger.AllowanceID
			for next := new(""); next != nil; {
				var page wire.AllowancePage
				h.result(t, &page, "ledger_listAllowances", f, wire.Page{Limit: limit, Cursor: *next})
				for _, a := range page.Items {
					got = append(got, a.Record().ID())
				}
				if next = page.Next; len(page.Items) > limit {
					t.Fatalf("a page has %d items", len(page.Items))
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%+v in pages of %d: got %v, want %v", f, limit, got, want)
			}
		}
	}
}

// These parameters pass JSON Schema validation, so the handlers must reject them.
func TestInconsistentAllowanceParametersAreRejected(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_listAllowances", wire.AllowanceFilter{})
	for purpose, asset := range map[ledger.Purpose]crypto.Address{ledger.PurposePay: {}, ledger.PurposeAdmit: h.node.net.Settlement} {
		id := ledger.AllowanceID{Owner: alice, Spender: bob, Purpose: purpose, Asset: asset}
		h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_getAllowance", id)
	}
	for _, cursor := range []string{bob.String(), "a.b.c.pay", "00", hexOf(ledger.KeyHold(bob))[2:]} {
		h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_listAllowances", wire.AllowanceFilter{Owner: &bob}, wire.Page{Cursor: cursor})
		h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_getSponsored", bob, wire.Page{Cursor: cursor})
	}
}

func TestTotalsOfSponsoredAccountsAndAssetsDoNotDependOnPageSize(t *testing.T) {
	k := newBankWithAllowances(t)
	retired := k.node.net.AssetAddress(alice, k.do(alice, &ledger.CreateAsset{Symbol: "OLD", Name: "Old"}).Nonce)
	k.do(alice, &ledger.RetireAsset{Asset: retired})
	k.do(founder, &ledger.AdmitAccount{Account: strangerAddress})
	k.do(founder, &ledger.CloseAccount{Account: strangerAddress})
	h := k.unbound()
	const records = 6 + 3 // 6 accounts and 3 assets
	for _, limit := range []int{1, 2, 6, 9, 1000} {
		total, calls := wire.Sponsored{Next: new("")}, 0
		for ; total.Next != nil; calls++ {
			var part wire.Sponsored
			h.result(t, &part, "ledger_getSponsored", founder, wire.Page{Limit: limit, Cursor: *total.Next})
			total = wire.Sponsored{Accounts: total.Accounts + part.Accounts, Assets: append(total.Assets, part.Assets...), Next: part.Next}
		}
		if total.Accounts != 3 || !slices.Equal(total.Assets, []crypto.Address{k.node.net.Settlement}) || calls != (records+limit-1)/limit {
			t.Errorf("%d calls with the limit %d return %+v", calls, limit, total)
		}
	}
	for _, other := range []crypto.Address{bob, {}} {
		if a := h.call(t, "ledger_getSponsored", other); string(a.Result) != "null" {
			t.Errorf("%s is not a member, but sponsors %s", other, a.Result)
		}
	}
}

func TestGetMemberReportsKeyRecoveryAndUnconfirmedStatus(t *testing.T) {
	k := newBankWithAllowances(t)
	h, keys := k.unbound(), []ledger.Key{{Address: alice, Weight: 1}}
	member := func(address crypto.Address) (m wire.Member) {
		h.result(t, &m, "ledger_getMember", address)
		return m
	}
	k.do(founder, &ledger.ProposeRecovery{Member: founder, Threshold: 1, Keys: keys, VotingPeriod: 3600})
	k.do(founder, &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{&ledger.AdmitMemberAction{Admin: bob, Name: "Bob"}}})
	var proposal wire.Proposal
	h.result(t, &proposal, "ledger_getProposal", 1)
	want := &wire.Recovery{Threshold: 1, Keys: keys, Started: proposal.Due, Effect: proposal.Due + ledger.RecoveryDelay}
	if m := member(founder); !reflect.DeepEqual(m.Recovery, want) || m.Unconfirmed || len(proposal.Actions) != 1 {
		t.Errorf("the founder is %+v with the recovery %+v, after the proposal %+v", m, m.Recovery, proposal)
	}
	if m := member(bob); !m.Unconfirmed || m.Recovery != nil {
		t.Errorf("the new member is %+v", m)
	}
	k.do(founder, &ledger.CancelRecovery{})
	if m := member(founder); m.Recovery != nil {
		t.Errorf("the cancelled recovery is %+v", m.Recovery)
	}
}

func TestAllowanceOwnerSeesDebitsInHistoryAndSubscriptions(t *testing.T) {
	k := newBankWithAllowances(t)
	terms := k.terms(k.shop, 100)
	terms.Expiry = genesisTime + 3
	k.do(bob, terms)
	debit := k.do(k.shop, debitOfLegs(k.leg(bob, k.notary, 30, "")))
	k.node.commit(t) // the allowance expires
	k.native.Progress = 0
	want := []wire.Cursor{{Height: 1}, {Height: 2}, {Height: 3, Index: wire.IndexOwnEvents}}
	for customer, want := range map[crypto.Address][]wire.Cursor{bob: want, k.shop: want, k.notary: want[1:2], alice: nil} {
		l := k.connect(customer)
		l.subscribe(native.FollowReceipts, wire.SubscribeOptions{Cursor: &wire.Cursor{Index: wire.IndexBlockEnd}})
		if got := cursorsOf(l.until(wire.Cursor{Height: 3, Index: wire.IndexBlockEnd})); !slices.Equal(got, want) {
			t.Errorf("%s is notified of %v, want %v", customer, got, want)
		}
	}
	items := askFor[wire.HistoryPage](k, bob, "ledger_getHistory", bob).Items
	if items[0].Events[0].Type != ledger.EventAllowanceEnded || *items[1].Hash != debit.Hash || items[1].Receipt.Partial {
		t.Errorf("the owner's history is %+v", items)
	}
}

func TestAllowanceErrorsOnOldProtocolExplainHowToUpgrade(t *testing.T) {
	k := newBank(t, func(g *ledger.Genesis) { ledgertest.AddMember(g, "founder", ledger.MinFoundingPower, "validator") })
	k.keys[founder] = ledgertest.Key("founder")
	h, tx := k.unbound(), k.sign(k.body(bob, k.terms(k.shop, 5)))
	signed := wire.SignedTransaction{Tx: tx.Body, Signatures: []wire.Signature{{Scheme: 1, Signature: tx.Signatures[0].Signature[:]}}}
	check := func(how string) {
		t.Helper()
		var o wire.Outcome
		if h.result(t, &o, "ledger_getOutcome", tx.Body); o.Outcome != wire.OutcomeUnknown || o.Reason != wire.ReasonOpen {
			t.Errorf("the outcome is %+v", o)
		}
		messages := []string{o.Message, h.refused(t, wire.CodeRejected, "malformed", "ledger_sendRawTransaction", wire.Bytes(tx.Raw)).Message,
			k.fails("malformed", bob, "ledger_sendRawTransactionSync", wire.Bytes(tx.Raw)).Message}
		for method, param := range map[string]any{"ledger_typedData": tx.Body, "ledger_simulate": tx.Body, "ledger_sendTransaction": signed} {
			messages = append(messages, h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", method, param).Message,
				k.fails("invalidParams", bob, method, param).Message)
		}
		for _, message := range messages {
			if !strings.Contains(message, "needs protocol 3, but protocol 1 is active") || !strings.Contains(message, how) {
				t.Errorf("want %q in %q", how, message)
			}
		}
	}
	check("tally proposal create --schedule-upgrade 3@")
	if e := h.refused(t, wire.CodeRejected, "malformed", "ledger_sendRawTransaction", "0x5400"); strings.Contains(e.Message, "protocol") {
		t.Errorf("bytes that no protocol accepts get %q", e.Message)
	}
	k.do(founder, &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{&ledger.ScheduleUpgradeAction{Version: 3, Height: 5, Name: "v3"}}})
	k.node.commit(t)
	check("scheduled for height 5")
	for k.node.Height() < 5 {
		k.node.commit(t)
	}
	if r := askFor[wire.Receipt](k, bob, "ledger_sendRawTransactionSync", wire.Bytes(tx.Raw)); r.Code != 0 {
		t.Errorf("after the upgrade, the same bytes get %+v", r)
	}
}
