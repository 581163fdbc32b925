package main

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/quorum"
)

func TestQuorumWarningSaysWhetherTheChainWouldHalt(t *testing.T) {
	key := ledgertest.ConsensusKey("new")
	proven := validatorChange{op: &ledger.RotateValidatorKey{ConsensusKey: key}}
	bare := validatorChange{op: proven.op, bare: []ledger.ConsensusKey{key}}
	admit := func(key ledger.ConsensusKey) validatorChange {
		return validatorChange{op: &ledger.Propose{Actions: ledger.ActionList{
			&ledger.AdmitMemberAction{Admin: crypto.Address{9}, Name: "new", ConsensusKey: key, Power: 10, NodeIDs: ledger.NodeIDs{{9}}},
		}}}
	}
	for _, c := range []struct {
		validators, voting byte
		change             validatorChange
		want               string
	}{
		{3, 3, bare, `no proof.*chain halts.*10 of 30.*permanently`},
		{4, 4, bare, `no proof.*would continue with 30 of 40`},
		{4, 4, proven, `^$`},
		{4, 3, proven, `^warning +the chain halts.*20 of 40.*"m0" cannot vote until.*"m3" has signed none`},
		{2, 2, validatorChange{op: &ledger.SetNodes{NodeIDs: ledger.NodeIDs{{9}}}}, `chain halts.*"m0" is disconnected if it runs on the node 0100`},
		{1, 1, admit(key), `chain halts.*"m0" commits blocks alone.*add-peers`},
		{3, 3, admit(key), `^$`},
		{3, 3, admit(ledger.ConsensusKey{2}), `not on the curve.*would continue`},
	} {
		members, validators := quorum.Members{}, &wire.Validators{Height: 50}
		for i := range c.validators {
			name := fmt.Sprint("m", i)
			m := ledger.Member{
				Name:   name,
				Status: ledger.MemberActive,
				Key:    ledgertest.ConsensusKey(name),
				Power:  10,
				Target: 10,
				Nodes:  []ledger.NodeID{{1, i}},
			}
			members[crypto.Address{i}] = m
			if i < c.voting {
				validators.Items = append(validators.Items, wire.Validator{ConsensusKey: m.Key[:], LastSigned: &validators.Height})
			}
		}
		if got := c.change.text(members, validators); !regexp.MustCompile("(?s)" + c.want).MatchString(got) {
			t.Errorf("%s with %d of %d validators voting: got %q, want %q", c.change.op.Kind(), c.voting, c.validators, got, c.want)
		}
	}
}
