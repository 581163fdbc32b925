package payfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/safetext"
)

// A checker applies the rules for the columns that are not read. A rule can reject a row, doubt it or warn, but cannot change a
// payment.
type checker struct {
	*reader
	table   *csvfile.Table
	format  numberFormat
	unit    string           // in the header of the amounts
	isOpen  bool             // the header of the amounts says that they remain to be paid
	columns []*checkedColumn // sorted by meaning
	current rowCheck         // reused for every row

	references map[string]int // the cached result of referenceCounts
}

// A checkedColumn is a column that is not read, and what its cells have shown so far.
type checkedColumn struct {
	csvfile.Unread
	index   int // in Table.Unread
	meaning int
	unit    string // the currency in the header
	flag    string // the cached result of Table.Flag
	results bool   // the header is that of the status in the results of a run
	label   bool   // it is not a column, but a line above the header
	hints   hints
	order   dateOrder

	warning  string // about the first cell with a warning
	warnings int

	payer      string // the latest text that agrees with the paying account
	text, word string // the latest argument and result of cell.word
	bills      map[billKey]lineItems
	debits     []cell
	hasCredit  bool
	accounts   accountEvidence

	codes       codeEvidence // from the rows that are paid in --asset
	statedCodes codeEvidence // from the rows that state their asset
}

// A cell is text in a checked column.
type cell struct {
	column *checkedColumn
	line   int
	text   string
}

// A rowCheck is a payment, and the facts that the known columns of its row state. The payee, asset or amount is zero if it
// could not be read.
type rowCheck struct {
	*checker
	row    Row
	cells  []string // the cells that are read
	amount amountCell

	accountStated bool   // a checked column has the payee's address or IBAN
	assetStated   bool   // the asset does not come from --asset alone
	openStated    bool   // the amount has been compared with what remains to be paid
	side          string // "source" or "target", if the row says which of two currencies its amount is in
	total         cell
}

func (r *reader) newChecker(table *csvfile.Table) *checker {
	c := &checker{reader: r, table: table, unit: r.headerUnit(table)}
	header, _ := table.Header(columnAmount)
	base, _ := csvfile.SplitUnit(header)
	c.isOpen = meaningByHeader[csvfile.Fold(base)] == columnOpenBalance || paymentAmounts.has(csvfile.Fold(base))
	var checked, texts []string
	for i, unread := range table.Unread {
		folded := csvfile.Fold(unread.Header)
		column := &checkedColumn{Unread: unread, index: i, results: folded == "status", hints: hintsOf(folded)}
		column.meaning, column.unit = r.meaningOf(cmp.Or(unread.Mapped, unread.Header))
		if column.Required {
			checked = append(checked, column.Header)
		}
		if meanings[column.meaning].check == nil {
			continue
		}
		c.columns = append(c.columns, column)
		if column.meaning != columnUnknown {
			checked = append(checked, column.Header)
		}
		if column.meaning == columnInvoiceText {
			texts = append(texts, fmt.Sprintf("%.50q", column.Header))
		}
		if column.meaning == columnUnknown && r.Strict && !column.Required {
			r.reject(0, fmt.Errorf("the column %.50q is unknown, which --strict does not allow: if it affects what is paid, "+
				"give its meaning with %s=NAME, such as status or open-balance, or its values with --require; "+
				"otherwise pass %[2]s=ignore", column.Header, c.flag(column)))
		}
	}
	slices.SortStableFunc(c.columns, func(a, b *checkedColumn) int { return a.meaning - b.meaning })
	r.file.Notes = append(r.file.Notes, table.NotesExcept(checked)...)
	if len(texts) > 0 {
		r.note("These columns are not sent, but the duplicate check compares them: %s.", strings.Join(texts, ", "))
	}
	return c
}

// resultStatuses are the statuses in the results of `tally pay`.
var resultStatuses = []string{"unsent", "failed", "invalid", "paid", "skipped", "duplicate", "unknown"}

