//go:build long

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// legsPerPart makes a transfer slightly larger than a block part.
const legsPerPart = 700

// submitWorkload submits the transactions of an episode, which are therefore proposed during its faults.
func (w *world) submitWorkload() {
	via := oneOf(w.dice, w.honest...).process
	if open := must(ledger.ReadOpenProposals(must(via.node.Backend().State()))); len(open) > 0 {
		w.approve(via, uint64(open[0]))
		return
	}
	for _, m := range w.faulty {
		if !w.leader().Validators.HasAddress(m.key.Address) {
			w.setPower(via, m, ledger.MinFoundingPower)
			return
		}
	}
	// An honest member never has less power than a faulty one, so the faulty members always have less than a third.
	switch n := w.IntN(200); {
	case n < 1:
		w.setPower(via, oneOf(w.dice, w.faulty...), 0)
	case n < 9:
		w.setPower(via, oneOf(w.dice, w.honest...), ledger.MinFoundingPower/10*oneOf[uint64](w.dice, 10, 11, 11, 12, 12, 13, 14, 20))
	case n < 10:
		w.pay(via, 4*legsPerPart) // too large for the proposer to push
	case n < 16:
		w.pay(via, legsPerPart)
	case n < 50:
		w.pay(via, 1)
	}
}

func (w *world) pay(via *process, legs int) {
	from := oneOf(w.dice, w.accounts[1:]...)
	leg := ledger.Leg{
		From: from.Address(), To: w.accounts[0].Address(), Asset: via.node.Network().AssetAddress(crypto.Address{}, 1),
		Amount: ledger.NewAmount(1), Reference: fmt.Sprintf("%0*d", ledger.MaxReferenceBytes, w.Uint64()),
	}
	via.submit(from, &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, legs)})
}

// setPower submits a governance proposal, for which the members vote in a later episode.
func (w *world) setPower(via *process, m *member, power uint64) {
	w.log.note(via.name, "receives a proposal to set %s's power to %d", m.name, power)
	action := &ledger.SetPowerAction{Member: m.admin.Address(), Power: power}
	via.submit(w.honest[0].admin, &ledger.Propose{Actions: []ledger.Action{action}, VotingPeriod: 3600})
}

// approve submits the votes of all members except the author of a proposal.
func (w *world) approve(via *process, proposal uint64) {
	for _, voter := range slices.Concat(w.honest[1:], w.faulty) {
		via.submit(voter.admin, &ledger.CastVote{Proposal: proposal, Choice: ledger.ChoiceYes})
	}
}

// submit ignores a rejection, which is normal if an earlier transaction is pending. The counts show what was committed.
func (p *process) submit(key *crypto.PrivateKey, op ledger.Operation) {
	b := p.node.Backend()
	account := must(must(b.View(b.Height())).Account(key.Address()))
	tx, code := ledger.Sign(b.Network(), ledger.Body{Sender: key.Address(), Nonce: ledger.Nonce(account.NextNonce), Op: op}, ledger.SchemeBodyHash, key)
	if code != ledger.Applied {
		panic(fmt.Sprintf("sign %s: %s", op.Kind(), code))
	}
	if verdict, err := b.Submit(context.Background(), tx.Raw); err != nil || !verdict.Accepted() {
		p.log.note(p.name, "rejects a transaction: code %s, error %v", verdict.Code, err)
	}
}
