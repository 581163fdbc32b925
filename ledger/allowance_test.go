package ledger_test

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestAllowanceLimitAppliesToTheTotalOfABatchTransfer(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100))
	s.want(ledger.CodeExceedsAllowance, "bob", debiting(60, 41))
	s.want(ledger.CodeExceedsAllowance, "bob", debiting(100, 1))
	s.wantRemaining(100)
	s.wantEvents(s.do("bob", debiting(30, 20)), "allowanceUsed transfer allowanceUsed transfer")
	s.wantRemaining(50)
	s.wantEvents(s.do("bob", debiting(49, 1)), "allowanceUsed transfer allowanceUsed transfer allowanceEnded:exhausted")
	s.want(ledger.CodeUnknownAllowance, "bob", debiting(1))
	s.wantRecords("allowance", 0)
	s.wantRecords("due/", 0)
	if got := s.Balance(t, addr("carol"), "GOLD"); got != units(100) {
		t.Errorf("the payee has %s, want 100", got)
	}
}

func TestAllowanceLimitAppliesAcrossTransactionsInOneBlock(t *testing.T) {
	s := newScene(t)
	debit := ledgertest.Sent{By: "bob", Op: debiting(40)}
	got := s.Block(t, ledgertest.Sent{By: "alice", Op: granting(100)}, debit, debit, debit, ledgertest.Sent{By: "alice", Op: revoking()}, debit)
	want := []ledger.Code{ledger.Applied, ledger.Applied, ledger.Applied, ledger.CodeExceedsAllowance, ledger.Applied, ledger.CodeUnknownAllowance}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the codes are %v, want %v", got, want)
	}
}

func TestTransferThatUsesSeveralAllowancesIsAtomic(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100))
	both := &ledger.TransferFrom{Legs: []ledger.Leg{goldLeg("alice", "bob", 10), goldLeg("dave", "bob", 20)}}
	s.want(ledger.CodeUnknownAllowance, "bob", both)
	s.wantRemaining(100)
	s.do("dave", granting(20))
	s.wantEvents(s.do("bob", both), "allowanceUsed transfer allowanceUsed transfer allowanceEnded:exhausted")
	s.wantRemaining(90)
}

func TestUnusedAllowanceDoesNotCarryOverToTheNextPeriod(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100, every(600)))
	start := s.Time
	s.wantEvents(s.do("bob", debiting(100)), "allowanceUsed transfer")
	s.wantAt(start+599, ledger.CodeExceedsAllowance, "bob", debiting(1))
	s.wantAt(start+600, ledger.Applied, "bob", debiting(1))
	s.wantAt(start+10*600+17, ledger.CodeExceedsAllowance, "bob", debiting(101))
	s.do("bob", debiting(100))
	if a := s.wantRemaining(0); a.Renews != start+11*600 {
		t.Errorf("the allowance renews %d s after the grant, want a whole number of periods", a.Renews-start)
	}
}

func TestMonthlyAllowanceRenewsOnTheFirstDayOfTheMonth(t *testing.T) {
	// Unix times of the first of each month in 2027.
	const (
		february = 1_801_440_000
		march    = 1_803_859_200
		april    = 1_806_537_600
	)
	s := newScene(t)
	s.do("alice", granting(100, monthly))
	s.do("bob", debiting(100))
	s.wantAt(february-1, ledger.CodeExceedsAllowance, "bob", debiting(1))
	s.wantAt(february, ledger.Applied, "bob", debiting(30))
	s.wantAt(march-1, ledger.CodeExceedsAllowance, "bob", debiting(71))
	s.wantAt(march, ledger.CodeExceedsAllowance, "bob", debiting(101))
	if a := s.wantRemaining(100); a.Renews != april {
		t.Errorf("the allowance renews at %d, want %d", a.Renews, april)
	}
}

