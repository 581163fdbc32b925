package consequence

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	alice = crypto.Address{1}
	bob   = crypto.Address{2}
	euro  = crypto.Address{3}
)

// answers maps an RPC method name, without the "ledger_" prefix, to the result that a fake node returns.
type answers map[string]any

// dial starts a fake node that returns these answers. It returns a client for the node, and a counter of answered calls.
// Any other RPC method fails with the error named by `otherwise`.
func (a answers) dial(t *testing.T, otherwise string) (*client.Client, *atomic.Int64) {
	var calls atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			t.Error(err)
		}
		reply := answers{"jsonrpc": "2.0", "id": call.ID}
		if call.Method == "ledger_status" {
			reply["result"] = answers{"networkId": "test", "chainId": 7077}
		} else if result, known := a[strings.TrimPrefix(call.Method, "ledger_")]; known {
			calls.Add(1)
			reply["result"] = result
		} else {
			reply["error"] = answers{"code": wire.CodeInvalidInput, "message": "no", "data": answers{"name": otherwise}}
		}
		_ = json.NewEncoder(w).Encode(reply)
	}))
	t.Cleanup(server.Close)
	node, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	return node, &calls
}

// simulated returns a transaction from Alice, with a simulation result that lists no inactive payees.
func simulated(op ledger.Operation, validFor time.Duration) Transaction {
	body := &ledger.Body{Sender: alice, Op: op}
	if validFor > 0 {
		body.ValidUntil = ledger.UnixTime(time.Now().Add(validFor).Unix())
	}
	return Transaction{Body: body, Simulation: &wire.Simulation{InactivePayees: []wire.InactivePayee{}}}
}

// expect requires a warning that contains want, or no warning if want is empty.
func expect(t *testing.T, got Warnings, want string) {
	t.Helper()
	if !strings.Contains(got.Text(), want) || want == "" && len(got) > 0 {
		t.Errorf("want %q, got:\n%s", want, got.Text())
	}
}

// expect checks that op causes the warning `want` if the node returns these answers. It also checks that the user is
// warned if the node fails or is not configured, but not if the node denies permission.
func (a answers) expect(t *testing.T, op ledger.Operation, want string) {
	t.Helper()
	tx := simulated(op, time.Hour)
	tx.SenderOnly = true
	node, calls := a.dial(t, "internal")
	expect(t, tx.Check(t.Context(), node), want)
	if calls.Load() > 3 {
		t.Errorf("%d calls", calls.Load())
	}
	failing, _ := answers{}.dial(t, "internal")
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	expect(t, tx.Check(t.Context(), failing), "it is unknown whether")
	expect(t, tx.Check(t.Context(), nil), "add --rpc")
	expect(t, tx.Check(t.Context(), bound), "")
}

// warnings returns the warnings for op if the node returns these answers.
func (a answers) warnings(t *testing.T, op ledger.Operation) Warnings {
	node, _ := a.dial(t, "internal")
	return simulated(op, time.Hour).Check(t.Context(), node)
}

func propose(actions ...ledger.Action) ledger.Operation { return &ledger.Propose{Actions: actions} }

func TestClosingAnIssuerAccountWarnsAboutItsAssets(t *testing.T) {
	closing := &ledger.CloseAccount{Account: bob}
	issues := func(status string, supply uint64, n int) answers {
		asset := wire.Asset{Symbol: "EUR", Decimals: 2, Issuer: bob, Status: status, Supply: ledger.NewAmount(supply)}
		return answers{"listAssets": wire.AssetPage{Items: slices.Repeat([]wire.Asset{asset}, n)}}
	}
	for _, status := range []string{"retired", "retiredAndPaused", "paused", "pausedByBoth"} {
		issues(status, 150, 1).expect(t, closing, "can never move or be redeemed")
	}
	issues("active", 150, 1).expect(t, closing, "supply 1.5: its units can never be redeemed")
	issues("pausedByNetwork", 150, 1).expect(t, closing, "supply 1.5: its units can never be redeemed")
	issues("active", 0, 1).expect(t, closing, "can never be issued again")
	issues("active", 1, maxAssets).expect(t, closing, "and 990 more")
	issues("retired", 0, 1).expect(t, closing, "")
	issues("retired", 150, 1).expect(t, &ledger.CloseAccount{Account: alice}, "")
	answers{"listAssets": wire.AssetPage{Next: new("more")}}.expect(t, closing, "only the first")
}

func TestFreezeAndClawbackWarnThatHeldFundsAreExcluded(t *testing.T) {
	five := ledger.NewAmount(5)
	holds := func(held uint64, frozen bool) answers {
		return answers{"getBalance": wire.Balance{Available: five, Held: ledger.NewAmount(held)}, "getHolder": wire.Holder{Frozen: frozen}}
	}
	holds(9, false).expect(t, &ledger.FreezeBalance{Asset: euro, Amount: five}, "does not cover the 9 units")
	holds(9, true).expect(t, &ledger.FreezeBalance{Asset: euro, Amount: five}, "")
	holds(0, false).expect(t, &ledger.FreezeBalance{Asset: euro, Amount: five}, "")
	expect(t, simulated(&ledger.FreezeBalance{Asset: euro}, 0).Check(t.Context(), nil), "")
	holds(9, true).expect(t, &ledger.Clawback{Asset: euro, Amount: five}, "cannot take the 9 units")
	holds(9, true).expect(t, &ledger.Clawback{Asset: euro, Amount: ledger.NewAmount(4)}, "")
	holds(0, true).expect(t, &ledger.Clawback{Asset: euro, Amount: five}, "")
}

