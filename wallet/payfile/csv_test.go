package payfile

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
)

func TestCSVAmountsAreParsedInCommonNumberFormats(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	for amount, want := range map[string]string{
		"1200": "120000", "1200.5": "120050", "1,200.50": "120050", "1.200,50": "120050", "1 200,50": "120050",
		"1\u202f200,5": "120050", "1'200.50": "120050", "1’200": "120000", "1,200,000": "120000000", "1.200.000": "120000000",
		"1,20,000.00": "12000000", "0,500": "50", ".5": "50", "+5": "500", "1200.5000": "120050",
		"€1,200.50": "120050", "1.200,50 €": "120050", "EUR 5": "500", "5eur": "500",
	} {
		expect(t, "to;amount\nBob;"+amount, o, "pays Bob "+want+" EUR")
	}
	for amount, want := range map[string]string{
		"1,200": "pass --decimal-mark point to read it as 1200, or --decimal-mark comma for 1.2", "1.200": "ambiguous",
		"0.125": "never rounded", "0.30000000000000004": "never rounded", "0": "zero", "0,00": "zero", "": "empty",
		"-5": "negative", "−5": "negative", "(5.00)": "negative", "5.00-": "negative", "-€5": "negative",
		"1.2E+3": "exponent", "1e3": "exponent", "#REF!": "formula", "=A1*2": "formula",
		"1,2,3": "not a number", "12,34.5": "not a number", "1.200.5": "not a number", "1 2": "not a number", "5.": "not a number",
		"0012": "not a number", "10%": "not a number", "2026-03-01": "not a number", "NaN": "not a number",
		"$5":                    "the amount is in $, but the asset is EUR",
		"5 USD":                 "--asset is EUR, but the file names a different asset",
		"5 JPY":                 "the amount is in JPY",
		"5k":                    `"k" is not a currency`,
		strings.Repeat("9", 40): "too large", strings.Repeat("9", 200): "not a number",
	} {
		expect(t, "to;amount\nBob;"+amount, o, want)
	}
}

func TestAllAmountsInAFileMustUseTheSameDecimalMark(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	for _, c := range []struct{ amounts, mark, want string }{
		{"1,200 5.50", "", "pays Bob 120000 EUR, Bob 550 EUR"},
		{"1,200 5,50", "", "pays Bob 120 EUR, Bob 550 EUR"},
		{"1,200 7", "", `line 2: amount "1,200" is ambiguous`},
		{"1,200", "point", "pays Bob 120000 EUR"},
		{"1,200", "comma", "pays Bob 120 EUR"},
		{"5.50", "comma", "although --decimal-mark is comma"},
		{"5.50 6,50 7,50", "", `problems: line 2: amount "5.50" is not written like 1.234,56, although "6,50" on line 3 shows`},
	} {
		o.DecimalMark = c.mark
		expect(t, "to;amount\nBob;"+strings.ReplaceAll(c.amounts, " ", "\nBob;"), o, c.want)
	}
}