func TestChangingAnAllowanceRecomputesRemainingAmountAndRenewal(t *testing.T) {
	const changed, february = chainStart + 100, 1_801_440_000
	for name, tc := range map[string]struct {
		old, next *ledger.GrantAllowance
		remaining uint64 // expected remaining amount; 60 units are spent before the change
		renews    ledger.UnixTime
	}{
		"same terms":            {granting(100, every(day)), granting(100, every(day)), 40, chainStart + 1 + day},
		"higher amount":         {granting(100, every(day)), granting(150, every(day)), 90, chainStart + 1 + day},
		"amount below spent":    {granting(100, every(day)), granting(50, every(day)), 0, chainStart + 1 + day},
		"other payees":          {granting(100, monthly), granting(100, monthly, onlyTo("dave")), 40, february},
		"other period":          {granting(100, every(day)), granting(100, every(600)), 40, changed + 600},
		"to monthly":            {granting(100, every(day)), granting(100, monthly), 40, february},
		"to one-off":            {granting(100, monthly), granting(100), 40, 0},
		"in a later period":     {granting(100, every(60)), granting(100, every(60)), 100, chainStart + 121},
		"one-off is replaced":   {granting(100), granting(100), 100, 0},
		"one-off to periodic":   {granting(100), granting(100, every(day)), 100, changed + day},
		"after the old expired": {granting(100, monthly, expiring(changed)), granting(100, monthly), 100, february},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.do("alice", tc.old)
			s.do("bob", debiting(60))
			events := s.wantAt(changed, ledger.Applied, "alice", tc.next)
			if a := s.wantRemaining(tc.remaining); a.Renews != tc.renews || !reflect.DeepEqual(a, events[0].Allowance()) {
				t.Errorf("the allowance is %+v, want it to renew at %d and to match %+v", a, tc.renews, events[0])
			}
			s.wantRecords("due/", 1)
		})
	}
}

func TestAllowanceEndsIfItsNewTotalLimitHasAlreadyBeenSpent(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100, monthly))
	s.do("bob", debiting(60))
	s.wantEvents(s.do("alice", granting(60)), "allowanceGranted allowanceEnded:exhausted")
	s.wantRecords("allowance", 0)
}

func TestAllowanceGrantsNoOtherRights(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100))
	s.do("issuer", granting(100, toIssue, ofBond))
	s.do("m0", granting(100, toAdmit))
	s.do("bob", granting(100, spentBy("dave")))
	bondLeg := func(from string) *ledger.TransferFrom {
		return &ledger.TransferFrom{Legs: []ledger.Leg{{From: addr(from), To: addr("carol"), Asset: bondAsset, Amount: units(1)}}}
	}
	hold := ledger.CreateHold{From: addr("alice"), To: addr("bob"), Asset: goldAsset, Amount: units(1), Expiry: inAYear}
	for name, tc := range map[string]struct {
		by   string
		op   ledger.Operation
		want ledger.Code
	}{
		"ordinary transfer": {"bob", (*ledger.Transfer)(debiting(1)), ledger.CodeUnauthorized},
		"hold":              {"bob", &hold, ledger.CodeUnauthorized},
		"another asset":     {"bob", bondLeg("alice"), ledger.CodeUnknownAllowance},
		"pay under issue":   {"bob", bondLeg("issuer"), ledger.CodeUnknownAllowance},
		"issue under pay": {"bob", &ledger.IssueFor{
			Owner: addr("alice"), Asset: goldAsset, To: addr("bob"), Amount: units(1),
		}, ledger.CodeUnknownAllowance},
		"ordinary issue":           {"bob", &ledger.Issue{Asset: bondAsset, To: addr("carol"), Amount: units(1)}, ledger.CodeNotIssuer},
		"freeze under admit":       {"bob", &ledger.FreezeAccount{Account: addr("carol")}, ledger.CodeNotMember},
		"delegate issuing":         {"bob", granting(1, toIssue, ofBond, spentBy("dave")), ledger.CodeNotIssuer},
		"delegate admitting":       {"bob", granting(1, toAdmit, spentBy("dave")), ledger.CodeNotMember},
		"the spender's spender":    {"dave", debiting(1), ledger.CodeUnknownAllowance},
		"the owner as own spender": {"alice", debiting(1), ledger.CodeUnknownAllowance},
	} {
		if got := s.Send(t, tc.by, tc.op); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestMissingAllowanceErrorRevealsNothingAboutTheOwner(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100))
	s.do("m0", &ledger.FreezeAccount{Account: addr("dave")})
	s.do("m0", &ledger.CloseAccount{Account: addr("carol")})
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("alice")})
	s.Pass(t, suspending("m3"))
	for _, owner := range []string{"alice", "bob", "carol", "dave", "issuer", "m0", "m3", "nobody"} {
		ops := []ledger.Operation{&ledger.AdmitFor{Owner: addr(owner), Account: addr("alice")}}
		for _, asset := range []crypto.Address{goldAsset, bondAsset, addr("no asset")} {
			for _, amount := range []ledger.Amount{units(1), ledger.MaxAmount} {
				ops = append(ops, &ledger.IssueFor{Owner: addr(owner), Asset: asset, To: addr("dave"), Amount: amount},
					&ledger.TransferFrom{Legs: []ledger.Leg{{From: addr(owner), To: addr("dave"), Asset: asset, Amount: amount}}})
			}
		}
		for _, op := range ops {
			if got := s.try("stranger", op); got != ledger.CodeUnknownAllowance {
				t.Errorf("%+v: %s", op, got)
			}
		}
	}
}

