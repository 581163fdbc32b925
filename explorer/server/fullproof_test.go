package server

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// fixedProver returns one full proof for every transaction.
type fixedProver struct {
	explorer.Prover
	proof wire.FullReceiptProof
}

func (p fixedProver) FullReceiptProof(context.Context, crypto.Hash) (*wire.FullReceiptProof, error) {
	return &p.proof, nil
}

// heapRecorder records the live heap when the response's status is sent.
type heapRecorder struct {
	*httptest.ResponseRecorder
	heap uint64
}

func (w *heapRecorder) WriteHeader(status int) {
	w.heap = liveHeap()
	w.ResponseRecorder.WriteHeader(status)
}

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func TestLargeGenesisIsNotBufferedForAFullProofOrItsPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := explorertest.New(t, 72)
		tx := chain.Sign("alice", &ledger.SetKeys{}, "")
		chain.Block(tx)
		chain.Block()
		proofs := fixedProver{proof: wire.FullReceiptProof{Genesis: strings.Repeat("<account>\n", 1<<20)}}
		s := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain), Proofs: proofs})
		path := "/api/v1/transactions/" + tx.Hash.String() + "/full-proof"

		before, w := liveHeap(), &heapRecorder{ResponseRecorder: httptest.NewRecorder()}
		s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.heap > before+4<<20 {
			t.Errorf("the heap grew from %d to %d bytes", before, w.heap)
		}
		want, _ := json.Marshal(proofs.proof)
		if want = append(want, '\n'); !bytes.Equal(w.Body.Bytes(), want) || w.Header().Get("Content-Length") != strconv.Itoa(len(want)) {
			t.Errorf("%v: got %.200s", w.Header(), w.Body)
		}
		if again := ask(s, http.MethodGet, path, "If-None-Match", w.Header().Get("ETag")); again.Code != http.StatusNotModified {
			t.Errorf("the status with the ETag is %d", again.Code)
		}
		for field, want := range map[string]string{"format": "", "genesis": proofs.proof.Genesis} {
			before, w := liveHeap(), &heapRecorder{ResponseRecorder: httptest.NewRecorder()}
			s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path+"?fields="+field, nil))
			var got map[string]string
			if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || len(got) != 1 || got[field] != want || w.heap > before+4<<20 {
				t.Errorf("%s: the heap grew from %d to %d bytes for %.200s: %v", field, before, w.heap, w.Body, err)
			}
		}
		// This document would compress into a few QR codes, but verifiers accept no codes of a file so large.
		if page := ask(s, http.MethodGet, "/transactions/"+tx.Hash.String()+"/proof").Body.String(); !strings.Contains(page, "too many to print") {
			t.Errorf("the page has compressed the proof: %.3000s", page)
		}
	})
}

// The proof of a repetitive batch is large, but compresses into a few codes.
func TestLargeProofWithASmallGenesisIsStillPrinted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := explorertest.New(t, 73)
		tx := chain.Sign("alice", &ledger.SetKeys{}, "")
		chain.Block(tx)
		proofs := fixedProver{proof: wire.FullReceiptProof{Genesis: "{}", Receipt: wire.ReceiptProof{Raw: make([]byte, 3<<20)}}}
		s := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain), Proofs: proofs})
		if page := ask(s, http.MethodGet, "/transactions/"+tx.Hash.String()+"/proof").Body.String(); !strings.Contains(page, "QR code 1 of") {
			t.Errorf("the page has no codes: %.3000s", page)
		}
	})
}
