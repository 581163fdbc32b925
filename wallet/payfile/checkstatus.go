package payfile

import (
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/csvfile"
)

// words is a set of values that match after folding.
type words struct {
	list   string // as in docs/reference/payment-file-headers.md
	folded map[string]bool
}

func newWords(list string) words {
	w := words{list, map[string]bool{}}
	for _, word := range split(list) {
		w.folded[csvfile.Fold(word)] = true
	}
	return w
}

func (w words) has(folded string) bool { return w.folded[folded] }

var (
	settledWords = newWords("paid, paid on, fully paid, paid in full, already paid, overpaid, settled, in payment, bezahlt, bezahlt am, gezahlt, " +
		"beglichen, ausgeglichen, in zahlung, payé, payée, réglé, réglée, soldé, soldée, pagado, pagada, pagato, pagata, saldato, saldata, betaald, voldaan")
	sentWords   = newWords("complete, completed, processed, executed, sent, success, successful, succeeded, cleared, reconciled, ausgeführt")
	resultWords = newWords("skipped, duplicate, unknown")
	partlyWords = newWords("partial, partially, partly, in part, partially paid, partly paid, " +
		"part paid, debit note issued, teilweise bezahlt, teilbezahlt, partiellement payé, " +
		"partiellement payée, partiellement réglé, pagado parcialmente, parcialmente pagado, parzialmente pagato, gedeeltelijk betaald, deels betaald")
	withheldWords = newWords("cancel, cancelled, canceled, void, voided, deleted, reversed, rejected, denied, written off, hold, on hold, held, " +
		"payment hold, blocked, disputed, in dispute, do not pay, not approved, unapproved, " +
		"storniert, abgebrochen, abgelehnt, gesperrt, annulé, annulée, bloqué, bloquée, " +
		"en litige, anulado, anulada, cancelado, cancelada, bloqueado, bloqueada, annullato, annullata, stornato, bloccato, bloccata, geannuleerd, geblokkeerd")
	creditWords = newWords("credit note, credit memo, vendor credit, vendor credit note, supplier credit, supplier credit note, bill credit, " +
		"bill credit note, purchase credit, purchase credit note, in_refund, accpaycredit, gutschrift, lieferantengutschrift, storno, avoir, " +
		"avoir fournisseur, note de crédit, nota de crédito, nota de abono, nota di credito, nota credito, creditnota, creditfactuur")
	payableWords = newWords("open, unpaid, not paid, due, overdue, awaiting payment, to pay, approved, authorised, authorized, posted, submitted, " +
		"received, pending, ready, active, unsent, failed, invalid, offen, unbezahlt, nicht bezahlt, fällig, überfällig, freigegeben, à payer, " +
		"impayé, impayée, non payé, pendiente, no pagado, da pagare, non pagato, openstaand, te betalen, niet betaald")
	approvedWords = newWords("approved, authorised, authorized, freigegeben")
	yesWords      = newWords("yes, y, true, t, 1, x, ja, j, wahr, oui, vrai, sí, verdadero, vero, waar")
	noWords       = newWords("no, n, false, f, 0, nein, falsch, non, faux, falso, nee, onwaar")
	// emptyWords say that a column for holds has nothing to report.
	emptyWords = newWords("none, null, n/a, released, resolved, lifted, no hold, not held, not on hold, no block, not blocked, free for payment")

	// doubtfulTypes reduce a debt in a supplier's account, but can be payments in other files.
	doubtfulTypes = newWords("credit, refund, debit note, debit memo, bill payment, prepayment, overpayment")

	paymentAmounts = newWords("payment amount, transfer amount")
)

const (
	deleteRow    = "delete the row"
	deductCredit = "apply any unused credit to an unpaid bill of the same payee, in your books too, and then delete the credit's row"
	payLineItems = "if these rows are one bill, reduce their sum to this value, and otherwise clear this cell"
	notApproved  = "so the row may not be approved"
	maybeSettled = "so the bill may be settled"
	payBalance   = "change the amount to this value, and keep only one row for each bill"
)

// word folds a value, without a date or remark that follows it, as in "Paid 1 May" and "On hold (see mail)".
func word(text string) string {
	if end := strings.IndexAny(text, "0123456789"+remarkMarks); end > 0 {
		text = text[:end]
	}
	text, _, _ = strings.Cut(text, " - ")
	return foldStatus(text)
}

// remarkMarks are the characters that start a remark.
const remarkMarks = "(,;:–"

// foldStatus keeps PAYE, a British payroll scheme, distinct from the French "payé".
func foldStatus(text string) string {
	if strings.Trim(text, " )") == "PAYE" {
		return text
	}
	return csvfile.Fold(text)
}

// statusWord is like word, but prefers a remark that is a reason not to pay, as in "Open (disputed)" and "Paid (partly)".
func (at cell) statusWord() string {
	text := strings.ReplaceAll(at.text, " - ", ",")
	if !strings.ContainsAny(text, remarkMarks) || creditWords.has(at.word()) {
		return at.word()
	}
	const longestStatus = 200 // bounds the search for labels
	text = text[:min(len(text), longestStatus)]
	parts := []string{at.word()}
	for part := range strings.FieldsFuncSeq(text, func(c rune) bool { return strings.ContainsRune(remarkMarks, c) }) {
		_, value, isLabel := strings.Cut(text, part+":")
		denied := isLabel && (strings.Trim(value, " 0.,)") == "" || noWords.has(word(value))) // as in "Open (paid: 0.00)"
		if !denied {
			parts = append(parts, foldStatus(part))
		}
	}
	for _, reasons := range []words{withheldWords, partlyWords, settledWords} {
		if i := slices.IndexFunc(parts, reasons.has); i >= 0 {
			return parts[i]
		}
	}
	return at.word()
}