func TestAllowancesCanDelegateIssuanceAndAccountAdmission(t *testing.T) {
	s := newScene(t)
	s.do("issuer", granting(10, toIssue, ofBond))
	events := s.do("bob", &ledger.IssueFor{Owner: addr("issuer"), Asset: bondAsset, To: addr("carol"), Amount: units(10)})
	s.wantEvents(events, "allowanceUsed issue allowanceEnded:exhausted")

	s.do("m0", granting(2, toAdmit))
	admit := func(name string) ledger.Operation { return &ledger.AdmitFor{Owner: addr("m0"), Account: addr(name)} }
	s.wantEvents(s.do("bob", admit("erin")), "allowanceUsed accountCreated accountAdmitted")
	if account, _ := s.Account(t, addr("erin")); account.Member != addr("m0") {
		t.Errorf("the sponsor is %s, want the owner", account.Member)
	}
	s.want(ledger.CodeAccountExists, "bob", admit("erin"))
	s.do("m3", &ledger.AdmitAccount{Account: addr("orphan")})
	s.Pass(t, removing("m3"))
	s.want(ledger.CodeAccountExists, "bob", admit("orphan"))
	s.do("m0", &ledger.AdmitAccount{Account: addr("orphan")})
	s.wantEvents(s.do("bob", admit("frank")), "allowanceUsed accountCreated accountAdmitted allowanceEnded:exhausted")
}

func TestAllowanceCanBeRevokedDespitePausesAndFreezes(t *testing.T) {
	for name, obstacle := range map[string]func(*scene){
		"paused by the issuer":  send("issuer", &ledger.PauseAsset{Asset: bondAsset}),
		"paused by the members": vote(&ledger.PauseAssetAction{Asset: bondAsset}),
		"retired":               send("issuer", &ledger.RetireAsset{Asset: bondAsset}),
		"owner's funds frozen":  send("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("alice")}),
		"spender closed":        send("m1", &ledger.CloseAccount{Account: addr("bob")}),
	} {
		for _, op := range []ledger.Operation{
			&ledger.RevokeAllowance{Spender: addr("bob"), Purpose: ledger.PurposePay, Asset: bondAsset},
			&ledger.Approve{Asset: bondAsset, Spender: addr("bob")},
			new(ledger.RevokeAllAllowances),
		} {
			t.Run(name+"/"+op.Kind().String(), func(t *testing.T) {
				s := newScene(t)
				s.do("alice", granting(100, ofBond, monthly, onlyTo("carol")))
				obstacle(s)
				s.wantEvents(s.do("alice", op), "allowanceEnded:revoked")
				s.wantRecords("allowance", 0)
				s.wantRecords("due/", 0)
			})
		}
	}
}

func TestRevokingAllAllowancesAffectsOnlyThoseTheSenderGranted(t *testing.T) {
	s := newScene(t)
	s.fillAllowances("alice")
	s.do("dave", granting(1, spentBy("alice")))
	if events := s.do("alice", new(ledger.RevokeAllAllowances)); len(events) != ledger.MaxAllowances {
		t.Errorf("%d events, want %d", len(events), ledger.MaxAllowances)
	}
	s.wantEvents(s.do("alice", new(ledger.RevokeAllAllowances)), "")
	s.wantRecords("allowance/", 1)
}

func TestAllowancesRemainValidAfterAKeyChange(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100))
	s.do("alice", &ledger.SetKeys{Threshold: 1, Keys: recovering("alice").Keys})
	s.do("bob", debiting(1))
}

