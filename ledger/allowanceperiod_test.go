package ledger

import (
	"testing"
	"time"
)

// The test covers three 400-year Gregorian cycles, and the last years before the largest supported timestamp.
func TestStartOfNextMonthMatchesTheStandardLibrary(t *testing.T) {
	last := time.Unix(int64(MaxJSONInteger), 0).UTC().Year()
	for _, years := range [][2]int{{1970, 3200}, {last - 8, last}} {
		for month := time.Date(years[0], 1, 1, 0, 0, 0, 0, time.UTC); month.Year() < years[1]; month = month.AddDate(0, 1, 0) {
			start, end := UnixTime(month.Unix()), UnixTime(month.AddDate(0, 1, 0).Unix())
			for _, at := range []UnixTime{start, (start + end) / 2, end - 1} {
				if got := nextMonth(at); got != end {
					t.Fatalf("the month after time %d (%s) starts at %d, want %d", at, month.Format("January 2006"), got, end)
				}
			}
		}
	}
}

func TestFixedLengthAllowancePeriodsDoNotDrift(t *testing.T) {
	a := Allowance{AllowanceTerms: AllowanceTerms{Amount: NewAmount(9), Period: 60, Expiry: 2000}, Spent: NewAmount(4), Renews: 1000}
	for at, renews := range map[UnixTime]UnixTime{940: 1000, 999: 1000, 1000: 1060, 1059: 1060, 1060: 1120, 1999: 2020} {
		got, ok := a.At(at)
		if !ok || got.Renews != renews || got.Spent.IsZero() != (at >= a.Renews) {
			t.Errorf("at %d, the allowance is %+v; want it to renew at %d", at, got, renews)
		}
	}
	if got, ok := a.At(a.Expiry); ok || !got.Remaining().IsZero() {
		t.Errorf("at its expiry, the allowance is %+v", got)
	}
}
