package consequence

import (
	"cmp"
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

// answers maps an RPC method name, without the "ledger_" prefix, to the result that a fake node returns. The entry
// "secondPage" answers any call that has it as a cursor.
type answers map[string]any

// dial starts a fake node that returns these answers. It returns a client for the node, and a counter of answered calls.
// Any other RPC method fails with the error named by `otherwise`.
func (a answers) dial(t *testing.T, otherwise string) (*client.Client, *atomic.Int64) {
	var calls atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Params json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			t.Error(err)
		}
		reply := answers{"jsonrpc": "2.0", "id": call.ID}
		if call.Method == "ledger_status" && a["status"] == nil {
			reply["result"] = answers{"networkId": "test", "chainId": 7077}
		} else if result, known := a[strings.TrimPrefix(call.Method, "ledger_")]; known {
			calls.Add(1)
			if next, paged := a["secondPage"]; paged && strings.Contains(string(call.Params), "secondPage") {
				result = next
			}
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
func expect(t *testing.T, got Findings, want string) {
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
	got := tx.Assess(t.Context(), node)
	expect(t, got, want)
	expectHarm(t, got, "")
	if calls.Load() > 3 {
		t.Errorf("%d calls", calls.Load())
	}
	failing, _ := answers{}.dial(t, "internal")
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	expect(t, tx.Assess(t.Context(), failing), "it is unknown whether")
	expect(t, tx.Assess(t.Context(), nil), "add --rpc")
	expect(t, tx.Assess(t.Context(), bound), "")
}

// expectHarm requires that `want` is the only harm among the findings, or that there is none if it is empty.
func expectHarm(t *testing.T, got Findings, want Harm) {
	t.Helper()
	if harms := got.Harms(); len(harms) > 1 || cmp.Or(harms...) != want {
		t.Errorf("want the harm %q, got %q:\n%s", want, harms, got.Text())
	}
}

// expectHarm checks op's harm and text if the node returns these answers. It also checks that op is refused if the node
// fails, denies permission or is not configured, except for the offline signer of a draft.
func (a answers) expectHarm(t *testing.T, op ledger.Operation, harm Harm, want string) {
	t.Helper()
	tx := simulated(op, time.Hour)
	tx.SenderOnly, tx.FromDraft = true, true
	node, _ := a.dial(t, "internal")
	got := tx.Assess(t.Context(), node)
	expect(t, got, want)
	expectHarm(t, got, harm)
	offline := tx.Assess(t.Context(), nil)
	expect(t, offline, "add --rpc")
	expectHarm(t, offline, "")

	failing, _ := answers{}.dial(t, "internal")
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	for _, node := range []*client.Client{failing, bound, nil} {
		tx.FromDraft = node != nil
		refused := tx.Assess(t.Context(), node).Unaccepted(nil)
		expect(t, refused, "it is unknown whether")
		if harm != "" && !slices.Contains(refused.Harms(), harm) {
			t.Errorf("want the harm %q, got:\n%s", harm, refused.Text())
		}
	}
}

// findings returns the findings for op if the node returns these answers.
func (a answers) findings(t *testing.T, op ledger.Operation) Findings {
	node, _ := a.dial(t, "internal")
	return simulated(op, time.Hour).Assess(t.Context(), node)
}

func propose(actions ...ledger.Action) ledger.Operation { return &ledger.Propose{Actions: actions} }

func TestClosingAnIssuerAccountIsHarm(t *testing.T) {
	closing := &ledger.CloseAccount{Account: bob}
	issues := func(status string, supply uint64, n int) answers {
		asset := wire.Asset{Symbol: "EUR", Decimals: 2, Issuer: bob, Status: status, Supply: ledger.NewAmount(supply)}
		return answers{"listAssets": wire.AssetPage{Items: slices.Repeat([]wire.Asset{asset}, n)}}
	}
	for _, status := range []string{"retired", "retiredAndPaused", "paused", "pausedByBoth"} {
		issues(status, 150, 1).expectHarm(t, closing, StrandedAssets, "can never move or be redeemed")
	}
	issues("active", 150, 1).expectHarm(t, closing, StrandedAssets, "supply 1.5: its units can never be redeemed")
	issues("pausedByNetwork", 150, 1).expectHarm(t, closing, StrandedAssets, "supply 1.5: its units can never be redeemed")
	issues("active", 0, 1).expectHarm(t, closing, StrandedAssets, "can never be issued again")
	issues("active", 1, 1000).expectHarm(t, closing, StrandedAssets, "and 990 more")
	issues("retired", 0, 1).expectHarm(t, closing, "", "")
	issues("retired", 150, 1).expectHarm(t, &ledger.CloseAccount{Account: alice}, "", "")
	answers{"listAssets": wire.AssetPage{Next: new("secondPage")}, "secondPage": issues("active", 1, 1)["listAssets"]}.
		expectHarm(t, closing, StrandedAssets, "can never be redeemed")
}

func TestRetiringAnAssetIsHarmIfOthersHoldIt(t *testing.T) {
	supply := func(all, own uint64) answers {
		return answers{"getAsset": wire.Asset{Asset: euro, Symbol: "EUR", Supply: ledger.NewAmount(all)}, "getBalance": wire.Balance{Available: ledger.NewAmount(own)}}
	}
	retire := &ledger.RetireAsset{Asset: euro}
	supply(9, 2).expectHarm(t, retire, StrandedAssets, "holders have 7 EUR")
	supply(9, 9).expectHarm(t, retire, "", "")
	supply(0, 0).expectHarm(t, retire, "", "")
}

func TestAcceptingOneHarmLeavesTheOthers(t *testing.T) {
	findings := Findings{{Harm: ChainHalt}, {Text: "a warning"}, {Harm: StrandedAccounts}, {Harm: StrandedAccounts}}
	expectHarm(t, findings.Unaccepted([]Harm{ChainHalt, LongExpiry}), StrandedAccounts)
	expect(t, findings.Unaccepted(findings.Harms()), "")
	for _, h := range Harms() {
		if got, err := ParseHarm(string(h)); got != h || err != nil {
			t.Errorf("%s: got %q, %v", h, got, err)
		}
	}
	for _, name := range []string{"", "all", "chainhalt"} {
		if _, err := ParseHarm(name); err == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}

func TestClawbackWarnsThatHeldFundsAreExcluded(t *testing.T) {
	five := ledger.NewAmount(5)
	holds := func(held uint64) answers {
		return answers{"getBalance": wire.Balance{Available: five, Held: ledger.NewAmount(held)}}
	}
	holds(9).expect(t, &ledger.Clawback{Asset: euro, Amount: five}, "cannot take the 9 units")
	holds(9).expect(t, &ledger.Clawback{Asset: euro, Amount: ledger.NewAmount(4)}, "")
	holds(0).expect(t, &ledger.Clawback{Asset: euro, Amount: five}, "")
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
	granted(ledger.PurposeIssue, euro).expectHarm(t, handover, SurvivingAllowances, "will be dormant")
	granted(ledger.PurposeIssue, crypto.Address{9}).expectHarm(t, handover, "", "")
	granted(ledger.PurposePay, euro).expectHarm(t, handover, "", "")
	gateway, _ := answers{}.dial(t, "") // its errors have no name
	tx := simulated(handover, 0)
	tx.SenderOnly = true
	expectHarm(t, tx.Assess(t.Context(), gateway), SurvivingAllowances)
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
	vote := &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}
	four.expect(t, propose(percent(75)), "all 4 active members")
	four.expect(t, propose(percent(74)), "")
	four.expect(t, propose(percent(75), percent(74)), "")
	if got := four.findings(t, propose(percent(75), &ledger.ReinstateMemberAction{})).Text(); strings.Contains(got, "threshold") {
		t.Errorf("four of five members exceed 75%%, but got:\n%s", got)
	}
	expect(t, four.findings(t, propose(percent(74), &ledger.RemoveMemberAction{Member: bob})), "all 3 active members")
	// No warning: the old threshold already needs all three votes.
	council("active active active").expect(t, propose(percent(75)), "")
	four["getProposal"] = wire.Proposal{Status: "open", Actions: ledger.ActionList{percent(75)}, DryRun: &wire.ProposalDryRun{}}
	four.expectHarm(t, vote, "", "all 4 active members")
}

func TestVoterIsWarnedIfTheProposalWouldFail(t *testing.T) {
	vote := &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceNo}
	proposal := func(status string, dryRun *wire.ProposalDryRun) answers {
		return answers{"getProposal": answers{"status": status, "dryRun": dryRun}}
	}
	proposal("waiting", &wire.ProposalDryRun{Code: 1, Failed: 1, Message: "closed"}).expect(t, vote, "at action 2: closed")
	proposal("open", &wire.ProposalDryRun{}).expect(t, vote, "")
	proposal("open", nil).expect(t, vote, "lacks dryRun")
	proposal("waiting", nil).expectHarm(t, &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}, ChainHalt, "lacks dryRun")
	proposal("executed", nil).expect(t, vote, "")
}

