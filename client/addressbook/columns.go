package addressbook

import (
	"strings"

	"github.com/tallystick/tallystick/config/csvfile"
	"github.com/tallystick/tallystick/crypto/pasted"
)

// AddressColumn is the column of ledger addresses in a list of accounts.
var AddressColumn = csvfile.Column{Name: "address", Required: true, Holds: ResemblesAddress,
	Synonyms: []string{"account", "account address", "holder address", "ledger address", "wallet", "wallet address", "adresse"}}

// ResemblesAddress reports whether text is a ledger address, possibly with a typing error, and not a hash or a number.
func ResemblesAddress(text string) bool {
	bare, _ := pasted.Find(text)
	return len(bare) > 30 && len(bare) < 50 && addressLike.MatchString(bare)
}

// OtherAddresses returns a problem for each unread column that has another address than the first column of its row.
func OtherAddresses(table *csvfile.Table) (problems []csvfile.Problem) {
	reported := map[int]bool{}
	for c := range table.Unread() {
		if !reported[c.Position] && ResemblesAddress(c.Text) && !strings.EqualFold(c.Text, table.Rows[c.Row].Cells[0]) {
			reported[c.Position] = true
			problems = append(problems, table.Unsafe(c, "another address", AddressColumn.Name))
		}
	}
	return problems
}
