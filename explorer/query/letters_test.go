package query

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// The same text in composed and decomposed Unicode form.
const (
	composed   = "Caf\u00e9 f\u00fcr \u00d6l"
	decomposed = "Cafe\u0301 fu\u0308r O\u0308l"
)

// letters returns a chain whose references, memos and names contain composed and decomposed Unicode text.
func letters(t *testing.T) *explorertest.Chain {
	chain := explorertest.NewOf(t, 71, func(g *ledger.Genesis) { g.Members[0].Name = decomposed })
	alice := ledgertest.Address("alice")
	leg := ledger.Leg{From: alice, To: ledgertest.Address("bob"), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1), Reference: decomposed}
	other := leg
	other.Reference = composed
	b := chain.Block(chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{leg}}, decomposed),
		chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{other}}, composed),
		chain.Sign("issuer", &ledger.CreateAsset{Symbol: "CAFE", Name: decomposed}, ""),
		chain.Sign("m0", &ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: decomposed}}, VotingPeriod: 3600}, ""))
	for i, r := range b.Results {
		if r.Code != ledger.Applied {
			t.Fatalf("transaction %d: %s", i, r.Code)
		}
	}
	return chain
}

// foundByLetters checks that searches in composed and in decomposed Unicode form both find all matching records.
func foundByLetters(t *testing.T, r *Reader) {
	t.Helper()
	for _, text := range []string{composed, decomposed} {
		list, err := r.Movements(t.Context(), MovementFilter{Reference: text}, Page{})
		if err != nil || len(list.Items) != 2 {
			t.Errorf("%+q is the reference of %d movements, %v; want 2", text, len(list.Items), err)
		}
		hits, err := found(t, r, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		kinds := map[string]int{}
		for _, h := range hits {
			kinds[h.Kind]++
		}
		for kind, want := range map[string]int{"reference": 2, "memo": 2, "asset": 1, "member": 1, "proposal": 1} {
			if kinds[kind] != want {
				t.Errorf("%+q finds %d of kind %s, want %d", text, kinds[kind], kind, want)
			}
		}
	}
}

// Schema version 1 did not normalise text, so the test also covers its migration.
func TestSearchMatchesEquivalentUnicodeForms(t *testing.T) {
	chain := letters(t)
	test := func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		foundByLetters(t, r)
		asWritten(t, db)
		var found int
		err := db.QueryRow(t.Context(), "SELECT count(*) FROM movements WHERE reference_key = ?", store.ReferenceKey(composed)).Scan(&found)
		if err != nil || found != 1 {
			t.Fatalf("format 1 finds %d movements, %v; want 1", found, err)
		}
		foundByLetters(t, New(d.Open(t), nil))
	}
	explorertest.Each(t, test)
	t.Run("SQL_ASCII/postgres", func(t *testing.T) {
		d, _ := explorertest.NewPostgresDatabase(t, "SQL_ASCII")
		test(t, d)
	})
}

// asWritten downgrades the tables to schema version 1, whose search keys were not normalised.
func asWritten(t *testing.T, db *store.Store) {
	t.Helper()
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	exec := func(query string, args ...any) {
		t.Helper()
		if err := w.Exec(t.Context(), query, args...); err != nil {
			t.Fatalf("%s: %v", query, err)
		}
	}
	var memo int64
	if err := w.QueryRow(t.Context(), "SELECT position FROM transactions WHERE memo = ?", decomposed).Scan(&memo); err != nil {
		t.Fatal(err)
	}
	words := strings.ToLower(decomposed)
	exec("UPDATE movements SET reference_key = ? WHERE reference = ?", []byte(words), decomposed)
	exec("UPDATE memos SET words = ? WHERE "+map[string]string{"sqlite": "rowid", "postgres": "position"}[db.Kind()]+" = ?", words, memo)
	exec("DELETE FROM proposal_words")
	for _, word := range append(strings.Fields(words), "resolution") {
		exec("INSERT INTO proposal_words (word, proposal) VALUES (?, 1)", []byte(word))
	}
	for kind, query := range map[int]string{
		store.TrigramAsset:  "SELECT asset FROM assets WHERE symbol = ?",
		store.TrigramMember: "SELECT member FROM members WHERE name = ?",
	} {
		var key []byte
		named := map[int]any{store.TrigramAsset: []byte("CAFE"), store.TrigramMember: decomposed}[kind]
		if err := w.QueryRow(t.Context(), query, named).Scan(&key); err != nil {
			t.Fatal(err)
		}
		exec("DELETE FROM trigrams WHERE kind = ? AND key = ?", kind, key)
		for _, word := range strings.Fields(words) {
			for runes := []rune("  " + word + " "); len(runes) >= 3; runes = runes[1:] {
				exec("INSERT INTO trigrams (trigram, kind, key) VALUES (?, ?, ?)", []byte(string(runes[:3])), kind, key)
			}
		}
	}
	explorertest.Downgrade(t, w, 1)
	if err := w.CommitAside(t.Context()); err != nil {
		t.Fatal(err)
	}
}
