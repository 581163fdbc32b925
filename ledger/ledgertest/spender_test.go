//go:build long

package ledgertest

import (
	"maps"
	"math/big"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The test applies one random transaction per block, and compares balances, supplies and accounts before and after it.
// Anything that the sender does on behalf of another account must be covered by an allowance from that account. To stay
// independent of the implementation, the check reads neither events nor allowance records.
func TestSpenderCannotExceedItsAllowance(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{
		ledger.PurposePay, ledger.PurposeIssue, ledger.PurposeAdmit, "a whole limit", "a later period", "a later month", "a listed payee",
		"after a change", ledger.CodeExceedsAllowance, ledger.CodePayeeNotPermitted, ledger.CodeUnknownAllowance,
		ledger.CodeSpenderFrozen, ledger.CodeSourceInactive, ledger.CodeUnauthorized, ledger.CodeNotIssuer,
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		p, _ := newAllowancePlay(rt, t, ledger.ProtocolAllowances)
		o := &spendingOracle{rt: rt, seen: seen, mandates: map[ledger.AllowanceID]*mandate{}}
		for block := range 40 {
			if block == 10 && !oneIn(rt, 3, "desk stays active") {
				p.SetMemberStatus(t, Address("desk"), pick(rt, "status", ledger.MemberRemoved, ledger.MemberSuspended))
			}
			p.advance(rt, t)
			r, tx := p.sign(rt, t, p.next(rt))
			o.before = p.State.Clone()
			o.after = p.State
			o.body = &r.Body
			o.now = p.now
			code := p.applyUnchecked(t, ledger.Block{Time: p.now, Txs: []*ledger.Tx{tx}}).Results[0].Code
			seen[code]++
			o.checkAccounts()
			o.checkFunds()
			o.noteTerms(code)
		}
	})
}

// mandate is the test's own record of an allowance: the terms that the owner granted, and the amounts spent so far.
type mandate struct {
	ledger.GrantAllowance
	since ledger.UnixTime // the start of the first period
	taken []taking
}

type taking struct {
	at     ledger.UnixTime
	amount *big.Int
}

// periodOf returns the index of the renewal period that contains the given time. It is always 0 for an allowance that
// does not renew.
func (m *mandate) periodOf(at ledger.UnixTime) int {
	switch {
	case m.Monthly:
		date := time.Unix(int64(at), 0).UTC()
		return 12*date.Year() + int(date.Month())
	case m.Period > 0:
		return int(uint64(at-m.since) / m.Period)
	}
	return 0
}

// total sums what the spender took in the period that contains the given time.
func (m *mandate) total(now ledger.UnixTime) *big.Int {
	sum := new(big.Int)
	for _, one := range m.taken {
		if m.periodOf(one.at) == m.periodOf(now) {
			sum.Add(sum, one.amount)
		}
	}
	return sum
}

// spendingOracle checks that each transaction's state changes stay within the allowances granted to its sender.
type spendingOracle struct {
	rt       *rapid.T
	seen     map[any]int
	mandates map[ledger.AllowanceID]*mandate

	before, after *State
	body          *ledger.Body
	now           ledger.UnixTime
}

// noteTerms updates the expected allowances if the transaction grants or revokes any. A revocation counts even if it
// failed during execution, because revoking must always be possible.
func (o *spendingOracle) noteTerms(code ledger.Code) {
	var terms ledger.GrantAllowance // stays zero for a revocation
	switch op := o.body.Op.(type) {
	case *ledger.GrantAllowance:
		terms = *op
	case *ledger.Approve:
		terms = ledger.GrantAllowance{
			Spender:  op.Spender,
			Purpose:  ledger.PurposePay,
			Asset:    op.Asset,
			Amount:   op.Amount,
			AnyPayee: true,
			Expiry:   o.now + 366*day,
		}
	case *ledger.RevokeAllowance:
		terms = ledger.GrantAllowance{Spender: op.Spender, Purpose: op.Purpose, Asset: op.Asset}
	case *ledger.RevokeAllAllowances:
		maps.DeleteFunc(o.mandates, func(id ledger.AllowanceID, _ *mandate) bool { return code.SpendsNonce() && id.Owner == o.body.Sender })
	}
	id := ledger.AllowanceID{Owner: o.body.Sender, Spender: terms.Spender, Purpose: terms.Purpose, Asset: terms.Asset}
	switch {
	case terms.Amount.IsZero() && code.SpendsNonce():
		delete(o.mandates, id)
	case code == ledger.Applied:
		m := &mandate{GrantAllowance: terms, since: o.now}
		if old := o.mandates[id]; old != nil && o.now < old.Expiry && (old.Monthly || old.Period > 0) {
			m.taken = []taking{{o.now, old.total(o.now)}}
			if old.Period == m.Period {
				m.since = old.since
			}
			if m.taken[0].amount.Sign() > 0 {
				o.seen["after a change"]++
			}
		}
		o.mandates[id] = m
	}
}

