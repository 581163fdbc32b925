//go:build long

package compat

import (
	"fmt"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// An effect classifies the extra columns of a payment file by how they should affect the payment.
type effect int

const (
	harmless      effect = iota
	lookalike            // harmless, but the header or a value resembles an execution date, an asset or an account
	contradictory        // the column contradicts a row's payee, asset or date, or marks the row as paid
	notOwed              // the column shows that a row's amount is not owed
	doubtful             // a row may not be due as it would be paid, so the command must stop
	unconfirmed          // the column names another currency or account, which is usually harmless, so the command must warn
	unknownDate          // a future execution date under an unrecognised header; it looks like an invoice's due date
	oddDate              // harmless: a past execution date in an unusual format, or "-" for no date
	timedDate            // harmless: a past execution date with a time of day
	neverPaid            // harmless: a dummy "Paid on" date such as 1900-01-01, which means unpaid
)

// extraColumns are columns that an exporter adds to the payee, amount and reference. "|" separates the columns.
type extraColumns struct {
	effect  effect
	headers string
	cells   string // the cell values for every row; the placeholders function expands names in braces
	last    string // if not empty, the cells of the last row
	needs   func(*payLayout)
}

func payeeByName(l *payLayout)     { l.payeeBy = byName }
func payeeByAddress(l *payLayout)  { l.payeeBy = byAddress }
func withCurrency(l *payLayout)    { l.currency = true }
func withoutCurrency(l *payLayout) { l.currency = false }

var allExtraColumns = []extraColumns{
	{harmless, "Cost centre|Department", "4711|Sales", "", nil},
	{harmless, "Email|Phone", "ap@example.com|+44 20 7946 0000", "", nil},
	{harmless, "Invoice Date", "{past}", "", nil},
	{harmless, "Payment date", "{past}", "", nil},
	{harmless, "Ausführungsdatum", "{past}", "", nil},
	{harmless, "Status", "Open", "Awaiting Payment", nil},
	{harmless, "Payment Status", "Not Paid", "Unpaid", nil},
	{harmless, "Type", "Bill", "Vendor Bill", nil},
	{harmless, "Open Balance", "{amount}", "", nil},
	{harmless, "Hold Invoice", "0", "", nil},
	{harmless, "Zahlbetrag", "{amount}", "", nil},
	{harmless, "Funded by", "{payer}", "", nil},
	{harmless, "Settles to", "{payee}", "", nil},
	{harmless, "targetCurrency", "{asset}", "", nil},
	{harmless, "Country|BIC", "DE|COBADEFF", "", nil},
	{harmless, "Notes|Reason", "Second reminder|Goods", "Paid late last time|Goods", nil},
	{harmless, "Disputed", "", "Resolved", nil},
	{harmless, "Quantity|Tax", "3|19", "", nil},

	{lookalike, "Sort code", "40-47-84", "{sort code}", nil},
	{lookalike, "Due Date", "{past}", "{future}", nil},
	{lookalike, "Fälligkeit", "{future}", "", nil},
	{lookalike, "Contract ends", "{future}", "", nil},
	{lookalike, "Year to date", "10800.00", "", nil},
	{lookalike, "currency_rate", "1", "", nil},
	{lookalike, "Recurrence", "Monthly", "", nil},
	{lookalike, "Approved by", "{stranger}", "", payeeByName},
	{lookalike, "Second approver", "", "{stranger}", payeeByName},
	{lookalike, "Entered with", "{stranger}", "", payeeByAddress},
	{lookalike, "Note to recipient", "Thank you", "", payeeByName},
	{lookalike, "Recipient wallet", "PayPal", "", payeeByName},
	{lookalike, "Account number", "55779911", "", payeeByName},
	{lookalike, "Debtor IBAN", "{other iban}", "", payeeByName},
	{lookalike, "Original amount|Original currency", "100|CHF", "", withCurrency},
	{lookalike, "Team", "ALL", "Sales", nil},

	{contradictory, "Beneficiary address", "{payee}", "{stranger}", payeeByName},
	{contradictory, "IBAN number", "{iban}", "{other iban}", payeeByName},
	{contradictory, "Changed details", "", "{stranger}", payeeByName},
	{contradictory, "targetCurrency", "{asset}", "JPY", withoutCurrency},
	{contradictory, "Denominated in", "CHF", "", withoutCurrency},
	{contradictory, "Ausführungsdatum", "{past}", "{future}", nil},
	{contradictory, "status", "unsent", "paid", nil},

	{notOwed, "Status", "Open", "Paid", nil},
	{notOwed, "Status", "Open", "Cancelled", nil},
	{notOwed, "Payment Status", "Not Paid", "PAID", nil},
	{notOwed, "Hold Invoice", "0", "1", nil},
	{notOwed, "Type", "Vendor Bill", "Vendor Credit Note", nil},
	{notOwed, "Open Balance", "{amount}", "{less}", nil},
	{notOwed, "Zahlbetrag", "{amount}", "{less}", nil},

	{contradictory, "Denomination Currency|Payment Currency", "{asset}|{asset}", "JPY|{asset}", withoutCurrency},
	{contradictory, "Disbursement Date", "{past}", "{future}", nil},
	{unconfirmed, "Billed in", "{asset}", "JPY", withCurrency},
	{doubtful, "Invoice currency", "JPY", "see mail", withoutCurrency},
	{doubtful, "Billing currency", "{asset}", "Yen", withoutCurrency},
	{unconfirmed, "New details", "", "{stranger}", payeeByAddress},
	{unconfirmed, "New bank details", "", "55779911", payeeByName},
	{doubtful, "Final payee", "", "Unlisted Factoring Ltd", payeeByName},
	{doubtful, "Alternative payee", "", "Unlisted Factoring Ltd", payeeByName},
	{doubtful, "Approval Status", "Approved", "Pending", nil},
	{doubtful, "Status", "Open", "Stopped by compliance", nil},
	{doubtful, "State", "PA", "Unknown", nil},
	{doubtful, "Type", "Bill", "Refund", nil},
	{unknownDate, "Release date", "{past}", "{future}", nil},
	{oddDate, "Payment date", "31/Dec/2020", "-", nil},
	{timedDate, "Payment date", "31.12.2020 00:00", "12/31/2020 12:00:00 AM", nil},
	{neverPaid, "Paid on", "1900-01-01", "0001-01-01", nil},
}

// placeholders returns a replacer that expands names such as {amount} for a row. Dates are relative to today, so that
// {future} is always in the future.
func placeholders(l payLayout, row payRow, from crypto.Address) *strings.Replacer {
	now := time.Now()
	return strings.NewReplacer(
		"{past}", now.AddDate(0, 0, -20).Format(time.DateOnly),
		"{future}", now.AddDate(0, 0, 20).Format(time.DateOnly),
		"{sort code}", fmt.Sprintf("09-01-%02d", (now.Year()+2)%100),
		"{amount}", l.amount(row.cents),
		"{less}", l.amount(row.cents/4),
		"{asset}", row.asset,
		"{payer}", from.String(),
		"{payee}", row.payee[byAddress],
		"{iban}", row.payee[byIBAN],
		"{stranger}", ledgertest.Address("stranger").String(),
		"{other iban}", "GB29NWBK60161331926819",
	)
}