func TestNumberOfAllowancesPerOwnerIsLimited(t *testing.T) {
	s := newScene(t)
	s.fillAllowances("alice", expiring(chainStart+100))
	s.want(ledger.CodeTooManyAllowances, "alice", granting(1))
	s.do("dave", granting(1))
	change := granting(2)
	change.Spender = crypto.Address{0xee}
	s.do("alice", change)
	s.wantAt(chainStart+100, ledger.Applied, "alice", granting(1))
	if ids, err := ledger.ReadAllowanceIDs(s.State, addr("alice")); err != nil || len(ids) != 2 {
		t.Errorf("the owner has %d allowances, want 2 (error %v)", len(ids), err)
	}
}

func TestExpiredAllowancesAreRemoved(t *testing.T) {
	const expiry = chainStart + 100
	s := newScene(t)
	s.do("alice", granting(100, monthly, expiring(expiry-50)))
	s.do("alice", granting(100, monthly, expiring(expiry)))
	s.wantAt(expiry-1, ledger.Applied, "bob", debiting(1))
	if got := s.try("bob", debiting(1)); got != ledger.CodeUnknownAllowance {
		t.Errorf("a simulation at the expiry: %s", got)
	}
	s.wantEvents(s.ApplyAt(t, expiry).Events, "allowanceEnded:expired")
	s.wantRecords("allowance", 0)
	s.wantRecords("due/", 0)
}

// A block processes at most 10,000 expiries. Here, earlier holds use up that limit, so expired allowances stay in the
// state for one more block. They must already be unusable.
func TestExpiredAllowanceIsUnusableBeforeItIsDeleted(t *testing.T) {
	const expiry, maxDue = chainStart + 100, 10_000
	s := newScene(t)
	for _, owner := range []string{"alice", "dave", "carol", "issuer"} {
		s.do(owner, granting(100, monthly, expiring(expiry)))
	}
	s.do("bob", debiting(60))
	manyHolds(t, s.Council, maxDue, expiry-1)
	result, err := ledger.Apply(s.Net, ledger.Block{Height: s.Height + 1, Time: expiry, Txs: s.Txs(t,
		ledgertest.Sent{By: "bob", Op: debiting(1)},
		ledgertest.Sent{By: "alice", Op: revoking()},
		ledgertest.Sent{By: "alice", Op: approving(70)},
		ledgertest.Sent{By: "carol", Op: new(ledger.RevokeAllAllowances)},
		// Approving zero deletes the expired allowance, so the next block does not expire it again.
		ledgertest.Sent{By: "issuer", Op: approving(0)},
	)}, s.State)
	if err != nil {
		t.Fatal(err)
	}
	want := []ledger.Code{ledger.CodeUnknownAllowance, ledger.CodeUnknownAllowance, ledger.Applied, ledger.Applied, ledger.Applied}
	if got := ledgertest.Codes(result); !reflect.DeepEqual(got, want) || len(result.Events) != maxDue {
		t.Fatalf("the codes are %v after %d block events, want %v", got, len(result.Events), want)
	}
	s.State.Write(result.Changes)
	s.Height++
	s.wantRecords("allowance/", 2)
	s.wantEvents(applyUnchecked(t, s.Council, expiry+1).Events, "allowanceEnded:expired")
	s.wantRemaining(70)
	s.wantRecords("allowance/", 1)
	s.wantRecords("due/", 1)
}

