package ledgertest

import (
	"maps"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The limits on allowances, deliberately duplicated from the ledger.
const (
	day                = 24 * 60 * 60
	modelAllowanceTime = 3660 * day
	modelApprovalTime  = 366 * day
	modelMaxAllowances = 64
)

// modelAllowance is an allowance in the model's world. Unlike the ledger, the model starts each new period at the
// first block of that period. The numbers are replaced, never modified, so that a copy of the map is a snapshot.
type modelAllowance struct {
	limit, spent *big.Int
	period       uint64
	monthly      bool
	payees       []crypto.Address // nil for any payee
	expiry       uint64
	renews       uint64 // 0 if the limit is a total
}

func (a *modelAllowance) usedUp() bool { return a.renews == 0 && a.spent.Cmp(a.limit) >= 0 }

// after returns the end of the period that starts at the given time, or 0 if the allowance has no periods.
func (a *modelAllowance) after(start uint64) uint64 {
	switch {
	case a.monthly:
		year, month, _ := time.Unix(int64(start), 0).UTC().Date()
		return uint64(time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).Unix())
	case a.period > 0:
		return start + a.period
	}
	return 0
}

// ageAllowances removes the expired allowances and renews the periodic ones. It does not model a backlog of
// scheduled items.
func (m *Model) ageAllowances() {
	maps.DeleteFunc(m.world.allowances, func(_ ledger.AllowanceID, a modelAllowance) bool { return a.expiry <= m.now })
	for id, a := range m.world.allowances {
		for a.renews != 0 && a.renews <= m.now {
			a.renews, a.spent = a.after(a.renews), zero
		}
		m.world.allowances[id] = a
	}
}

// zero is never modified.
var zero = new(big.Int)

// needsProtocol3 reports whether protocols 1 and 2 lack the operation.
func needsProtocol3(op ledger.Operation) bool {
	switch op.(type) {
	case *ledger.GrantAllowance, *ledger.RevokeAllowance, *ledger.RevokeAllAllowances, *ledger.Approve,
		*ledger.TransferFrom, *ledger.IssueFor, *ledger.AdmitFor, *ledger.ProposeRecovery, *ledger.CancelRecovery:
		return true
	}
	return false
}

// delegate applies an operation that grants, revokes or uses an allowance. The `known` result is false for any
// other operation.
func (m *Model) delegate(b *ledger.Body) (code ledger.Code, known bool) {
	switch op := b.Op.(type) {
	case *ledger.GrantAllowance:
		id := ledger.AllowanceID{Owner: b.Sender, Spender: op.Spender, Purpose: op.Purpose, Asset: op.Asset}
		code = m.grant(id, modelAllowance{limit: bigOf(op.Amount), period: op.Period, monthly: op.Monthly, payees: op.Payees, expiry: uint64(op.Expiry)})
	case *ledger.Approve:
		code = m.approve(ledger.AllowanceID{Owner: b.Sender, Spender: op.Spender, Purpose: "pay", Asset: op.Asset}, bigOf(op.Amount))
	case *ledger.RevokeAllowance:
		code = m.revoke(ledger.AllowanceID{Owner: b.Sender, Spender: op.Spender, Purpose: op.Purpose, Asset: op.Asset})
	case *ledger.RevokeAllAllowances:
		maps.DeleteFunc(m.world.allowances, func(id ledger.AllowanceID, _ modelAllowance) bool { return id.Owner == b.Sender })
	case *ledger.TransferFrom:
		code = m.transferFrom(b.Sender, op)
	case *ledger.IssueFor:
		code = m.issueFor(b.Sender, op)
	case *ledger.AdmitFor:
		code = m.admitFor(b.Sender, op)
	default:
		return 0, false
	}
	maps.DeleteFunc(m.world.allowances, func(_ ledger.AllowanceID, a modelAllowance) bool { return a.usedUp() })
	return code, true
}

func (m *Model) grant(id ledger.AllowanceID, a modelAllowance) ledger.Code {
	if a.expiry <= m.now {
		return ledger.CodeExpiryPassed
	}
	if a.expiry > m.now+modelAllowanceTime {
		return ledger.CodeAllowanceTooLong
	}
	if code := m.grantable(id); code != ledger.Applied {
		return code
	}
	others := 0
	for other := range m.world.allowances {
		if other.Owner == id.Owner && other != id {
			others++
		}
	}
	if others == modelMaxAllowances {
		return ledger.CodeTooManyAllowances
	}
	a.spent, a.renews = zero, a.after(m.now)
	if old := m.world.allowances[id]; old.renews != 0 {
		a.spent = old.spent
		if old.period == a.period && old.monthly == a.monthly {
			a.renews = old.renews
		}
	}
	m.world.allowances[id] = a
	return ledger.Applied
}

