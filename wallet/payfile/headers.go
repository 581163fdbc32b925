package payfile

import (
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// These are the indexes of meanings. The columns up to columnDate are read, and are also the indexes of a row's cells.
// A row's other cells are checked in this order, so a check can use what an earlier one has established.
const (
	columnTo = iota
	columnAddress
	columnIBAN
	columnPayee
	columnName
	columnAmount
	columnAsset
	columnCurrency
	columnReference
	columnFrom
	columnDate

	columnAmountCurrency
	columnTargetCurrency
	columnSourceCurrency
	columnType
	columnCreditNote
	columnDebitCredit
	columnOpenBalance
	columnTotal
	columnPaid
	columnPaidOn
	columnBalance
	columnStatus
	columnPaymentStatus
	columnApprovalStatus
	columnHold
	columnApproved
	columnInformation
	columnInvoiceText
	columnUnknown
)

// A meaning is a row of the header table in docs/reference/payment-file-headers.md. Its name is a header too.
type meaning struct {
	name string
	// read lists the headers whose cells make up a payment. It must never change: a file's rows would no longer match the
	// payments that an earlier release made from it, and private text could become a reference.
	read string
	// checked lists the headers that can only stop a run or warn. New headers belong here.
	checked string
	// check is applied to the cells that are neither read nor empty. It may be nil.
	check func(*rowCheck, cell)
}

var meanings = [...]meaning{
	columnTo: {name: "to", check: (*rowCheck).account, read: "pay to, destination"},
	columnAddress: {name: "address", check: (*rowCheck).account,
		read: "account, to address, to account, payee address, payee account, recipient address, recipient account, " +
			"beneficiary account, destination address, ledger address, wallet, wallet address, adresse, konto",
		checked: "beneficiary address, receiver address, payout address, payee wallet, recipient wallet, beneficiary wallet, " +
			"destination wallet, destination account, creditor account, new wallet, new wallet address, wallet-adresse, empfängerkonto"},
	columnIBAN: {name: "iban", check: (*rowCheck).account, read: "payee iban, recipient iban, beneficiary iban, creditor iban",
		checked: "iban number, iban no, supplier iban, vendor iban, destination iban, account number, bank account number, " +
			"recipient account number, beneficiary account number, empfänger iban, iban empfänger, kontonummer, " +
			"iban bénéficiaire, numéro de compte, iban beneficiario, número de cuenta, iban begunstigde, rekeningnummer"},
	columnPayee: {name: "payee", check: (*rowCheck).account,
		read:    "recipient, receiver, beneficiary, creditor, empfänger, bénéficiaire, beneficiario",
		checked: "alternative payee, zahlungsempfänger, begünstigter, begunstigde"},
	columnName: {name: "name", check: (*rowCheck).account,
		read: "payee name, recipient name, beneficiary name, creditor name, supplier, supplier name, vendor, vendor name, " +
			"employee, employee name, lieferant, fournisseur, proveedor",
		checked: "receiver name, account holder, account holder name, kontoinhaber, empfängername"},
	columnAmount: {name: "amount",
		read: "amt, payment amount, transfer amount, amount to pay, amount due, value, sum, betrag, montant, importe, importo, bedrag"},
	columnAsset: {name: "asset", check: (*rowCheck).currency, read: "token, symbol",
		checked: "token address, token symbol, token contract, asset address, asset symbol, coin, cryptocurrency"},
	columnCurrency: {name: "currency", check: (*rowCheck).currency, read: "currency code, ccy, währung, devise, moneda, valuta",
		checked: "cur, curr, payment currency, payout currency, transfer currency, wkz, wkz umsatz, waehrung, währungscode, " +
			"currency of payment, denomination currency, code devise, monnaie, divisa, munt, muntsoort"},
	columnReference: {name: "reference",
		read: "ref, ref no, reference number, payment reference, payment ref, end to end id, invoice, invoice no, invoice number, " +
			"referenz, referencia, riferimento, kenmerk, rechnung, rechnungsnummer, rechnungs-nr, facture, factura"},
	columnFrom: {name: "from", check: (*rowCheck).payer, read: "payer, debtor, from account, from address",
		checked: "from iban, from wallet, pay from, paid from, payer account, payer address, payer iban, payer wallet, paying account, " +
			"debtor account, debtor iban, debit account, debit account number, debit a/c number, debit iban, sender, sender account, " +
			"sender address, sender iban, source account, source address, source iban, source wallet, funding account, " +
			"company account, company bank account, company iban, company wallet, " +
			"ordering account, our account, our iban, own account, own iban, auftraggeber, auftraggeberkonto, auftraggeber iban, " +
			"iban auftraggeber, auftragskonto, compte à débiter, cuenta ordenante, iban ordenante, iban ordinante, iban opdrachtgever"},
	columnDate: {name: "execution date", check: (*rowCheck).date, read: "requested execution date, payment date, pay date, value date",
		checked: "scheduled, scheduled date, scheduled for, scheduled payment date, planned date, transfer date, payout date, " +
			"disbursement date, pay on, execute on, send on, " +
			"ausführungsdatum, ausfuehrungsdatum, ausführungstermin, zahlungsdatum, date d'exécution, date de paiement, " +
			"fecha de ejecución, fecha de pago, data esecuzione, data di esecuzione, data pagamento, uitvoerdatum, uitvoeringsdatum, betaaldatum"},

	columnAmountCurrency: {name: "amount currency", check: (*rowCheck).amountCurrency},
	columnTargetCurrency: {name: "target currency", check: (*rowCheck).targetCurrency,
		checked: "destination currency, recipient currency, receiving currency, zielwährung"},
	columnSourceCurrency: {name: "source currency", check: (*rowCheck).sourceCurrency},
	columnType: {name: "type", check: (*rowCheck).documentType,
		checked: "transaction type, document type, doc type, invoice type, bill type, voucher type, move type, typ, art, belegart, belegtyp, " +
			"type de document, type de pièce, tipo, tipo de documento, tipo documento, soort"},
	columnCreditNote: {name: "is credit note", check: (*rowCheck).creditNote, checked: "is return, is return (debit note)"},
	columnDebitCredit: {name: "debit/credit", check: (*rowCheck).debitCredit,
		checked: "credit/debit, debit/credit indicator, dr/cr, d/c, soll/haben, soll/haben-kennzeichen, s/h"},
	columnOpenBalance: {name: "open balance", check: (*rowCheck).openBalance,
		checked: "amount due, amount to pay, invoice amount due, due amount, balance due, open amount, outstanding, outstanding amount, " +
			"amount outstanding, outstanding balance, remaining amount, amount remaining, amount residual, unpaid amount, amount payable, " +
			"net payable, zahlbetrag, offener betrag, restbetrag, reste à payer, net à payer, montant dû, solde dû, importe pendiente, " +
			"saldo pendiente, importe a pagar, importo residuo, importo da pagare, openstaand, openstaand bedrag, te betalen"},
	columnTotal: {name: "total", check: (*rowCheck).billTotal,
		checked: "grand total, invoice total, total amount, invoice amount, bill amount, rechnungsbetrag, gesamtbetrag, total ttc, " +
			"importe total, totale, totaal, factuurbedrag"},
	columnPaid: {name: "paid", check: (*rowCheck).paid,
		checked: "is paid, paid (y/n), already paid, settled, amount paid, paid amount, invoice amount paid, bezahlt, bereits bezahlt, " +
			"montant payé, réglé, déjà réglé, pagado, importe pagado, pagato, importo pagato, betaald"},
	columnPaidOn: {name: "paid on", check: (*rowCheck).paidOn,
		checked: "paid at, paid date, date paid, fully paid on date, bezahlt am, payé le, pagado el, pagato il, betaald op"},
	columnBalance: {name: "balance", check: (*rowCheck).balance, checked: "remaining, remaining balance, saldo, solde"},
	columnStatus: {name: "status", check: (*rowCheck).status,
		checked: "state, bill status, invoice status, document status, belegstatus, rechnungsstatus, statut, état, estado, stato"},
	columnPaymentStatus: {name: "payment status", check: (*rowCheck).paymentStatus,
		checked: "payment state, paid status, payout status, transfer status, zahlungsstatus, zahlstatus, statut du paiement, " +
			"statut de paiement, état du paiement, estado de pago, estado del pago, stato pagamento, stato del pagamento, betaalstatus, betalingsstatus"},
	columnApprovalStatus: {name: "approval status", check: (*rowCheck).approvalStatus},
	columnHold: {name: "hold", check: (*rowCheck).hold,
		checked: "on hold, hold invoice, hold payment, payment hold, payment block, blocked, do not pay, disputed, cancelled, canceled, " +
			"hold (y/n), on hold (y/n), void, voided, zahlsperre, zahlungssperre, postensperre, gesperrt, storniert, bloqué, bloqueado, bloccato, geblokkeerd"},
	columnApproved: {name: "approved", check: (*rowCheck).approved,
		checked: "approved (y/n), approved for payment, ok to pay, should be paid, freigegeben, bon à payer, aprobado, approvato, goedgekeurd"},
	columnInformation: {name: "information",
		checked: "due date, invoice date, bill date, value date, original amount, original currency, base currency, home currency, " +
			"local currency, company currency, reporting currency, fee currency, wkz basisumsatz, approved by, approver, approver 1, " +
			"approver 2, first approver, second approver, final approver, " +
			"approver address, approver wallet, authorised by, authorized by, checked by, created by, prepared by, requested by, " +
			"reviewed by, submitted by, signed by, signer, freigegeben von, genehmigt von, approuvé par, aprobado por, approvato da, " +
			"goedgekeurd door, line, hash, reason"},
	// Journals store digests of these columns, so this list must never change either.
	columnInvoiceText: {name: "invoice text", check: (*rowCheck).freeText,
		checked: "description, memo, text, purpose, narrative, details, payment description, payment memo, payment text, payment purpose, " +
			"payment narrative, payment details, invoice description, invoice memo, invoice purpose, invoice narrative, invoice details, " +
			"remittance…, invoice, invoice no, invoice number, invoice id, bill, bill no, bill number, bill id, rechnung, rechnungsnummer, " +
			"rechnungs-nr, verwendungszweck, libellé, communication, concepto, causale, omschrijving"},
	columnUnknown: {check: (*rowCheck).unknown},
}

var (
	columns, checkedNames = csvColumns()
	meaningByHeader       = indexHeaders()
	remittanceHeader      = regexp.MustCompile(`^remittance\w*$`)
)

// csvColumns returns the columns that are read, and the names of the others.
func csvColumns() (read []csvfile.Column, checked []string) {
	for i, m := range meanings[:columnDate+1] {
		c := csvfile.Column{Name: m.name, Synonyms: split(m.read), Required: i == columnTo || i == columnAmount, Number: i == columnAmount}
		if i > columnTo && i <= columnName {
			c.Replaces = "to"
		}
		if i <= columnAddress {
			c.Holds = addressbook.ResemblesAddress
		}
		read = append(read, c)
	}
	for _, m := range meanings[columnDate+1 : columnUnknown] {
		checked = append(checked, m.name)
	}
	return read, checked
}

// indexHeaders maps folded headers to their meaning when they are not read. The later of two meanings wins.
func indexHeaders() map[string]int {
	index := map[string]int{}
	for i, m := range meanings[:columnUnknown] {
		for _, list := range []string{m.name, m.read, m.checked} {
			for _, header := range split(list) {
				index[csvfile.Fold(header)] = i
			}
		}
	}
	return index
}

// meaningOf returns the meaning of a header whose column is not read, and the currency at its end.
func (r *reader) meaningOf(header string) (meaning int, unit string) {
	folded := csvfile.Fold(header)
	if meaning, known := meaningByHeader[folded]; known {
		return meaning, ""
	}
	if remittanceHeader.MatchString(folded) {
		return columnInvoiceText, ""
	}
	base, unit := csvfile.SplitUnit(header)
	if meaning, known := meaningByHeader[csvfile.Fold(base)]; known && meaning != columnInvoiceText && r.isAssetName(unit) {
		return meaning, unit
	}
	return columnUnknown, ""
}

func split(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ", ")
}
