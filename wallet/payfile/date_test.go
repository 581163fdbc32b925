package payfile

import (
	"strings"
	"testing"
)

// The current time in these tests is 12:00 on 10 March 2026, in UTC+1.

func TestExecutionDateCanHaveATimeOfDay(t *testing.T) {
	o := inEuros(t)
	for want, dates := range map[string][]string{
		paysBob: {"31.12.2020 00:00", "12/31/2020 12:00:00 AM", "31/12/20 9:30pm", "Dec 31, 2020, 9:30\u202fPM", "2020-12-31T09:30",
			"31-Dec-2020 09:30:00.000", "2020-12-31 09:30:00 UTC", "2020-12-31 09:30:00+01", "10.03.2026 11:59", "10.03.2026 13:00 +0300"},
		"is in the future": {"11.03.2026 00:00", "10.03.2026 12:01", "10.03.2026 1:00 PM", "2026-03-10 12:01", "10.03.2026 11:30Z", "10/03/2026 18:00"},
		"is ambiguous":     {"01/04/2026 00:00", "09/03/2026"},
		"is not a date":    {"31.12.2020 25:00", "32.12.2020 00:00", "31.12.2020 00:00 or later", "31.12.2020 - 31.12.2030 00:00", "44196"},
	} {
		for _, date := range dates {
			for _, o.Strict = range []bool{false, true} {
				expect(t, withColumn("Payment date", date), o, want)
			}
		}
	}
}

func TestAmbiguousDateThatCanBeTodayWarnsUnlessStrict(t *testing.T) {
	o, strict := inEuros(t), inEuros(t)
	strict.Strict = true
	for _, header := range append(split(meanings[columnDate].read), "Execution date") {
		text := withColumn(header, "2026-03-10;10/03/2026;03/10/2026;10/03/2026 00:00")
		want := `Check line 3: "` + header + `" is "10/03/2026", which can mean today or a later date, but the payment is made immediately. ` +
			"This column needs checking in 3 rows."
		if f, err := readText(text, o); err != nil || len(f.Rows) != 4 || !strings.Contains(strings.Join(f.Notes, " "), want) {
			t.Errorf("%s: %+v, %v", header, f, err)
		}
		expect(t, text, strict, "is ambiguous")
	}
	expect(t, withColumn("Transfer date", "10/03/2026"), strict, paysBob)

	o.Today = o.Today.AddDate(0, 0, -8) // on 2 March, this is either last month or later today
	expect(t, withColumn("Payment date", "02/03/2026 18:00"), o, "is ambiguous")
}

func TestColumnDecidesTheOrderOfDayAndMonth(t *testing.T) {
	const paysTwice = paysBob + ", Bob 100 EUR"
	for _, header := range []string{"Payment date", "Transfer date"} { // only the first is read
		for dates, want := range map[string]string{
			"28/12/2025;09/03/2026":            paysTwice,
			"03/09/2026 08:00;12/28/2025":      paysTwice,
			"28-12-2025;10-03-2026":            paysTwice,
			"12/28/25;10.03.2026":              paysTwice,
			"12/28/2025;10/03/2026":            "is in the future",
			"03/10/26;28/12/25":                "is in the future",
			"28/12/2025;12/28/2025;01/01/2026": `the day first in "28/12/2025" on line 2, but the month first in "12/28/2025" on line 3`,
		} {
			text := withColumn(header, dates)
			expect(t, text, inEuros(t), want)
			if f, _ := readText(text, inEuros(t)); want == paysTwice && (f.Doubts != nil || f.Notes != nil) {
				t.Errorf("%q: %+v", text, f)
			}
		}
	}
	expect(t, withColumn("Paid on", "03/09/2026;28/12/2026"), inEuros(t), paysTwice) // later dates are only doubtful
	expect(t, withColumn("Paid on", "03/09/2026;12/28/2026"), inEuros(t), "so the row is already paid")
}

func TestFutureDateIsRejectedWithTheTimeZone(t *testing.T) {
	for _, header := range []string{"Payment date", "Transfer date"} {
		expect(t, withColumn(header, "2026-03-11"), inEuros(t), "it is now 2026-03-10 12:00 in the time zone +0100")
	}
}
