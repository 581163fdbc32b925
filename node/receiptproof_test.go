//go:build long

package node

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// proofOfReceipt returns validator i's proof of a receipt. It waits for the following block, which the proof needs.
func (n *testnet) proofOfReceipt(i int, hash crypto.Hash) *wire.ReceiptProof {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	if _, err := n.nodes[i].Backend().WaitReceipt(ctx, hash); err != nil {
		n.t.Fatalf("receipt of %s on validator %d: %v", hash, i, err)
	}
	for {
		p, err := n.nodes[i].backend.ReceiptProof(hash)
		var early *native.NotYetProvableError
		if errors.As(err, &early) {
			err = n.nodes[i].data.Index.WaitHeight(ctx, ledger.Height(early.Height+1))
			if err == nil {
				continue
			}
		}
		if err != nil || p == nil {
			n.t.Fatalf("receipt proof of %s by validator %d: %v, %v", hash, i, p, err)
		}
		return p
	}
}

// overspend submits two transfers that together exceed the sender's balance, so that the second fails during execution.
// It retries if the first is committed before the second has been admitted.
func (n *testnet) overspend(network *ledger.Network) []*ledger.Tx {
	n.t.Helper()
	key, b := n.keys[2], n.nodes[0].Backend()
	asset := network.AssetAddress(crypto.Address{}, 1)
	for first := ledger.Nonce(0); ; first++ {
		view, err := b.View(n.nodes[0].Height())
		if err != nil {
			n.t.Fatal(err)
		}
		balance, err := view.Balance(key.Address(), asset)
		if err != nil {
			n.t.Fatal(err)
		}
		most := balance.Available.Uint256().Uint64()
		var txs []*ledger.Tx
		for nonce := first; nonce < first+2; nonce++ {
			tx, code := ledger.Sign(network, ledger.Body{Sender: key.Address(), Nonce: nonce, Op: &ledger.Transfer{Legs: []ledger.Leg{{
				From: key.Address(), To: n.keys[3].Address(), Asset: asset, Amount: ledger.NewAmount(most/2 + 1),
			}}}}, ledger.SchemeBodyHash, key)
			if code != ledger.Applied {
				n.t.Fatal(code)
			}
			txs = append(txs, tx)
		}
		if v, err := submit(n.t.Context(), b, txs[0].Raw); err != nil || v.Code != ledger.Applied {
			n.t.Fatalf("submit %s: %v, %v", txs[0].Hash, v.Code, err)
		}
		v, err := submit(n.t.Context(), b, txs[1].Raw)
		if err == nil && v.Code == ledger.Applied {
			return txs
		}
		if err != nil || v.Code != ledger.CodeInsufficientBalance {
			n.t.Fatalf("submit %s: %v, %v", txs[1].Hash, v.Code, err)
		}
		n.settle(txs[0])
	}
}

