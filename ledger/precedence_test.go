package ledger_test

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// ladder is a test case: a valid operation, and the ways to make it fail, in the order in which the ledger checks them.
type ladder struct {
	name    string
	by      string
	op      ledger.Operation
	prepare func(*scene) // optional
	faults  []rung
}

// rung is one way to make an operation fail: add modifies the state or the operation, and want is the expected result
// code.
type rung struct {
	want ledger.Code
	add  func(*scene)
}

func send(by string, op ledger.Operation) func(*scene) { return func(s *scene) { s.do(by, op) } }
func vote(action ledger.Action) func(*scene)           { return func(s *scene) { s.Pass(s.t, action) } }
func assign[T any](field *T, value T) func(*scene)     { return func(*scene) { *field = value } }

func freezingBond(name string) func(*scene) {
	return send("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr(name)})
}

func freezingAccount(name string) func(*scene) {
	return vote(&ledger.FreezeAccountAction{Account: addr(name)})
}

// The test makes an operation's checks fail one by one, from the last check to the first, without undoing earlier
// changes. The earliest failing check must always determine the result code.
func TestProtocol3OperationsReportTheFirstCheckThatFails(t *testing.T) {
	for _, l := range protocol3Ladders() {
		t.Run(l.name, func(t *testing.T) {
			s := newScene(t)
			if l.prepare != nil {
				l.prepare(s)
			}
			if got := s.try(l.by, l.op); got != ledger.Applied {
				t.Fatalf("without a fault: %s", got)
			}
			for _, fault := range slices.Backward(l.faults) {
				fault.add(s)
				s.want(fault.want, l.by, l.op)
			}
		})
	}
}

func protocol3Ladders() []ladder {
	return slices.Concat(grantLadders(), approveLadders(), debitLadders(), delegateLadders(), recoveryLadders(), powerLadders())
}

func grantLadders() []ladder {
	issue := granting(9, toIssue)
	admit := granting(9, toAdmit)
	pay := granting(9)
	return []ladder{
		{"grant to issue", "issuer", issue, send("issuer", &ledger.PauseAsset{Asset: goldAsset}), []rung{
			{ledger.CodeExpiryPassed, func(s *scene) { issue.Expiry = s.Time + 1 }},
			{ledger.CodeAllowanceTooLong, func(s *scene) { issue.Expiry = s.Time + 2 + ledger.MaxAllowanceTime }},
			{ledger.CodeInvalidSpender, assign(&issue.Spender, addr("nobody"))},
			{ledger.CodeUnknownAsset, assign(&issue.Asset, addr("no asset"))},
			{ledger.CodeNotIssuer, func(s *scene) { issue.Asset = s.retiredAssetOf("alice") }},
			{ledger.CodeAssetRetired, func(s *scene) { issue.Asset = s.retiredAssetOf("issuer") }},
			{ledger.CodeTooManyAllowances, func(s *scene) { s.fillAllowances("issuer") }},
		}},
		{"grant to admit", "m3", admit, func(s *scene) { admit.Expiry = s.Time + 1 + ledger.MaxAllowanceTime }, []rung{
			{ledger.CodeInvalidSpender, assign(&admit.Spender, addr("m3"))},
			{ledger.CodeMissingRole, vote(&ledger.SetRolesAction{Member: addr("m3"), Roles: ledger.RoleNames(ledger.RoleValidator)})},
		}},
		{"grant to pay", "carol", pay, freezingAccount("bob"), []rung{
			{ledger.CodeInvalidSpender, send("m1", &ledger.CloseAccount{Account: addr("bob")})},
		}},
		{"revoke", "alice", revoking(), send("alice", granting(9)), []rung{
			{ledger.CodeSenderInactive, freezingAccount("alice")},
			{ledger.CodeUnknownAllowance, send("alice", revoking())},
		}},
	}
}

// retiredAssetOf creates and retires an asset.
func (s *scene) retiredAssetOf(issuer string) crypto.Address {
	s.t.Helper()
	asset := s.do(issuer, &ledger.CreateAsset{Symbol: "OLD" + units(uint64(s.Height)).String(), Name: "Old"})[0].Asset
	s.do(issuer, &ledger.RetireAsset{Asset: asset})
	return asset
}

func approveLadders() []ladder {
	approve := approving(9)
	zero := approving(0)
	bound := approving(9)
	retire := send("issuer", &ledger.RetireAsset{Asset: goldAsset})
	return []ladder{
		{"approve", "alice", approve, nil, []rung{
			{ledger.CodeInvalidSpender, assign(&approve.Spender, addr("alice"))},
			{ledger.CodeUnknownAsset, assign(&approve.Asset, addr("no asset"))},
			{ledger.CodeAssetRetired, retire},
			{ledger.CodeTooManyAllowances, func(s *scene) { s.fillAllowances("alice") }},
		}},
		{"approve zero", "alice", zero, func(s *scene) { s.fillAllowances("alice") }, []rung{
			{ledger.CodeInvalidSpender, assign(&zero.Spender, addr("nobody"))},
			{ledger.CodeUnknownAsset, assign(&zero.Asset, addr("no asset"))},
			{ledger.CodeAssetRetired, retire},
		}},
		{"approve over terms", "alice", bound, nil, []rung{
			{ledger.CodeAllowanceHasTerms, send("m1", &ledger.CloseAccount{Account: addr("bob")})},
			{ledger.CodeAllowanceHasTerms, send("alice", granting(9, monthly))},
		}},
	}
}

func debitLadders() []ladder {
	debit := debiting(10)
	leg := &debit.Legs[0]
	leg.Asset = bondAsset
	return []ladder{
		{"transferFrom", "bob", debit, send("alice", granting(200, ofBond, onlyTo("carol"))), []rung{
			{ledger.CodeSenderInactive, freezingAccount("bob")},
			{ledger.CodeUnknownAllowance, assign(&leg.From, addr("dave"))},
			{ledger.CodePayeeNotPermitted, assign(&leg.To, addr("dave"))},
			{ledger.CodeExceedsAllowance, assign(&leg.Amount, units(201))},
			{ledger.CodeSpenderFrozen, freezingBond("bob")},
			{ledger.CodeAssetPaused, send("issuer", &ledger.PauseAsset{Asset: bondAsset})},
			{ledger.CodeSourceInactive, freezingAccount("alice")},
			{ledger.CodeRecipientInactive, freezingAccount("carol")},
			{ledger.CodeRecipientNotApproved, send("issuer", &ledger.RevokeHolder{Asset: bondAsset, Account: addr("carol")})},
			{ledger.CodeRecipientFrozen, freezingBond("carol")},
			{ledger.CodeSourceFrozen, freezingBond("alice")},
			{ledger.CodeInsufficientBalance, assign(&leg.Amount, units(101))},
			{ledger.CodeBalanceFrozen, send("issuer", &ledger.FreezeBalance{Asset: bondAsset, Account: addr("alice"), Amount: units(91)})},
		}},
		{"transferFrom and the owner's member", "bob", debiting(1), send("alice", granting(9)), []rung{
			{ledger.CodeAssetRetired, send("issuer", &ledger.RetireAsset{Asset: goldAsset})},
			{ledger.CodeSourceInactive, vote(suspending("m0"))},
		}},
		{"transferFrom and the spender's member", "bob", debiting(1), send("alice", granting(9)), []rung{
			{ledger.CodeSenderInactive, vote(suspending("m1"))},
		}},
	}
}

func delegateLadders() []ladder {
	issue := &ledger.IssueFor{Owner: addr("issuer"), Asset: bondAsset, To: addr("carol"), Amount: units(400)}
	admit := &ledger.AdmitFor{Owner: addr("m3"), Account: addr("erin")}
	grantAdmission := granting(1, toAdmit, monthly, onlyTo("erin", "alice"))
	grantAdmission.Payees = slices.SortedFunc(slices.Values(append(grantAdmission.Payees, goldAsset)), crypto.Address.Compare)
	return []ladder{
		{"issueFor", "bob", issue, send("issuer", granting(500, toIssue, ofBond, onlyTo("carol"))), []rung{
			{ledger.CodeUnknownAllowance, assign(&issue.Owner, addr("m0"))},
			{ledger.CodePayeeNotPermitted, assign(&issue.To, addr("dave"))},
			{ledger.CodeExceedsAllowance, assign(&issue.Amount, units(501))},
			{ledger.CodeSpenderFrozen, send("m0", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bob")})},
			{ledger.CodeSourceInactive, freezingAccount("issuer")},
			{ledger.CodeNotIssuer, func(s *scene) { s.changeIssuer(bondAsset, "m0") }},
			{ledger.CodeAssetPaused, vote(&ledger.PauseAssetAction{Asset: bondAsset})},
			{ledger.CodeRecipientInactive, freezingAccount("carol")},
			{ledger.CodeRecipientNotApproved, send("issuer", &ledger.RevokeHolder{Asset: bondAsset, Account: addr("carol")})},
			{ledger.CodeRecipientFrozen, freezingBond("carol")},
			{ledger.CodeCapExceeded, assign(&issue.Amount, units(401))},
		}},
		{"admitFor", "bob", admit, send("m3", grantAdmission), []rung{
			{ledger.CodeUnknownAllowance, assign(&admit.Owner, addr("m0"))},
			{ledger.CodePayeeNotPermitted, assign(&admit.Account, addr("dave"))},
			{ledger.CodeNotMember, vote(suspending("m3"))},
			{ledger.CodeMissingRole, vote(&ledger.SetRolesAction{Member: addr("m3"), Roles: ledger.RoleNames(ledger.RoleValidator)})},
			{ledger.CodeAccountExists, assign(&admit.Account, addr("alice"))},
			{ledger.CodeAccountIsAsset, assign(&admit.Account, goldAsset)},
		}},
		{"admitFor again", "bob", &ledger.AdmitFor{Owner: addr("m3"), Account: addr("erin")}, send("m3", grantAdmission), []rung{
			{ledger.CodeExceedsAllowance, send("bob", &ledger.AdmitFor{Owner: addr("m3"), Account: addr("erin")})},
		}},
	}
}

// changeIssuer transfers an asset's issuer role from the account "issuer" to the named account.
func (s *scene) changeIssuer(asset crypto.Address, to string) {
	s.t.Helper()
	body := ledger.Body{Sender: addr("issuer"), Nonce: 1000, ValidUntil: s.Time + 60, Op: &ledger.ChangeIssuer{Asset: asset, To: addr(to)}}
	s.sendSigned(ledger.Applied, body, "issuer", to)
}

func recoveryLadders() []ladder {
	op, same := recovering("m3"), recovering("m3")
	return []ladder{
		{"proposeRecovery", "m1", op, nil, []rung{
			{ledger.CodeTooManyProposals, func(s *scene) { proposed("m1", ledger.MaxOwnProposals, 60)(s.t, s.Council) }},
			{ledger.CodeDelayTooShort, vote(setting("minProposalDelay", 1))},
			{ledger.CodeUnknownMember, assign(&op.Member, addr("alice"))},
			{ledger.CodeMemberNotActive, vote(suspending("stranger"))},
			{ledger.CodeMemberUnconfirmed, func(s *scene) { s.Pass(s.t, admitting("stranger")); op.Member = addr("stranger") }},
		}},
		{"proposeRecovery again", "m1", same, nil, []rung{
			{ledger.CodeRecoveryPending, func(s *scene) { s.startRecovery() }},
			{ledger.CodeAuthorityUnchanged, func(s *scene) {
				same.Keys[0].Weight = 2
				s.do("m3", &ledger.SetKeys{Threshold: 1, Keys: slices.Clone(same.Keys)})
			}},
		}},
		{"cancelRecovery", "m3", new(ledger.CancelRecovery), func(s *scene) { s.startRecovery() }, []rung{
			{ledger.CodeSenderInactive, vote(suspending("m3"))},
			{ledger.CodeNoRecovery, send("m3", new(ledger.CancelRecovery))},
		}},
	}
}

func powerLadders() []ladder {
	admit, power := admitting("erin"), &ledger.SetPowerAction{Member: addr("m3"), Power: million + 2}
	return []ladder{
		{"admitMember", "m1", proposing(admit), nil, []rung{
			{ledger.CodeKeyUsed, assign(&admit.ConsensusKey, admitting("m0").ConsensusKey)},
			{ledger.CodeOddPower, assign(&admit.Power, million+1)},
		}},
		{"setPower", "m1", proposing(power), nil, []rung{
			{ledger.CodeMissingRole, vote(&ledger.SetRolesAction{Member: addr("m3")})},
			{ledger.CodeOddPower, assign(&power.Power, million+1)},
		}},
	}
}