func TestCoSigningATransactionThatStaysValidForTooLongIsHarm(t *testing.T) {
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
		tx.FromDraft = true
		expect(t, tx.Assess(t.Context(), c.node).Unaccepted(nil), c.want)
		expect(t, tx.Assess(t.Context(), c.node).Unaccepted([]Harm{LongExpiry}), "")
		tx.SenderOnly = true
		expect(t, tx.Assess(t.Context(), c.node), "")
		expect(t, simulated(&ledger.Redeem{From: alice}, c.validFor).Assess(t.Context(), c.node), "")
	}
}

func TestInactivePayeesAreFoundFromTheSimulationAlone(t *testing.T) {
	node, calls := council("active removed").dial(t, "internal")
	tx := simulated(&ledger.Transfer{}, 0)
	expect(t, tx.Assess(t.Context(), node), "")
	tx.Simulation.InactivePayees = []wire.InactivePayee{{Account: bob, Reason: wire.MemberRemoved}}
	expect(t, tx.Assess(t.Context(), node), bob.String()+": its member was removed")
	expectHarm(t, tx.Assess(t.Context(), node), RemovedPayee)
	suspended := AssessPayees([]wire.InactivePayee{{Account: bob, Reason: wire.MemberSuspended}})
	expect(t, suspended, "its member is suspended")
	expectHarm(t, suspended, "")
	if calls.Load() != 0 {
		t.Errorf("%d calls", calls.Load())
	}

	expect(t, tx.Assess(t.Context(), nil), "what they receive: no node was asked")

	incomplete, _ := answers{"simulate": answers{"status": "applied"}}.dial(t, "internal")
	expect(t, Simulate(t.Context(), incomplete, tx.Body).Assess(t.Context(), incomplete), "lacks inactivePayees")

	tx.Simulation, tx.SimulationError = nil, errors.New("timeout")
	expect(t, tx.Assess(t.Context(), node), "what they receive: timeout")
	expectHarm(t, tx.Assess(t.Context(), node), "")
}