func TestCSVPayeeColumnsMustIdentifyOneAccount(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	for text, want := range map[string]string{
		"amount,to\n1,alice\n2," + bobIBAN + "\n3," + bob:      "pays Alice 100 EUR, Bob 200 EUR, Bob 300 EUR",
		"amount,Supplier,Wallet\n1,Not In Book," + bob:         "pays Bob 100 EUR",
		"amount,name,address,iban\n1,Bob,1 High St," + bobIBAN: "pays Bob 100 EUR",
		"amount,to,iban\n1," + bob + "," + otherIBAN:           "pays Bob 100 EUR",
		"amount,to,name\n1," + bob + ",Total":                  "different accounts",
		"amount,to,name\n1," + bob + ",Alice":                  "different accounts",
		"amount,to,iban\n1," + bob + "," + aliceIBAN:           "different accounts",
		"amount,to,address\n1," + bob + "," + alice:            "different accounts",
		"amount,to,address\n1," + bob + "," + alice[:30]:       "28 digits",
		"amount,name,iban\n1,Bob," + otherIBAN:                 "is not in the address book",
		"amount,name,iban\n1,Bob,12345":                        "is not an IBAN",
		"amount,to,name\n1,Bobby,Alice":                        `name "Bobby" is not in the address book`,
		"amount,to,name\n1,1.39085E+48,Alice":                  "a spreadsheet turned the address",
		"amount,to\n1,Bob\n1,Total":                            "line 3: this looks like a totals row",
		"amount,to\n1,Bob\n1,":                                 "line 3: the payee is missing",
		"1,Alice\namount,to\n1,Bob":                            "line 1: this row is above the header",
		"(1),Alice\namount,to\n1,Bob":                          "line 1: this row is above the header",
		"1," + alice[:41] + "\namount,wallet\n1,Bob":           "line 1: this row is above the header",
		"12,Batch:\n7.77,Total amount\n2026,Payroll December\n" + payerIBAN + ",Debtor\namount,to\n1,Bob": "pays Bob 100 EUR",
		"amount,name,address,wallet\n1,Bob,1 High St," + alice:                                            "different accounts",
		"amount,name,address\n1,Bob,1 High St":                                                            "pass --column HEADER=ignore",
		"amount,to,from\n1,Bob,Us\n2,Bob," + payer + "\n3,Bob,HQ":                                         "pays Bob 100 EUR, Bob 200 EUR, Bob 300 EUR",
		"amount,to,from\n1,Bob," + alice:                                                                  "not the paying account",
	} {
		expect(t, text, o, want)
	}
}

func TestCSVAssetIsTakenFromTheFileOrTheAssetFlag(t *testing.T) {
	o := options(t)
	for _, c := range []struct{ flag, text, want string }{
		{"", "amount,asset\n1,eur\n2,0x0200000000000000000000000000000000000000", "pays Bob 100 EUR, Bob 200 USD"},
		{"", "amount\n1\n2", "problems: no asset is named: pass --asset"},
		{"", "amount,asset\n1,EUR\n2,", "problems: line 3: no asset is named"},
		{"", "amount,currency\n1,GBP", "if another asset represents this currency, pass --asset"},
		{"EUR", "amount,asset\n1,USD\n2,", "pays Bob 100 USD, Bob 200 EUR"},
		{"EUR", "amount,asset\n1,USD", "--asset is EUR, but the file names a different asset"},
		{"EUR", "amount,currency\n1,GBP", "the amount is in GBP, but the asset is EUR"},
		{"GBPX", "amount,currency\n£1,GBP", "pays Bob 100 GBPX"},
		{"CASH", "amount,currency\n1,GBP", "pays Bob 100 CASH"},
		{"", "amount,currency,token\n1,GBP,GBPX", "pays Bob 100 GBPX"},
		{"", "amount,currency,asset\n1,EUR,USD", "line 2: the amount is in EUR, but the asset is USD"},
		{"CASH", "amount\n£1\n$2", "line 3: the file uses both GBP and $"},
		{"USD1", "amount\nUSD1 200", "not a number"},
		{"EUR", "Amount (EUR)\n1", "pays Bob 100 EUR"},
		{"EUR", "Amount USD\n5 EUR", "the header of the amount column does not fit line 2"},
		{"", "amount\n5 USD\n€6\n7 cash", "pays Bob 500 USD, Bob 600 EUR, Bob 700 CASH"},
		{"", "Amount (USD)\n1", "pays Bob 100 USD"},
		{"CASH", "amount\n5 USD", "--asset is CASH, but the file names a different asset"},
		{"CASH", "Amount (USD)\n5", "--asset is CASH, but the file names a different asset"},
		{"CASH", "amount\n$5", "the amount is in $, but the asset is CASH"},
		{"", "amount,currency,asset\n1,USD,CASH", "the amount is in USD, but the asset is CASH"},
		{"EURC", "amount\n5 EUR", "pays Bob 500 EURC"},
		{"EUR", "Amount (cents)\n1", `"cents" is not a currency`},
	} {
		o.Assets = strings.Fields(c.flag)
		expect(t, "to,"+strings.ReplaceAll(c.text, "\n", "\nBob,"), o, c.want)
	}
}

