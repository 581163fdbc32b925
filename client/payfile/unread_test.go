package payfile

import (
	"regexp"
	"strings"
	"testing"
)

const usdAddress = "0x0200000000000000000000000000000000000000"

// withColumn returns a file that pays Bob by name, with one more column. Its values are separated by semicolons.
func withColumn(header, values string) string {
	return "name|amount|" + header + "\nBob|1|" + strings.ReplaceAll(values, ";", "\nBob|1|") + "\n"
}

func TestAColumnThatCouldChangeAPaymentIsNotIgnored(t *testing.T) {
	advice := regexp.MustCompile(`pass --column (\S+) to read it, or --column (\S+)$`)
	for _, c := range []struct{ header, value, read string }{
		{"Beneficiary address", alice, "different accounts"},
		{"x", alice[:41], "39 digits"},
		{"", alice, "different accounts"},
		{"IBAN number", otherIBAN, "is not in the address book"},
		{"x", aliceIBAN, "different accounts"},
		{"Final beneficiary", "Alice", `"Alice" and "Bob" are different accounts`},
		{"Account number", "12345678", "is not in the address book"},
		{"targetCurrency", "JPY", "the amount is in JPY"},
		{"Currency name", "Japanese yen", "the network has no asset"},
		{"token_address", usdAddress, "--asset is EUR, but"},
		{"x", "usd", "--asset is EUR, but"},
		{"x", "CASH", "--asset is EUR, but"},
		{"x", "$", "the network has no asset"},
		{"x", "2026-03-11", "is in the future"},
		{"Invoice date", "11.03.2026", "is in the future"},
		{"x", "2026-03-11 09:00:00 UTC", "is not a date"},
		{"x", "11. March 2026", "is not a date"},
		{"x", "11MAR2026", "is not a date"},
		{"x", "Sept 15 2026", "is not a date"},
		{"x", "15012027", "is not a date"},
		{"Datum", "15. Mai 2026", "is not a date"},
		{"Notes", "new wallet " + alice + " from May", "is not in the address book"},
		{"When", "1. März 2027", "is not a date"},
		{"Pay on", "next Friday", "is not a date"},
		{"Konto-Nr.", "12345678", "is not in the address book"},
		{"Alternative payee", "Carol", "is not in the address book"},
		{"Unit", "Cash", "--asset is EUR, but"},
		{"Cur", "BTC", "the network has no asset"},
		{"Debtor IBAN", otherIBAN, "pays Bob 100 EUR"},
		{"When", "01/04/2026", "is ambiguous"},
		{"Scheduled for", "46400", "is not a date"},
	} {
		o, text := options(t), withColumn(c.header, c.value)
		o.DefaultAsset = "EUR"
		got := outcome(text, o)
		flags := advice.FindStringSubmatch(got)
		if flags == nil {
			t.Errorf("%q: %s", text, got)
			continue
		}
		for i, want := range []string{c.read, "pays Bob 100 EUR"} {
			followed := o
			if err := followed.Columns.Set(flags[i+1]); err != nil {
				t.Fatal(err)
			}
			expect(t, text, followed, want)
		}
	}
}

func TestAColumnThatAgreesWithThePaymentsIsIgnored(t *testing.T) {
	o := options(t)
	o.DefaultAsset = "EUR"
	for header, values := range map[string]string{
		"Beneficiary address": "1 High St;" + bob, "IBAN number": bobIBAN, "Debit account": payerIBAN + ";" + payer, "Approved by": "Alice",
		"sourceCurrency": "EUR;eur;€", "token_address": "0x0100000000000000000000000000000000000000", "Department": "ALL;HR;IT",
		"Due date": "2026-03-10;1.2.2026", "Invoice date": "01/04/2026", "Order": "30001012", "Hash": "0x" + strings.Repeat("ab", 32),
		"GL account": "4000", "First name": "Ron", "Pay schedule": "Monthly", "Date": "15-12-25;46000;1.2.2026 09:00", "Beneficiary city": "Leeds",
		"Status": "Paid;approved",
	} {
		if got := outcome(withColumn(header, values), o); !strings.HasPrefix(got, "pays Bob 100 EUR") {
			t.Errorf("%s: %s", header, got)
		}
	}
}

func TestAMissingAssetIsReportedWithTheColumnThatNamesIt(t *testing.T) {
	expect(t, withColumn("targetCurrency", "JPY;JPY"), options(t), "--column targetcurrency=asset")
}

func TestLinesAboveTheHeaderAreCheckedLikeColumns(t *testing.T) {
	o := options(t)
	o.DefaultAsset = "EUR"
	for title, want := range map[string]string{
		"Currency:|USD": "line 1: ", "Payment date:||2026-03-11": "line 1: ", "Currency:|EUR\nDate:|2026-03-01": "pays Bob 100 EUR",
	} {
		expect(t, title+"\n"+withColumn("x", ""), o, want)
	}
}

func TestAChosenAmountColumnKeepsItsCurrency(t *testing.T) {
	for header, want := range map[string]string{
		"JPY amount": "the amount is in JPY", "amountJPY": "the amount is in JPY", "net_jpy": "the amount is in JPY",
		"Amount Cash": "--asset is EUR, but", "Net": "pays Bob 100 EUR",
	} {
		o := options(t)
		o.DefaultAsset, _ = "EUR", o.Columns.Set("column-2=amount")
		expect(t, "to,"+header+"\nBob,1\n", o, want)
	}
}

func TestUnreadTextIsNotSentToTheNode(t *testing.T) {
	o := options(t)
	o.Asset = func(name string) (Asset, error) {
		if name != "EUR" {
			t.Errorf("looked up %q", name)
		}
		return findAsset(name)
	}
	o.DefaultAsset = "EUR"
	outcome(withColumn("Contact", "Carol;carol;12345;SMITH"), o)
}

func TestResultsAreNotPaidAgain(t *testing.T) {
	const header = "line,to,asset,amount,reference,status,hash,reason\n"
	for _, status := range []string{"paid", "skipped", "duplicate", "unknown"} {
		expect(t, header+"2,"+bob+",EUR,1,A,"+status+",,\n", options(t), "line 2: the status is "+status)
	}
	expect(t, header+"2,"+bob+",EUR,1,'+++1/2+++,unsent,,\n3,"+bob+",EUR,1,x;'=1,failed,,\n", options(t), "pays Bob 100 EUR +++1/2+++, Bob 100 EUR x;=1")
}

func TestInvoiceTextsAndMessageIDsBecomeDigests(t *testing.T) {
	o := options(t)
	o.DefaultAsset = "EUR"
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
