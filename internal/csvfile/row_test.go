package csvfile

import (
	"slices"
	"strings"
	"testing"
)

func TestCellOfSeveralLinesIsRead(t *testing.T) {
	for _, text := range []string{
		"to,amount,note,reference\nAl,1,\"Rent\nJanuary\",F-1\nBob,2,Water,F-2\n",
		"to,amount,note,reference\nAl,1,\"Rent\nJanuary\",1042\nBob,2,Water,1043\n",
		"to;amount;note;reference\r\nAl;1,50;\"Miete\nJanuar\";F-1\r\nBob;2;Wasser;F-2\r\n",
		"to,amount,reference,note\nAl,1,F-1,\"Invoice 17,\nof January 5, 2026\"\nBob,2,F-2,Water\n",
		"note,to,amount\n\"Main Street 5\nBerlin\",Al,1\nParis,Bob,2\n",
	} {
		if table := parse(t, text); len(table.Rows) != 2 || table.Problems != nil {
			t.Errorf("%q: rows %v, problems %v", text, table.Rows, table.Problems)
		}
	}
}

// The test puts a stray quote at the start of each cell of one row, and at the end of each cell of a later row.
func TestTwoStrayQuotesNeverHideARow(t *testing.T) {
	for _, c := range []struct{ separator, header, first, last string }{
		{",", "to amount reference note", "Al 1 F-1 Pipes", "Cy 3 F-3 Nails"},
		{", ", "to amount reference note", "Al 1 F-1 Pipes", "Cy 3 F-3 Nails"},
		{";", "note reference to amount", "Pipes F-1 Al 1", "Nails F-3 Cy 3"},
		{",", "to amount reference note", "Al 1 F-1 Pipes", "Cy 3"},
		{", ", "to amount reference note", "0xA1 1 F-1 Pipes", "0xC3 3"},
	} {
		for open := range strings.Fields(c.first) {
			for end := range strings.Fields(c.last) {
				first, last := strings.Fields(c.first), strings.Fields(c.last)
				first[open], last[end] = `"`+first[open], last[end]+`"`
				text := ""
				for _, cells := range [][]string{strings.Fields(c.header), first, last} {
					text += strings.Join(cells, c.separator) + "\n"
				}
				table := parse(t, text)
				if !slices.ContainsFunc(table.Problems, func(p Problem) bool { return p.Line == 2 }) {
					t.Errorf("%q: rows %v", text, table.Rows)
				}
			}
		}
	}
}
