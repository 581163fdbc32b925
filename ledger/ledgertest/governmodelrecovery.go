package ledgertest

import (
	"maps"
	"math/big"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// This file models the governance rules of protocol 3: recoveries, unconfirmed members and even powers.

// modelHaltTime is the longest interval that counts as a running chain, deliberately duplicated from the ledger.
const modelHaltTime = 75 * 60

// modelRecovery is a pending recovery. The model counts down the running time, instead of postponing a deadline.
type modelRecovery struct {
	keys             ledger.Authority
	started, checked uint64
	left             uint64 // seconds of running chain that must still pass after the last check
}

// nextCheck returns the time of the next check: after ten minutes, or when the countdown ends.
func (r modelRecovery) nextCheck() uint64 { return r.checked + min(r.left, 600) }

// activate switches to a protocol version.
func (w *governWorld) activate(version, height uint64) {
	if w.version < 3 && version >= 3 {
		for a, m := range w.members {
			m.target = roundedUp(m.target)
			w.unconfirmed[a] = !w.hasConsented(a)
		}
	}
	if w.version < 4 && version >= 4 {
		w.params["maxNewRecords"] = modelMaxNewRecords
		for a, m := range w.members {
			if !m.key.IsZero() && m.power.Sign()+m.target.Sign() == 0 {
				w.pardoned[a] = height + 1
			}
		}
	}
	w.version = version
}

// hasConsented reports whether the records of protocols 1 and 2 show that a member agreed to its membership: it is
// a founder, has voted, has rotated its key, or lists other nodes than at its admission.
func (w *governWorld) hasConsented(a crypto.Address) bool {
	m := w.members[a]
	if m.admission == nil || m.rotated > 0 || !slices.Equal(m.nodes, m.admission.NodeIDs) {
		return true
	}
	return slices.ContainsFunc(w.proposals, func(p *modelProposal) bool {
		_, voted := p.ballots[a]
		return voted || p.vetoes[a]
	})
}

func roundedUp(power *big.Int) *big.Int {
	return new(big.Int).Add(power, big.NewInt(int64(power.Bit(0))))
}

// roundPowers makes every power even, and reports whether one was odd.
func (w *governWorld) roundPowers() (odd bool) {
	for _, m := range w.members {
		odd = odd || m.power.Bit(0) == 1
		m.power = roundedUp(m.power)
	}
	return odd
}

// confirming applies a governance operation. The sender counts as confirmed from the start of the operation, and
// stays confirmed if the operation is applied.
func (m *GovernModel) confirming(sender crypto.Address, op ledger.Operation) ledger.Code {
	was := m.world.unconfirmed[sender]
	m.world.unconfirmed[sender] = false
	code := m.govern(sender, m.world.members[sender], op)
	if code != ledger.Applied {
		m.world.unconfirmed[sender] = was
	}
	return code
}

func (m *GovernModel) startRecovery(a *ledger.RecoverAdminAction) ledger.Code {
	w, keys := &m.world, ledger.Authority{Keys: a.Keys, Threshold: a.Threshold}
	_, pending := w.recoveries[a.Member]
	switch member := w.members[a.Member]; {
	case member == nil:
		return ledger.CodeUnknownMember
	case member.status != "active":
		return ledger.CodeMemberNotActive
	case w.unconfirmed[a.Member]:
		return ledger.CodeMemberUnconfirmed
	case pending:
		return ledger.CodeRecoveryPending
	case reflect.DeepEqual(w.keys[a.Member], keys):
		return ledger.CodeAuthorityUnchanged
	}
	w.recoveries[a.Member] = modelRecovery{keys: keys, started: m.now, checked: m.now, left: 7 * day}
	return ledger.Applied
}

func (w *governWorld) cancelRecovery(member crypto.Address) ledger.Code {
	if _, pending := w.recoveries[member]; !pending {
		return ledger.CodeNoRecovery
	}
	delete(w.recoveries, member)
	return ledger.Applied
}

// checkRecoveries checks each recovery whose next check is at or before the given time. An interval of more than
// modelHaltTime since the last check was a halt, and does not count.
func (m *GovernModel) checkRecoveries(until uint64) {
	w := &m.world
	for member, r := range w.recoveries {
		if r.nextCheck() > until {
			continue
		}
		if passed := m.now - r.checked; passed <= modelHaltTime {
			r.left -= min(r.left, passed)
		}
		r.checked = m.now
		w.recoveries[member] = r
		if r.left == 0 {
			w.keys[member] = r.keys
			delete(w.recoveries, member)
			maps.DeleteFunc(w.grants, func(id ledger.AllowanceID, _ uint64) bool { return id.Owner == member })
		}
	}
}

func (w *governWorld) setKeys(sender crypto.Address, op *ledger.SetKeys) ledger.Code {
	keys := ledger.Authority{Keys: op.Keys, Threshold: op.Threshold}
	if reflect.DeepEqual(w.keys[sender], keys) {
		return ledger.CodeAuthorityUnchanged
	}
	w.keys[sender] = keys
	delete(w.recoveries, sender)
	return ledger.Applied
}

// grant records that an allowance exists, because a completed recovery ends it. The terms must be valid, and must
// permit payments in the settlement asset. Model has the other rules of allowances.
func (w *governWorld) grant(sender crypto.Address, op *ledger.GrantAllowance) ledger.Code {
	if spender := w.accounts[op.Spender]; spender == nil || spender.closed || op.Spender == sender {
		return ledger.CodeInvalidSpender
	}
	w.grants[ledger.AllowanceID{Owner: sender, Spender: op.Spender, Purpose: op.Purpose, Asset: op.Asset}] = uint64(op.Expiry)
	return ledger.Applied
}

// compareRecoveries compares the pending recoveries, the unconfirmed members, the accounts' keys and the allowances.
func (m *GovernModel) compareRecoveries(t testing.TB, c *Chain) {
	t.Helper()
	w := &m.world
	for a := range w.members {
		got, pending, err := ledger.ReadRecovery(c.State, a)
		is := modelRecovery{
			ledger.Authority{Keys: got.Keys, Threshold: got.Threshold},
			uint64(got.Started),
			uint64(got.Checked),
			uint64(got.Effect - got.Checked),
		}
		if want, wanted := w.recoveries[a]; err != nil || pending != wanted || !reflect.DeepEqual(is, want) {
			t.Fatalf("the recovery of %s is %+v (%v), in the model %+v", a, is, err, want)
		}
		if unconfirmed, err := ledger.ReadUnconfirmed(c.State, a); err != nil || unconfirmed != w.unconfirmed[a] {
			t.Fatalf("member %s is unconfirmed: %t (%v), in the model %t", a, unconfirmed, err, w.unconfirmed[a])
		}
	}
	for a := range w.accounts {
		if got, _ := c.Account(t, a); !reflect.DeepEqual(got.Authority, w.keys[a]) {
			t.Fatalf("the keys of %s are %+v, in the model %+v", a, got.Authority, w.keys[a])
		}
	}
	grants := map[ledger.AllowanceID]uint64{}
	for _, a := range allowancesOf(t, c.State) {
		grants[a.ID()] = uint64(a.Expiry)
	}
	if !maps.Equal(grants, w.grants) {
		t.Fatalf("the allowances are %v, in the model %v", grants, w.grants)
	}
}
