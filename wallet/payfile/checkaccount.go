package payfile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
)

const (
	shortestAccount = 15 // the length of a Norwegian IBAN
	maybeOther      = "which may be another account than the payee's"
	unconfirmed     = "which the address book cannot confirm"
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
		at.warn(unconfirmed)
	case at.column.hints.payee:
		r.otherPayee(at)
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
		r.doubt(at, "which is not the paying account")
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
	text := accountIn(at.text)
	if text == "" {
		return
	}
	accounts, err := r.accounts(text)
	switch e := &at.column.accounts; {
	case err == nil && slices.ContainsFunc(accounts, r.isParty):
	case len(accounts) > 0 && at.column.hints.suggestPayee() && (!r.byName() || text != at.text):
		r.doubt(at, maybeOther)
	case !r.byName():
		if len(accounts) > 0 { // a payee can also have a bank account that the address book lacks
			at.warn(maybeOther)
		}
	case err != nil, text != at.text, len(accounts) == 0 && !r.Book.HasIBAN(r.row.To):
		at.warn(maybeOther)
	default:
		if e.conflicts = append(e.conflicts, at); len(e.conflicts) == 1 {
			e.payee = r.row.To
		}
		e.shared = e.shared || e.payee != r.row.To
	}
}

// accountIn returns text if it is an IBAN, or else a word of it that is an IBAN or resembles an address, or "".
func accountIn(text string) string {
	if addressbook.IsIssuedIBAN(text) {
		return text
	}
	if strings.Contains(text, "0x") || strings.HasPrefix(text, "0X") {
		words := strings.Fields(text) // keeps a link whole
		if i := slices.IndexFunc(words, addressbook.ResemblesAddress); i >= 0 {
			return words[i]
		}
	}
	for word := range strings.FieldsFuncSeq(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }) {
		if strings.HasPrefix(word, "0x") && addressbook.ResemblesAddress(word) || addressbook.IsIssuedIBAN(word) {
			return word
		}
	}
	return ""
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