// Receipt proofs of applied and refused transactions verify against the genesis document alone. Every validator serves
// them from the next block onwards, and the explorer's source returns the same proof.
func TestReceiptProofsVerifyAgainstTheGenesis(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.startAll()
	network := net.nodes[0].backend.Net
	var txs []*ledger.Tx
	for nonce := range ledger.Nonce(7) {
		txs = append(txs, net.transfer(network, nonce))
	}
	txs = append(txs, net.overspend(network)...)
	receipts := net.settle(txs...)
	if last := receipts[len(receipts)-1]; last.Code == 0 && receipts[len(receipts)-2].Code == 0 {
		t.Fatal("none of two transfers of more than half of everything is refused")
	}
	document, err := os.ReadFile(net.files.Home(0).GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	trust, err := proof.Genesis(document)
	if err != nil {
		t.Fatal(err)
	}
	for i, tx := range txs {
		p := net.proofOfReceipt(i%4, tx.Hash)
		data, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		read, err := proof.Read(data)
		if err != nil {
			t.Fatal(err)
		}
		proven, err := proof.Verify(read, trust)
		if err != nil {
			t.Fatalf("transaction %d: %v", i, err)
		}
		sameReceipt(t, proven, receipts[i])
		if got := proven.Trusted; !got.Same || got.Power != proven.Power || got.Signed != proven.Signed ||
			3*got.Signed <= 2*got.Power || len(proven.Signers) != 4 {
			t.Errorf("transaction %d is signed by %+v", i, proven)
		}
		if unknown, err := proof.Verify(read, proof.Trust{}); !errors.Is(err, proof.ErrNotTrusted) {
			t.Errorf("without trust: %+v, %v", unknown, err)
		}
	}
	checkFullProof(t, net, txs[0].Hash, trust)
	checkProofsOfSource(t, net, txs[0], trust)
	if p, err := net.nodes[0].backend.ReceiptProof(crypto.Hash{1}); p != nil || err != nil {
		t.Errorf("a proof of what is not there: %v, %v", p, err)
	}
	checkOtherChain(t, net, txs[0], trust)
}

// sameReceipt compares a proven receipt with the one that the node reports.
func sameReceipt(t *testing.T, p *proof.Proven, r *wire.Receipt) {
	t.Helper()
	if p.Hash != r.Hash || p.BodyHash != r.BodyHash || uint64(p.Height) != r.Height || p.BlockHash != r.BlockHash || uint64(p.Time) != r.BlockTime ||
		uint32(p.Code) != r.Code || len(p.Events) != len(r.Events) || p.Tx == nil || p.Tx.Sender != r.Sender ||
		uint64(p.Tx.Nonce) != r.Nonce || p.Tx.Op.Kind().String() != r.Kind {
		t.Errorf("proved is %+v, and the receipt is %+v", p, r)
	}
	for i := range p.Events {
		if p.Events[i] != r.Events[i].Event {
			t.Errorf("event %d is %+v, proved is %+v", i, r.Events[i].Event, p.Events[i])
		}
	}
}

// checkFullProof verifies a full receipt proof from the genesis hash alone.
func checkFullProof(t *testing.T, net *testnet, hash crypto.Hash, trust proof.Trust) {
	t.Helper()
	p, err := net.nodes[0].backend.FullReceiptProof(hash)
	if err != nil || p == nil {
		t.Fatalf("%v, %v", p, err)
	}
	if got, err := proof.VerifyFull(p, trust.GenesisHash); err != nil || got.Hash != hash || !got.Trusted.Followed {
		t.Errorf("the full proof: %+v, %v", got, err)
	}
}

// checkProofsOfSource checks the receipt proofs that the node provides to its embedded explorer.
func checkProofsOfSource(t *testing.T, net *testnet, tx *ledger.Tx, trust proof.Trust) {
	t.Helper()
	src := net.nodes[0].explorerSource()
	p, err := src.ReceiptProof(t.Context(), tx.Hash)
	if err != nil || p == nil {
		t.Fatal(err)
	}
	if _, err := proof.Verify(p, trust); err != nil {
		t.Error(err)
	}
	if p, err := src.ReceiptProof(t.Context(), crypto.Hash{1}); p != nil || err != nil {
		t.Errorf("a proof of what is not there: %v, %v", p, err)
	}
	forgetful := *net.nodes[0].backend
	forgetful.Blocks = pruned{forgetful.Blocks}
	src = explorerhost.NewSource(&forgetful, net.nodes[0].source(), net.nodes[0].data.Genesis)
	if _, err := src.ReceiptProof(t.Context(), tx.Hash); !errors.Is(err, explorer.ErrPruned) {
		t.Errorf("of a pruned block: %v", err)
	}
	// An unknown hash at a pruned height simulates a transaction that has been pruned from the index too.
	if _, err := explorer.Prove(t.Context(), src, explorer.Prover.FullReceiptProof, crypto.Hash{1},
		ledger.Height(p.Header.Height)); !errors.Is(err, explorer.ErrPruned) {
		t.Errorf("of a pruned transaction: %v", err)
	}
}

// pruned is a block store that reports all its blocks as pruned.
type pruned struct{ sm.BlockStore }

func (p pruned) Base() int64 { return p.Height() + 1 }

// prunedMeanwhile prunes a block from the index while the block is being read.
type prunedMeanwhile struct {
	sm.BlockStore
	forget func(height int64)
}

func (p prunedMeanwhile) LoadBlock(height int64) *types.Block {
	p.forget(height)
	return p.BlockStore.LoadBlock(height)
}

// A receipt that is pruned while its proof is built is reported as unavailable, and does not fail the node.
func TestPruningAReceiptWhileItsProofIsBuiltDoesNotStopTheNode(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	n := net.nodes[0]
	tx := net.transfer(n.backend.Net, 0)
	height := ledger.Height(net.settle(tx)[0].Height)
	net.reach(0, height+2)
	b := *n.backend
	b.Blocks = prunedMeanwhile{b.Blocks, func(int64) {
		// Prune one block further, so that the records of this block are certain to be deleted.
		if err := n.data.Index.Prune(t.Context(), height+1); err != nil {
			t.Error(err)
		}
	}}
	if _, err := b.ReceiptProof(tx.Hash); !errors.Is(err, native.ErrBlockPruned) {
		t.Error(err)
	}
	select {
	case <-n.Failed():
		t.Error(n.Wait())
	default:
	}
}

// checkOtherChain checks that two networks with different genesis times reject each other's proofs.
func checkOtherChain(t *testing.T, net *testnet, tx *ledger.Tx, trust proof.Trust) {
	t.Helper()
	other := newTestnet(t, 1)
	other.startAll()
	foreign := other.transfer(other.nodes[0].backend.Net, 0)
	other.settle(foreign)
	p := other.proofOfReceipt(0, foreign.Hash)
	foreignSet := proof.Trust{ValidatorsHash: crypto.Hash(p.NextHeader.ValidatorsHash)}
	if _, err := proof.Verify(p, foreignSet); err != nil {
		t.Fatal(err)
	}
	if got, err := proof.Verify(p, trust); err == nil {
		t.Errorf("another network's proof is taken: %+v", got)
	}
	trust.Network = nil
	if got, err := proof.Verify(p, trust); !errors.Is(err, proof.ErrNotTrusted) {
		t.Errorf("other validators' proof is taken: %+v, %v", got, err)
	}
	mixed := net.proofOfReceipt(1, tx.Hash)
	mixed.Commit, mixed.Validators = p.Commit, p.Validators
	if got, err := proof.Verify(mixed, foreignSet); err == nil {
		t.Errorf("another network's signatures are taken: %+v", got)
	}
}

// A receipt in the latest block cannot be proved yet, and the error names the block needed. An idle network produces
// that block automatically.
func TestNodeCanProveAReceiptOnlyOnceTheNextBlockExists(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	tx := net.transfer(net.nodes[0].backend.Net, 0)
	height := net.settle(tx)[0].Height
	deadline := time.Now().Add(devnettest.Patience)
	for {
		p, err := net.nodes[0].backend.ReceiptProof(tx.Hash)
		var early *native.NotYetProvableError
		if errors.As(err, &early) && early.Height != height || err != nil && early == nil || time.Now().After(deadline) {
			t.Fatalf("at height %d: %v", height, err)
		}
		if p != nil {
			break
		}
		net.reach(0, ledger.Height(height+1))
	}
}
