package consequence

import (
	"maps"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// withNewKeys returns a copy of a for a ledger that knows nothing of a key's address, unless a says otherwise.
func (a answers) withNewKeys() answers {
	all := answers{"getAuthority": nil, "getAsset": nil, "getHold": nil}
	maps.Copy(all, a)
	return all
}

func controlledBy(key crypto.Address) answers {
	return answers{"getAuthority": wire.Authority{Threshold: 1, Keys: []ledger.Key{{Address: key, Weight: 1}}}}
}

func TestReplacedOrKeylessSignerIsHarm(t *testing.T) {
	keys := []ledger.Key{{Address: bob, Weight: 1}}
	recovery := ledger.ActionList{&ledger.RecoverAdminAction{Member: alice, Threshold: 1, Keys: keys}}
	for _, c := range []struct {
		known answers
		want  string
	}{
		{answers{}, ""},
		{controlledBy(bob), ""},
		{controlledBy(alice), bob.String() + " is a key that its own account has replaced"},
		{answers{"getAsset": wire.Asset{Symbol: "EUR"}}, "is the asset EUR"},
		{answers{"getHold": wire.OpenHold{}}, "is a hold"},
		{answers{"getAuthority": "malformed"}, "it is unknown whether a key has been replaced"},
	} {
		a := c.known.withNewKeys()
		maps.Copy(a, network(4, 4))
		a["getParams"] = wire.Params{Protocol: ledger.FirstProtocol}
		a["getProposal"] = wire.Proposal{Status: "open", Actions: recovery, DryRun: &wire.ProposalDryRun{}}
		for _, op := range []ledger.Operation{
			&ledger.SetKeys{Threshold: 1, Keys: keys},
			&ledger.ProposeRecovery{Member: alice, Threshold: 1, Keys: keys},
			&ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes},
		} {
			got := a.findings(t, op)
			expect(t, got.Unaccepted(nil), c.want)
			expect(t, got.Unaccepted([]Harm{UnsafeKey}), "")
		}
	}
}

func TestReturningToAReplacedOwnKeyIsHarm(t *testing.T) {
	for key, want := range map[crypto.Address]Harm{alice: "", bob: UnsafeKey} {
		a := controlledBy(key)
		a["getParams"] = wire.Params{Protocol: ledger.FirstProtocol}
		expectHarm(t, a.findings(t, &ledger.SetKeys{}), want)
	}
}

func TestSignersThatCannotBeLookedUpStopNoBoundKeyOrOfflineUser(t *testing.T) {
	tx := simulated(&ledger.ProposeRecovery{Member: alice, Threshold: 1, Keys: []ledger.Key{{Address: bob, Weight: 1}}}, time.Hour)
	bound, _ := answers{"getAsset": nil, "getHold": nil}.dial(t, client.NameNotPermitted)
	expect(t, tx.Assess(t.Context(), bound), "")
	expectHarm(t, tx.Assess(t.Context(), nil), "")
	bound, _ = answers{"getAsset": wire.Asset{}}.dial(t, client.NameNotPermitted)
	expectHarm(t, tx.Assess(t.Context(), bound), UnsafeKey)
}
