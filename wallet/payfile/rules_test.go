package payfile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/csvfile"
)

// A generator produces random CSV headers and cell values.
type generator struct{ *rand.Rand }

// forSeeds runs test with 100 random seeds and the default asset EUR. It reports the first seed that fails.
func forSeeds(t *testing.T, test func(g generator, o Options)) {
	o := inEuros(t)
	for seed := range uint64(100) {
		if test(generator{rand.New(rand.NewPCG(seed, 0))}, o); t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func (g generator) pick(texts ...string) string { return texts[g.IntN(len(texts))] }

func (g generator) respell(text string) string {
	return g.pick(text, strings.ToUpper(text), strings.ReplaceAll(text, " ", "_"), strings.ReplaceAll(text, " ", ""))
}

func (g generator) word(w words) string { return g.respell(g.pick(split(w.list)...)) }

// header returns a random CSV header for one of the given column types. It avoids headers that supply payment data.
func (g generator) header(among ...int) string {
	for {
		m := meanings[among[g.IntN(len(among))]]
		header := g.pick(append(split(m.checked), m.name)...)
		isRead := func(c csvfile.Column) bool { return c.Name == header || slices.Contains(c.Synonyms, header) }
		if !slices.ContainsFunc(columns, isRead) {
			return g.respell(header)
		}
	}
}

func (g generator) unknownHeader() string {
	return g.pick("Sort code", "Year to date", "currency_rate", "Recurrence", "Note to recipient", "Marital status", "Token type", "Status (old)", "x", "")
}

// coincidence returns text that only resembles a date, an account, a currency or a status.
func (g generator) coincidence() string {
	return g.pick(fmt.Sprintf("%02d-%02d-%02d", g.IntN(29), g.IntN(13), g.IntN(40)), fmt.Sprint(g.IntN(1e8)), fmt.Sprintf("IN%014d", g.Int64N(1e14)),
		"2027-01-01", "01.01.2028 to 31.01.2028 rent", "Thank you", "Alice", "Paid", "ALL", "Ron", "PHP", "CASH", "XXX", "$", "RF18539007547034",
		strings.Repeat("ab", 20), "0x"+strings.Repeat("ab", 32), "refund for "+alice, payer, payerIBAN, bob, bobIBAN, "")
}

func (g generator) anything() string {
	return g.pick(g.coincidence(), alice, aliceIBAN, otherIBAN, "USD", "JPY", "EUR", usdAddress, "0", "-1", "yes", "source", "Credit note")
}

func TestTextThatOnlyResemblesPaymentDataIsAccepted(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		header := g.pick(g.unknownHeader(), g.header(columnInvoiceText))
		expect(t, withColumn(header, g.coincidence()), o, paysBob)
		expect(t, withColumn(header, g.coincidence()+";"+g.coincidence()), o, paysBob+", Bob 100 EUR")
		expect(t, withColumn(header, "USD;Sales"), o, paysBob+", Bob 100 EUR")
	})
}

func TestInformationalColumnsAcceptAnyValue(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		expect(t, withColumn(g.header(columnFrom, columnInformation), g.anything()), o, paysBob)
	})
}

func TestUnknownColumnIsAcceptedIfPayeeAndCurrencyAreExplicit(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		layout := g.pick("%s|to|amount|currency\n%s|%s|1|EUR\n", "%s|to|amount (EUR)\n%s|%s|1\n", "%s|IBAN number|name|amount|WKZ\n%s|%s|Bob|1|EUR\n")
		expect(t, fmt.Sprintf(layout, g.unknownHeader(), g.anything(), g.pick(bob, bobIBAN)), o, paysBob)
	})
}

func TestRowWithAConflictingAccountCurrencyOrDateIsRejected(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		expectStop(t, o, g.pick(g.unknownHeader(), g.header(columnAddress, columnIBAN, columnPayee)), g.pick(bob, bobIBAN, ""),
			g.pick(alice, strings.ToLower(alice), aliceIBAN, otherIBAN, "BE68 5390 0754 7034"), "confirm the payee's account")
		expectStop(t, o, g.pick(g.unknownHeader(), g.header(columnAsset, columnCurrency, columnAmountCurrency, columnTargetCurrency, columnSourceCurrency)),
			g.pick("EUR", "€", ""), g.pick("USD", "jpy", "CHF", usdAddress), "amounts are never converted")
		layout := g.pick("2006-01-02", "02.01.2006", "2 January 2006", "2006-01-02 15:04 MST", "Jan 2, 2006", "20060102")
		expectStop(t, o, g.header(columnDate), o.Today.AddDate(0, 0, -g.IntN(60)).Format(layout),
			o.Today.AddDate(0, 0, 1+g.IntN(9000)).Format(layout), "run the command on that date")
	})
}

