//go:build long

package leak

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The employer moves from bank B to bank A. No simulation may change, although it pays the employer among other legs.
func TestSimulationsDoNotDependOnAPayeesBank(t *testing.T) {
	const payee = employer
	c := newChain(t)
	c.buildHistory()
	s := &survey{tables: readTables(c), customer: c.signIn(customerKey)}
	assets := []crypto.Address{s.depositA, s.depositB, s.eur}
	escrow := s.hold(leg(stranger, payee, s.depositA, 100), day)
	escrow.Arbiter = address(customer)
	setup := []*ledger.Tx{
		s.next(&ledger.ApproveHolder{Asset: s.depositB, Account: address(payee)}, "", bankB),
		s.next(&ledger.ChooseDeposit{Asset: s.depositB}, "", payee),
		s.next(&ledger.Issue{Asset: s.depositA, To: address(bankA), Amount: ledger.NewAmount(2 * moreThanAReserve)}, "", bankA),
		s.next(new(ledger.CreateHold(escrow)), "", stranger),
	}
	capture := ledger.Capture{Hold: s.holdID(setup[len(setup)-1]), By: address(customer), Amount: ledger.NewAmount(1)}
	owners := []string{payee, tenant, rival, bankB, savings}
	for _, owner := range owners {
		for _, asset := range assets {
			setup = append(setup, s.next(s.grant(customer, asset, ledger.NewAmount(100)), "", owner))
		}
	}
	s.block(setup...)

	random := rand.New(rand.NewPCG(3, 4))
	pick := func(names ...string) string { return names[random.IntN(len(names))] }
	legs := func(payers ...string) (legs []ledger.Leg) {
		for range 1 + random.IntN(3) {
			to := pick(payee, payee, payee, payee, tenant, rival, customer, savings, bankA, bankB)
			legs = append(legs, leg(pick(payers...), to, assets[random.IntN(len(assets))], 1))
		}
		return legs
	}
	probes := []probe{
		// Bank B has frozen the tenant, so a mask for the second leg must not affect the first.
		{sender: customer, op: debit(leg(savings, tenant, s.depositB, 1), leg(tenant, payee, s.depositA, 1))},
		// The first leg empties a balance. If it had a placeholder too, the deleted record would pay for the second leg's.
		{sender: customer, op: debit(leg(payee, tenant, s.depositA, 1), leg(rival, member, s.eur, 1))},
		// The bank's own key sees the real reserve, which only a conversion would need.
		{sender: bankA, op: transfer(leg(bankA, payee, s.depositA, moreThanAReserve))},
	}
	for range 75 {
		probes = append(probes,
			probe{sender: customer, op: debit(legs(owners...)...)},
			probe{sender: customer, op: &ledger.Settle{Captures: []ledger.Capture{capture}, Legs: legs(customer)}},
			probe{sender: customer, op: &ledger.Settle{Holds: []ledger.Hold{s.hold(legs(customer)[0], day)}}},
			probe{sender: bankA, op: transfer(legs(bankA)...)})
	}
	keys := map[string]*client{customer: s.customer, bankA: s.signIn(bankerKey)}
	// Under the lowest growth limit, a simulation also shows whether it would add a record.
	simulate := func() (answers []map[string]any) {
		for _, limit := range []uint64{1, ledger.DefaultMaxNewRecords} {
			s.block(s.next(&ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
				&ledger.SetParameterAction{Name: ledger.ParameterMaxNewRecords, Value: limit},
			}}, "", member))
			for _, p := range probes {
				fields := fieldsOf(keys[p.sender].call("ledger_simulate", s.body(p)).body)
				delete(fields, ".result.height")
				delete(fields, ".id")
				answers = append(answers, fields)
			}
		}
		return answers
	}
	atB := simulate()
	s.block(s.next(&ledger.ApproveHolder{Asset: s.depositA, Account: address(payee)}, "", bankA),
		s.next(&ledger.ChooseDeposit{Asset: s.depositA}, "", payee),
		s.next(&ledger.RevokeHolder{Asset: s.depositB, Account: address(payee)}, "", bankB))
	applied, answers := 0, simulate()
	t.Run("the answers are the same at both banks", func(t *testing.T) {
		for i, atA := range answers {
			if !maps.Equal(atA, atB[i]) {
				t.Fatalf("simulation %d, %+v:\nat bank A: %v\nat bank B: %v", i, probes[i%len(probes)].op, atA, atB[i])
			}
			if atA[".result.status"] == "applied" {
				applied++
			}
		}
		if applied < len(atB)/4 {
			t.Errorf("only %d of %d simulations were applied", applied, len(atB))
		}
	})
}
