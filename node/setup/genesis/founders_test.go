package genesis

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// withMembers creates a member for each validator in spec, with an existing account as its admin.
func withMembers(spec *Spec) {
	for i, v := range spec.Validators {
		admin := &spec.Ledger.Accounts[i]
		admin.Member = admin.Address
		spec.Ledger.Members = append(spec.Ledger.Members, ledger.GenesisMember{
			Admin: admin.Address, Name: v.Name, Roles: []string{"validator", "registrar"},
			ConsensusKey: ledger.ConsensusKey(v.ConsensusKey), Power: uint64(v.Power), NodeIDs: []ledger.NodeID{{byte(i + 1)}},
		})
	}
}

// A genesis document must list exactly the members' validators, or no validators.
func TestGenesisValidatorsMustMatchTheMembers(t *testing.T) {
	for _, c := range []struct {
		name  string
		spoil func(*Spec)
		want  string // expected error text; empty for success with two validators
	}{
		{"the same", func(*Spec) {}, ""},
		{"the same in another order", func(g *Spec) { g.Validators[0], g.Validators[1] = g.Validators[1], g.Validators[0] }, ""},
		{"none listed", func(g *Spec) { g.Validators = nil }, ""},
		{"one missing", func(g *Spec) { g.Validators = g.Validators[:1] }, "validators: 1 of the members"},
		{"another key", func(g *Spec) { g.Validators[1].ConsensusKey = make([]byte, 32) }, "validators[1].pub_key"},
		{"another power", func(g *Spec) { g.Validators[1].Power++ }, "validators[1].power"},
		{"a member without power", func(g *Spec) { g.Ledger.Members[1].Power = 0 }, "validators[1].pub_key"},
		{"no member with power", func(g *Spec) {
			g.Validators = nil
			g.Ledger.Members[0].Power = 0
			g.Ledger.Members[1].Power = 0
		}, "members: none has voting power"},
		{"a validator that nobody would let in", func(g *Spec) { g.Ledger.Members[1].NodeIDs = nil }, "members[1] (\"two\"): nodeIds: must list a node"},
		{"a member's little power", func(g *Spec) { g.Ledger.Members[1].Power = 5 }, "members[1] (\"two\"): power"},
		{"the account of a stranger", func(g *Spec) { g.Ledger.Members[1].Admin = crypto.Address{9} }, "members[1] (\"two\"): admin"},
	} {
		t.Run(c.name, func(t *testing.T) {
			spec := testSpec(t)
			withMembers(&spec)
			c.spoil(&spec)
			data, err := spec.Document()
			if c.want != "" {
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v, want something with %q", err, c.want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if g, err := Parse(data); err != nil || g.Founders().Size() != 2 {
				t.Errorf("read back: %+v, %v", g, err)
			}
		})
	}
}
