//go:build long

package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// proposeAtRecordedTime makes the node include pending transactions in its first new block. That block's timestamp dates
// from when the fixture was recorded, so the fixture's holds and proposals have not expired in it. Normally, the node
// would first commit an empty block to update the block time.
func (n *opened) proposeAtRecordedTime() {
	n.options.Application.Propose = func(request *abci.RequestPrepareProposal) [][]byte { return request.Txs }
}

// The current node starts on the data of an old release that was stopped cleanly. It must give the responses that were
// recorded from that release, capture a hold that was left open, and resume webhook deliveries.
func TestNodeResumesFromDataOfACleanlyStoppedOldRelease(t *testing.T) {
	forEach(t, released.All, testStopped)
}

func testStopped(t *testing.T, r released.Release) {
	n := unpack(t, r, homes.Stopped)
	n.markExplorer()
	n.proposeAtRecordedTime()
	n.start()
	wantRaised(t, n.home, raisedDatabases)
	n.explorerAt(n.was.Height)
	n.ask(func(homes.Question) bool { return true })

	hold, err := crypto.ParseAddress(n.was.Hold)
	if err != nil {
		t.Fatal(err)
	}
	captured := n.send(ledgertest.Key("bob"), &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(500), Reference: "the rest"})
	if receipt, err := n.client.Receipt(t.Context(), captured); err != nil || receipt.Height != n.was.Height+1 {
		t.Errorf("the capture must be in the first new block, or it will fail once the hold expires: %+v, %v", receipt, err)
	}
	n.pay()
	n.explorerAt(n.pay())
	n.sameExplorer()
	select {
	case first := <-n.told:
		if first.Receipt == nil || first.Receipt.Hash != captured {
			t.Errorf("the webhook was first told of %+v, want the capture %s: it does not go on where it was", first, captured)
		}
	case <-time.After(patience):
		t.Error("the webhook is told nothing")
	}
}

// This test deletes the explorer's database, so that the current indexer writes every row. A migrated database could
// hide a regression, because it keeps rows that the current indexer no longer writes.
func TestRebuiltExplorerGivesTheSameResponsesAsOldReleases(t *testing.T) {
	forEach(t, released.All, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		files, err := filepath.Glob(filepath.Join(n.home, "data", "explorer.db*"))
		if err != nil || len(files) == 0 {
			t.Fatalf("the explorer's files are %v, %v", files, err)
		}
		for _, file := range files {
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
		}
		n.start()
		n.explorerAt(n.was.Height)
		n.ask(func(homes.Question) bool { return true })
	})
}

// A governance proposal that was created under an old release can still be passed, using the fixture's admin key.
func TestOpenProposalCanBePassedAfterUpgrade(t *testing.T) { forEach(t, released.All, testVote) }

func testVote(t *testing.T, r released.Release) {
	n := unpack(t, r, homes.Stopped)
	n.proposeAtRecordedTime()
	n.start()
	files, err := filepath.Glob(filepath.Join(n.home, "keys", "UTC--*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the admin keys are %v, %v", files, err)
	}
	admin, err := keystore.Load(files[0], n.was.Passphrase)
	if err != nil {
		t.Fatal(err)
	}
	if got := admin.Address().String(); got != n.was.Admins["Bank A"] {
		t.Fatalf("the admin key is that of %s, want Bank A's %s", got, n.was.Admins["Bank A"])
	}
	n.send(admin, &ledger.CastVote{Proposal: n.was.Proposal, Choice: ledger.ChoiceYes})
	proposal, err := n.client.Proposal(t.Context(), ledger.ProposalID(n.was.Proposal))
	if err != nil || proposal.Status != "executed" {
		t.Errorf("the proposal is %+v, %v; want it executed", proposal, err)
	}
}

// The current node starts on the data of an old release that was killed. It must give the recorded responses
// and commit new blocks.
func TestNodeResumesFromDataOfAnOldReleaseThatWasKilled(t *testing.T) {
	forEach(t, released.All, testKilled)
}

func testKilled(t *testing.T, r released.Release) {
	n := unpack(t, r, homes.Killed)
	n.start()
	n.ask(func(q homes.Question) bool { return !q.Newest && isRPC(q) })
	n.explorerAt(n.pay())
}

// A response may gain fields, but must not change or lose any.
func TestResponseComparisonAllowsOnlyAddedFields(t *testing.T) {
	const was = `{"a": 1, "b": [{"c": null}], "d": "1"}`
	for now, same := range map[string]bool{
		was: true,
		`{"d": "1", "new": {}, "b": [{"c": null, "new": 1}], "a": 1}`: true,
		`{"a": 1, "b": [{"c": null}], "d": 1}`:                        false,
		`{"a": 1, "b": [{}], "d": "1"}`:                               false,
		`{"a": 1, "b": [], "d": "1"}`:                                 false,
		`{"a": 1, "b": [{"c": null}, {}], "d": "1"}`:                  false,
		`{"a": 1.0, "b": [{"c": null}], "d": "1"}`:                    false,
		`null`: false,
	} {
		if difference := covers(decode(t, json.RawMessage(now)), decode(t, json.RawMessage(was)), ""); (difference == "") != same {
			t.Errorf("%s: difference %q, want the same: %v", now, difference, same)
		}
	}
}

// pay sends a cent from alice to bob, and returns its block's height.
func (n *opened) pay() uint64 {
	n.t.Helper()
	alice, euro := ledgertest.Key("alice"), n.client.Network().Settlement
	hash := n.send(alice, &ledger.Transfer{Legs: []ledger.Leg{
		{From: alice.Address(), To: ledgertest.Address("bob"), Asset: euro, Amount: ledger.NewAmount(1), Reference: "going on"},
	}})
	receipt, err := n.client.Receipt(n.t.Context(), hash)
	if err != nil {
		n.t.Fatal(err)
	}
	return receipt.Height
}

// send signs an operation, sends it, and returns its hash once it was applied.
func (n *opened) send(key *crypto.PrivateKey, op ledger.Operation) crypto.Hash {
	n.t.Helper()
	body, err := n.client.Build(n.t.Context(), key.Address(), op, client.BuildOptions{ValidFor: -1})
	if err != nil {
		n.t.Fatal(err)
	}
	tx, err := n.client.Sign(n.t.Context(), body, ledger.SchemeTypedData, client.NewLocalSigner(key))
	if err != nil {
		n.t.Fatal(err)
	}
	receipt, err := n.client.SubmitAndWait(n.t.Context(), tx.Raw)
	if err != nil {
		n.t.Fatal(err)
	}
	if receipt.Code != 0 {
		n.t.Fatalf("%T: %s", op, receipt.Message)
	}
	return receipt.Hash
}