// grantable checks that the spender is another open account, and that the owner has the right that it delegates.
func (m *Model) grantable(id ledger.AllowanceID) ledger.Code {
	spender, asset := m.world.accounts[id.Spender], m.world.assets[id.Asset]
	switch {
	case spender == nil || spender.closed || id.Spender == id.Owner:
		return ledger.CodeInvalidSpender
	case id.Purpose == "admit":
		return m.registrar(id.Owner)
	case asset == nil:
		return ledger.CodeUnknownAsset
	case id.Purpose != "pay" && asset.issuer != id.Owner:
		return ledger.CodeNotIssuer
	case asset.retired:
		return ledger.CodeAssetRetired
	}
	return ledger.Applied
}

func (m *Model) approve(id ledger.AllowanceID, amount *big.Int) ledger.Code {
	if amount.Sign() == 0 {
		if m.revoke(id) == ledger.Applied {
			return ledger.Applied
		}
		return m.grantable(id)
	}
	if old := m.world.allowances[id]; old.renews != 0 || len(old.payees) > 0 {
		return ledger.CodeAllowanceHasTerms
	}
	return m.grant(id, modelAllowance{limit: amount, expiry: m.now + modelApprovalTime})
}

func (m *Model) revoke(id ledger.AllowanceID) ledger.Code {
	if _, exists := m.world.allowances[id]; !exists {
		return ledger.CodeUnknownAllowance
	}
	delete(m.world.allowances, id)
	return ledger.Applied
}

// use checks an allowance and adds the amount to what it has spent.
func (m *Model) use(id ledger.AllowanceID, payee crypto.Address, amount *big.Int) ledger.Code {
	a, exists := m.world.allowances[id]
	if !exists {
		return ledger.CodeUnknownAllowance
	}
	if len(a.payees) > 0 && !slices.Contains(a.payees, payee) {
		return ledger.CodePayeeNotPermitted
	}
	if a.spent = new(big.Int).Add(a.spent, amount); a.spent.Cmp(a.limit) > 0 {
		return ledger.CodeExceedsAllowance
	}
	if m.world.holder(id.Asset, id.Spender).frozen {
		return ledger.CodeSpenderFrozen
	}
	m.world.allowances[id] = a
	return ledger.Applied
}

func (m *Model) transferFrom(spender crypto.Address, op *ledger.TransferFrom) ledger.Code {
	for _, l := range op.Legs {
		code := m.use(ledger.AllowanceID{Owner: l.From, Spender: spender, Purpose: "pay", Asset: l.Asset}, l.To, bigOf(l.Amount))
		if code == ledger.Applied {
			code = m.transfer(&ledger.Body{Sender: l.From}, &ledger.Transfer{Legs: []ledger.Leg{l}})
		}
		if code != ledger.Applied {
			return code
		}
		if m.world.spentCommitment(l.From, l.Asset) {
			return ledger.CodeBankCannotSettle
		}
	}
	return ledger.Applied
}

func (m *Model) issueFor(spender crypto.Address, op *ledger.IssueFor) ledger.Code {
	id := ledger.AllowanceID{Owner: op.Owner, Spender: spender, Purpose: "issue", Asset: op.Asset}
	if code := m.use(id, op.To, bigOf(op.Amount)); code != ledger.Applied {
		return code
	}
	if !m.acts(m.world.accounts[op.Owner]) {
		return ledger.CodeSourceInactive
	}
	return m.issue(&ledger.Body{Sender: op.Owner}, &ledger.Issue{Asset: op.Asset, To: op.To, Amount: op.Amount})
}

func (m *Model) admitFor(spender crypto.Address, op *ledger.AdmitFor) ledger.Code {
	if code := m.use(ledger.AllowanceID{Owner: op.Owner, Spender: spender, Purpose: "admit"}, op.Account, big.NewInt(1)); code != ledger.Applied {
		return code
	}
	if code := m.registrar(op.Owner); code != ledger.Applied {
		return code
	}
	if m.world.accounts[op.Account] != nil {
		return ledger.CodeAccountExists
	}
	return m.admit(op.Owner, op.Account)
}

func (m *Model) compareAllowances(t testing.TB, c *Chain) {
	t.Helper()
	if entries := c.State.Under("allowance/"); len(entries) != len(m.world.allowances) {
		t.Fatalf("the state has %d allowances, the model %d", len(entries), len(m.world.allowances))
	}
	for id, want := range m.world.allowances {
		got, ok, err := ledger.ReadAllowance(c.State, id, ledger.UnixTime(m.now))
		if err != nil || !ok || bigOf(got.Amount).Cmp(want.limit) != 0 || bigOf(got.Spent).Cmp(want.spent) != 0 ||
			got.Period != want.period || got.Monthly != want.monthly || !slices.Equal(got.Payees, want.payees) ||
			uint64(got.Expiry) != want.expiry || uint64(got.Renews) != want.renews {
			t.Fatalf("allowance %+v is %+v (%v), in the model %+v with %s of %s spent", id, got, err, want, want.spent, want.limit)
		}
	}
}
