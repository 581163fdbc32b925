//go:build long

package ledgertest

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/ledger"
)

// The test applies random governance blocks to the ledger and to the reference model. Both must have the same result
// codes, members, voting powers, proposals, statuses and parameters.
func TestLedgerMatchesModelOnRandomGovernanceBlocks(t *testing.T) {
	seen := map[any]int{} // counts the statuses, result codes and executed actions that occur
	wanted := []any{
		"open", "waiting", "executed", "failed", "rejected", "expired", "vetoed", "withdrawn",
		ledger.Applied, ledger.CodeNotMember, ledger.CodeSenderInactive, ledger.CodeUnknownProposal, ledger.CodeProposalClosed,
		ledger.CodeAlreadyVoted, ledger.CodeNotProposer, ledger.CodeMemberStatus, ledger.CodeKeyUsed, ledger.CodeNoChange,
		ledger.CodeNoNodes, ledger.CodeAdminAccount, ledger.CodeAdminUnfit, ledger.CodeUnknownAccount, ledger.CodeAccountFrozen,
		ledger.CodeAccountNotFrozen, ledger.CodeAccountClosed, ledger.CodeUnknownAsset, ledger.CodeAssetPaused, ledger.CodeAssetNotPaused,
		ledger.CodeMalformed, ledger.CodeOddPower, ledger.ActionRecoverAdmin,
		"account frozen", "account frozenByNetwork", "account frozenByBoth", "account closed",
		"asset paused", "asset pausedByNetwork", "asset pausedByBoth", "asset retired", "asset retiredAndPaused",
		ledger.ActionFreezeAccount, ledger.ActionUnfreezeAccount, ledger.ActionPauseAsset, ledger.ActionResumeAsset,
		"an upgrade, gone without: true", "an upgrade, gone without: false",
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		g := drawCouncil(rt, 1, 7)
		drawOddPowers(rt, g)
		p := &governPlay{Council: NewCouncilOf(t, g)}
		model := NewGovernModel(g, p.Asset)
		for range 5 + oneOf(rt, 30, "blocks") {
			playBlock(rt, t, p, model, seen)
		}
		checkSuccessor(rt, t, p.Chain)
		for _, q := range model.world.proposals {
			seen[q.status]++
			for _, a := range q.actions {
				if q.status == "executed" {
					seen[a.ActionKind()]++
				}
			}
		}
	})
}

// playBlock generates a random governance block, applies it to the ledger and the model, and compares them. Often most
// members cast the same vote, so that proposals are decided.
func playBlock(rt *rapid.T, t *testing.T, p *governPlay, model *GovernModel, seen map[any]int) {
	choices := []ledger.Choice{ledger.ChoiceYes, ledger.ChoiceYes, ledger.ChoiceNo, ledger.ChoiceVeto}
	senders := slices.Concat(p.Members, p.Members, []string{"puppet0", "puppet1", "stranger", "clerk", "issuer"})
	var sent []Sent
	for range oneOf(rt, 4, "operations") {
		sent = append(sent, Sent{rapid.SampledFrom(senders).Draw(rt, "sender"), p.operation(rt, choices)})
	}
	if oneIn(rt, 4, "keys") {
		sent = append(sent, p.aboutKeys(rt))
	}
	if oneIn(rt, 3, "a registrar acts") {
		sent = append(sent, Sent{rapid.SampledFrom([]string{"m0", "m0", "m0", p.Members[len(p.Members)-1]}).Draw(rt, "registrar"), p.byRegistrar(rt)})
	}
	if oneIn(rt, 3, "an issuer acts") {
		sent = append(sent, Sent{rapid.SampledFrom([]string{"issuer", "issuer", "issuer", "m0"}).Draw(rt, "issuer"), p.byIssuer(rt)})
	}
	if open, _ := p.open(rt); len(open) > 0 && oneOf(rt, 3, "a common vote") > 0 {
		vote := &ledger.CastVote{Proposal: p.number(rt), Choice: rapid.SampledFrom(choices).Draw(rt, "choice")}
		for _, name := range slices.Concat(p.Members, []string{"puppet0", "puppet1"}) {
			if oneOf(rt, 6, name+" votes") > 0 {
				sent = append(sent, Sent{name, vote})
			}
		}
	}
	if oneIn(rt, 4, "all agree") {
		sent = append(p.unanimous(rt), sent...) // send this proposal first, so that its ID is predictable
	}
	block := ledger.Block{Time: p.seconds(rt), WithoutUpgrade: rapid.Bool().Draw(rt, "without an upgrade")}
	var keys []ledger.ConsensusKey
	if oneIn(rt, 12, "evidence") {
		key := ConsensusKey(rapid.SampledFrom(p.Members).Draw(rt, "against"))
		if p.keys > 0 && rapid.Bool().Draw(rt, "a new key") {
			key = ConsensusKey(fmt.Sprint("made up ", 1+oneOf(rt, p.keys, "which")))
		}
		keys, block.Evidence = append(keys, key), append(block.Evidence, key.Address())
	}
	p.both(t, model, seen, block, keys, sent)
}

