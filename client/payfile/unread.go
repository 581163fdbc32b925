package payfile

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/config/csvfile"
	"github.com/tallystick/tallystick/ledger"
)

// A column that is not read must not say anything else about a row's payee, asset or date. Such columns are recognised by
// their values, and by these patterns, which match folded headers.
var (
	payeeHeader   = regexp.MustCompile(`(payee|beneficiary|recipient|receiver|creditor|empfanger)(name)?\d?$`)
	payerHeader   = regexp.MustCompile(`debtor|payer|debit|sender|source|^from|auftraggeber`)
	accountHeader = regexp.MustCompile(`iban|wallet|bank(account|details)|^(acct|konto|acn[or])|acc(t|ount)?(number|no|nr)$|(payee|beneficiary|recipient|creditor)acc`)
	assetHeader   = regexp.MustCompile(`currenc|ccy|^curr?$|token|crypto|^asset(id|code|symbol|address|name|type)|^coin|wahrung|devise|moneda`)
	dateHeader    = regexp.MustCompile(`^date|date$|datum|termin$|scheduled|ausfuhrung|fallig|(execute|pay|send)(on|at)$`)
	pastHeader    = regexp.MustCompile(`^(invoice|bill|creat|issue|document|order|book|post|rechnung|beleg|buchung)[a-z]{0,4}(date|datum)?$|factur|update|mandate|birth`)
	// invoiceHeader matches the headers of text that tells invoices apart.
	invoiceHeader = regexp.MustCompile(`^((payment|invoice)?(description|memo|text|purpose|narrative|details)|remittance\w*|(invoice|bill)(no|number|id)?|` +
		`rechnung(snummer|snr)?|verwendungszweck|libelle|communication|concepto|causale|omschrijving)$`)
)

// accountInText matches an address or a compact IBAN that is part of a longer text.
var accountInText = regexp.MustCompile(`\b(0x[0-9a-fA-F]{40}|[A-Z]{2}\d\d[A-Z\d]{11,30})\b`)

// An unreadColumn collects the evidence about one column.
type unreadColumn struct {
	payee, payer, account, asset, date, past, invoice bool // what the header suggests

	assets, others int              // the number of values that name an asset or a currency, and of other values
	otherAsset     *csvfile.Problem // the first value that is not its row's asset
	problem        *csvfile.Problem // the first other reason not to ignore the column
}

func newUnreadColumn(header string) *unreadColumn {
	h := csvfile.Fold(header)
	return &unreadColumn{payee: payeeHeader.MatchString(h), payer: payerHeader.MatchString(h), account: accountHeader.MatchString(h), asset: assetHeader.MatchString(h),
		date: dateHeader.MatchString(h), past: pastHeader.MatchString(h), invoice: invoiceHeader.MatchString(h)}
}

// checkUnread rejects the unread columns that could change a payment, and sets the rows' invoice texts. rows has an element
// for each row of the table, whose payee and asset are zero if they are unknown.
func (r *reader) checkUnread(table *csvfile.Table, rows []Row) {
	found := map[int]*unreadColumn{}
	texts := make([][]string, len(rows))
	for c := range table.Unread() {
		if found[c.Position] == nil {
			found[c.Position] = newUnreadColumn(c.Header)
		}
		column, row := found[c.Position], &rows[c.Row]
		if column.invoice {
			texts[c.Row] = append(texts[c.Row], c.Text)
		}
		if column.problem != nil {
			continue
		}
		if content, name := r.otherAccount(column, c.Text, table.Rows[c.Row].Cells[columnTo:columnName+1], row); content != "" {
			column.problem = new(table.Unsafe(c, content, name))
		} else if r.mayBeLater(column, c.Text) {
			column.problem = new(table.Unsafe(c, "a date that may be in the future", "execution date"))
		} else if r.namesOtherAsset(column, c.Text, row.Asset) && column.otherAsset == nil {
			column.otherAsset = new(table.Unsafe(c, "a value that may be another asset or currency", "asset"))
		}
	}
	for i := range rows {
		slices.Sort(texts[i]) // the order of the columns does not matter
		rows[i].Invoice = digest(strings.Join(texts[i], ""))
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

// checkLabels applies the rules for assets and dates to the lines above the header, such as "Currency:,EUR".
func (r *reader) checkLabels(lines []csvfile.Row) {
	for _, line := range lines {
		if len(line.Cells) < 2 {
			continue
		}
		column, value := newUnreadColumn(line.Cells[0]), line.Cells[1]
		otherAsset := func(row Row) bool { return r.namesOtherAsset(column, value, row.Asset) }
		if column.date && r.mayBeLater(column, value) || column.asset && slices.ContainsFunc(r.file.Rows, otherAsset) {
			r.reject(line.Line, fmt.Errorf("%.50q is %.50q, which is not how the rows would be paid: delete the line if it does not apply", line.Cells[0], value))
		}
	}
}

// otherAccount describes text if it may be another account than the row's payee, and names the column that it belongs in.
func (r *reader) otherAccount(column *unreadColumn, text string, identifiers []string, row *Row) (content, name string) {
	const shortest = 15
	if len(text) >= shortest {
		if part := accountInText.FindString(text); addressbook.ResemblesAddress(part) || addressbook.CheckIBAN(part) == nil {
			text = part
		}
	}
	isAddress := len(text) >= shortest && addressbook.ResemblesAddress(text)
	isIBAN := len(text) >= shortest && addressbook.KindOf(text) == addressbook.KindIBAN
	if !isAddress && !isIBAN && !column.payee && !column.account {
		return "", ""
	}
	accounts, _ := r.accounts(text)
	to, err := r.payee(append(slices.Clone(identifiers), text)...)
	switch differs := err != nil || to != row.To; {
	case slices.Contains(accounts, r.Payer), isAddress && slices.Contains(accounts, row.Asset.Address):
	case isAddress && column.asset:
		return "the address of another asset", "asset"
	case differs && column.payer && !column.payee:
		return "an account that is not known to be the payer", "from"
	case differs && isAddress:
		return "another address", "address"
	case differs && isIBAN:
		return "an IBAN that may be another account", "iban"
	case column.account && !column.payer && len(accounts) == 0 && onlyNames(identifiers):
		return "an account that the address book cannot confirm", "address"
	case column.payee && !slices.Contains(accounts, row.To) && (len(accounts) > 0 || onlyNames(identifiers)):
		return "another name", "payee"
	}
	return "", ""
}

// mayBeLater reports whether text may be a date in the future. An invoice's ambiguous date is in the past.
func (r *reader) mayBeLater(column *unreadColumn, text string) bool {
	if !column.date && !strings.ContainsAny(text, "0123456789") {
		return false
	}
	date := r.readDate(text, column.date)
	return date.future && !(date.past && column.past) || column.date && !column.past && !date.past
}

// isAssetName reports whether text is an asset's symbol or a currency. A name such as Ron is not a currency.
func (r *reader) isAssetName(text string) bool {
	code := strings.ToUpper(text)
	return (text == code || text == strings.ToLower(text)) && isCurrency(code) || currencySigns[code] != nil || ledger.ValidSymbol(code) && r.IsSymbol(code)
}

// namesOtherAsset reports whether text may name another asset than the row's. It also counts the values of the column.
func (r *reader) namesOtherAsset(column *unreadColumn, text string, asset Asset) bool {
	isAsset := r.isAssetName(text)
	if isAsset {
		column.assets++
	} else {
		column.others++
	}
	return (isAsset || column.asset && !addressbook.ResemblesAddress(text)) && !r.assets.agrees(strings.ToUpper(text), asset)
}
