package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// The test upgrades a network to protocol 4, and compares its state records and state roots with the golden file.
func TestGoldenProtocol4StateIsUnchanged(t *testing.T) {
	g := golden{name: "protocol4"}
	g.add("root of a genesis at protocol 4", "%s", stateRoot(t, sceneAt(t, ledger.ProtocolGrowthLimit, equal(4)...).State))
	s := sceneAt(t, ledger.FirstProtocol, equal(4)...)
	earlier := s.holdGold("bob", "alice", "bob")
	g.add("digest of the upgrade's events", "%s", ledger.BlockEventsDigest(s.upgradeTo4().Events))
	s.Pass(t, limiting(4))
	s.holdGold("bob", "alice", "m1")
	s.do("bob", &ledger.CaptureHold{Hold: earlier, Amount: units(10)})
	s.exhaust("m2")
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bob")})
	s.do("stranger", payingGold("stranger", "carol", 1))
	s.accuse(2, "validatorPunished")
	g.hex("outcome at the limit", s.Apply(t, s.Sign(t, "bob", payingGold("bob", "m0", 1))).Results[0].Outcome())
	for _, prefix := range []string{"growth/", "holdSponsor/", "maxNewRecords", "placeholder/", "punishment/"} {
		for _, e := range s.State.Under(prefix) {
			g.hex(keyName([]byte(prefix+e.Key)), e.Value)
		}
	}
	g.add("root at the limit", "%s", stateRoot(t, s.State))
	s.Wait(t, day)
	s.do("bob", payingGold("bob", "m0", 1))
	g.add("root on the next day", "%s", stateRoot(t, s.State))
	g.check(t)
}