func TestRowsAreRejectedIfAlreadyPaidOrOnHoldOrACreditNote(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		status, open := g.header(columnStatus, columnPaymentStatus), g.word(payableWords)
		expectStop(t, o, status, open, g.pick(g.word(settledWords), g.word(withheldWords))+g.pick("", " 1/2/2026", " (cheque)", " - see mail"), deleteRow)
		expectStop(t, o, status, open, g.word(partlyWords), "change the amount")
		expectStop(t, o, g.header(columnType, columnStatus), g.pick("Bill", "Credit", "Refund", "Completed"), g.word(creditWords), deductCredit)
		expectStop(t, o, g.header(columnHold), g.word(noWords), g.pick(g.word(yesWords), "A", "✓"), deleteRow)
		expectStop(t, o, g.header(columnPaid), g.word(noWords), g.pick(g.word(yesWords), "1.00", "2026-01-15", "Paid"), deleteRow)
		expectStop(t, o, g.header(columnApproved), g.word(yesWords), g.word(noWords), deleteRow)
	})
}

func TestRowIsRejectedIfItsAmountExceedsTheInvoicesOpenBalance(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		format := g.pick("%d.%02d", "%d,%02d", "€%d.%02d", "%d,%02d EUR")
		money := func(cents int) string { return fmt.Sprintf(format, cents/100, cents%100) }
		open, paid := 2+g.IntN(1e6), 1+g.IntN(1e6)
		for headers, cells := range map[string]string{
			g.header(columnOpenBalance) + g.pick("", " (EUR)", " €"): money(open),
			g.header(columnPaid) + "|" + g.header(columnTotal):       money(paid) + "|" + money(open+paid),
		} {
			for _, amount := range []int{open - 1, open, open + 1, open + paid} {
				want := fmt.Sprintf("pays Bob %d EUR", amount)
				if amount > open {
					want = "change the amount to"
				}
				expect(t, fmt.Sprintf("name|amount|status|%s\nBob|%s|Partly paid|%s\n", headers, money(amount), cells), o, want)
			}
		}
	})
}

func TestRowsOfOneInvoiceAreSummedAndCheckedAgainstItsOpenBalance(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		a := 1 + g.IntN(4)
		b := 1 + g.IntN(4)
		open := 1 + g.IntN(8)
		want := fmt.Sprintf("pays Bob %d00 EUR B-1, Bob %d00 EUR B-1", a, b)
		if max(a, b) > open {
			want = payBalance
		} else if repeated := a == open && b == open; a+b > open && !repeated {
			want = payLineItems
		}
		expect(t, fmt.Sprintf("name,amount,invoice,open balance\nBob,%d,B-1,%d\nBob,%d,B-1,%[2]d\n", a, open, b), o, want)
	})
}

func TestColumnsUsedOnlyForValidationNeverChangeOrDropAPayment(t *testing.T) {
	var checked []int
	for i := range columnUnknown {
		if meanings[i].checked != "" {
			checked = append(checked, i)
		}
	}
	forSeeds(t, func(g generator, o Options) {
		text := withColumn(g.header(checked...)+"|"+g.header(checked...), g.anything()+"|"+g.anything())
		if got := outcome(text, o); got != paysBob && !strings.HasPrefix(got, "problems: line 2: ") {
			t.Errorf("%q: %s", text, got)
		}
	})
}

func TestStrictModeRejectsOnlyUnknownColumns(t *testing.T) {
	forSeeds(t, func(g generator, o Options) {
		o.Strict = true
		expect(t, withColumn(g.header(columnIBAN, columnStatus, columnInformation, columnInvoiceText)+"||", ""), o, paysBob)
		expect(t, withColumn("Recurrence", ""), o, "--strict does not allow")
		text := withColumn(g.unknownHeader(), "a")
		expect(t, text, o, "--strict does not allow")
		expect(t, text, overridden(t, text, o), paysBob)
	})
}

func TestPlainNumberParsingMatchesTheRegexp(t *testing.T) {
	forSeeds(t, func(g generator, _ Options) {
		for range 200 {
			number := ""
			for range g.IntN(7) {
				number += g.pick("0", "1", "25", "999", ".", ",", " ", "’", "x")
			}
			for _, mark := range decimalMarks {
				want, valid := mark.parsePattern(number)
				if got, ok := mark.parse(number); ok != valid || ok && got != want {
					t.Errorf("%q with a decimal %s: %v, %v", number, mark.name, got, ok)
				}
			}
		}
	})
}
