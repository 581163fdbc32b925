package payfile

import (
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
)

const (
	shortestAccount = 15 // the length of a Norwegian IBAN
	maybeOther      = "which may be another account than the payee's"
)

// account checks a known column for the payee. Text that identifies no account, such as a postal address, is harmless.
func (r *rowCheck) account(at cell) {
	if r.row.To.IsZero() {
		return
	}
	accounts, isAddress := r.Book.Lookup(at.text), addressbook.ResemblesAddress(at.text)
	if isAddress {
		accounts, _ = r.accounts(at.text)
	}
	switch {
	case slices.Contains(accounts, r.row.To):
		r.accountStated = r.accountStated || isAddress || !r.byName() || addressbook.KindOf(at.text) == addressbook.KindIBAN
	case slices.Contains(accounts, r.Payer):
	case isAddress, len(accounts) > 0, r.byName() && addressbook.IsIssuedIBAN(at.text) && r.Book.HasIBAN(r.row.To):
		r.stopAccount(at)
	case r.byName() && addressbook.KindOf(at.text) == addressbook.KindIBAN:
		at.warn("which the address book cannot confirm")
	}
}

// byName reports whether no known column has the payee's address or IBAN.
func (r *rowCheck) byName() bool {
	return !r.accountStated && onlyNames(r.cells[columnTo:columnName+1])
}

func (c *checker) stopAccount(at cell) {
	c.stop(at, "which is not the account that the row would pay", "confirm the payee's account, and correct the row or the address book")
}

func (r *rowCheck) payer(at cell) {
	if at.text == at.column.payer {
		return
	}
	if known, err := r.checkPayer(at.text); known && err != nil {
		at.warn("which is not the paying account")
	} else {
		at.column.payer = at.text
	}
}

// accountEvidence is what a column without a known meaning says about the payees.
type accountEvidence struct {
	conflicts []cell         // addresses and IBANs that contradict a payee given by name
	payee     crypto.Address // of the first conflict
	shared    bool           // the conflicts concern several payees
}

// freeText looks for an address or IBAN in a column that is not known to contain accounts.
func (r *rowCheck) freeText(at cell) {
	if len(at.text) < shortestAccount || r.row.To.IsZero() {
		return
	}
	isIBAN := addressbook.IsIssuedIBAN(at.text)
	if !isIBAN && !strings.Contains(at.text, "0x") && !strings.HasPrefix(at.text, "0X") || !r.byName() {
		return
	}
	text := at.text
	if !isIBAN {
		words := strings.Fields(text)
		i := slices.IndexFunc(words, addressbook.ResemblesAddress)
		if i < 0 {
			return
		}
		text = words[i]
	}
	accounts, err := r.accounts(text)
	switch e := &at.column.accounts; {
	case err == nil && slices.ContainsFunc(accounts, r.isParty):
	case err != nil, text != at.text, len(accounts) == 0 && !r.Book.HasIBAN(r.row.To):
		at.warn(maybeOther)
	default:
		if e.conflicts = append(e.conflicts, at); len(e.conflicts) == 1 {
			e.payee = r.row.To
		}
		e.shared = e.shared || e.payee != r.row.To
	}
}

func (r *rowCheck) isParty(account crypto.Address) bool {
	return account == r.row.To || account == r.Payer || account == r.Spender || account == r.row.Asset.Address
}

// concludeAccounts reports the conflicts of a column. One account beside every payee is the payer's or an approver's.
func (c *checker) concludeAccounts(column *checkedColumn) {
	e := column.accounts
	differs := func(at cell) bool { return !strings.EqualFold(at.text, e.conflicts[0].text) }
	constant := e.shared && len(e.conflicts) == len(c.table.Rows) && !slices.ContainsFunc(e.conflicts, differs)
	for _, at := range e.conflicts {
		if constant {
			at.warn(maybeOther)
		} else {
			c.stopAccount(at)
		}
	}
}