func TestGrantWarnsIfEarlierSpendingExhaustsTheAllowance(t *testing.T) {
	grant := func(amount uint64, monthly bool) ledger.Operation {
		return &ledger.GrantAllowance{Spender: bob, Purpose: ledger.PurposePay, Asset: euro, Amount: ledger.NewAmount(amount), Monthly: monthly}
	}
	periodic := answers{"getAllowance": wire.Allowance{Spent: ledger.NewAmount(40), Renews: new(uint64(1))}}
	periodic.expect(t, grant(40, false), "ends at once")
	periodic.expect(t, grant(40, true), "nothing left until it renews")
	periodic.expect(t, grant(41, false), "")
	answers{"getAllowance": wire.Allowance{Spent: ledger.NewAmount(40)}}.expect(t, grant(40, false), "")
	answers{"getAllowance": nil}.expect(t, grant(40, false), "")
}

func TestChangingAnAssetsIssuerWarnsOnlyAboutAllowancesToIssueIt(t *testing.T) {
	granted := func(purpose ledger.Purpose, asset crypto.Address) answers {
		return answers{"listAllowances": wire.AllowancePage{Items: []wire.Allowance{{Purpose: purpose, Asset: &asset}}}}
	}
	handover := &ledger.ChangeIssuer{Asset: euro, To: bob}
	granted(ledger.PurposeIssue, euro).expect(t, handover, "will be dormant")
	granted(ledger.PurposeIssue, crypto.Address{9}).expect(t, handover, "")
	granted(ledger.PurposePay, euro).expect(t, handover, "")
}

// council returns RPC results for a network whose members have the given statuses. The voting threshold is 2/3.
func council(statuses string) answers {
	var members wire.MemberPage
	for i, status := range strings.Fields(statuses) {
		members.Items = append(members.Items, wire.Member{Member: crypto.Address{byte(i)}, Status: status})
	}
	thresholds := []wire.ParameterThreshold{{Action: "resolution", Numerator: 2, Denominator: 3}}
	return answers{"listMembers": members, "getParams": wire.Params{Thresholds: thresholds}}
}

func TestThresholdChangeWarnsIfItWouldRequireUnanimousVotes(t *testing.T) {
	percent := func(n uint64) ledger.Action {
		return &ledger.SetThresholdAction{Action: "resolution", Numerator: n, Denominator: 100}
	}
	four := council("suspended active active active active")
	four.expect(t, propose(percent(75)), "all 4 active members")
	four.expect(t, propose(percent(74)), "")
	four.expect(t, propose(percent(75), percent(74)), "")
	if got := four.warnings(t, propose(percent(75), &ledger.ReinstateMemberAction{})).Text(); strings.Contains(got, "threshold") {
		t.Errorf("four of five members exceed 75%%, but got:\n%s", got)
	}
	four.expect(t, propose(percent(74), &ledger.RemoveMemberAction{Member: bob}), "all 3 active members")
	// No warning: the old threshold already needs all three votes.
	council("active active active").expect(t, propose(percent(75)), "")
	four["getProposal"] = wire.Proposal{Status: "open", Actions: ledger.ActionList{percent(75)}, DryRun: &wire.ProposalDryRun{}}
	four.expect(t, &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}, "all 4 active members")
}

func TestVoterIsWarnedIfTheProposalWouldFail(t *testing.T) {
	vote := &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}
	proposal := func(status string, dryRun *wire.ProposalDryRun) answers {
		return answers{"getProposal": answers{"status": status, "dryRun": dryRun}}
	}
	proposal("waiting", &wire.ProposalDryRun{Code: 1, Failed: 1, Message: "closed"}).expect(t, vote, "at action 2: closed")
	proposal("open", &wire.ProposalDryRun{}).expect(t, vote, "")
	proposal("open", nil).expect(t, vote, "later release")
	proposal("executed", nil).expect(t, vote, "")
}

func TestCoSignerIsWarnedIfATransactionStaysValidForTooLong(t *testing.T) {
	const day = 24 * time.Hour
	node, _ := answers{"getParams": wire.Params{Parameters: []wire.Parameter{{Name: "maxMultiPartyLifetime", Value: 86400}}}}.dial(t, "")
	failing, _ := answers{}.dial(t, "internal")
	for _, c := range []struct {
		node     *client.Client
		validFor time.Duration
		want     string
	}{
		{node, 0, "never expires"}, {node, 2 * day, "(1 day)"}, {node, day, ""}, {failing, day, "it is unknown"},
		{nil, 0, "never expires"}, {nil, 8 * day, "7 days by default"}, {nil, 7 * day, ""},
	} {
		tx := simulated(&ledger.Redeem{From: bob}, c.validFor)
		expect(t, tx.Check(t.Context(), c.node), c.want)
		tx.SenderOnly = true
		expect(t, tx.Check(t.Context(), c.node), "")
		expect(t, simulated(&ledger.Redeem{From: alice}, c.validFor).Check(t.Context(), c.node), "")
	}
}