// unanimous generates a proposal and a yes vote from every genesis member. Half of the proposals freeze or unfreeze an
// account, or pause or resume an asset.
func (p *governPlay) unanimous(rt *rapid.T) []Sent {
	op := p.proposal(rt)
	if rapid.Bool().Draw(rt, "to stop or let go") {
		op.Actions = ledger.ActionList{p.freezing(rt), p.pausing(rt)}[oneOf(rt, 2, "an asset"):]
	} else if version, _ := ledger.ReadProtocol(p.State); oneIn(rt, 3, "to upgrade") {
		op.Actions = ledger.ActionList{&ledger.ScheduleUpgradeAction{Version: max(version+1, 3), Height: uint64(p.Height) + 4, Name: "next"}}
	}
	return p.withVotes(rt, op)
}

// withVotes returns a founder's proposal, followed by a yes vote from every other founder.
func (p *governPlay) withVotes(rt *rapid.T, proposal ledger.Operation) []Sent {
	_, last := p.open(rt)
	sent := []Sent{{rapid.SampledFrom(p.Members).Draw(rt, "proposer"), proposal}}
	for _, name := range p.Members {
		if name != sent[0].By {
			sent = append(sent, Sent{name, &ledger.CastVote{Proposal: uint64(last) + 1, Choice: ledger.ChoiceYes}})
		}
	}
	return sent
}

// both runs a block on the ledger and on the model, and compares them.
func (p *governPlay) both(t *testing.T, model *GovernModel, seen map[any]int, block ledger.Block, keys []ledger.ConsensusKey, sent []Sent) {
	// The model does not cover senders without an account.
	sent = slices.DeleteFunc(sent, func(s Sent) bool { _, exists := p.Account(t, Address(s.By)); return !exists })
	block.Txs = p.Txs(t, sent...)
	if u := model.world.upgrade; u != nil && u.Height == model.high+1 {
		seen[fmt.Sprint("an upgrade, gone without: ", block.WithoutUpgrade)]++
	}
	model.without, model.offences = block.WithoutUpgrade, block.OffenceHeights
	result := p.ApplyBlock(t, block)
	countEvents(seen, result)
	got, want := Codes(result), model.Block(block.Time, keys, sent)
	for i := range want {
		seen[want[i]]++
		if got[i] != want[i] {
			t.Fatalf("operation %d is %s, in the model %s: %s %+v", i, got[i], want[i], sent[i].By, sent[i].Op)
		}
	}
	model.Compare(t, p.Chain)
	for _, a := range model.world.accounts {
		seen["account "+a.status()]++
	}
	for _, a := range model.world.assets {
		seen["asset "+a.status()]++
	}
}
