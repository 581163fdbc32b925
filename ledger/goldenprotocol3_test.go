package ledger_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// goldenProtocol3Bodies returns an example of each operation that protocol 3 adds.
func goldenProtocol3Bodies() (bodies []goldenBody) {
	full := granting(0, every(ledger.MaxAllowancePeriod), expiring(ledger.UnixTime(ledger.MaxJSONInteger)), onlyTo(strings.Split("abcdefghijklmnop", "")...))
	full.Amount, _ = ledger.MaxAmount.Sub(units(1))
	debit := &ledger.TransferFrom{Legs: []ledger.Leg{goldLeg("bob", "alice", 1250), goldLeg("carol", "alice", 990)}}
	debit.Legs[0].Reference = "INV-2026-0042"
	add := func(name string, op ledger.Operation) {
		bodies = append(bodies, goldenBody{name, ledger.Body{Sender: addr("alice"), Nonce: ledger.Nonce(op.Kind()), Op: op}, []string{"alice"}})
	}
	add("grantAllowance", granting(1250, monthly, onlyTo("carol")))
	add("grantAllowance to issue", granting(500, toIssue, every(day)))
	add("grantAllowance to admit", granting(100, toAdmit))
	add("grantAllowance at the limits", full)
	add("revokeAllowance", revoking())
	add("revokeAllowance to admit", &ledger.RevokeAllowance{Spender: addr("bob"), Purpose: ledger.PurposeAdmit})
	add("revokeAllAllowances", new(ledger.RevokeAllAllowances))
	add("approve", approving(1250))
	add("approve of zero", approving(0))
	add("transferFrom", debit)
	add("issueFor", &ledger.IssueFor{Owner: addr("issuer"), Asset: goldAsset, To: addr("bob"), Amount: units(500), Reference: "mint 7"})
	add("admitFor", &ledger.AdmitFor{Owner: addr("bank"), Account: addr("carol")})
	add("proposeRecovery", &ledger.ProposeRecovery{Member: addr("bank"), Threshold: 3, Keys: goldenKeys(), VotingPeriod: day, Delay: 3600})
	add("cancelRecovery", new(ledger.CancelRecovery))
	return bodies
}

// playProtocol3 upgrades a test network from protocol 2 to 3. It then sends operations that create every kind of state
// record that protocol 3 adds.
func playProtocol3(s *scene) {
	s.t.Helper()
	s.Pass(s.t, admitting("stranger"))
	s.scheduleUpgrade()
	s.do("alice", granting(1250, monthly, onlyTo("carol", "dave")))
	s.do("bob", debiting(250))
	s.do("issuer", granting(10, toIssue, ofBond))
	s.do("bob", &ledger.IssueFor{Owner: addr("issuer"), Asset: bondAsset, To: addr("carol"), Amount: units(10)})
	s.do("m3", granting(100, toAdmit, every(day)))
	s.do("bob", &ledger.AdmitFor{Owner: addr("m3"), Account: addr("erin")})
	s.do("dave", approving(7))
	s.do("dave", approving(0))
	s.do("alice", granting(5, ofBond, expiring(chainStart+3*day)))
	s.startRecovery()
	s.do("m3", casting(s.lastProposal(), ledger.ChoiceYes)) // five members need four votes
	s.Wait(s.t, day)
}

// The test upgrades a network to protocol 3, and compares its events, state records and state roots with the golden
// file.
func TestGoldenProtocol3StateAndEventsAreUnchanged(t *testing.T) {
	s := sceneAt(t, 2, million+1, million, million, million)
	var events []ledger.Event
	s.Observe = func(_ *ledgertest.State, _ ledger.Block, result *ledger.BlockResult) {
		events = append(events, allEvents(result)...)
	}
	g := golden{name: "protocol3"}
	g.add("root of a genesis at protocol 3", "%s", stateRoot(t, newScene(t).State))
	playProtocol3(s)
	for _, prefix := range []string{"allowance", "due/", "proposal/", "protocol", "recovery/", "unconfirmed/"} {
		for _, e := range s.State.Under(prefix) {
			g.hex(keyName([]byte(prefix+e.Key)), e.Value)
		}
	}
	g.add("root while the recovery is pending", "%s", stateRoot(t, s.State))
	for _, pending := s.recovery(); pending; _, pending = s.recovery() {
		s.Wait(t, 3000)
	}
	g.add("root after the recovery", "%s", stateRoot(t, s.State))
	g.addProtocol3Events(t, events)
	for _, date := range []string{"2027-01-31T23:59:59Z", "2028-02-01T00:00:00Z", "2100-02-28T12:00:00Z"} {
		at, _ := time.Parse(time.RFC3339, date)
		a, _ := ledger.Allowance{AllowanceTerms: ledger.AllowanceTerms{Monthly: true, Expiry: 1 << 40}}.At(ledger.UnixTime(at.Unix()))
		g.add(fmt.Sprintf("renews of a monthly allowance at %d (%s)", at.Unix(), date), "%d", a.Renews)
	}
	g.check(t)
}

// addProtocol3Events adds the events that are new in protocol 3 to the golden file. It checks that each new type
// occurs, and that ParseEvent restores each event from its attributes.
func (g *golden) addProtocol3Events(t *testing.T, events []ledger.Event) {
	t.Helper()
	for _, kind := range ledger.EventTypes()[ledger.EventAllowanceGranted-1 : ledger.EventRecoveryEnded] {
		own := slices.DeleteFunc(slices.Clone(events), func(e ledger.Event) bool { return e.Type != kind })
		if len(own) == 0 {
			t.Errorf("there is no example of %s", kind.Name())
		}
		for i, e := range own {
			g.addEvent(fmt.Sprint("event ", kind.Name(), " ", i+1), crypto.Hash{}, e)
			if parsed, ok := ledger.ParseEvent(kind.Name(), e.Attributes()); !ok || parsed != e {
				t.Errorf("%+v is parsed as %+v", e, parsed)
			}
		}
	}
}

func stateRoot(t *testing.T, state *ledgertest.State) crypto.Hash {
	t.Helper()
	tree, err := smt.Build(0, func(yield func(key, value []byte) bool) { _ = state.Scan(nil, nil, yield) })
	if err != nil {
		t.Fatal(err)
	}
	return tree.Root()
}
