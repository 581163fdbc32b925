package api

import (
	"encoding/csv"
	"encoding/json"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// aliceStatement is the URL of alice's CSV statement. Callers append the asset.
var aliceStatement = Prefix + "/accounts/" + ledgertest.Address("alice").String() + "/statement.csv?asset="

// An export is complete, follows RFC 4180, and has no cell that a spreadsheet would run as a formula.
func TestStatementExportIsValidCSVWithoutFormulas(t *testing.T) {
	h, _ := newHarness(t)
	w := h.get(aliceStatement + "huge")
	if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Content-Type"), "text/csv") {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	if name := w.Header().Get("Content-Disposition"); !strings.Contains(name, "attachment") || !strings.Contains(name, "HUGE.csv") {
		t.Error(name)
	}
	rows, err := csv.NewReader(strings.NewReader(w.Body.String())).ReadAll()
	if err != nil || len(rows) < 4 {
		t.Fatal(len(rows), err)
	}
	dangerous := 0
	for _, row := range rows[1:] {
		for _, cell := range row {
			if cell != "" && strings.ContainsRune("=+-@", rune(cell[0])) {
				t.Errorf("the cell %q is a formula", cell)
			}
		}
		if row[9] == "'"+explorertest.HostileReference {
			dangerous++
		}
	}
	if dangerous == 0 {
		t.Error("no hostile reference was among them")
	}
}

func TestEveryCSVExportEscapesAFormulaAfterASemicolon(t *testing.T) {
	books := backofficetest.New(t)
	tx := books.Pay("alice", "bob", 700, "INV-7;=1+1;")
	books.Add("2025-12-01T00:00:00Z", ledger.Applied, tx)
	h := &harness{API: New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), books.Chain)})}
	for _, target := range []string{aliceStatement + "EUR", Prefix + "/payments.csv", Prefix + "/transactions/" + tx.Hash.String() + "/legs.csv"} {
		if file := h.get(target).Body.String(); !strings.Contains(file, ",INV-7;'=1+1;,") || strings.Contains(file, ";=") {
			t.Errorf("%s:\n%s", target, file)
		}
	}
}

func TestCSVForSpreadsheetsHasABOMAndEscapesNumberLikeText(t *testing.T) {
	for _, text := range []string{
		"0001234", "1234", "1.5", "1,000", "1e5", "3-4", "2026-12-31", "12/3", "31.12.2026", "5 PM", "MAR1", "1 Mar",
		"Dec 2026", "TRUE", " 7", "=1+1",
	} {
		if got := escapeLiteral(text); got != "'"+text {
			t.Errorf("%q became %q", text, got)
		}
	}
	for _, text := range []string{"", "INV-0001234", "Rechnung 7", "March", "7 apples", "true story", "2026-INV-7", "Maier 7b"} {
		if got := escapeLiteral(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
	// A spreadsheet may split a cell at a semicolon or newline, so a formula after either character must be escaped too.
	for text, want := range map[string]string{"a;=1+1": "a;'=1+1", "a\n@b; c": "a\n'@b; c", `a;"-1`: `a;"'-1`} {
		if got := escapeLiteral(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	h, _ := newHarness(t)
	path := aliceStatement + "huge"
	plain, marked := h.get(path).Body.String(), h.get(path+"&spreadsheet=true").Body.String()
	if strings.HasPrefix(plain, "\ufeff") || !strings.HasPrefix(marked, "\ufefftime,") {
		t.Errorf("they begin with %.9q and %.9q", plain, marked)
	}
	if !strings.Contains(plain, "OR 1=1") {
		t.Error("there are no memos")
	}
}

// The test data includes the largest possible amount, and payment references that contain spreadsheet formulas.
func TestCSVExportMatchesThePagedStatement(t *testing.T) {
	eachHarness(t, func(t *testing.T, h *harness) {
		lines := 0
		escaped := 0
		captured := 0
		alice := ledgertest.Address("alice").String()
		for _, asset := range []string{"HUGE", "GOLD", "COIN", "BOND"} {
			base := Prefix + "/accounts/" + alice + "/statement"
			rows := exported(t, h, base+".csv?asset="+asset)
			sheet := exported(t, h, base+".csv?spreadsheet=true&asset="+asset)
			last := sheet[len(sheet)-1]
			if len(sheet) != len(rows)+1 {
				t.Errorf("%s: a spreadsheet gets %d lines, and a program %d", asset, len(sheet), len(rows))
			}
			captured += addUp(t, asset, rows[1:])
			rows = rows[2:] // skip the header and the opening balance
			for next := ""; ; {
				var s query.Statement
				if err := json.Unmarshal(h.get(base+"?order=asc&limit=3&asset="+asset+next).Body.Bytes(), &s); err != nil {
					t.Fatal(err)
				}
				for i := range s.Items {
					want := statementFile{Statement: &s}.movementRow(t.Context(), &s.Items[i], safetext.SpreadsheetCell)
					if len(rows) == 0 || !slices.Equal(rows[0], want) {
						t.Fatalf("%s: a line of the export is %q, want %q", asset, rows[:min(1, len(rows))], want)
					}
					if rows[0][9] == "'"+explorertest.HostileReference {
						escaped++
					}
					rows, lines = rows[1:], lines+1
				}
				if s.Next == nil {
					want := statementFile{Statement: &s}.balanceRow("balance so far", s.Newest, s.Closing, escapeLiteral)
					if !slices.Equal(last, want) {
						t.Errorf("%s: the last line is %q, want %q", asset, last, want)
					}
					break
				}
				next = "&cursor=" + *s.Next
			}
			if len(rows) > 0 {
				t.Errorf("%s: the export has %d lines more", asset, len(rows))
			}
		}
		if lines < 10 || escaped == 0 || captured == 0 {
			t.Errorf("%d lines, %d with an enemy's reference, %d of captured holds", lines, escaped, captured)
		}
	})
}

func exported(t *testing.T, h *harness, path string) [][]string {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(h.get(path).Body.String())).ReadAll()
	if err != nil || len(rows) < 2 {
		t.Fatal(path, len(rows), err)
	}
	return rows
}

// addUp checks that each row's available and held balances equal the previous row's plus the row's amounts. It returns
// the number of rows that record a hold capture.
func addUp(t *testing.T, asset string, rows [][]string) (captured int) {
	t.Helper()
	units := func(cell string) *big.Int {
		n, _ := new(big.Int).SetString("0"+strings.ReplaceAll(cell, ".", ""), 10)
		return n
	}
	available, held := units(rows[0][10]), units(rows[0][11])
	for _, row := range rows[1:] {
		in := units(row[4])
		out := units(row[5])
		aside := units(row[6])
		free := units(row[7])
		available.Add(available, in).Sub(available, out).Sub(available, aside).Add(available, free)
		held.Add(held, aside).Sub(held, free)
		if available.Cmp(units(row[10])) != 0 || held.Cmp(units(row[11])) != 0 {
			t.Fatalf("%s: %q does not add up: %s available, %s held", asset, row, available, held)
		}
		if out.Sign() > 0 && free.Sign() > 0 {
			captured++
		}
	}
	return captured
}
