package admission

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

var columns = []csvfile.Column{addressbook.AddressColumn}

// plainList matches the start of a file whose first line contains only something like an address.
var plainList = regexp.MustCompile(`^\s*"?0[xX]\w+"?[ \t]*([\r\n]|$)`)

// Parse reads a CSV file that has an address column, such as an address book, or a plain list with one address on
// each line. Each row is Ready, Invalid or, if it repeats an earlier row's address, Skipped.
func Parse(data []byte, mapping csvfile.Mapping) (*List, error) {
	table, addedLines, err := readTable(data, mapping)
	if err != nil {
		return nil, err
	}
	unread := map[int]string{}
	for _, p := range addressbook.OtherAddresses(table) {
		unread[p.Line] = p.Cause
	}
	l := &List{Notes: table.Notes}
	for _, p := range table.Problems {
		l.Rows = append(l.Rows, &Row{Line: p.Line - addedLines, Status: Invalid, Reason: p.Cause})
	}
	firstLine := map[crypto.Address]int{}
	for _, r := range table.Rows {
		row := &Row{Line: r.Line - addedLines, Status: Ready}
		switch account, err := pasted.Address(r.Cells[0]); {
		case unread[r.Line] != "":
			row.Status, row.Reason = Invalid, unread[r.Line]
		case r.Cells[0] == "":
			row.Status, row.Reason = Invalid, "the address is empty"
		case err != nil:
			row.Status, row.Reason = Invalid, err.Error()
		case account.IsZero():
			row.Status, row.Reason = Invalid, "the zero address cannot be an account"
		case firstLine[account] > 0: // an address book has one row for each IBAN of an account
			row.Account = &account
			row.Status = Skipped
			row.Reason = fmt.Sprintf("line %d has the same address", firstLine[account])
		default:
			row.Account, firstLine[account] = &account, row.Line
		}
		l.Rows = append(l.Rows, row)
	}
	if len(l.Rows) == 0 {
		return nil, errors.New("the file lists no accounts")
	}
	slices.SortStableFunc(l.Rows, func(a, b *Row) int { return a.Line - b.Line })
	return l, nil
}

// readTable parses data as CSV. A plain list has no header, so readTable adds one line to it.
func readTable(data []byte, mapping csvfile.Mapping) (table *csvfile.Table, addedLines int, err error) {
	if text, err := textfile.Decode(data); err == nil && plainList.Match(text) {
		data, addedLines = append([]byte(columns[0].Name+"\n"), text...), 1
	}
	table, err = csvfile.Parse(data, columns, mapping)
	return table, addedLines, err
}
