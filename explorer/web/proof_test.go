//go:build long

package web

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A transaction's page links to its receipt proof once the next block exists. Until then, it says that the proof
// is pending.
func TestTransactionPageLinksToItsProofAfterTheNextBlock(t *testing.T) {
	chain := explorertest.New(t, 68)
	older, newest := chain.Sign("alice", &ledger.SetKeys{}, ""), chain.Sign("bob", &ledger.SetKeys{}, "")
	chain.Block(older)
	chain.Block(newest)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	hash := older.Hash.String()
	link := `<a href="/api/v1/transactions/` + hash + `/proof" download="receipt-proof-` + hash + `.json">`
	if body := get(pages, "/transactions/"+hash).Body.String(); !strings.Contains(body, link) ||
		!strings.Contains(body, `href="/transactions/`+hash+`/proof"`) {
		t.Errorf("no link to the proof: %s", body)
	}
	hash = newest.Hash.String()
	if body := get(pages, "/transactions/"+hash).Body.String(); strings.Contains(body, hash+"/proof") ||
		!strings.Contains(body, "Receipt proof: available after the next block") {
		t.Errorf("the newest block's transaction is offered a proof: %s", body)
	}
}

// prover returns proofs of a fixed size, or an error.
type prover struct {
	err     error
	genesis string
	pruned  bool
}

func (p *prover) Pruned(context.Context, ledger.Height) (bool, error) { return p.pruned, nil }

func (p *prover) ReceiptProof(context.Context, crypto.Hash) (*wire.ReceiptProof, error) {
	return nil, p.err
}

func (p *prover) FullReceiptProof(context.Context, crypto.Hash) (*wire.FullReceiptProof, error) {
	if p.err != nil || p.pruned {
		return nil, p.err
	}
	return &wire.FullReceiptProof{Format: wire.FullReceiptProofFormat, Genesis: p.genesis}, nil
}

// The printable receipt has a description, the proof as QR codes, and verification instructions. A proof that is
// too long to print is offered only as a file.
func TestPrintableReceiptShowsQRCodesOrExplainsWhyNot(t *testing.T) {
	chain := explorertest.New(t, 69)
	tx := chain.Sign("alice", &ledger.SetKeys{}, "for ever")
	chain.Block(tx)
	proofs := &prover{genesis: "{}"}
	pages := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain), Proofs: proofs})
	target := "/transactions/" + tx.Hash.String() + "/proof"
	check := func(status int, wants ...string) {
		t.Helper()
		w := get(pages, target)
		for _, want := range wants {
			if w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%d, and %q is not in %.3000s", w.Code, want, w.Body)
			}
		}
	}
	check(http.StatusOK, "for ever", "QR code 1 of 1",
		"44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a", "--genesis-hash",
		"/api/v1"+strings.TrimSuffix(target, "proof")+"full-proof")
	var long strings.Builder
	for i := range 20_000 {
		hash := crypto.Keccak256([]byte{byte(i), byte(i >> 8)})
		long.WriteString(hash.String())
	}
	proofs.genesis = long.String()[:30_000]
	check(http.StatusOK, "QR codes of the complete receipt", target+"?complete=1")
	target += "?complete=1"
	check(http.StatusOK, "QR code 11 of")
	proofs.genesis = long.String()
	check(http.StatusOK, "too many to print")
	proofs.err = explorer.ErrNoProof
	check(http.StatusConflict, "after the next block")
	proofs.err = explorer.ErrPruned
	check(http.StatusGone, "has pruned the block")
	*proofs = prover{pruned: true}
	check(http.StatusGone, "has pruned the block")
}

func TestPagesReceiptsAndCSVListEachPaymentOfABatchExactlyOnce(t *testing.T) {
	var want []string
	for i := range query.MaxLimit + 1 {
		want = append(want, fmt.Sprint("salary-", i))
	}
	chain := explorertest.New(t, 71)
	transfer := func(amount uint64) *ledger.Tx {
		batch, leg := &ledger.Transfer{}, coinLeg(chain, "alice", "bob", amount)
		for _, leg.Reference = range want {
			batch.Legs = append(batch.Legs, leg)
		}
		return chain.Sign("alice", batch, "")
	}
	applied, refused := transfer(1), transfer(1000)
	chain.Block(applied, refused)
	reader := indextest.Indexed(t, explorertest.SQLite(t), chain)
	pages, rest := New(Options{Queries: reader, Proofs: &prover{genesis: "{}"}}), api.New(api.Options{Queries: reader})
	reference := regexp.MustCompile(`(salary-\d+)[<,]`) // matches in HTML and CSV, but not in the page's raw JSON
	for verdict, tx := range map[string]*ledger.Tx{"Applied": applied, "Refused": refused} {
		path := "/transactions/" + tx.Hash.String()
		paged, file := strings.Join(allPages(t, pages, path), ""), api.Prefix+path+"/legs.csv"
		if !strings.Contains(paged, "<strong>"+verdict) || !strings.Contains(paged, file) {
			t.Errorf("%s: the verdict or the link to the CSV file is missing", verdict)
		}
		for name, text := range map[string]string{
			"pages": paged, "receipt": get(pages, path+"/proof?complete=1").Body.String(), "CSV": get(rest, file).Body.String(),
		} {
			var got []string
			for _, match := range reference.FindAllStringSubmatch(text, -1) {
				got = append(got, match[1])
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s, %s: %d legs, want %d in order", verdict, name, len(got), len(want))
			}
		}
	}
}
