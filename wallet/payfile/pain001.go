package payfile

import (
	"bufio"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// A message is the state of reading one pain.001 document. The document has a group header (GrpHdr) and batches
// (PmtInf), which contain the transactions (CdtTrfTxInf).
type message struct {
	*reader
	document
	header       fields
	total, batch tally
	batches      int
	debtor       string                    // the first debtor account
	debtorKnown  bool                      // whether that account is known to be the paying account
	byName       map[crypto.Address]string // for payees that were resolved by name, their account number
	remittances  int                       // the number of transactions with remittance information
	positions    []int                     // of each row among the transactions, counted from 1
	lastLine     int                       // of the latest transaction
	sharedLine   bool                      // two transactions start on one line
}

// A tally counts transactions and adds their amounts, regardless of currency.
type tally struct {
	count      int
	sum        big.Rat
	unreadable bool // an amount is missing from sum
}

func (r *reader) tooManyPayments() error {
	return fmt.Errorf("the file has more than %d payments: %w", r.RowLimit, csvfile.ErrTooManyRows)
}

func (r *reader) readPain001(input *bufio.Reader) error {
	d, err := newDocument(input)
	if err != nil {
		return err
	}
	m := &message{reader: r, document: d, header: newFields(), byName: map[crypto.Address]string{}}
	root, _, err := m.child()
	if err != nil {
		return err
	}
	if err := checkRoot(root.Name); err != nil {
		return err
	}
	err = m.children(newFields(), "CstmrCdtTrfInitn", func() error { return m.children(m.header, "PmtInf", m.readBatch) })
	if err != nil {
		return err
	}
	if _, more, err := m.child(); more || err != nil {
		return cmp.Or(err, fmt.Errorf("a second document starts on line %d: put each document in a separate file", m.line()))
	}
	if !m.header.has("GrpHdr/NbOfTxs") {
		r.reject(0, errors.New("the group header has no transaction count (GrpHdr/NbOfTxs): export the file again"))
	}
	r.reject(0, prefixed("the group header", m.header.checkSingle("GrpHdr", "GrpHdr/NbOfTxs", "GrpHdr/CtrlSum"),
		m.total.checkCount(m.header, "GrpHdr/NbOfTxs"), m.total.checkSum(m.header, "GrpHdr/CtrlSum"))...)
	r.file.Message = digest(m.header.text["GrpHdr/MsgId"])
	m.numberRows()
	m.addNotes()
	return nil
}

// messageID finds a message's name, variant and version in a namespace. National namespaces add text around them,
// or use another variant.
var messageID = regexp.MustCompile(`\b([a-z]{4}\.\d{3})\.\d{3}\.(\d\d)`)

var otherMessages = map[string]string{
	"pain.002": "a payment status report", "pain.008": "a direct debit order", "pacs.008": "a transfer between banks",
	"camt.052": "an account report", "camt.053": "an account statement", "camt.054": "a debit or credit notification",
}

func checkRoot(root xml.Name) error {
	id := messageID.FindStringSubmatch(root.Space)
	switch {
	case root.Local == "Workbook", root.Local == "document", strings.EqualFold(root.Local, "html"), root.Local == "table":
		return errors.New("this is a workbook or web page: open it in a spreadsheet program, and choose File > Save As > CSV")
	case root.Local != "Document" || id == nil:
		return fmt.Errorf("this XML is not pain.001: its root element is %.50q in the namespace %.100q, "+
			"not Document in a pain.001 namespace", root.Local, root.Space)
	case id[1] != "pain.001":
		return fmt.Errorf("this is %s (%s), not a credit transfer order: export the payments as pain.001",
			cmp.Or(otherMessages[id[1]], "another ISO 20022 message"), id[0])
	case id[2] != "03" && id[2] != "09":
		return fmt.Errorf("%s is not supported: export the payments as pain.001.001.03 or pain.001.001.09", id[0])
	}
	return nil
}

func (m *message) readBatch() error {
	if declared, _ := strconv.Atoi(m.header.text["GrpHdr/NbOfTxs"]); declared > m.RowLimit || m.batches == m.RowLimit {
		return m.tooManyPayments()
	}
	m.batches, m.batch = m.batches+1, tally{}
	line := m.line()
	rows := len(m.file.Rows)
	f := newFields()
	if err := m.children(f, "CdtTrfTxInf", m.readTransaction); err != nil {
		return err
	}
	var methodErr error
	if method := f.text["PmtMtd"]; method != "TRF" && method != "TRA" {
		methodErr = fmt.Errorf("payment method %s is not a transfer (TRF): cheques and debits cannot be paid", crypto.Quote(method))
	}
	date := cmp.Or(f.text["ReqdExctnDt/Dt"], f.text["ReqdExctnDt/DtTm"], f.text["ReqdExctnDt"])
	if m.reject(line, prefixed(fmt.Sprintf("batch %d (%s)", m.batches, crypto.Quote(f.text["PmtInfId"])),
		f.checkSingle("PmtMtd", "NbOfTxs", "CtrlSum", "ReqdExctnDt", "DbtrAcct"), methodErr, m.checkDate(date, m.dateOf(date, isoDates)),
		m.checkDebtor(f), m.batch.checkCount(f, "NbOfTxs"), m.batch.checkSum(f, "CtrlSum"))...) {
		m.file.Rows = m.file.Rows[:rows]
	}
	return nil
}

// checkDebtor checks that a batch debits the same account as the first batch, and no account other than the payer's.
func (m *message) checkDebtor(f fields) error {
	account := cmp.Or(f.text["DbtrAcct/Id/IBAN"], f.text["DbtrAcct/Id/Othr/Id"])
	known, err := m.checkPayer(account)
	proxyKnown, proxyErr := m.checkPayer(f.text["DbtrAcct/Prxy/Id"])
	if known = known || proxyKnown; m.batches == 1 {
		m.debtor, m.debtorKnown = account, known
	}
	if account != m.debtor && !(known && m.debtorKnown) {
		return fmt.Errorf("the debtor account is %s, but that of the first batch is %s: export a separate file for each paying account",
			crypto.Quote(account), crypto.Quote(m.debtor))
	}
	return cmp.Or(err, proxyErr)
}

func (m *message) readTransaction() error {
	if m.total.count == m.RowLimit {
		return m.tooManyPayments()
	}
	row, f := Row{Line: m.line()}, newFields()
	m.sharedLine, m.lastLine = m.sharedLine || row.Line == m.lastLine, row.Line
	if err := m.children(f, "", nil); err != nil {
		return err
	}
	id := f.text["PmtId/EndToEndId"]
	if !strings.EqualFold(id, "NOTPROVIDED") {
		row.Reference = id
	}
	if f.has("RmtInf") {
		m.remittances++
		row.Invoice = digest(f.text["RmtInf/Ustrd"] + f.text["RmtInf/Strd/RfrdDocInf/Nb"] + f.text["RmtInf/Strd/CdtrRefInf/Ref"])
	}
	var payeeErr, chequeErr error
	row.To, payeeErr = m.creditor(f)
	if f.has("ChqInstr") {
		chequeErr = errors.New("a cheque (ChqInstr) cannot be paid on the ledger")
	}
	amountErr := m.readAmount(f, &row)
	repeatErr := f.checkSingle("PmtId/EndToEndId", "Amt/InstdAmt", "Amt/InstdAmt@Ccy", "Cdtr/Nm", "CdtrAcct",
		"CdtrAcct/Id/IBAN", "CdtrAcct/Id/Othr/Id", "CdtrAcct/Prxy/Id")
	errs := []error{repeatErr, payeeErr, amountErr, chequeErr, checkReference(row.Reference), checkMangled(row.Reference)}
	if cmp.Or(errs...) == nil {
		m.file.Rows, m.positions = append(m.file.Rows, row), append(m.positions[:len(m.file.Rows)], m.total.count)
	} else {
		m.reject(row.Line, prefixed(fmt.Sprintf("payment %d (%s)", m.total.count, crypto.Quote(id)), errs...)...)
	}
	return m.assets.failure
}

// readAmount sets the asset and amount of row, and adds the transaction to the tallies.
func (m *message) readAmount(f fields, row *Row) (err error) {
	text := cmp.Or(f.text["Amt/InstdAmt"], f.text["Amt/EqvtAmt/Amt"])
	number, ok := parseXMLDecimal(text)
	m.total.add(number, ok)
	m.batch.add(number, ok)
	switch {
	case f.has("Amt/EqvtAmt"):
		return errors.New("an equivalent amount (EqvtAmt) needs a currency conversion: give the amount to pay as InstdAmt")
	case !ok:
		return explainAmount(text)
	case f.text["Amt/InstdAmt@Ccy"] == "":
		return errors.New("the amount has no currency (Ccy)")
	}
	if row.Asset, err = m.assets.resolveCurrency(f.text["Amt/InstdAmt@Ccy"]); err != nil {
		return err
	}
	row.Amount, err = number.in(row.Asset)
	return err
}

// creditor returns the payee. It uses the creditor's name only if the account is neither an address nor an IBAN.
func (m *message) creditor(f fields) (crypto.Address, error) {
	iban := f.text["CdtrAcct/Id/IBAN"]
	other := f.text["CdtrAcct/Id/Othr/Id"]
	proxy := f.text["CdtrAcct/Prxy/Id"]
	name := f.text["Cdtr/Nm"]
	if err := checkIBANField(iban); err != nil {
		return crypto.Address{}, err
	}
	if max(addressbook.KindOf(iban), addressbook.KindOf(other), addressbook.KindOf(proxy)) != addressbook.KindName {
		return m.payee(iban, other, proxy, name)
	}
	number := cmp.Or(other, proxy)
	to, err := m.payee(name)
	if err != nil && number == "" {
		return to, err
	} else if err != nil {
		return to, fmt.Errorf("the creditor's account %s is neither an IBAN nor an address, and %w", crypto.Quote(number), err)
	}
	if earlier, seen := m.byName[to]; seen && earlier != number {
		return to, fmt.Errorf("%s has the account %s here, but %s in an earlier payment: identify the payees by address or IBAN",
			crypto.Quote(name), crypto.Quote(number), crypto.Quote(earlier))
	}
	m.byName[to] = number
	return to, nil
}

// numberRows identifies the rows by their position if their lines cannot.
func (m *message) numberRows() {
	if !m.sharedLine {
		return
	}
	for i := range m.file.Rows {
		m.file.Rows[i].Line = m.positions[i]
	}
	m.note("The XML has several payments on one line, so a row's line number is its position in the file.")
}

func (m *message) addNotes() {
	if m.debtor != "" && !m.debtorKnown {
		m.note("The file's debtor account %s is not in the address book. The payments are made from %s.", crypto.Quote(m.debtor), m.Payer)
	}
	if len(m.byName) > 0 {
		m.note("Payees without an IBAN or address are identified by name alone (%d in this file).", len(m.byName))
	}
	if m.remittances > 0 {
		m.note("Remittance information is not sent (%d of %d payments have it). The reference is the EndToEndId.",
			m.remittances, m.total.count)
	}
}

var xmlDecimal = regexp.MustCompile(`^\+?(\d*)(?:\.(\d*))?$`)

func parseXMLDecimal(text string) (d decimal, ok bool) {
	parts := xmlDecimal.FindStringSubmatch(text)
	if parts == nil || parts[1]+parts[2] == "" || len(text) > maxAmountBytes {
		return decimal{}, false
	}
	return decimal{cmp.Or(strings.TrimLeft(parts[1], "0"), "0"), parts[2]}, true
}

func (d decimal) rat() *big.Rat {
	r, _ := new(big.Rat).SetString(d.String()) // A decimal is always valid input.
	return r
}

func (t *tally) add(amount decimal, ok bool) {
	t.count++
	if t.unreadable = t.unreadable || !ok; ok {
		t.sum.Add(&t.sum, amount.rat())
	}
}

// checkCount compares the count with the optional field at path.
func (t *tally) checkCount(f fields, path string) error {
	if declared, err := strconv.Atoi(f.text[path]); f.has(path) && (err != nil || declared != t.count) {
		return fmt.Errorf("NbOfTxs is %s, but the number of payments is %d: export the file again", crypto.Quote(f.text[path]), t.count)
	}
	return nil
}

// checkSum compares the sum with the optional field at path. An unreadable amount is reported with its transaction.
func (t *tally) checkSum(f fields, path string) error {
	declared, ok := parseXMLDecimal(f.text[path])
	if !f.has(path) || t.unreadable || ok && declared.rat().Cmp(&t.sum) == 0 {
		return nil
	}
	decimals, _ := t.sum.FloatPrec()
	return fmt.Errorf("CtrlSum is %s, but the amounts add up to %s: export the file again",
		crypto.Quote(f.text[path]), t.sum.FloatString(max(decimals, len(declared.fraction))))
}

// prefixed returns the errors that are not nil, each preceded by subject. Line numbers alone do not locate a problem
// in XML that is written on one line.
func prefixed(subject string, errs ...error) (result []error) {
	for _, err := range errs {
		if err != nil {
			result = append(result, fmt.Errorf("%s: %w", subject, err))
		}
	}
	return result
}