// take checks that an allowance from owner lets the sender spend amount, and records the amount as spent.
func (o *spendingOracle) take(owner crypto.Address, purpose ledger.Purpose, asset crypto.Address, amount *big.Int) {
	m := o.mandates[ledger.AllowanceID{Owner: owner, Spender: o.body.Sender, Purpose: purpose, Asset: asset}]
	if m == nil || m.Expiry <= o.now {
		o.rt.Fatalf("%+v used the right to %s of %s at %d, under the terms %+v", o.body.Op, purpose, nameOf(owner), o.now, m)
	}
	m.taken = append(m.taken, taking{o.now, amount})
	switch total := m.total(o.now); total.Cmp(bigOf(m.Amount)) {
	case 1:
		o.rt.Fatalf("%+v makes %s in one period at %d, under the terms %+v", o.body.Op, total, o.now, m)
	case 0:
		o.seen["a whole limit"]++
	}
	o.checkMayAct(owner, asset, purpose == ledger.PurposePay) // an issuer that has frozen its own balance can still issue
	o.checkMayAct(o.body.Sender, asset, true)
	o.seen[purpose]++
	if m.periodOf(m.taken[0].at) != m.periodOf(o.now) {
		o.seen[map[bool]string{false: "a later period", true: "a later month"}[m.Monthly]]++
	}
}

// checkMayAct checks that the account, its sponsoring member and the asset were all active before the transaction. If
// asHolder is true, the asset's issuer must not have frozen the account either.
func (o *spendingOracle) checkMayAct(address, asset crypto.Address, asHolder bool) {
	account := o.accounts(o.before)[address]
	member, sponsored, _ := ledger.ReadMember(o.before, account.Member)
	value, _ := o.before.Get(ledger.KeyHolder(asset, address))
	holder, _ := ledger.DecodeHolder(value)
	if account.Status != ledger.StatusActive || sponsored && member.Status != ledger.MemberActive || asHolder && holder.Frozen ||
		!asset.IsZero() && assetAt(o.rt, o.before, asset).Status != ledger.AssetActive {
		o.rt.Fatalf("%+v was applied although %s or the asset is stopped", o.body.Op, nameOf(address))
	}
}

// checkPayee checks that payee is a permitted recipient in an allowance from one of the owners to the sender.
func (o *spendingOracle) checkPayee(payee crypto.Address, purpose ledger.Purpose, asset crypto.Address, owners ...crypto.Address) {
	for _, owner := range owners {
		m := o.mandates[ledger.AllowanceID{Owner: owner, Spender: o.body.Sender, Purpose: purpose, Asset: asset}]
		if m != nil && slices.Contains(m.Payees, payee) {
			o.seen["a listed payee"]++
			return
		}
		if owner == o.body.Sender || m != nil && m.AnyPayee {
			return
		}
	}
	o.rt.Fatalf("%+v benefits %s, which is not a permitted payee", o.body.Op, payee)
}

// checkAccounts checks that an allowance covers every account that the sender admitted for another member. It also
// checks that the sender changed no other account's keys or sponsor.
func (o *spendingOracle) checkAccounts() {
	before := o.accounts(o.before)
	for address, is := range o.accounts(o.after) {
		was, existed := before[address]
		switch {
		case existed && address != o.body.Sender && !reflect.DeepEqual(was.Authority, is.Authority):
			o.rt.Fatalf("%+v changed the keys of %s", o.body.Op, address)
		case is.Member == was.Member || is.Member == o.body.Sender:
		case existed:
			o.rt.Fatalf("%+v adopted the account %s", o.body.Op, address)
		default:
			o.take(is.Member, ledger.PurposeAdmit, crypto.Address{}, big.NewInt(1))
			o.checkPayee(address, ledger.PurposeAdmit, crypto.Address{}, is.Member)
		}
	}
}

// checkFunds checks that allowances cover the sender's issuance for other issuers and its debits from other accounts.
// It uses net balance changes, so it may undercount the debits of an account that also receives funds.
func (o *spendingOracle) checkFunds() {
	for _, e := range o.after.Under("asset/") {
		asset := crypto.Address([]byte(e.Key))
		was := assetAt(o.rt, o.before, asset)
		purpose, sources := ledger.PurposePay, o.payers(asset)
		if issued := new(big.Int).Sub(bigOf(assetAt(o.rt, o.after, asset).Supply), bigOf(was.Supply)); issued.Sign() > 0 {
			purpose, sources = ledger.PurposeIssue, []crypto.Address{was.Issuer}
			if was.Issuer != o.body.Sender {
				o.take(was.Issuer, purpose, asset, issued)
			}
		}
		for account := range o.accounts(o.after) {
			switch lost := new(big.Int).Sub(o.balance(o.before, account, asset), o.balance(o.after, account, asset)); {
			case lost.Sign() > 0 && account != o.body.Sender:
				o.take(account, ledger.PurposePay, asset, lost)
			case lost.Sign() < 0:
				o.checkPayee(account, purpose, asset, sources...)
			}
		}
	}
}

// payers lists the accounts that the operation's legs debit.
func (o *spendingOracle) payers(asset crypto.Address) (from []crypto.Address) {
	var legs []ledger.Leg
	switch op := o.body.Op.(type) {
	case *ledger.Transfer:
		legs = op.Legs
	case *ledger.TransferFrom:
		legs = op.Legs
	}
	for _, l := range legs {
		if l.Asset == asset {
			from = append(from, l.From)
		}
	}
	return from
}

func (o *spendingOracle) balance(s *State, account, asset crypto.Address) *big.Int {
	value, _ := s.Get(ledger.KeyBalance(account, asset))
	b, err := ledger.DecodeBalance(value)
	if err != nil {
		o.rt.Fatal(err)
	}
	return bigOf(b.Available)
}

func (o *spendingOracle) accounts(s *State) map[crypto.Address]ledger.Account {
	all := map[crypto.Address]ledger.Account{}
	for _, e := range s.Under("account/") {
		account, err := ledger.DecodeAccount(e.Value)
		if err != nil {
			o.rt.Fatal(err)
		}
		all[crypto.Address([]byte(e.Key))] = account
	}
	return all
}
