package csvfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

var testColumns = []Column{
	{Name: "to", Required: true, Holds: func(text string) bool { return strings.HasPrefix(text, "0x") }, Synonyms: []string{"payee", "empfänger"}},
	{Name: "amount", Required: true, Number: true, Synonyms: []string{"value"}},
	{Name: "reference", Synonyms: []string{"ref"}},
	{Name: "iban", Replaces: "to"},
}

const plain = "to,amount,reference\nZoë,1.50,A-1\nBob,2,\n"

func utf16(text string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return encoded
}

func parse(t *testing.T, text string) *Table {
	t.Helper()
	table, err := Parse([]byte(text), testColumns, Mapping{})
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return table
}

func TestCSVDialectsAndEncodingsParseToTheSameRows(t *testing.T) {
	for name, text := range map[string]string{
		"plain":               plain,
		"semicolons":          strings.ReplaceAll(plain, ",", ";"),
		"tabs":                strings.ReplaceAll(plain, ",", "\t"),
		"CRLF":                strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":                  strings.ReplaceAll(plain, "\n", "\r"),
		"no final line break": strings.TrimSuffix(plain, "\n"),
		"Ctrl-Z":              plain + "\x1a",
		"BOM":                 "\ufeff" + plain,
		"UTF-16":              utf16(strings.ReplaceAll(plain, ",", "\t")),
		"sep line":            "sep=:\n" + strings.ReplaceAll(plain, ",", ":"),
		"title":               "\"March, \"\"final\n\nPrepared by;Accounts\n" + plain,
		"blank rows":          "\n,,\nto,amount,reference\n\n , ,\nZoë,1.50,A-1\n\"\",,\nBob,2,\n\n",
		"quotes":              "\"to\",\"amount\",\"reference\"\n \"Zoë\" ,\"1.50\",=\"A-1\"\n\"Bob\",\"2\",\"\"\n",
		"invisible padding":   "to\u00a0, amount ,\u200breference\n\u200eZoë\u00a0,\t1.50,A-1\u2060\nBob,2,\n",
		"synonyms and order":  "REF.;Value (EUR);Empfanger\nA-1;1.50;Zoë\n;2;Bob\n",
		"extra columns":       ",to,VALUE DATE,amount_eur,reference,note\n0,Zoë,x,1.50,A-1,\"High St\nLeeds, UK\"\n1,Bob,y,2,,5\" nails\n",
		"name before synonym": "payee,to,amount,reference\nx,Zoë,1.50,A-1\ny,Bob,2,\n",
		"trailing separators": "to,amount,reference\nZoë,1.50,A-1,\nBob,2,,\n",
		"padded rows":         strings.ReplaceAll(plain, "\n", strings.Repeat(",", 16380)+"\n"),
		"omitted empty cell":  "to,amount,reference\nZoë,1.50,A-1\nBob,2\n",
	} {
		table := parse(t, text)
		var got []string
		for _, row := range table.Rows {
			got = append(got, strings.Join(row.Cells, "|"))
		}
		if !slices.Equal(got, []string{"Zoë|1.50|A-1|", "Bob|2||"}) || table.Problems != nil {
			t.Errorf("%s: rows %q, problems %v", name, got, table.Problems)
		}
	}
}

func TestParserReportsIgnoredColumnsAndTitleLines(t *testing.T) {
	table := parse(t, "März\r\n\r\nIBAN,Amount in EUR,Note,\r\na,1,\"two\r\nlines\",x\r\nb,2,,\r\n")
	want := []string{
		"The header is on line 3; the text above it is ignored.",
		`These columns are ignored: "Note", "column 4".`,
	}
	if !slices.Equal(table.Notes, want) || table.Units[1] != "EUR" || table.Rows[0].Line != 4 || table.Rows[1].Line != 6 {
		t.Errorf("%+v", table)
	}
}

func TestMalformedRowsAreReported(t *testing.T) {
	const header, good = "to,amount,reference\n", "Bob,2,B\n"
	for _, c := range []struct{ text, want string }{
		{header + "Al,1,200.00,INV-9\n" + good, "line 2: the row has 4 cells, but the header has 3"},
		{header + "Al,1,200.00,\n" + good, "line 2: 1,200.00 could be one number or two cells"},
		{header + "Al,1,200.00\n" + good, "line 2: 1,200.00 could be one number or two cells"},
		{"to,amount,memo,note\nAl,1,200.00,INV-9\nBob,2,B,\n", "line 2: 1,200.00 could be one number or two cells"},
		{header + "Al,12,50\nBob,2\n", "line 2: 12,50 could be one number or two cells"},
		{"to,amount,reference,\nAl,1,200,INV-9\nBob,2,B,\n", "line 2: 1,200 could be one number or two cells"},
		{header + "Al,1,\"open\n" + good, "line 2: a quote"},
		{header + "\"Al\" Ltd,1,A\n" + good, "line 2: a quote"},
		{header + good + "Al,1,\"A\nCy,3,C\"\n", "line 3: a quoted cell continues on the next line"},
		{header + good + "Al,12", "line 3: the file ends after 2 of this row's 3 cells"},
		{header + header + good, "line 2: this row repeats the header"},
		{"0x" + strings.Repeat("ab", 20) + ",1,A\n" + header + good, "line 1: this row is above the header"},
		{header + strings.Repeat("x", maxRecordBytes) + ",1,A\n" + good, "line 2: the row is longer than 64 KiB"},
	} {
		table := parse(t, c.text)
		if len(table.Problems) != 1 || !strings.HasPrefix(table.Problems[0].String(), c.want) ||
			len(table.Rows) != 1 || table.Rows[0].Cells[0] != "Bob" {
			t.Errorf("%.80q: rows %.80v, problems %v, want %q", c.text, table.Rows, table.Problems, c.want)
		}
	}
}