func TestAdoptionIsHarmOnlyForAdminAccountsAndIssuers(t *testing.T) {
	adopt := &ledger.AdmitAccount{Account: bob}
	roles := func(admin crypto.Address, assets ...wire.Asset) answers {
		return answers{
			"listMembers": wire.MemberPage{Items: []wire.Member{{Member: admin, Name: "Bank"}}},
			"listAssets":  wire.AssetPage{Items: assets},
		}
	}
	roles(bob).expectHarm(t, adopt, RevivedKeys, bob.String()+` is the admin account of "Bank"`)
	roles(alice, wire.Asset{Symbol: "EUR", Issuer: bob}).expectHarm(t, adopt, RevivedKeys, bob.String()+" is the issuer of EUR")
	roles(alice, wire.Asset{Issuer: bob, Status: "retired", Supply: ledger.NewAmount(1)}).expectHarm(t, adopt, RevivedKeys, "is the issuer")
	roles(alice, wire.Asset{Issuer: bob, Status: "retired"}, wire.Asset{Issuer: alice}).expectHarm(t, adopt, "", "")

	failing, _ := answers{}.dial(t, "internal") // any call would cause a warning
	admission := simulated(adopt, 0)
	admission.Simulation.Events = make([]wire.Event, 1)
	admission.Simulation.Events[0].Type = ledger.EventAccountCreated
	expect(t, admission.Assess(t.Context(), failing), "")
	expect(t, Adoptions(t.Context(), failing, nil), "")
}

func TestSuspensionAndReinstatementWarnUnlessTheyCancelOut(t *testing.T) {
	suspend, reinstate := &ledger.SuspendMemberAction{Member: bob}, &ledger.ReinstateMemberAction{Member: bob}
	offline := func(actions ...ledger.Action) Findings {
		return simulated(propose(actions...), 0).Assess(t.Context(), nil)
	}
	expect(t, offline(suspend), "can no longer pay")
	expect(t, offline(suspend, &ledger.ReinstateMemberAction{Member: alice}), "can no longer pay")
	expect(t, offline(reinstate), "the same keys")
	if got := offline(&ledger.SetPowerAction{Member: bob}).Text() + offline(suspend, reinstate).Text(); strings.Contains(got, bob.String()) {
		t.Errorf("got:\n%s", got)
	}
}

func TestUnfreezingWarnsThatTheSameKeysWorkAgain(t *testing.T) {
	const revives = "the same keys, allowances and holds work again"
	frozen := answers{"getAccountInfo": wire.AccountInfo{Status: "frozen"}}
	unfreeze := &ledger.UnfreezeAccount{Account: bob}
	for _, op := range []ledger.Operation{unfreeze, &ledger.UnfreezeHolder{Account: bob}, propose(&ledger.UnfreezeAccountAction{Account: bob})} {
		expect(t, frozen.findings(t, op), revives)
		expect(t, answers{}.findings(t, op), revives)
		expect(t, simulated(op, 0).Assess(t.Context(), nil), revives)
	}
	expect(t, answers{"getAccountInfo": wire.AccountInfo{Status: "frozenByBoth"}}.findings(t, unfreeze), "")
	for _, op := range []ledger.Operation{&ledger.FreezeAccount{}, &ledger.FreezeHolder{}, propose(&ledger.FreezeAccountAction{})} {
		expect(t, frozen.findings(t, op), "")
	}
}

func TestAdmissionWithABoundKeyReportsTheAdoptionCheckAsUnknown(t *testing.T) {
	bound, _ := answers{}.dial(t, client.NameNotPermitted)
	tx := Simulate(t.Context(), bound, &ledger.Body{Sender: alice, Op: &ledger.AdmitAccount{Account: bob}})
	expect(t, tx.Assess(t.Context(), bound), "it is unknown whether this adopts")
}
