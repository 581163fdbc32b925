package addressbook

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// AddressColumn is the column of ledger addresses in a list of accounts.
var AddressColumn = csvfile.Column{Name: "address", Required: true, Holds: ResemblesAddress,
	Synonyms: []string{"account", "account address", "holder address", "ledger address", "wallet", "wallet address", "adresse"}}

// ResemblesAddress reports whether text is a ledger address, possibly with a typing error, and not a hash or a number.
func ResemblesAddress(text string) bool {
	bare, _ := pasted.Find(text)
	return len(bare) > 30 && len(bare) < 50 && addressLike.MatchString(bare)
}

// addressHeaders are the headers that say that a column has the account's own address, unlike "Approved by" or "Old wallet".
var addressHeaders = append([]string{AddressColumn.Name, "new", "new address", "new account", "new wallet", "new wallet address",
	"payout address", "payee address", "payee wallet", "recipient address", "recipient wallet", "beneficiary address", "beneficiary wallet",
	"destination address", "destination wallet"}, AddressColumn.Synonyms...)

func isAddressHeader(header string) bool {
	base, _ := csvfile.SplitUnit(header)
	return slices.ContainsFunc(addressHeaders, func(known string) bool { return csvfile.Fold(known) == csvfile.Fold(base) })
}

// OtherAddresses returns a problem for each unread column that has a header for addresses, and another address than the
// first column of its row.
func OtherAddresses(table *csvfile.Table) (problems []csvfile.Problem) {
	check := make([]bool, len(table.Unread))
	for i, column := range table.Unread {
		check[i] = isAddressHeader(column.Header)
	}
	for at, texts := range table.UnreadCells() {
		for i, text := range texts {
			if row := table.Rows[at]; check[i] && ResemblesAddress(text) && !strings.EqualFold(text, row.Cells[0]) {
				check[i] = false
				problems = append(problems, csvfile.Problem{Line: row.Line, Cause: fmt.Sprintf(
					"the column %.50q is not read, but has another address, %.50q: pass %s=address to read it, or %[3]s=ignore",
					table.Unread[i].Header, text, table.Flag(table.Unread[i]))})
			}
		}
	}
	return problems
}