// restoreReference removes the escaping from the reference of a row that was copied from the results of a run.
func (c *checker) restoreReference(cells, unread []string) {
	for _, column := range c.columns {
		if column.results && slices.Contains(resultStatuses, unread[column.index]) {
			cells[columnReference] = safetext.FromSpreadsheetCell(cells[columnReference])
		}
	}
}

// invoice returns the digest of a row's invoice texts, regardless of their order.
func (c *checker) invoice(unread []string) string {
	var texts []string
	for _, column := range c.columns {
		if column.meaning == columnInvoiceText {
			texts = append(texts, unread[column.index])
		}
	}
	slices.Sort(texts)
	return digest(strings.Join(texts, ""))
}

func (c *checker) checkRow(row Row, cells []string, amount amountCell, unread []string) {
	if len(c.columns) == 0 {
		return
	}
	c.current = rowCheck{checker: c, row: row, cells: cells, amount: amount,
		assetStated: cmp.Or(cells[columnAsset], cells[columnCurrency], amount.unit, c.unit) != ""}
	for _, column := range c.columns {
		if text := unread[column.index]; text != "" {
			meanings[column.meaning].check(&c.current, cell{column, row.Line, text})
		} else if column.meaning == columnApproved || column.meaning == columnApprovalStatus {
			c.doubtValue(cell{column, row.Line, text}, notApproved)
		}
	}
}

// finish applies the rules that depend on a whole column, and adds one note for each column with warnings.
func (c *checker) finish() {
	for _, column := range c.columns {
		c.concludeDebits(column)
		if !c.concludeCodes(column) {
			c.reportCodes(column.codes, false)
			c.reportCodes(column.statedCodes, true)
			c.concludeAccounts(column)
		}
		c.noteWarnings(column)
	}
}

func (c *checker) noteWarnings(column *checkedColumn) {
	if column.warnings == 1 {
		c.note("%s.", column.warning)
	} else if column.warnings > 1 {
		c.note("%s. This column needs checking in %d rows.", column.warning, column.warnings)
	}
}

// stop rejects the row of a cell. advice must never lead to an overpayment, so the override comes last.
func (c *checker) stop(at cell, finding, advice string) {
	c.reject(at.line, errors.New(at.describe(finding, advice, c.ignoreAdvice(at.column))))
}

const deleteOrCorrect = "delete the row, or check and correct it"

// doubt records that a cell may mean that its row is not due as it would be paid. A value that --require allows is not
// doubtful, because the user has named it.
func (c *checker) doubt(at cell, finding string) {
	c.addDoubt(at, finding, c.ignoreAdvice(at.column))
}

// doubtValue is like doubt, for a column with few values. It does not fill in the value, because pasting that would pay the row.
func (c *checker) doubtValue(at cell, finding string) {
	header := strings.TrimPrefix(c.flag(at.column), c.Columns.Flag+" ")
	c.addDoubt(at, finding, "if the value always means that a row is due, name each such value with --require "+header+"=VALUE; "+
		c.ignoreAdvice(at.column))
}

func (c *checker) addDoubt(at cell, finding, override string) {
	advice := deleteOrCorrect
	if at.column.label {
		advice = "check the rows, and correct the file"
	}
	if !at.column.Required {
		c.file.Doubts = append(c.file.Doubts, csvfile.Problem{Line: at.line, Cause: at.describe(finding, advice, override)})
	}
}

func (c *checker) ignoreAdvice(column *checkedColumn) string {
	if column.label {
		return "if this line does not apply, delete it"
	}
	return "if the column means something else, pass " + c.flag(column) + "=ignore"
}

func (at cell) describe(finding, advice, override string) string {
	return fmt.Sprintf("%.50q is %.50q, %s: %s; %s", at.column.Header, at.text, finding, advice, override)
}

func (c *checker) flag(column *checkedColumn) string {
	if column.flag == "" {
		column.flag = c.table.Flag(column.Unread)
	}
	return column.flag
}

// warn notes a cell that is usually harmless, because the row or the address book says what to pay.
func (at cell) warn(finding string) {
	if at.column.warnings++; at.column.warnings == 1 {
		at.column.warning = fmt.Sprintf("Check line %d: %.50q is %.50q, %s", at.line, at.column.Header, at.text, finding)
	}
}
