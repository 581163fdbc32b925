package payfile

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/addressbook"
)

const usdAddress = "0x0200000000000000000000000000000000000000"

// withColumn returns a CSV file that pays Bob and has an extra column. The file has one row for each of the
// semicolon-separated values.
func withColumn(header, values string) string {
	return "name|amount|" + header + "\nBob|1|" + strings.ReplaceAll(values, ";", "\nBob|1|") + "\n"
}

const paysBob = "pays Bob 100 EUR"

func inEuros(t testing.TB) Options {
	o := options(t)
	o.Assets = []string{"EUR"}
	return o
}

var override = regexp.MustCompile(`--column (\S+=ignore)$`)

// overridden expects the file to be rejected with a suggested --column flag, and returns o with that flag applied.
func overridden(t *testing.T, text string, o Options) Options {
	t.Helper()
	got := outcome(text, o)
	if flag := override.FindStringSubmatch(got); flag == nil || o.Columns.Set(flag[1]) != nil {
		t.Errorf("%q has no override: %s", text, got)
	}
	return o
}

// expectStop reads a file with one good row and one bad row. It checks that the bad row is rejected with a message
// containing advice, and that the suggested --column flag makes the file valid.
func expectStop(t *testing.T, o Options, header, good, bad, advice string) {
	t.Helper()
	text := withColumn(header, good+";"+bad)
	if got := outcome(text, o); !strings.HasPrefix(got, "problems: line 3: ") || !strings.Contains(got, ": "+advice) {
		t.Errorf("%q: %s", text, got)
	}
	expect(t, text, overridden(t, text, o), paysBob+", Bob 100 EUR")
}

func TestRowIsRejectedIfAnExtraColumnContradictsItsPayment(t *testing.T) {
	o := inEuros(t)
	const wise = "amountCurrency|sourceCurrency|targetCurrency"
	for _, c := range []struct{ header, values, want string }{
		{wise, "target|EUR|JPY", "never converted"},
		{wise, "source|JPY|EUR", "never converted"},
		{wise, "target|JPY|EUR", paysBob},
		{"currency|Payment currency", "EUR|USD", "never converted"},
		{"Denomination Currency|Payment Currency", "JPY|EUR", "never converted"},
		{"Disbursement Date", "2026-03-11", "in the future"},
		{"Payment date", "31/Dec/2026", "in the future"},
		{"Paid on", "2001-01-01", "already paid"},
		{"Approval Status", "Rejected", "must not be paid"},
		{"Approval Status", "Pending (on hold)", "must not be paid"},
		{"Link", "ethereum:" + alice, "confirm the payee's account"},
		{"Coin", "BTC", "never converted"},
		{"address|Payee wallet", bob + "|" + alice, "confirm the payee's account"},
		{"Payee wallet", alice[:41], "confirm the payee's account"},
		{"Beneficiary name", "Alice", "confirm the payee's account"},
		{"Account number|Recipient wallet|Beneficiary address", "55779911|PayPal|1 High St", paysBob},
		{"Execution date|Value date", "2026-03-10|2026-03-11", paysBob},
		{"Scheduled for", "46400", "in the future"},
		{"Ausführungsdatum", "1. März 2027", "in the future"},
		{"Status|Payment status", "Posted|Completed", "already paid"},
		{"Paid on", "2026-03-09", "already paid"},
		{"Amount paid", "0.25", "partly paid"},
		{"Amount paid", "-0.25", "partly paid"},
		{"Open balance", "0", "nothing is owed"},
		{"Open balance", "€ -", "nothing is owed"},
		{"Open balance", "(1.00)", deductCredit},
		{"Open balance", "0.9999999999", paysBob},
		{"Is Return (Debit Note)", "1", deductCredit},
		{"Soll/Haben-Kennzeichen", "H;S", deductCredit},
		{"Status", "Approved - On Hold", "must not be paid"},
		{"Status", "Open (disputed)", "must not be paid"},
		{"Status|Amount payable", "Paid (2% discount)|1", "some or all"},
		{"Status", "Unpaid (paid: 0.00)", paysBob},
		{"Status", "Open (disputed: no)", paysBob},
		{"Status", "Open (disputed: wrong goods)", "must not be paid"},
		{"Status", "Approved (paid: 2026-01-05)", "already paid"},
		{"Status", "Open (partly paid: 0.45)", "partly paid:"},
		{"Approved", "Not approved", "must not be paid"},
		{"Status|State|Disputed", "Unknown|unknown|Resolved", paysBob},
		{"Status", "Posted, Paid", "already paid"},
		{"Status", "Paid (partially)", "partly paid"},
		{"Status|Payment status", "PAYE|Active (PAYE)", paysBob},
		{"Hold|On hold|Payment block", "No hold|$0.00|Free for payment", paysBob},
		{"Amount payable|Total|Amount paid", "1|1|1.00", "already paid"},
		{"Invoice currency", "USD;-", "never converted"},
		{"Dr/Cr", "D", paysBob},
		{"Dr/Cr", "D;C", "other rows are credits"},
	} {
		expect(t, withColumn(c.header, c.values), o, c.want)
	}
	expect(t, "name,Amount due,status\nBob,1,Partially paid\n", o, paysBob)
	expect(t, "name,amount\nBob,-1\n", o, deductCredit)
}