func TestCSVReferencesAndDatesAreValidated(t *testing.T) {
	o := options(t)
	o.Assets = []string{"EUR"}
	for text, want := range map[string]string{
		"Invoice No.,memo\n00123,private":       "pays Bob 100 EUR 00123",
		"description\nprivate":                  "pays Bob 100 EUR",
		"reference\n=1+1":                       "pays Bob 100 EUR =1+1",
		"reference\n" + strings.Repeat("x", 35): "pays Bob 100 EUR " + strings.Repeat("x", 35),
		"reference\n" + strings.Repeat("é", 18): "has 36 bytes, but the limit is 35",
		"reference\n\"a\nb\"":                   "line break",
		"reference\na\u202eb":                   "control character",
		"reference\nM\ufffdller":                "lost in a conversion",
		"Payment date\n2026-03-10":              "pays Bob 100 EUR",
		"Payment date\n02/03/2026":              "pays Bob 100 EUR",
		"Payment date\n11.03.2026":              "is in the future",
		"Payment date\n01/04/2026":              "is ambiguous",
		"Payment date\nsoon":                    "is not a date",
	} {
		expect(t, "to,amount,"+strings.Replace(text, "\n", "\nBob,1,", 1), o, want)
	}
}

func TestEveryBadRowIsReported(t *testing.T) {
	f, err := readText("to,amount,asset,memo\nNobody,-1,EUR,\nUs,\"1,200\",EUR,\nBob,1,200.00,EUR,x\nBob,2.50,XYZ,\n", options(t))
	if err != nil {
		t.Fatal(err)
	}
	var lines []int
	for _, p := range f.Problems {
		lines = append(lines, p.Line)
	}
	if !slices.Equal(lines, []int{2, 2, 4, 5}) || len(f.Rows) != 1 || f.Rows[0].Line != 3 {
		t.Errorf("%+v", f)
	}
	if want := []string{
		`These columns are not sent, but the duplicate check compares them: "memo".`,
		`Amounts are read like 1,234.56, because "2.50" on line 5 shows a decimal point. For example, "1,200" on line 3 is 1200.`,
		"The payee on line 3 is the paying account.",
	}; !slices.Equal(f.Notes, want) {
		t.Errorf("the notes are %q", f.Notes)
	}
}

// FuzzRead checks that the ledger accepts the fields of every row, and that all messages are safe to print.
func FuzzRead(tf *testing.F) {
	f := fuzztest.New(tf)
	o := options(f)
	network, err := ledger.NewNetwork("test", ledger.DeriveChainID("test"), crypto.Address{1}, 2)
	if err != nil {
		f.Fatal(err)
	}
	f.Add("to,amount,reference,asset\n" + alice + ",\"1,200.50\",INV-1,EUR\nBob,$3,Zürich,USD\n")
	f.Add("Title\nName;IBAN;Betrag (EUR);Währung;Value date\nBob;" + bobIBAN + ";1.200,5;EUR;1.3.2026\n")
	f.Add(version03)
	f.Fuzz(func(t *testing.T, text string) {
		file, err := readText(text, o)
		if err != nil {
			file = &File{Notes: []string{err.Error()}}
		} else if len(file.Rows)+len(file.Problems) == 0 {
			t.Error("the result is empty")
		}
		for _, row := range file.Rows {
			leg := ledger.Leg{From: o.Payer, To: row.To, Asset: row.Asset.Address, Amount: row.Amount, Reference: row.Reference}
			body := &ledger.Body{Sender: o.Payer, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}
			if code := ledger.CheckBody(network, body); code != ledger.Applied {
				t.Errorf("%+v: %v", row, code)
			}
		}
		for _, p := range file.Problems {
			file.Notes = append(file.Notes, p.Cause)
		}
		for _, message := range file.Notes {
			if strings.ContainsAny(message, "\x00\x1b\r\n\u202e") {
				t.Errorf("%q is unsafe to print", message)
			}
		}
	})
}
