package ledgertest

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// transition is one transaction, with the states around it.
type transition struct {
	t             *testing.T
	tx            *ledger.Tx
	result        ledger.TxResult
	before, after *stateView
}

func (s *transition) fail(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("%s %+v: "+format, append([]any{s.tx.Op.Kind(), s.tx.Op}, args...)...)
}

// checkDepositInvariants checks the four invariants of deposit assets that the state shows.
func (s *transition) checkDepositInvariants() {
	s.checkPayments()
	s.checkSupplies()
	s.checkChoices()
	s.checkCommitments()
}

// checkPayments checks that a payment credits exactly the payee's approved choice. A payment in a deposit asset must
// change neither a bank's supply minus its reserve, nor the reserve asset's supply.
func (s *transition) checkPayments() {
	legs, pays := s.before.payments(s.tx.Op)
	if !pays || s.result.Code != ledger.Applied {
		return
	}
	gains, supplies := map[pair]int64{}, map[crypto.Address]int64{}
	for _, l := range legs {
		target, amount := s.before.target(l.Asset, l.To), small(l.Amount)
		gains[pair{l.From, l.Asset}] -= amount
		gains[pair{l.To, target}] += amount
		if target == l.Asset {
			continue
		}
		payer, payee := s.before.assets[l.Asset].Issuer, s.before.assets[target].Issuer
		if l.To != payee && !s.before.holders[pair{target, l.To}].Approved {
			s.fail("the payee's bank has not approved it")
		}
		supplies[l.Asset] -= amount
		gains[pair{payer, s.before.deposits[payer].ReserveAsset}] -= amount
		supplies[target] += amount
		gains[pair{payee, s.before.deposits[payee].ReserveAsset}] += amount
	}
	for _, balances := range []map[pair]ledger.Balance{s.before.balances, s.after.balances} {
		for id := range balances {
			if got := s.after.total(id) - s.before.total(id); got != gains[id] {
				s.fail("the balance %s changed by %d, want %d", id, got, gains[id])
			}
		}
	}
	for address, a := range s.after.assets {
		if got := small(a.Supply) - s.before.supply(address); got != supplies[address] {
			s.fail("the supply of %s changed by %d, want %d", a.Symbol, got, supplies[address])
		}
	}
}

// checkSupplies checks that only a payment, which checkPayments covers, or its own issue raises a bank's supply.
func (s *transition) checkSupplies() {
	if _, pays := s.before.payments(s.tx.Op); pays && s.result.Code == ledger.Applied {
		return
	}
	issued := map[pair]int64{} // by issuer and asset
	switch op := s.tx.Op.(type) {
	case *ledger.Issue:
		issued[pair{s.tx.Sender, op.Asset}] = small(op.Amount)
	case *ledger.IssueFor:
		issued[pair{op.Owner, op.Asset}] = small(op.Amount)
	}
	for issuer, d := range s.after.deposits {
		if grown := s.after.supply(d.Asset) - s.before.supply(d.Asset); grown > issued[pair{issuer, d.Asset}] {
			s.fail("the supply of %s grew by %d", d.Asset, grown)
		}
	}
}

// checkChoices checks that only an account's own chooseDeposit changes its choice.
func (s *transition) checkChoices() {
	want := maps.Clone(s.before.choices)
	if op, ok := s.tx.Op.(*ledger.ChooseDeposit); ok && s.result.Code == ledger.Applied {
		d, _ := s.before.bank(op.Asset)
		want[pair{s.tx.Sender, d.ReserveAsset}] = op.Asset
	}
	if !maps.Equal(s.after.choices, want) {
		s.fail("a choice changed")
	}
}

// checkCommitments checks that a hold is committed if it would have converted when it was created, and that a bank's
// commitment is the sum of those holds.
func (s *transition) checkCommitments() {
	sums, marks := map[crypto.Address]int64{}, map[crypto.Address]bool{}
	for id, h := range s.after.holds {
		if _, existed := s.before.holds[id]; s.before.committed[id] || !existed && s.before.target(h.Asset, h.To) != h.Asset {
			sums[h.Asset] += small(h.Amount)
			marks[id] = true
		}
	}
	if !maps.Equal(s.after.committed, marks) {
		s.fail("the committed holds are %v, want %v", s.after.committed, marks)
	}
	for _, d := range s.after.deposits {
		if small(d.Committed) != sums[d.Asset] {
			s.fail("%s has %s committed, but its committed holds have %d", d.Asset, d.Committed, sums[d.Asset])
		}
	}
}

