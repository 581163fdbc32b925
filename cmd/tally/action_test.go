package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// A member card (a signed membership application) is parsed into an AdmitMemberAction with the same values. A card that
// was altered or is for another network is rejected.
func TestParseAdmissionAcceptsOnlyValidMemberCards(t *testing.T) {
	home, network := nodehome.Dir(t.TempDir()+"/node"), &ledger.Network{ID: "clearing"}
	if _, err := nodehome.Init(home, config.Default()); err != nil {
		t.Fatal(err)
	}
	admin, err := mnemonic.Derive(layout.Mnemonic, "", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, wish := range []card.Card{
		{Roles: []string{"validator", "registrar"}, Power: card.DefaultPower},
		{Roles: []string{"auditor"}},
		{Roles: []string{"auditor"}, NetworkID: "clearing"},
	} {
		wish.Name = "Bank <E>"
		wish.Address = "bank-e.example:26656"
		wish.Time = 1767323045
		c, err := nodehome.SignCard(home, wish, admin)
		if err != nil {
			t.Fatal(err)
		}
		list, err := parseAdmission(c.Text(), network)
		if err != nil {
			t.Fatalf("%s: %v", c.Text(), err)
		}
		a, ok := list[0].(*ledger.AdmitMemberAction)
		if !ok || len(list) != 1 || a.Admin != c.Admin || a.Name != c.Name || a.Power != c.Power ||
			!bytes.Equal(a.ConsensusKey[:], c.ConsensusKey[:]) || len(a.NodeIDs) != 1 || a.NodeIDs[0] != c.NodeID {
			t.Errorf("%s became %+v", c.Text(), list)
		}
		tampered := strings.Replace(string(c.Text()), "Bank <E>", "Bank <F>", 1)
		if _, err := parseAdmission([]byte(tampered), network); err == nil || !strings.Contains(err.Error(), "ignature") {
			t.Errorf("a card with another name: %v", err)
		}
		_, err = parseAdmission(c.Text(), &ledger.Network{ID: "elsewhere"})
		if refused := err != nil; refused != (c.NetworkID != "") {
			t.Errorf("a card for %q on another network: %v", c.NetworkID, err)
		}
	}
}

func TestEveryProposalActionHasACommandLineFlag(t *testing.T) {
	c := newProposalCreate()
	for _, kind := range ledger.ActionKinds() {
		var flag strings.Builder // the kind in kebab case, such as set-power for setPower
		for _, letter := range kind.String() {
			if letter >= 'A' && letter <= 'Z' {
				flag.WriteByte('-')
			}
			flag.WriteRune(letter)
		}
		name := strings.ToLower(flag.String())
		for _, noun := range []string{"-member", "-account", "-asset"} {
			name = strings.TrimSuffix(name, noun)
		}
		if c.Flags().Lookup(name) == nil {
			t.Errorf("%s has no flag --%s", kind, name)
		}
	}
}