func TestValuesThatAreUsuallyHarmlessOnlyCauseAWarning(t *testing.T) {
	o := inEuros(t)
	for _, text := range []string{
		withColumn("Notes", "new wallet "+alice), withColumn("x", alice[:41]), withColumn("Method", "CASH"),
		withColumn("Billed in|Currency", "JPY|EUR"), withColumn("Billed in|Payment currency", "EUR|EUR;PHP|EUR"),
		withColumn("Billed in|Currency", "EUR|EUR;EUR|USD"), withColumn("Billed in|Currency", "CASH|EUR"),
		withColumn("Payout token|Currency", "BTC|EUR"),
		withColumn("address|Changed details", bob+"|"+alice), withColumn("iban|Changed details", bobIBAN+"|"+aliceIBAN),
		withColumn("Notes", "new IBAN GB29NWBK60161331926819."), withColumn("Notes", "wallet="+alice),
		withColumn("Konto-Nr.", "12345678"), withColumn("New bank details", "40-47-84 70872490"),
		"name,amount,Released by\nBob,1," + alice + "\nUs,1," + alice, "Acme Ltd,2026\nname,amount\nBob,1",
	} {
		if f, err := readText(text, o); err != nil || f.Problems != nil || f.Doubts != nil || !strings.Contains(strings.Join(f.Notes, " "), "Check line ") {
			t.Errorf("%q: %+v, %v", text, f, err)
		}
	}
}

func TestOrdinaryCellValuesCauseNoErrorOrWarning(t *testing.T) {
	texts := []string{
		withColumn("Status", "Pending"), withColumn("Approval Status", "Approved"), withColumn("Payment date", "31/Dec/2025"),
		withColumn("Billed in|Currency", "€|EUR;"+usdAddress+"|USD"), withColumn("Team|Currency", "ALL|EUR;Sales|EUR"),
		withColumn("Currency rate|Foreign currency|Recurrence", "1.1|No|Monthly"), withColumn("Note to recipient", "Thanks;Bob"),
		withColumn("address|Bank details", bob+"|GB29NWBK60161331926819"), withColumn("address|Settles to", bob+"|"+bobIBAN),
		withColumn("Final payee", "Bob;-;n/a"), withColumn("address|Final payee|Konto-Nr.", bob+"|Robert|12345678"),
		withColumn("Debit acct no|GL account|IBAN verified", "12345678|4000|Yes"), withColumn("Bank details", bobIBAN),
		withColumn("Status", "Awaiting Payment;not_paid;;Überfällig"), withColumn("Approved", "Yes;1;x;✓;Authorised"),
		withColumn("Is credit note|Paid on|Paid", "No|n/a|No;0|0000-00-00|Unpaid;||"),
		"Invoice currency:,EUR\nname,amount\nBob,1",
		withColumn("address|Document", bob+"|0x"+strings.Repeat("ab", 32)),
	}
	for _, header := range []string{"Payment date", "Disbursement Date", "Paid on", "Paid"} {
		texts = append(texts, withColumn(header, "-;–;—;1900-01-01;0001-01-01;01.01.1900;0001-01-01T00:00:00;1/1/0001 12:00:00 AM"))
	}
	o := inEuros(t)
	for _, text := range texts {
		if f, err := readText(text, o); err != nil || f.Problems != nil || f.Doubts != nil || strings.Contains(strings.Join(f.Notes, " "), "Check line ") {
			t.Errorf("%q: %+v, %v", text, f, err)
		}
	}
	expect(t, "Payment date:|2026-03-11\n"+withColumn("Payment date", "-"), o, "in the future")
}