// needsProtocol5 reports whether the transaction concerns a deposit asset, its issuer or a delegated purpose.
func (s *transition) needsProtocol5(state *State) bool {
	named := slices.Clone(s.tx.Raw)
	for id, h := range s.before.holds {
		if bytes.Contains(named, id[:]) {
			named = slices.Concat(named, h.Asset[:], h.From[:], h.To[:])
		}
	}
	for issuer, d := range s.before.deposits {
		if bytes.Contains(named, issuer[:]) || bytes.Contains(named, d.Asset[:]) {
			return true
		}
	}
	delegate := slices.ContainsFunc(allowancesOf(s.t, state), func(a ledger.Allowance) bool {
		return a.Purpose.Delegated() && a.Spender == s.tx.Sender && bytes.Contains(named, a.Asset[:])
	})
	return delegate || beforeProtocol5(s.tx.Op) != ledger.Applied
}

// step applies a transaction in a separate block, and checks the invariants. If the transaction does not need
// protocol 5, protocol 4 must give the same result and changes. The block has the time of the previous block, so that no
// scheduled item is due.
func (p *depositPlay) step(before *stateView, tx *ledger.Tx, seen map[string]int) *transition {
	result := p.run(p.State, tx)
	s := &transition{t: p.t, tx: tx, result: result.Results[0], before: before}
	if !s.needsProtocol5(p.State) {
		older := p.State.Clone()
		older.Write([]ledger.Change{{Key: []byte(ledger.KeyProtocol), Value: []byte{byte(ledger.ProtocolGrowthLimit)}}})
		if want := p.run(older, tx); !reflect.DeepEqual(result, want) {
			s.fail("protocol 5 gives %+v, and protocol 4 %+v", result, want)
		}
		seen["as in protocol 4"]++
	}
	p.State.Write(result.Changes)
	p.Height++
	s.after = viewOf(p.t, p.State)
	s.checkDepositInvariants()
	return s
}

// run executes the next block on a state, without changing that state.
func (p *depositPlay) run(state *State, txs ...*ledger.Tx) *ledger.BlockResult {
	result, err := ledger.Apply(p.Net, ledger.Block{Height: p.Height + 1, Time: p.Time, Txs: txs}, state)
	if err != nil {
		p.t.Fatal(err)
	}
	return result
}

// Two networks that differ only in their protocol version execute the same history, which has every operation except
// those that protocol 5 adds. Their results and their changes to the state must be identical.
func TestProtocols4And5AgreeOnHistoriesWithoutDepositsOrDelegation(t *testing.T) {
	applied := map[ledger.Kind]bool{}
	for seed := range uint64(4) {
		p, _ := newDepositPlay(t, seed, ledger.ProtocolDeposits)
		older, _ := newDepositPlay(t, seed, ledger.ProtocolGrowthLimit)
		sent := append(p.founding(), Sent{"pay key", &ledger.TransferFrom{Legs: []ledger.Leg{
			{From: Address("bankA"), To: Address("bankB"), Asset: p.Asset("RES"), Amount: ledger.NewAmount(10)},
		}}})
		for range 60 {
			var txs []*ledger.Tx
			for _, s := range append(sent, p.routine(), p.anything(), p.anything(), p.anything(), p.anything()) {
				if _, tx := p.sign(s, everyone); tx != nil && beforeProtocol5(s.Op) == ledger.Applied {
					txs = append(txs, tx)
				}
			}
			sent = nil
			got, want := p.Apply(t, txs...), older.Apply(t, txs...)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, block %d: protocol 5 gives %+v, and protocol 4 %+v", seed, p.Height, got, want)
			}
			for i, code := range Codes(got) {
				applied[txs[i].Op.Kind()] = applied[txs[i].Op.Kind()] || code == ledger.Applied
			}
		}
	}
	for _, kind := range []ledger.Kind{ // the operations whose rules protocol 5 extends
		ledger.KindTransfer, ledger.KindTransferFrom, ledger.KindSettle, ledger.KindCreateHold, ledger.KindCaptureHold, ledger.KindReleaseHold,
		ledger.KindRedeem, ledger.KindApproveHolder, ledger.KindRevokeHolder, ledger.KindFreezeHolder, ledger.KindUnfreezeHolder,
		ledger.KindFreezeBalance, ledger.KindChangeIssuer, ledger.KindCloseAccount, ledger.KindGrantAllowance,
	} {
		if !applied[kind] {
			t.Errorf("no history applied %s", kind)
		}
	}
}
