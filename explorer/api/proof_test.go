package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// prover is a fake node that returns a well-formed placeholder proof, or err.
type prover struct {
	err     error
	without bool // simulates a node that does not have the transaction
	pruned  bool // simulates a node that has pruned the transaction's block
}

func (p *prover) Pruned(context.Context, ledger.Height) (bool, error) { return p.pruned, nil }

func (p *prover) ReceiptProof(_ context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	if p.err != nil || p.without {
		return nil, p.err
	}
	return &wire.ReceiptProof{
		Format:          wire.ReceiptProofFormat,
		Hash:            hash,
		Raw:             wire.Bytes{0x54},
		Network:         &wire.ProofNetwork{ChainID: 7},
		Events:          []wire.Event{},
		Outcome:         (&ledger.TxResult{}).Outcome(),
		TransactionPath: []wire.MerkleStep{{Side: wire.SideLeft}},
		ResultPath:      []wire.MerkleStep{{Side: wire.SideLeft}},
		Header:          wire.ProofHeader{Height: 5, Time: "2026-03-01T08:00:00Z"},
		NextHeader:      wire.ProofHeader{Height: 6, Time: "2026-03-01T08:00:01Z"},
		Validators:      []wire.ProofValidator{{PublicKey: make(wire.Bytes, 32), Power: 1, Vote: "missing"}},
	}, nil
}

// The API forwards the node's proof. On failure it gives a documented reason, without the node's error text.
func TestAPIForwardsReceiptProofsAndMapsNodeErrors(t *testing.T) {
	h, index := newHarness(t)
	path := Prefix + "/transactions/{hash}/proof"
	target := h.fill(path, h.good())
	if w := h.get(target); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != cacheRevalidate ||
		!strings.Contains(w.Body.String(), `"format":"tallystick-receipt-proof-1"`) {
		t.Fatalf("%d %v %s", w.Code, w.Header(), w.Body)
	}
	for _, c := range []struct {
		err    error
		status int
		says   string
	}{
		{fmt.Errorf("%w: secret", explorer.ErrNoProof), http.StatusConflict, "until the next block"},
		{errors.Join(explorer.ErrPruned, errors.New("secret")), http.StatusGone, "has pruned the block"},
		{errors.New("secret"), http.StatusBadGateway, "did not return the proof"},
	} {
		h.node.err = c.err
		w := h.get(target)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) ||
			strings.Contains(w.Body.String(), "secret") || w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%v: %d %s", c.err, w.Code, w.Body)
		}
		if again := w.Header().Get("Retry-After"); (again != "") != (c.status == http.StatusConflict) {
			t.Errorf("%v: Retry-After %q", c.err, again)
		}
		h.check(t, path, target, w)
	}
	*h.node = prover{without: true}
	for _, target := range []string{target, strings.ReplaceAll(target, h.known["hash"], nothing)} {
		if w := h.get(target); w.Code != http.StatusNotFound {
			t.Errorf("of what is not there: %d %s", w.Code, w.Body)
		}
	}
	h.API = New(Options{Queries: index.Reader, Version: "test"})
	if w := h.get(target); w.Code != http.StatusConflict {
		t.Errorf("without a node: %d %s", w.Code, w.Body)
	}
}

func (p *prover) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	receipt, err := p.ReceiptProof(ctx, hash)
	if err != nil || receipt == nil {
		return nil, err
	}
	return &wire.FullReceiptProof{Format: wire.FullReceiptProofFormat, Genesis: "<{}>", Links: []wire.ProofLink{}, Receipt: *receipt}, nil
}

func TestFullProofResponseParsesAsAProofFile(t *testing.T) {
	h, _ := newHarness(t)
	w := h.get(h.fill(Prefix+"/transactions/{hash}/full-proof", h.good()))
	if _, err := proof.ReadFull(w.Body.Bytes()); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %s: %v", w.Code, w.Body, err)
	}
}

// A node returns no proof for both pruned and unknown transactions. The API must detect pruning and return 410 Gone.
func TestProofOfPrunedTransactionReturns410(t *testing.T) {
	h, _ := newHarness(t)
	*h.node = prover{without: true, pruned: true}
	for _, route := range []string{"proof", "full-proof"} {
		if w := h.get(h.fill(Prefix+"/transactions/{hash}/"+route, h.good())); w.Code != http.StatusGone {
			t.Errorf("%s: %d %s", route, w.Code, w.Body)
		}
	}
}
