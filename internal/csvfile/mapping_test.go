package csvfile

import (
	"fmt"
	"strings"
	"testing"
)

// mapped parses CSV text with the given --column arguments. It returns the first row and the cells of unmapped columns
// as a string, or the error message.
func mapped(text string, arguments ...string) string {
	m := Mapping{Flag: "--column"}
	for _, argument := range arguments {
		if err := m.Set(argument); err != nil {
			return err.Error()
		}
	}
	table, err := Parse([]byte(text), testColumns, m)
	if err != nil {
		return err.Error()
	}
	result := strings.Join(table.Rows[0].Cells, "|")
	for row, texts := range table.UnreadCells() {
		for i, text := range texts {
			if text != "" {
				result += fmt.Sprintf("; line %d: %s in %s", table.Rows[row].Line, text, table.Flag(table.Unread[i]))
			}
		}
	}
	return result
}

func TestColumnFlagMapsCSVHeadersToFields(t *testing.T) {
	for _, c := range []struct{ text, arguments, want string }{
		{"Who,Net (EUR)\nAl,1\n", "who=to,NET-eur=Amount", "Al|1||"},
		{"to,amount,ref,x\nAl,1,a,b\n", "x=reference,ref=ignore,absent=ignore", "Al|1|b|"},
		{"to,amount,\nAl,1,a\n", "column-3=reference", "Al|1|a|"},
		{"to,payee,amount\n1 High St,0x12,1\n", "to=ignore", "0x12|1||"},
		{"to,payee,amount\n1 High St,0x12,1\n", "x=ignore", "0x12|1||; line 2: 1 High St in --column to"},
		{"to,amount,$(rm x)\nAl,1,\nAl,1,2,3\nAl,1,a\n", "x=ignore", "Al|1||; line 4: a in --column rm-x"},
		{"to,amount,x,X\nAl,1,,a\n", "y=ignore", "Al|1||; line 2: a in --column column-4"},
		{"Who,Net\nAl,1\n", "x=ignore",
			`the header on line 1 has no column "to" (found "Who", "Net"): add the column or rename one, or pass --column HEADER=to`},
		{"to,amount\nAl,1\n", "x=reference", `--column: line 1 has no header "x" (found "to", "amount")`},
		{"to,amount,x\nAl,1,a\n", "x=memo", `--column: "memo" must be ignore or one of to, amount, reference, iban`},
		{"to,amount,x\nAl,1,a\n", "x=", "expected HEADER=NAME or HEADER=ignore"},
		{"", "=to", "expected HEADER=NAME or HEADER=ignore"},
		{"", "x=to,X=ignore", "the header already has another meaning"},
	} {
		if got := mapped(c.text, strings.Split(c.arguments, ",")...); got != c.want {
			t.Errorf("%q with %s\n got: %s\nwant: %s", c.text, c.arguments, got, c.want)
		}
	}
}