// word is like the function word, but folds a repeated value only once.
func (at cell) word() string {
	if at.text != at.column.text {
		at.column.text, at.column.word = at.text, word(at.text)
	}
	return at.column.word
}

// hasRemark reports whether letters or digits follow the cell's word, as in "Approved 1/2".
func (at cell) hasRemark() bool {
	return at.text != at.word() && csvfile.Fold(at.text) != at.word()
}

// isNo reports whether a cell says no, or that there is nothing to report.
func (at cell) isNo() bool {
	value := csvfile.Fold(at.text)
	return noWords.has(value) || emptyWords.has(value) || strings.Trim(at.text, "-–—☐") == ""
}

func isYes(text string) bool {
	return text == "1" || text[0] > '9' && (yesWords.has(word(text)) || strings.ContainsAny(text, "✓✔✅☑"))
}

func (r *rowCheck) status(at cell) {
	switch value := at.statusWord(); {
	case payableWords.has(value) && at.hasRemark():
		r.doubtValue(at, "whose remark may be a reason not to pay")
	case payableWords.has(value):
	case settledWords.has(value) && strings.Contains(at.text, "%"):
		r.stop(at, "so some or all of the bill is paid", deleteRow+", or change the amount to what is still owed and clear this cell")
	case settledWords.has(value):
		r.stopSettled(at)
	case resultWords.has(at.text) && at.column.results:
		r.stop(at, "so an earlier run may have paid the row", "delete the row, or finish that run with its original command and file")
	case withheldWords.has(value):
		r.stopWithheld(at)
	case creditWords.has(value), value == "return":
		r.stopCredit(at)
	case !partlyWords.has(value):
		r.doubtValue(at, "which is not known to mean that the row is due")
	case !r.openStated && !r.isOpen:
		r.stopPartlyPaid(at)
	}
}

// paymentStatus knows more values than status: completed work is owed, but a completed payment is not.
func (r *rowCheck) paymentStatus(at cell) {
	if sentWords.has(at.word()) {
		r.stopSettled(at)
	} else {
		r.status(at)
	}
}

// approvalStatus accepts fewer values than status: a pending bill is owed, but a pending approval has not been given.
func (r *rowCheck) approvalStatus(at cell) {
	if value := at.statusWord(); payableWords.has(value) && !approvedWords.has(value) {
		r.doubtValue(at, notApproved)
	} else {
		r.status(at)
	}
}

func (r *rowCheck) documentType(at cell) {
	if creditWords.has(at.word()) {
		r.stopCredit(at)
	} else if doubtfulTypes.has(at.word()) {
		r.doubtValue(at, "so the row may reduce what is owed")
	}
}

func (r *rowCheck) creditNote(at cell) {
	if isYes(at.text) {
		r.stopCredit(at)
	} else if !at.isNo() {
		r.doubtValue(at, "so the row may be a credit")
	}
}

// hold stops at any value except a no or zero, because such columns often contain a reason or its code.
func (r *rowCheck) hold(at cell) {
	if at.isNo() {
		return
	}
	if held, isNumber := r.number(at); !isNumber || held.high.Sign() != 0 {
		r.stopWithheld(at)
	}
}

func (r *rowCheck) approved(at cell) {
	if value := at.word(); noWords.has(value) || withheldWords.has(value) {
		r.stopWithheld(at)
	} else if !isYes(at.text) && !approvedWords.has(value) || at.hasRemark() {
		r.doubtValue(at, notApproved)
	}
}

// debitCredit finds the debits of a supplier's account, which reduce what is owed.
func (r *rowCheck) debitCredit(at cell) {
	switch csvfile.Fold(at.text) {
	case "s", "soll":
		r.stopCredit(at)
	case "d", "dr", "dbit", "debit":
		at.column.debits = append(at.column.debits, at)
	case "c", "cr", "crdt", "credit":
		at.column.hasCredit = true
	}
}

// concludeDebits stops at a mix of debits and credits. A bank's layout can mark all payments as either.
func (c *checker) concludeDebits(column *checkedColumn) {
	if !column.hasCredit {
		return
	}
	for _, at := range column.debits {
		c.stop(at, "but other rows are credits", "offset each payee's debits and credits, and keep only what is owed")
	}
}

func (c *checker) stopSettled(at cell)  { c.stop(at, "so the row is already paid", deleteRow) }
func (c *checker) stopWithheld(at cell) { c.stop(at, "so the row must not be paid", deleteRow) }
func (c *checker) stopCredit(at cell)   { c.stop(at, "so the row is a credit", deductCredit) }

func (c *checker) stopPartlyPaid(at cell) {
	c.stop(at, "so the bill is partly paid", "change the amount to what is still owed, and then clear this cell")
}