func TestCheckingForInactivePayeesNeedsAnExtraCallOnlyOnOlderNodes(t *testing.T) {
	node, calls := council("active removed").dial(t, "internal")
	tx := simulated(&ledger.Transfer{}, 0)
	expect(t, tx.Check(t.Context(), node), "")
	tx.Simulation.InactivePayees = []wire.InactivePayee{{Account: bob, Reason: wire.MemberRemoved}}
	expect(t, tx.Check(t.Context(), node), bob.String()+": its member was removed")
	if calls.Load() != 0 {
		t.Errorf("%d calls", calls.Load())
	}

	expect(t, tx.Check(t.Context(), nil), "what they receive: no node was asked")

	tx.Simulation.InactivePayees = nil
	healthy, _ := council("active active").dial(t, "internal")
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	expect(t, tx.Check(t.Context(), node), "later release")
	expect(t, tx.Check(t.Context(), healthy), "")
	expect(t, tx.Check(t.Context(), bound), "")

	tx.Simulation, tx.SimulationError = nil, errors.New("timeout")
	expect(t, tx.Check(t.Context(), node), "what they receive: timeout")
}

func TestAdoptionWarnsOnlyOfAdminAccountsAndIssuers(t *testing.T) {
	adopt := &ledger.AdmitAccount{Account: bob}
	network := func(admin crypto.Address, assets ...wire.Asset) answers {
		return answers{
			"listMembers": wire.MemberPage{Items: []wire.Member{{Member: admin, Name: "Bank"}}},
			"listAssets":  wire.AssetPage{Items: assets},
		}
	}
	network(bob).expect(t, adopt, bob.String()+` is the admin account of "Bank"`)
	network(alice, wire.Asset{Symbol: "EUR", Issuer: bob}).expect(t, adopt, bob.String()+" is the issuer of EUR")
	network(alice, wire.Asset{Issuer: bob, Status: "retired", Supply: ledger.NewAmount(1)}).expect(t, adopt, "is the issuer")
	network(alice, wire.Asset{Issuer: bob, Status: "retired"}, wire.Asset{Issuer: alice}).expect(t, adopt, "")
	answers{"listMembers": wire.MemberPage{}, "listAssets": wire.AssetPage{Next: new("more")}}.expect(t, adopt, "only the first")

	failing, _ := answers{}.dial(t, "internal") // any call would cause a warning
	admission := simulated(adopt, 0)
	admission.Simulation.Events = make([]wire.Event, 1)
	admission.Simulation.Events[0].Type = ledger.EventAccountCreated
	expect(t, admission.Check(t.Context(), failing), "")
	expect(t, Adoptions(t.Context(), failing, nil), "")
}

func TestSuspensionAndReinstatementWarnUnlessTheyCancelOut(t *testing.T) {
	suspend, reinstate := &ledger.SuspendMemberAction{Member: bob}, &ledger.ReinstateMemberAction{Member: bob}
	offline := func(actions ...ledger.Action) Warnings {
		return simulated(propose(actions...), 0).Check(t.Context(), nil)
	}
	expect(t, offline(suspend), "can no longer pay")
	expect(t, offline(suspend, &ledger.ReinstateMemberAction{Member: alice}), "can no longer pay")
	expect(t, offline(reinstate), "the same keys")
	expect(t, offline(suspend, reinstate), "")
	expect(t, offline(&ledger.SetPowerAction{Member: bob}), "")
}

func TestUnfreezingWarnsThatTheSameKeysWorkAgain(t *testing.T) {
	const revives = "the same keys, allowances and holds work again"
	frozen := answers{"getAccountInfo": wire.AccountInfo{Status: "frozen"}}
	unfreeze := &ledger.UnfreezeAccount{Account: bob}
	for _, op := range []ledger.Operation{unfreeze, &ledger.UnfreezeHolder{Account: bob}, propose(&ledger.UnfreezeAccountAction{Account: bob})} {
		expect(t, frozen.warnings(t, op), revives)
		expect(t, answers{}.warnings(t, op), revives)
		expect(t, simulated(op, 0).Check(t.Context(), nil), revives)
	}
	expect(t, answers{"getAccountInfo": wire.AccountInfo{Status: "frozenByBoth"}}.warnings(t, unfreeze), "")
	for _, op := range []ledger.Operation{&ledger.FreezeAccount{}, &ledger.FreezeHolder{}, propose(&ledger.FreezeAccountAction{})} {
		expect(t, frozen.warnings(t, op), "")
	}
}

func TestAdmissionWithABoundKeyReportsTheAdoptionCheckAsUnknown(t *testing.T) {
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	tx := Simulate(t.Context(), bound, &ledger.Body{Sender: alice, Op: &ledger.AdmitAccount{Account: bob}})
	expect(t, tx.Check(t.Context(), bound), "it is unknown whether this adopts")
}