func TestIBANColumnIsAcceptedIfTheAddressBookHasNoIBANs(t *testing.T) {
	o := inEuros(t)
	o.Book, _ = addressbook.Load(write(t, "address,name\n"+bob+",Bob\n"))
	expect(t, withColumn("IBAN number|Bank details", bobIBAN+"|"+bobIBAN), o, paysBob)
}

func TestSpenderAddressInAnExtraColumnIsAccepted(t *testing.T) {
	o := inEuros(t)
	o.Spender, _ = o.Book.Resolve(alice)
	expect(t, withColumn("Operator", alice), o, paysBob)
}

func TestColumnsMappedWithTheColumnFlagAreValidated(t *testing.T) {
	for _, c := range []struct{ header, value, flag, want string }{
		{"Stage", "Paid", "stage=status", "already paid"},
		{"Left", "0.50", "left=open-balance", "less than the amount"},
		{"Amount due", "0.50", "amount=amount", "less than the amount"},
	} {
		o := inEuros(t)
		o.Strict, _ = true, o.Columns.Set(c.flag)
		expect(t, withColumn(c.header, c.value), o, c.want)
	}
}

func TestLinesAboveTheHeaderAreCheckedLikeColumns(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	for title, want := range map[string]string{
		"Currency:|USD": "line 1: ", "Payment date:||2026-03-11": "line 1: ", "Currency:|EUR\nDate:|2026-03-01": "pays Bob 100 EUR",
		"Due date:|2027-01-01": paysBob, "Currency rate|1.1": paysBob, "Year to date|December": paysBob,
	} {
		expect(t, title+"\n"+withColumn("x", ""), o, want)
	}
	expect(t, "Account: "+payer+"\nto,amount\nBob,1\n", o, paysBob)
	expect(t, "Currency,USD\nto,amount,currency\nBob,1,EUR\n", o, paysBob)
}

func TestCurrencyInTheHeaderOfACustomAmountColumnIsValidated(t *testing.T) {
	for header, want := range map[string]string{
		"JPY amount": "the amount is in JPY", "amountJPY": "the amount is in JPY", "net_jpy": "the amount is in JPY",
		"Amount Cash": "--asset is EUR, but", "Net": paysBob, "top up": paysBob,
	} {
		o := options(t)
		o.Assets, _ = []string{"EUR"}, o.Columns.Set("column-2=amount")
		expect(t, "to,"+header+"\nBob,1\n", o, want)
	}
}

func TestTextInUnusedColumnsIsNotSentToTheNode(t *testing.T) {
	o := options(t)
	o.Asset = func(name string) (Asset, error) {
		if name != "EUR" {
			t.Errorf("looked up %q", name)
		}
		return findAsset(name)
	}
	o.Assets = []string{"EUR"}
	outcome(withColumn("Contact", "Carol;carol;12345;SMITH"), o)
}

func TestPaidRowsOfAResultsFileAreRejectedAsInput(t *testing.T) {
	const header = "line,to,asset,amount,reference,status,hash,reason\n"
	for _, status := range []string{"paid", "skipped", "duplicate", "unknown"} {
		expect(t, header+"2,"+bob+",EUR,1,A,"+status+",,\n", options(t), `line 2: "status" is "`+status)
	}
	expect(t, header+"2,"+bob+",EUR,1,'+++1/2+++,unsent,,\n3,"+bob+",EUR,1,x;'=1,failed,,\n", options(t), "pays Bob 100 EUR +++1/2+++, Bob 100 EUR x;=1")
}

func TestInvoiceTextsAndMessageIDsAreStoredAsHashes(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	csv, _ := readText(withColumn("Description", "Invoice 1, 2;INVOICE 1 / 2;Invoice 2;"), o)
	several, _ := readText("to,amount,reference,memo,Invoice number\nBob,1,A,Rent,1\nBob,1,A,Rent,2\n", o)
	if several.Rows[0].Invoice == several.Rows[1].Invoice {
		t.Errorf("%+v", several)
	}
	xml, _ := readText(edit(t, "private", "Invoice 1</Ustrd><Ustrd>2"), o)
	want := digest("invoice12")
	if r := csv.Rows; r[0].Invoice != want || r[1].Invoice != want || r[2].Invoice == want || r[3].Invoice != "" || csv.Message != "" {
		t.Errorf("%+v", csv)
	}
	if xml.Rows[0].Invoice != want || xml.Rows[1].Invoice != digest("private") || xml.Message != digest("M") {
		t.Errorf("%+v", xml)
	}
}