func TestNumericReferenceColumnIsNotMistakenForPartOfTheAmount(t *testing.T) {
	if table := parse(t, "to,amount,reference\nAl,1,200\nBob,\"2\",200.00\n"); len(table.Rows) != 2 {
		t.Error(table.Problems)
	}
}

func TestAdjacentNumericColumnIsNotMistakenForPartOfTheAmount(t *testing.T) {
	if table := parse(t, "to,amount,gross\nAl,100,119.00\nBob,10,11.90\n"); len(table.Rows) != 2 {
		t.Error(table.Problems)
	}
}

func TestRowsAboveASecondHeaderAreNotSilentlyDropped(t *testing.T) {
	if table := parse(t, "amount,to\n1,Al\nto,amount,reference\nBob,2,B\n"); len(table.Rows) != 1 || len(table.Problems) != 2 {
		t.Errorf("%+v", table)
	}
}

func TestParserRejectsEmptyBinaryAndHeaderlessFiles(t *testing.T) {
	for text, want := range map[string]string{
		"\n\n":                        "the file is empty",
		"Al,1,A\nBob,2,B\n":           `no header row: add a first line that names its columns, such as "to,amount"`,
		"Title\nto;price\nAl;1\n":     `the header on line 2 has no column "amount" (found "to", "price")`,
		"to,amount,To\n":              `two columns that could be "to", "to" and "To"`,
		"to,amount,value\n":           `two columns that could be "amount"`,
		"PK\x03\x04":                  "Save As",
		"\xd0\xcf\x11\xe0":            "Save As",
		"<html><table>":               "Save As",
		"%PDF-1.7":                    "PDF",
		plain + "Al,1,\x00\n":         "zero bytes",
		plain + "Ren\xe9,1,\n":        "line 4 has invalid bytes",
		utf16(plain)[:len(plain)|1]:   "invalid bytes",
		utf16(plain)[2:]:              "without a byte-order mark",
		"to,amount\nZo\xeb,1\n":       "line 2 has invalid bytes",
		"to,amount\n" + tooManyRows(): fmt.Sprintf("more than %d rows", MaxRows),
	} {
		if _, err := Parse([]byte(text), testColumns, Mapping{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", text, err, want)
		}
	}
}

func tooManyRows() string { return strings.Repeat("a,1\n", MaxRows+1) }

func TestReadRejectsLargeFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large.csv")
	if err := os.WriteFile(path, []byte(plain), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, MaxFileBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path, testColumns, Mapping{}); err == nil || !strings.Contains(err.Error(), "large.csv: the file is larger than the limit") {
		t.Error(err)
	}
}

// FuzzParse checks that Parse drops no line of a file without quotes. Each line must be blank, be parsed as the header,
// a title or a row, or be reported as a problem.
func FuzzParse(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(plain)
	f.Add("Title\r\nPayee;Value (EUR);;x\r\n\"a;\"\"\nb\";1,5;;\r\n\r\nc;2\r\n")
	f.Add(utf16("sep=\t\nto\tamount\na\t1\n"))
	f.Fuzz(func(t *testing.T, data string) {
		table, err := Parse([]byte(data), testColumns, Mapping{})
		text, _ := decode([]byte(data), nil)
		if err != nil || strings.Contains(text, `"`) || separatorLine.MatchString(text) {
			return
		}
		seen := map[int]bool{}
		for _, row := range slices.Concat(table.Title, table.Rows) {
			seen[row.Line] = true
		}
		for _, p := range table.Problems {
			seen[p.Line] = true
		}
		unseen := 0
		for i, line := range strings.Split(text, "\n") {
			if !seen[i+1] && strings.ContainsFunc(line, func(r rune) bool { return !invisible(r) && !strings.ContainsRune(separators, r) }) {
				unseen++
			}
		}
		if unseen != 1 {
			t.Errorf("%d lines are unaccounted for, want only the header: %+v", unseen, table)
		}
	})
}

func TestAmbiguousCommaInAmountIsReportedEvenIfEveryRowHasOne(t *testing.T) {
	for _, rows := range []string{"Al,1,200\n", "Al,1,200\nBob,12,50\n"} {
		table := parse(t, "to,amount,reference\n"+rows)
		if len(table.Rows) != 0 || !strings.Contains(table.Problems[0].Cause, "1,200 could be one number or two cells") {
			t.Errorf("%q: rows %v, problems %v", rows, table.Rows, table.Problems)
		}
	}
}
