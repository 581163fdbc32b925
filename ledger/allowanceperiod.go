package ledger

// periodEnd returns the end of the period that contains the given time. For a period of fixed length, start is
// the beginning of that period or of an earlier one. The terms must be periodic.
func (t *AllowanceTerms) periodEnd(start, time UnixTime) UnixTime {
	if t.Monthly {
		return nextMonth(time)
	}
	period := UnixTime(t.Period)
	return time + period - (time-start)%period
}

const (
	secondsPerDay   = 24 * 3600
	daysPer400Years = 146_097 // after which the Gregorian calendar repeats
)

// nextMonth returns the first second of the calendar month, in UTC, after the month that contains the given time.
func nextMonth(time UnixTime) UnixTime {
	today := time / secondsPerDay
	day := today - today%daysPer400Years // 1 January of 1970, 2370, 2770 and so on
	for year := 1970; ; year++ {
		february := UnixTime(28)
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			february = 29
		}
		for _, days := range [...]UnixTime{31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31} {
			if day += days; day > today {
				return day * secondsPerDay
			}
		}
	}
}
