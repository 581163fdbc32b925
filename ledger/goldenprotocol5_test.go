package ledger_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// goldenProtocol5Bodies returns an example of each operation and purpose that protocol 5 adds.
func goldenProtocol5Bodies() (bodies []goldenBody) {
	add := func(name string, op ledger.Operation, signers ...string) {
		body := ledger.Body{Sender: addr("alice"), Nonce: ledger.Nonce(op.Kind()), ValidUntil: chainStart + 60, Op: op}
		bodies = append(bodies, goldenBody{name, body, append(signers, "alice")})
	}
	add("createDeposit", &ledger.CreateDeposit{Symbol: "DEPA", Name: "Deposits at A", ReserveAsset: goldAsset, Member: addr("bank")}, "bank")
	add("createDeposit at the limits", &ledger.CreateDeposit{
		Symbol: "ABCDEFGHIJ09", Name: strings.Repeat("N", ledger.MaxNameBytes), ReserveAsset: goldAsset, Member: addr("bank"),
	}, "bank")
	add("chooseDeposit", choosing(goldenNet(discard{}).AssetAddress(addr("alice"), ledger.Nonce(ledger.KindCreateDeposit))))
	for _, purpose := range []ledger.Purpose{ledger.PurposeApprove, ledger.PurposeRedeem, ledger.PurposeFreeze, ledger.PurposeUnfreeze} {
		add("grantAllowance to "+string(purpose), delegating(goldAsset, "bob", purpose, 100))
	}
	add("revokeAllowance to freeze", &ledger.RevokeAllowance{Spender: addr("bob"), Purpose: ledger.PurposeFreeze, Asset: goldAsset})
	return bodies
}

// The test upgrades a network to protocol 5, and compares its outcomes, state records and roots with the golden file.
func TestGoldenProtocol5StateAndOutcomesAreUnchanged(t *testing.T) {
	g := golden{name: "protocol5"}
	g.add("root of a genesis at protocol 5", "%s", stateRoot(t, sceneAt(t, ledger.ProtocolDeposits, equal(4)...).State))
	s := &banks{scene: bankScene(t, ledger.ProtocolGrowthLimit)}
	s.ScheduleUpgrade(t, ledger.ProtocolDeposits)
	g.add("digest of the upgrade's events", "%s", ledger.BlockEventsDigest(s.Wait(t, 1).Events))

	var last ledger.TxResult
	examples := map[ledger.EventType]ledger.Event{}
	s.Observe = func(_ *ledgertest.State, _ ledger.Block, result *ledger.BlockResult) {
		last = result.Results[0]
		for _, e := range last.Events {
			examples[e.Type] = e
		}
	}
	s.a, s.b = s.newDeposit("m0", "bankA", "DEPA"), s.newDeposit("m1", "bankB", "DEPB")
	g.addOutcome("creation", last)
	s.join("bankA", s.a, "alice")
	s.join("bankB", s.b, "bob")
	s.do("bankA", issuing(s.a, "alice", 5000))
	hold := s.holdFor("bob", addr("dave"), 600)
	g.addOutcome("committed hold", last)
	s.do("dave", &ledger.CaptureHold{Hold: hold, Amount: units(100), Reference: "PART-1"})
	g.addOutcome("capture", last)
	s.do("alice", payingIn(s.a, "alice", "bob", 300))
	g.addOutcome("conversion", last)
	s.want(ledger.CodeBankCannotSettle, "alice", payingIn(s.a, "alice", "bob", 101))
	g.addOutcome("too few reserves", last)
	s.do("bankB", delegating(s.b, "onlineB", ledger.PurposeFreeze, 2))
	s.do("onlineB", &ledger.FreezeHolder{Asset: s.b, Account: addr("bob"), Reference: "case 7"})
	g.addOutcome("delegated freeze", last)

	for kind := ledger.EventDepositCreated; kind <= ledger.EventHoldCommitted; kind++ {
		e, ok := examples[kind]
		if !ok {
			t.Fatalf("there is no example of %s", kind.Name())
		}
		g.addEvent("event "+kind.Name(), crypto.Hash{}, e)
	}
	for _, prefix := range []string{"allowance/", "asset/" + string(s.a[:]), "choice/", "commitment/", "deposit/", "growth/", "placeholder/"} {
		for _, e := range s.State.Under(prefix) {
			g.hex(keyName([]byte(prefix+e.Key)), e.Value)
		}
	}
	g.add("root with an open committed hold", "%s", stateRoot(t, s.State))
	opening := s.openingEvents()
	g.add(fmt.Sprintf("digest of its %d opening events", len(opening)), "%s", ledger.BlockEventsDigest(opening))
	g.check(t)
}
