//go:build long

package ledgertest

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The test compares the ledger with the reference model on random blocks that grant, change, use and end allowances.
// Each network starts at a random protocol version and upgrades to the latest.
func TestLedgerMatchesModelOnRandomAllowanceOperations(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{
		ledger.CodeMalformed, ledger.CodeUnsupportedCall, ledger.CodeUnknownAllowance, ledger.CodePayeeNotPermitted,
		ledger.CodeExceedsAllowance, ledger.CodeSpenderFrozen, ledger.CodeInvalidSpender, ledger.CodeAllowanceTooLong,
		ledger.CodeAllowanceHasTerms, ledger.CodeExpiryPassed, ledger.CodeSourceInactive, ledger.CodeSourceFrozen, ledger.CodeNotIssuer,
		ledger.CodeAssetPaused, ledger.CodeAssetRetired, ledger.CodeAccountExists, ledger.CodeCapExceeded, ledger.CodeInsufficientBalance,
		"upgradeApplied", "allowanceGranted", "allowanceEnded revoked", "allowanceEnded expired", "allowanceEnded exhausted",
		"allowanceUsed pay", "allowanceUsed issue", "allowanceUsed admit", "approve from a wallet", "transferFrom from a wallet",
		"allowanceUsed freeze", ledger.CodeInvalidField,
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		draw, g := newAllowancePlay(rt, t, drawProtocol(rt))
		p := &play{chain: draw.Chain, model: NewModel(g)}
		for block := range pick(rt, "blocks", 10, 14) {
			if p.model.Protocol < ledger.Protocol && block > 0 {
				p.model.Protocol = rapid.Uint64Range(p.model.Protocol+1, ledger.Protocol).Draw(rt, "upgrade")
				p.chain.ScheduleUpgrade(t, p.model.Protocol)
			}
			if block == 6 {
				p.vote(rt, t)
			}
			p.allowanceBlock(rt, t, draw, seen)
		}
		checkSuccessor(rt, t, p.chain)
	})
}

func (p *play) allowanceBlock(rt *rapid.T, t *testing.T, draw *allowancePlay, seen map[any]int) {
	draw.advance(rt, t)
	var requests []Request
	var txs []*ledger.Tx
	for range pick(rt, "transactions", 3, 2, 5, 0) {
		r, tx := draw.sign(rt, t, draw.next(rt))
		requests, txs = append(requests, r), append(txs, tx)
	}
	result := p.compare(t, map[ledger.Code]int{}, draw.now, requests, txs)
	countEvents(seen, result)
	for i, code := range Codes(result) {
		if needsProtocol3(requests[i].Body.Op) {
			seen[code]++
		}
		if code == ledger.Applied && requests[i].Envelope != ledger.EnvelopeNative {
			seen[fmt.Sprint(txs[i].Op.Kind(), " from a wallet")]++
		}
	}
}

// countEvents counts a block's events by name. Some names get a suffix with the event's purpose or reason, as in
// "allowanceUsed pay" or "allowanceEnded expired".
func countEvents(seen map[any]int, result *ledger.BlockResult) {
	lists := [][]ledger.Event{result.Events}
	for _, r := range result.Results {
		lists = append(lists, r.Events)
	}
	for _, events := range lists {
		for _, e := range events {
			switch name := e.Type.Name(); e.Type {
			case ledger.EventAllowanceUsed:
				seen[name+" "+e.Name]++
			case ledger.EventAllowanceEnded, ledger.EventRecoveryEnded:
				seen[name+" "+e.Symbol]++
			default:
				seen[name]++
			}
		}
	}
}

// An account with the maximum number of allowances can still change them. It can grant a new allowance after one is
// revoked or expires.
func TestLedgerMatchesModelAtTheMaximumNumberOfAllowances(t *testing.T) {
	g := Genesis(ledger.PolicyAdmitted, "alice")
	g.Protocol = ledger.ProtocolAllowances
	spender := func(i int) crypto.Address { return crypto.Address{1, byte(i)} }
	for i := range ledger.MaxAllowances + 3 {
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: spender(i)})
	}
	c := NewCouncilOf(t, g)
	p, start := &play{chain: c.Chain, model: NewModel(g)}, c.Time
	block := func(after ledger.UnixTime, refused int, ops ...ledger.Operation) {
		t.Helper()
		var requests []Request
		var txs []*ledger.Tx
		for _, op := range ops {
			tx := c.Sign(t, "alice", op)
			requests, txs = append(requests, Request{ledger.EnvelopeNative, tx.Body, []crypto.Address{tx.Sender}}), append(txs, tx)
		}
		seen := map[ledger.Code]int{}
		p.compare(t, seen, start+after, requests, txs)
		if seen[ledger.CodeTooManyAllowances] != refused || seen[ledger.Applied] != len(ops)-refused {
			t.Fatalf("the codes are %v, want %d refusals", seen, refused)
		}
	}
	grant := func(i int) ledger.Operation {
		return &ledger.GrantAllowance{
			Spender: spender(i), Purpose: ledger.PurposePay, Asset: c.Net.Settlement, Amount: ledger.NewAmount(5), AnyPayee: true,
			Expiry: start + 100 + ledger.UnixTime(i),
		}
	}
	var all []ledger.Operation
	for i := range ledger.MaxAllowances + 1 {
		all = append(all, grant(i))
	}
	block(1, 1, all...)
	block(2, 1, grant(3), &ledger.Approve{Asset: c.Net.Settlement, Spender: spender(5)}, grant(64), grant(65))
	block(100, 1, grant(65), grant(66))
	block(101, 0, &ledger.RevokeAllAllowances{}, grant(66))
}
