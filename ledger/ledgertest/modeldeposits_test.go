//go:build long

package ledgertest

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The test compares the ledger with the reference model on a network of three banks. Some networks start with an earlier
// protocol version, some have a small daily limit on new records, and some suspend or remove a member.
func TestLedgerMatchesModelOnRandomDepositOperations(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{
		ledger.CodeMalformed, ledger.CodeInvalidField, ledger.CodeLifetimeRequired, ledger.CodeLifetimeTooLong, ledger.CodeReserveIsDeposit,
		ledger.CodeNotDeposit, ledger.CodeDepositIssuer, ledger.CodeIssuerIsAdmin, ledger.CodeNotOwnAccount, ledger.CodeNotIssuerMember,
		"upgradeApplied", "depositCreated", "paidOut", "holdPaidOut", "holdCommitted", "a wallet's conversion", "a wallet's transfer of zero",
		"transfer: bankCannotReceive", "createHold: bankCannotReceive", "captureHold: bankCannotReceive", "transfer: bankCannotSettle",
		"createHold: bankCannotSettle", "captureHold: bankCannotSettle", "transferFrom: bankCannotSettle", "settle: bankCannotSettle",
		"createHold: growthLimit", "changeIssuer: depositIssuer", "closeAccount: depositIssuer",
		"chooseDeposit: assetRetired",
		"allowanceUsed redeem", "allowanceUsed approve", "allowanceUsed freeze", "allowanceUsed unfreeze",
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		draw, g := newDepositPlay(t, rapid.Uint64().Draw(rt, "seed"), pick[uint64](rt, "protocol", 5, 4, 3, 1))
		p := &play{chain: draw.Chain, model: NewModel(g)}
		if g.Protocol < ledger.ProtocolDeposits {
			p.depositBlock(t, draw, seen, append(draw.founding(), draw.anything(), draw.anything()))
			p.model.Protocol = ledger.ProtocolDeposits
			p.chain.ScheduleUpgrade(t, p.model.Protocol)
		}
		p.depositBlock(t, draw, seen, draw.founding())
		for block := range 8 {
			if block == 3 {
				p.upsetBanks(t, draw, seen)
			}
			p.depositBlock(t, draw, seen, []Sent{
				draw.routine(), draw.anything(), draw.routine(), draw.anything(), draw.routine(), draw.anything(), draw.routine(), draw.anything(),
			})
		}
		checkSuccessor(rt, t, p.chain)
	})
}

// upsetBanks makes one change that random operations cannot make, or that they rarely make.
func (p *play) upsetBanks(t *testing.T, draw *depositPlay, seen map[any]int) {
	switch member := Address(among(draw, "m1", "m2")); draw.random.IntN(4) {
	case 0:
		status := among(draw, ledger.MemberSuspended, ledger.MemberRemoved)
		p.chain.SetMemberStatus(t, member, status)
		p.model.SetMemberStatus(member, status)
		var adoptions []Sent
		for _, name := range []string{"bankB", "bob", "bankC", "frank"} {
			adoptions = append(adoptions, Sent{"m3", &ledger.AdmitAccount{Account: Address(name)}})
		}
		p.depositBlock(t, draw, seen, adoptions)
	case 1:
		p.model.MaxNewRecords = 1 + draw.random.IntN(8)
		p.chain.SetMaxNewRecords(t, uint64(p.model.MaxNewRecords))
		p.chain.Time += day
	case 2:
		asset := p.chain.Asset("DEPB")
		if a := p.model.world.assets[asset]; a != nil {
			room, _ := ledger.MaxAmount.Sub(ledger.NewAmount(a.supply.Uint64() + 50))
			p.depositBlock(t, draw, seen, []Sent{{"bankB", &ledger.Issue{Asset: asset, To: Address("bankB"), Amount: room}}})
		}
	case 3:
		if a, b := p.chain.Asset("DEPA"), p.chain.Asset("DEPB"); !a.IsZero() && !b.IsZero() {
			p.depositBlock(t, draw, seen, []Sent{
				among(draw, Sent{"bankB", &ledger.FreezeHolder{Asset: b, Account: Address("carol")}}, Sent{"bankA", &ledger.FreezeHolder{Asset: a, Account: Address("erin")}}),
				{"carol", &ledger.Transfer{Legs: []ledger.Leg{{From: Address("carol"), To: Address("erin"), Asset: a, Amount: ledger.NewAmount(1)}}}},
				{"m1", &ledger.CloseAccount{Account: Address("idle")}},
			})
		}
	}
}

func (p *play) depositBlock(t *testing.T, draw *depositPlay, seen map[any]int, sent []Sent) {
	t.Helper()
	var requests []Request
	var txs []*ledger.Tx
	for _, s := range sent {
		if r, tx := draw.sign(s, everyone); tx != nil {
			if op, ok := s.Op.(*ledger.Transfer); ok && len(op.Legs) == 1 && p.model.world.accounts[op.Legs[0].To] != nil && draw.oneIn(2) {
				r, tx = draw.fromWallet(s.By, r.Body.Nonce, op.Legs[0], p.model.Protocol > 1 && draw.oneIn(3))
			}
			requests, txs = append(requests, r), append(txs, tx)
		}
	}
	result := p.compare(t, map[ledger.Code]int{}, p.chain.Time+among[ledger.UnixTime](draw, 1, 1, 5, 20), requests, txs)
	countEvents(seen, result)
	for i, r := range result.Results {
		seen[r.Code]++
		seen[fmt.Sprint(requests[i].Body.Op.Kind(), ": ", r.Code)]++
		if requests[i].Envelope != ledger.EnvelopeNative && r.Code == ledger.Applied {
			if r.Events[0].Amount.IsZero() {
				seen["a wallet's transfer of zero"]++
			} else if r.Events[0].Type == ledger.EventPaidOut {
				seen["a wallet's conversion"]++
			}
		}
	}
}

// fromWallet signs a leg as an ERC-20 transfer, whose amount can be zero.
func (p *depositPlay) fromWallet(by string, nonce ledger.Nonce, leg ledger.Leg, ofZero bool) (Request, *ledger.Tx) {
	if ofZero {
		leg.Amount = ledger.Amount{}
	}
	b := ledger.Body{Sender: Address(by), Nonce: nonce, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}
	tx, code := ledger.Decode(p.Net, ethereumBody(p.Net, ledger.EnvelopeDynamicFee, Key(by), &b))
	if code != ledger.Applied {
		p.t.Fatalf("%s: %+v", code, leg)
	}
	return Request{ledger.EnvelopeDynamicFee, b, []crypto.Address{b.Sender}}, tx
}
