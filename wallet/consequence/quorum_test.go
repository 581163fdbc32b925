package consequence

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// network returns RPC results for equal validators, of which the first `voting` have signed the latest block. Alice is the first.
func network(validators, voting byte) answers {
	members, set := wire.MemberPage{}, wire.Validators{Height: 50}
	for i := range validators {
		name := fmt.Sprint("m", i)
		key := ledgertest.ConsensusKey(name)
		members.Items = append(members.Items, wire.Member{
			Member: crypto.Address{1 + i}, Name: name, Status: "active", ConsensusKey: &key, Power: 10, Target: 10, NodeIDs: ledger.NodeIDs{{1, i}},
		})
		if i < voting {
			set.Items = append(set.Items, wire.Validator{ConsensusKey: key[:], LastSigned: &set.Height})
		}
	}
	return answers{"listMembers": members, "listValidators": set, "getParams": wire.Params{Protocol: ledger.Protocol}}
}

func TestChangeThatCanHaltTheChainIsHarmUnlessItsKeyIsProven(t *testing.T) {
	key := ledgertest.ConsensusKey("new")
	rotate := &ledger.RotateValidatorKey{ConsensusKey: key}
	admit := func(key ledger.ConsensusKey) ledger.Operation {
		return propose(&ledger.AdmitMemberAction{Admin: crypto.Address{9}, Name: "new", ConsensusKey: key, Power: 10, NodeIDs: ledger.NodeIDs{{9}}})
	}
	for _, c := range []struct {
		validators, voting byte
		op                 ledger.Operation
		proven             bool
		harm               Harm
		want               string
	}{
		{1, 1, rotate, false, ChainHalt, `no proof.*chain halts.*10 of 10.*permanently`},
		{3, 3, rotate, false, ChainHalt, `no proof.*chain halts.*10 of 30.*permanently`},
		{4, 4, rotate, false, "", `no proof.*would continue with 30 of 40`},
		{1, 1, rotate, true, "", `^warning +the chain halts.*resumes once`},
		{4, 4, rotate, true, "", `^$`},
		{4, 3, rotate, true, "", `^warning +the chain halts.*20 of 40.*"m0" cannot vote until.*"m3" has signed none`},
		{2, 2, &ledger.SetNodes{NodeIDs: ledger.NodeIDs{{9}}}, false, ChainHalt, `chain halts.*"m0" is disconnected if it runs on the node 0100`},
		{2, 2, &ledger.SetNodes{NodeIDs: ledger.NodeIDs{{1}, {9}}}, false, "", `^$`},
		{4, 3, propose(&ledger.SetPowerAction{Member: alice}), true, ChainHalt, `10 of 30.*"m3" has signed none`},
		{4, 3, propose(&ledger.SetPowerAction{Member: crypto.Address{4}}), false, "", `^$`},
		{1, 1, admit(key), true, "", `chain halts.*"m0" commits blocks alone.*add-peers`},
		{1, 1, admit(key), false, ChainHalt, `no proof.*chain halts`},
		{3, 3, admit(key), true, "", `^$`},
		{3, 3, admit(ledger.ConsensusKey{2}), false, "", `not on the curve.*would continue`},
	} {
		tx := simulated(c.op, 0)
		if c.proven {
			tx.Proven = []ledger.ConsensusKey{key}
		}
		node, _ := network(c.validators, c.voting).dial(t, "internal")
		got := tx.Assess(t.Context(), node)
		if !regexp.MustCompile("(?s)" + c.want).MatchString(got.Text()) {
			t.Errorf("%s with %d of %d validators voting: got %q, want %q", c.op.Kind(), c.voting, c.validators, got.Text(), c.want)
		}
		expectHarm(t, got, c.harm)
	}
	network(1, 1).expectHarm(t, rotate, ChainHalt, "chain halts")
}

func TestOnlyAYesVoteSharesTheHarmOfAProposal(t *testing.T) {
	a := network(4, 3)
	a["getProposal"] = wire.Proposal{Status: "open", Actions: ledger.ActionList{&ledger.SetPowerAction{Member: alice}}, DryRun: &wire.ProposalDryRun{}}
	a.expectHarm(t, &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}, ChainHalt, "chain halts")
	for _, choice := range []ledger.Choice{ledger.ChoiceNo, ledger.ChoiceVeto} {
		a.expect(t, &ledger.CastVote{Proposal: 1, Choice: choice}, "")
	}
}

func TestRemovalIsHarmUnlessItStrandsNothing(t *testing.T) {
	removal := propose(&ledger.RemoveMemberAction{Member: bob})
	for _, c := range []struct {
		sponsored any
		harm      Harm
		want      string
	}{
		{wire.Sponsored{}, "", "strands no customer accounts"},
		{wire.Sponsored{Accounts: 2}, StrandedAccounts, "strands 2 customer accounts"},
		{wire.Sponsored{Assets: []crypto.Address{euro}}, StrandedAccounts, "asset " + euro.String()},
		{wire.Sponsored{Next: new("00")}, StrandedAccounts, "at least"},
		{"malformed", StrandedAccounts, "it is unknown"},
	} {
		a := network(4, 4)
		a["getSponsored"], a["getParams"] = c.sponsored, wire.Params{Protocol: ledger.ProtocolGrowthLimit}
		got := a.findings(t, removal)
		expect(t, got, c.want)
		expectHarm(t, got, c.harm)
	}
}

func TestUpgradeIsHarmIfTheValidatorsWouldHaltAtIt(t *testing.T) {
	const next = ledger.Protocol + 1
	for _, c := range []struct {
		supported, isValidator bool
		harm                   Harm
		want                   string
	}{
		{true, true, "", "not supported by this binary. Approve"},
		{true, false, "", "unknown whether more than two thirds"},
		{false, true, ChainHalt, "this binary or the connected node or enough validators"},
		{false, false, ChainHalt, "this binary or the connected node. Approve"},
	} {
		status := answers{"networkId": "test", "chainId": 7077, "height": 10, "protocols": []uint64{ledger.Protocol}}
		if c.supported {
			status["protocols"] = []uint64{ledger.Protocol, next}
		}
		if c.isValidator {
			status["validatorAddress"] = wire.Bytes{1}
		}
		got := answers{
			"status": status, "getBlock": wire.Block{Height: 1}, "peers": answers{}, "listMembers": wire.MemberPage{}, "getParams": wire.Params{},
			"listValidators": wire.Validators{TotalPower: 1, Items: []wire.Validator{{ConsensusAddress: wire.Bytes{1}, Power: 1}}},
		}.findings(t, propose(&ledger.ScheduleUpgradeAction{Version: next, Height: 100}))
		expect(t, got, c.want)
		expectHarm(t, got, c.harm)
	}
}
