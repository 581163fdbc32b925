package server

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (p fixedProver) ReceiptProof(context.Context, crypto.Hash) (*wire.ReceiptProof, error) {
	return &p.proof.Receipt, nil
}

// withBatch returns a server whose last transaction is a batch from alice to bob, at another bank, and that transaction's path.
func withBatch(t *testing.T, legs int, memory *budget.Budget) (p protected, path string) {
	b := explorertest.NewBanks(t, 74)
	batch := b.Sign("alice", &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "bob", b.A, 1, "")}, legs)}, "")
	b.Apply(batch)
	o := Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), b.Chain), Proofs: fixedProver{}, Memory: memory}
	p = newProtected(t, o, testKey("staff"), testKey("bob", "bob"), testKey("bankB", "bankB"), testKey("dave", "dave"))
	return p, "/transactions/" + batch.Hash.String()
}

func TestLargeAnswersWaitForMemoryAndSmallOnesDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := budget.New(4) // a lone caller needs none
		p, tx := withBatch(t, 150, memory)
		large := map[string][]string{
			"staff": {tx + "/proof", tx + "/proof?complete=1", api.Prefix + tx + "/full-proof"},
			"bob": {tx, api.Prefix + tx, api.Prefix + tx + "/receipt", api.Prefix + tx + "/proof", api.Prefix + tx + "/legs.csv",
				api.Prefix + "/payments?limit=1000"},
			"bankB": {tx, api.Prefix + tx + "/receipt"},
		}
		other := memory.For(nil)
		for key, paths := range large {
			for _, path := range paths {
				_ = other.Fit(1 << 20)
				if w := p.expect(http.StatusServiceUnavailable, path, bearer(key)...); w.Header().Get("Retry-After") == "" ||
					!strings.Contains(w.Body.String(), "limit of memory") {
					t.Errorf("%s: %v %.300s", path, w.Header(), w.Body)
				}
				done := make(chan struct{})
				time.AfterFunc(budget.Patience/2, func() { other.Release(); close(done) })
				p.expect(http.StatusOK, path, bearer(key)...)
				if <-done; memory.Reserved() != 0 {
					t.Errorf("%s left %d bytes reserved", path, memory.Reserved())
				}
			}
		}
		_ = other.Fit(1 << 20)
		for _, path := range []string{"/", "/payments", api.Prefix + "/transactions"} {
			p.expect(http.StatusOK, path, bearer("bob")...)
		}
		p.expect(http.StatusNotFound, api.Prefix+tx+"/receipt", bearer("dave")...) // a refusal would reveal the transaction
	})
}

// sendingRecorder records the reserved memory when the response's status is sent.
type sendingRecorder struct {
	*httptest.ResponseRecorder
	memory   *budget.Budget
	reserved int
}

func (w *sendingRecorder) WriteHeader(status int) {
	w.reserved = w.memory.Reserved()
	w.ResponseRecorder.WriteHeader(status)
}

func TestBatchIsReservedUntilItsReceiptIsSentAndItsPageDecodesOnlyAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const legs = 2000
		memory := budget.New(budget.DefaultBytes)
		p, tx := withBatch(t, legs, memory)
		r, w := httptest.NewRequest(http.MethodGet, api.Prefix+tx+"/receipt", nil), &sendingRecorder{httptest.NewRecorder(), memory, 0}
		r.Header.Set(bearer("bob")[0], bearer("bob")[1])
		if p.ServeHTTP(w, r); w.Code != http.StatusOK || w.reserved < w.Body.Len() || w.reserved > 2*w.Body.Len() {
			t.Errorf("status %d, with %d bytes reserved for a response of %d", w.Code, w.reserved, w.Body.Len())
		}
		var page string
		allocations := testing.AllocsPerRun(1, func() { page = p.expect(http.StatusOK, tx+"?cursor=5900", bearer("staff")...).Body.String() })
		if allocations > 75*legs || !strings.Contains(page, "-1-5997<") || !strings.Contains(page, "in 2,000 payments") {
			t.Errorf("%.0f allocations for the last page: %s", allocations, page)
		}
	})
}
