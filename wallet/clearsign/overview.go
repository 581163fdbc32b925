package clearsign

import (
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// WithBook returns a copy of d that writes an account's name after its address. book can be nil.
func (d Describer) WithBook(book *addressbook.Book) Describer {
	d.book = book
	return d
}

// Overview returns the number of payments in op, their totals, the largest ones, and those to payees that the address
// book lacks. It returns "" if op makes no payment, or only one and there is no address book to check.
func (d Describer) Overview(op ledger.Operation) string {
	lookups := describe.Lookups{Available: d.available}
	if d.book != nil {
		lookups.Listed = func(payee crypto.Address) bool {
			_, listed := d.book.Name(payee)
			return listed
		}
	}
	o := describe.Describer{Names: names(d)}.Overview(op, lookups)
	if o == nil || d.book == nil && len(describe.Outflows(op)) == 1 {
		return ""
	}
	var t strings.Builder
	rows := func(label string, list []describe.Row) {
		for _, row := range list {
			fmt.Fprintf(&t, "%-11s row %d: %s\n", label, row.Number, d.render(row.Sentence, false))
		}
	}
	fmt.Fprintf(&t, "summary     %s\n", o.Count)
	for _, total := range o.Totals {
		fmt.Fprintf(&t, "            %s\n", d.render(total, false))
	}
	rows("largest", o.Largest)
	switch {
	case d.book == nil:
		t.WriteString("payees      not checked against an address book\n")
	case o.UnlistedCount == nil:
		t.WriteString("payees      all are in the address book\n")
	default:
		fmt.Fprintf(&t, "payees      %s\n", o.UnlistedCount)
		rows("UNLISTED", o.Unlisted)
	}
	return t.String()
}
