package payfile

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/config/csvfile"
)

// A column that is not read must not say anything else about a row's payee, asset or date. Such columns are recognised by
// their values, and by these patterns, which match folded headers.
var (
	payeeHeader   = regexp.MustCompile(`payee|benefici|recipient|receiver|creditor|empfanger`)
	accountHeader = regexp.MustCompile(`iban|wallet|bankaccount|kontonummer|^(acc|acct|account)(number|no|nr)$|(payee|beneficiary|recipient|creditor)acc`)
	assetHeader   = regexp.MustCompile(`currenc|ccy|token|^asset(id|code|symbol|address|name|type)|^coin|wahrung|devise|moneda`)
	dateHeader    = regexp.MustCompile(`schedul|ausfuhrung|fallig|(execut(e|ion)|pay|payment|send|transfer|due|value)(on|at|date|time)$`)
	pastHeader    = regexp.MustCompile(`invoice|creat|issue|document|order|rechnung|beleg|factur`)
	// invoiceHeader matches the headers of text that tells invoices apart.
	invoiceHeader = regexp.MustCompile(`^((payment|invoice)?(description|memo|text|purpose|narrative|details)|remittance\w*|verwendungszweck|libelle|communication|concepto|causale|omschrijving)$`)
	dateLike      = regexp.MustCompile(`^(\d{1,4}[-./ ]\w{1,9}[-./ ]\d\d|\d{8}$|[A-Za-z]{3,9} \d{1,2}, \d{4})`)
)

// maxMisses is the number of values that are not assets after which a column's values are no longer looked up.
const maxMisses = 3

// An unreadColumn collects the evidence about one column.
type unreadColumn struct {
	payee, account, asset, date, past, invoice bool // what the header suggests

	assets, others int              // the number of values that name an asset or a currency, and of other values
	otherAsset     *csvfile.Problem // the first value that is not its row's asset
	problem        *csvfile.Problem // the first other reason not to ignore the column
}

func newUnreadColumn(header string) *unreadColumn {
	h := csvfile.Fold(header)
	return &unreadColumn{payee: payeeHeader.MatchString(h), account: accountHeader.MatchString(h), asset: assetHeader.MatchString(h),
		date: dateHeader.MatchString(h), past: pastHeader.MatchString(h), invoice: invoiceHeader.MatchString(h)}
}

// checkUnread rejects the unread columns that could change a payment, and sets the rows' invoice texts. rows has an element
// for each row of the table, whose payee and asset are zero if they are unknown.
func (r *reader) checkUnread(table *csvfile.Table, rows []Row) {
	found := map[int]*unreadColumn{}
	for c := range table.Unread() {
		if found[c.Position] == nil {
			found[c.Position] = newUnreadColumn(c.Header)
		}
		column, row := found[c.Position], &rows[c.Row]
		if column.invoice && row.Invoice == "" {
			row.Invoice = digest(c.Text)
		}
		if column.problem != nil {
			continue
		}
		if content, name := r.contradiction(column, c.Text, table.Rows[c.Row].Cells, row); content != "" {
			column.problem = new(table.Unsafe(c, content, name))
		} else if r.namesOtherAsset(column, c.Text, row.Asset) && column.otherAsset == nil {
			column.otherAsset = new(table.Unsafe(c, "a value that may be another asset or currency", "asset"))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(found)) {
		column := found[at]
		if column.asset || column.assets >= column.others {
			column.problem = cmp.Or(column.otherAsset, column.problem)
		}
		if column.problem != nil {
			r.file.Problems = append(r.file.Problems, *column.problem)
		}
	}
}

// contradiction returns what text says about a row's payee or date, if that is not how the row would be paid, and the
// name of the column that it belongs in.
func (r *reader) contradiction(column *unreadColumn, text string, cells []string, row *Row) (content, name string) {
	identifiers := cells[columnTo : columnName+1]
	isAddress, isIBAN := addressbook.ResemblesAddress(text), addressbook.KindOf(text) == addressbook.KindIBAN
	if isAddress || isIBAN || column.payee || column.account {
		accounts, _ := r.accounts(text)
		to, err := r.payee(append(slices.Clone(identifiers), text)...)
		switch {
		case slices.Contains(accounts, r.Payer), isAddress && slices.Contains(accounts, row.Asset.Address):
			return "", ""
		case isAddress && column.asset:
			return "the address of another asset", "asset"
		case isAddress && (err != nil || to != row.To):
			return "another address", "address"
		case isIBAN && (err != nil || to != row.To):
			return "an IBAN that may be another account", "iban"
		case len(accounts) > 0 && !slices.Contains(accounts, row.To):
			return "the name of another account", "payee"
		case column.account && len(accounts) == 0 && onlyNames(identifiers):
			return "an account that the address book cannot confirm", "address"
		}
	}
	if column.date || dateLike.MatchString(text) {
		past, future := r.dateOf(text, csvDates)
		// A number such as 30001012 is not a date, and an invoice's ambiguous date is in the past.
		soon := !future.IsZero() && future.Sub(r.Today) < 5*366*24*time.Hour && !(past && column.past)
		if soon || column.date && (!past || !future.IsZero()) {
			return "a date that may be in the future", "execution date"
		}
	}
	return "", ""
}

// namesOtherAsset reports whether text may name another asset than the row's. It also counts the values of the column.
func (r *reader) namesOtherAsset(column *unreadColumn, text string, asset Asset) bool {
	code := strings.ToUpper(text)
	isAsset := isCurrency(code) || currencySigns[code] != nil || code == asset.Symbol
	// Names and other free text are not sent to the node.
	if !isAsset && text == code && strings.ToLower(text) != code && column.others < maxMisses && r.assets.unknown < maxUnknownAssets/2 {
		_, isAsset = r.assets.lookup(text)
	}
	if isAsset {
		column.assets++
	} else {
		column.others++
	}
	return (isAsset || column.asset && !addressbook.ResemblesAddress(text)) && !r.assets.agrees(code, asset)
}