func TestERC20ApproveSetsTheRemainingAllowance(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(100, expiring(chainStart+day)))
	s.do("bob", debiting(60))
	s.wantEvents(s.do("alice", approving(70)), "allowanceGranted")
	if a := s.wantRemaining(70); a.Expiry != s.Time+366*day || a.Periodic() || !a.AnyPayee {
		t.Errorf("the allowance is %+v at time %d", a, s.Time)
	}
	for range 2 { // the second revocation finds no allowance, but ERC-20 still requires success and an event
		s.wantEvents(s.do("alice", approving(0)), "allowanceEnded:revoked")
		s.wantRecords("allowance", 0)
	}
}

func TestERC20ApproveCannotRemoveAnAllowancesRestrictions(t *testing.T) {
	for _, bound := range []term{monthly, every(60), onlyTo("carol")} {
		s := newScene(t)
		s.do("alice", granting(100, bound))
		s.want(ledger.CodeAllowanceHasTerms, "alice", approving(1))
		s.wantRemaining(100)
		s.do("alice", approving(0))
		s.do("alice", approving(1))
	}
}

func TestAllowanceExpiryIsDetectedBetweenTwoTimestamps(t *testing.T) {
	const expiry = chainStart + 100
	s := newScene(t)
	s.do("dave", granting(9))
	s.do("alice", granting(9, expiring(expiry)))
	s.do("issuer", granting(9, toIssue, expiring(expiry)))
	s.do("m0", granting(9, toAdmit, expiring(expiry)))
	for _, op := range []ledger.Operation{
		&ledger.TransferFrom{Legs: []ledger.Leg{goldLeg("nobody", "bob", 1), goldLeg("dave", "bob", 1), goldLeg("alice", "bob", 1)}},
		&ledger.IssueFor{Owner: addr("issuer"), Asset: goldAsset, To: addr("bob"), Amount: units(1)},
		&ledger.AdmitFor{Owner: addr("m0"), Account: addr("erin")},
	} {
		for span, want := range map[[2]ledger.UnixTime]bool{{expiry - 9, expiry - 1}: false, {expiry - 1, expiry}: true, {expiry, expiry + 9}: false} {
			if got, err := ledger.DeadlineBetween(s.State, &ledger.Body{Sender: addr("bob"), Op: op}, span[0], span[1]); err != nil || got != want {
				t.Errorf("%s in %v: %t, error %v; want %t", op.Kind(), span, got, err, want)
			}
		}
	}
}

// DeadlineBetween must report the end of an allowance's period. Otherwise, a block with a stale timestamp could charge
// a debit to the previous period.
func TestEndOfAnAllowancePeriodIsDetectedBetweenTwoTimestamps(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(9, every(600)))
	body := &ledger.Body{Sender: addr("bob"), Op: debiting(1)}
	for _, end := range []ledger.UnixTime{s.Time + 600, s.Time + 6000} {
		for span, want := range map[[2]ledger.UnixTime]bool{{end - 9, end - 1}: false, {end - 1, end}: true, {end, end + 9}: false} {
			if got, err := ledger.DeadlineBetween(s.State, body, span[0], span[1]); err != nil || got != want {
				t.Errorf("in %v: %t, error %v; want %t", span, got, err, want)
			}
		}
	}
}

