package payfile

import (
	"regexp"
	"slices"
	"strings"
)

// An unknown header can suggest a currency, a payee or an account. A cell under it that contradicts the payment is
// only sometimes a mistake, so it causes a doubt or a warning. These patterns match folded headers.
var (
	assetHint   = regexp.MustCompile(`currenc[yi]|ccy|wahrung|devise|moneda|token|crypto|^coin|^asset(id|code|name|type)`)
	payeeHint   = regexp.MustCompile(`(payee|beneficiary|recipient|receiver|creditor|empfanger)(name)?\d?$`)
	messageHint = regexp.MustCompile(`note|message|memo|mail|nachricht`) // as in "Note to recipient"
	payerHint   = regexp.MustCompile(`debtor|payer|debit|sender|source|^from|auftraggeber`)
	accountHint = regexp.MustCompile(`iban|wallet|bank(account|details)|^(acct|konto|acn[or])|acc(t|ount)?(number|no|nr)$|` +
		`(payee|beneficiary|recipient|creditor)acc`)
)

// hints are what a header suggests about its column.
type hints struct{ asset, payee, account bool }

func hintsOf(folded string) hints {
	return hints{
		asset:   assetHint.MatchString(folded),
		payee:   payeeHint.MatchString(folded) && !messageHint.MatchString(folded),
		account: accountHint.MatchString(folded) && !payerHint.MatchString(folded),
	}
}

func (h hints) suggestPayee() bool { return h.payee || h.account }

func (at cell) hasDigit() bool { return strings.ContainsAny(at.text, "0123456789") }

func (at cell) isFlag() bool { return yesWords.has(at.word()) || noWords.has(at.word()) }

func (at cell) isPlaceholder() bool { return at.text == "-" || strings.EqualFold(at.text, "n/a") }

// mayNameAsset reports whether a cell may be a name such as Yen or BTC. Rates, amounts and flags are not.
func (at cell) mayNameAsset() bool {
	return at.column.hints.asset && !at.hasDigit() && !at.isFlag()
}

// otherPayee doubts another name from the address book. If the row gives only a name, it also doubts a name that the book
// lacks, and warns of such an account, which is usually the payee's bank account. freeText checks addresses and IBANs.
func (r *rowCheck) otherPayee(at cell) {
	if !at.column.hints.suggestPayee() || at.isFlag() || at.isPlaceholder() || accountIn(at.text) != "" {
		return
	}
	switch accounts := r.Book.Lookup(at.text); {
	case slices.ContainsFunc(accounts, r.isParty):
	case len(accounts) > 0:
		r.doubt(at, maybeOther)
	case r.byName() && at.column.hints.payee:
		r.doubt(at, unconfirmed)
	case r.byName():
		at.warn(unconfirmed)
	}
}
