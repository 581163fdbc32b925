package proof_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// successorOf returns a new network that replaces h's network at the given height. The state file that its genesis
// refers to is not created.
func successorOf(t *testing.T, h *history, height uint64) *history {
	g := ledgertest.Genesis(ledger.PolicyOpen, "alice")
	g.NetworkID = "proof-test-2"
	g.ChainID = 888_888
	g.Settlement = "GOLD"
	var keys []ed25519.PrivKey
	for i := range 4 {
		ledgertest.AddMember(g, fmt.Sprint("Bank ", i), ledger.MinFoundingPower, "validator")
		keys = append(keys, keyOf(100+i))
		g.Members[i].ConsensusKey = ledger.ConsensusKey(keys[i].PubKey().Bytes())
	}
	g.Assets = nil
	g.Accounts = nil
	g.Holders = nil
	g.Balances = nil
	g.Predecessor = &ledger.Predecessor{
		Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: h.network.ID, ChainID: h.network.ChainID}, GenesisHash: h.hash(),
		Height: height, Settlement: h.network.Settlement, SettlementDecimals: h.network.SettlementDecimals,
	}
	network, _, err := g.Validate()
	if err != nil {
		t.Fatal(err)
	}
	next := &history{chain: newChainOf(t, network, 3), genesis: string(mustJSON(t, map[string]any{"chain_id": g.NetworkID, "app_state": g}))}
	next.power, next.keys = ledger.MinFoundingPower, keys
	return next
}

func TestProofsVerifyOnlyAgainstTheirOwnNetworksGenesis(t *testing.T) {
	old := newHistory(t, 4, 1)
	next := successorOf(t, old, uint64(old.height))
	for _, signer := range []*history{old, next} {
		for _, trusted := range []*history{old, next} {
			trust, err := proof.Genesis([]byte(trusted.genesis))
			if err != nil {
				t.Fatal(err)
			}
			full := signer.full(t, 0)
			_, plainErr := proof.Verify(&full.Receipt, trust)
			_, fullErr := proof.VerifyFull(full, trust.GenesisHash)
			if own := signer == trusted; (plainErr == nil) != own || (fullErr == nil) != own ||
				errors.Is(plainErr, proof.ErrPredecessor) != (signer == old && trusted == next) {
				t.Errorf("a proof of %s with the genesis of %s: %v; %v", signer.network.ID, trusted.network.ID, plainErr, fullErr)
			}
		}
	}
}

func TestErrorSaysIfAProvenBlockWasNotCarriedOverToTheSuccessorNetwork(t *testing.T) {
	old := newHistory(t, 4, 0)
	for exported, lost := range map[int64]bool{old.height: false, old.height - 1: true} {
		trust, err := proof.Genesis([]byte(successorOf(t, old, uint64(exported)).genesis))
		if err != nil {
			t.Fatal(err)
		}
		text := fmt.Sprint(trust.CheckLineage(old.prove(t, 0)))
		if !strings.Contains(text, fmt.Sprintf("%x", old.hash())) || strings.Contains(text, "do not include") != lost {
			t.Errorf("exported at %d: %s", exported, text)
		}
	}
}

func TestProofYieldsAssetDetailsOnlyWithATrustedGenesis(t *testing.T) {
	old := newHistory(t, 4, 1)
	for h, want := range map[*history]int{old: len(ledgertest.Genesis(ledger.PolicyOpen, "alice").Assets), successorOf(t, old, uint64(old.height)): 1} {
		full := h.full(t, 0)
		proven, err := proof.VerifyFull(full, h.hash())
		if err != nil {
			t.Fatal(err)
		}
		if a := proven.Assets[h.network.Settlement]; len(proven.Assets) != want || a.Symbol == "" || a.Decimals != h.network.SettlementDecimals {
			t.Errorf("%s: assets %v, want %d", h.network.ID, proven.Assets, want)
		}
		if proven, err = proof.Verify(&full.Receipt, claimed(&full.Receipt)); err != nil || len(proven.Assets) != 0 {
			t.Errorf("%s, without a genesis: %+v, %v", h.network.ID, proven, err)
		}
	}
}