func TestFailingLegOfAnAllowanceDebitIsIdentified(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(20_000, onlyTo("carol", "nobody")))
	s.do("alice", granting(9, ofBond))
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bob")})
	for code, tc := range map[ledger.Code]struct {
		leg     ledger.Leg
		role    string
		address crypto.Address
	}{
		ledger.CodeZeroAmount:           {goldLeg("alice", "carol", 0), "recipient", addr("carol")},
		ledger.CodeUnknownAllowance:     {goldLeg("dave", "carol", 1), "owner", addr("dave")},
		ledger.CodePayeeNotPermitted:    {goldLeg("alice", "dave", 1), "recipient", addr("dave")},
		ledger.CodeExceedsAllowance:     {goldLeg("alice", "carol", 20_000), "owner", addr("alice")},
		ledger.CodeSpenderFrozen:        {ledger.Leg{From: addr("alice"), To: addr("carol"), Asset: bondAsset, Amount: units(1)}, "asset", bondAsset},
		ledger.CodeRecipientNotAdmitted: {goldLeg("alice", "nobody", 1), "recipient", addr("nobody")},
		ledger.CodeInsufficientBalance:  {goldLeg("alice", "carol", 10_000), "payer", addr("alice")},
	} {
		op := debiting(1, 1, 1)
		op.Legs[1] = tc.leg
		got, err := ledger.Locate(s.Net, s.Time+1, s.State, &ledger.Body{Sender: addr("bob"), Op: op}, nil, code)
		want := ledger.Location{List: "legs", Index: 1, Role: tc.role, Address: tc.address}
		if code == ledger.CodeZeroAmount {
			want.Field, want.Rule = "amount", "must be above zero"
		}
		if err != nil || got != want {
			t.Errorf("%s is at %q (error %v), want %q", code, got, err, want)
		}
	}
}

func TestDelegatedAdmissionCountsTowardsTheNewAccountLimit(t *testing.T) {
	s := newScene(t)
	s.Pass(t, setting("maxNewAccounts", 2))
	s.do("m0", granting(9, toAdmit))
	admit := func(name string) ledgertest.Sent {
		return ledgertest.Sent{By: "bob", Op: &ledger.AdmitFor{Owner: addr("m0"), Account: addr(name)}}
	}
	txs := s.Txs(t, admit("erin"), admit("alice"), ledgertest.Sent{By: "m1", Op: &ledger.AdmitAccount{Account: addr("frank")}}, admit("grace"))
	verdict, err := ledger.CheckBlock(s.Net, ledger.Block{Time: s.Time + 1, Txs: txs}, s.State)
	if want := (ledger.BlockVerdict{Code: ledger.CodeBlockLimit, Index: 3}); err != nil || verdict != want {
		t.Errorf("the verdict is %+v (error %v), want %+v", verdict, err, want)
	}
	if got := s.Apply(t, txs...).Results[3].Code; got != ledger.CodeNewAccountLimit {
		t.Errorf("the third new account: %s", got)
	}
}

func TestAllowanceOperationsCountTowardsTheBlockLegLimit(t *testing.T) {
	s := newScene(t)
	for want, op := range map[int]ledger.Operation{1: granting(1), 3: debiting(1, 1, 1), ledger.MaxAllowances: new(ledger.RevokeAllAllowances)} {
		if got := s.Sign(t, "bob", op).Legs(); got != want {
			t.Errorf("%s counts as %d legs, want %d", op.Kind(), got, want)
		}
	}
}

func TestKeylessRecipientsAreDetectedInAllowanceOperations(t *testing.T) {
	s := newScene(t)
	keyless := s.Net.VerifyingContract()
	for _, op := range []ledger.Operation{
		&ledger.TransferFrom{Legs: []ledger.Leg{{From: addr("alice"), To: keyless, Asset: goldAsset, Amount: units(1)}}},
		&ledger.IssueFor{Owner: addr("issuer"), Asset: goldAsset, To: keyless, Amount: units(1)},
		&ledger.AdmitFor{Owner: addr("m0"), Account: keyless},
	} {
		code, at, err := ledger.CheckRecipients(s.Net, s.State, &ledger.Body{Sender: addr("bob"), Op: op}, nil)
		if err != nil || code != ledger.CodeKeylessRecipient || at.Address != keyless {
			t.Errorf("%s: %s at %q, error %v", op.Kind(), code, at, err)
		}
	}
}
