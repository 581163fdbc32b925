package payfile

import (
	"regexp"
	"slices"
	"strings"
)

// Release 0.4.0 stopped at a contradiction under an unknown header that suggests a currency or a payee. It was sometimes
// right, so such a cell causes a warning. These patterns match folded headers.
var (
	assetHint = regexp.MustCompile(`currency|ccy|wahrung|devise|moneda|token|crypto|^coin|^asset(code|name)`)
	payeeHint = regexp.MustCompile(`(payee|beneficiary|recipient|receiver|creditor|empfanger)(name)?\d?$`)
)

// mayNameAsset reports whether a cell may be a name such as Yen or BTC. Rates, amounts and flags are not.
func (at cell) mayNameAsset() bool {
	return at.column.hintsAsset && !strings.ContainsAny(at.text, "0123456789") && !yesWords.has(at.word()) && !noWords.has(at.word())
}

// otherName warns of the name of another entry in the address book.
func (r *rowCheck) otherName(at cell) {
	if !at.column.hintsPayee || !onlyNames([]string{at.text}) {
		return
	}
	if accounts := r.Book.Lookup(at.text); len(accounts) > 0 && !slices.ContainsFunc(accounts, r.isParty) {
		at.warn(maybeOther)
	}
}
