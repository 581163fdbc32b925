package config

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// bareMinutes matches a duration whose only unit is m.
var bareMinutes = regexp.MustCompile(`^\+?[0-9.]+m$`)

// An AmbiguousPeriodError reports a period such as 3m, whose author could have meant months.
type AmbiguousPeriodError struct{ number float64 }

const ambiguity = "could mean minutes or months"

func (e *AmbiguousPeriodError) Error() string { return ambiguity + ": " + e.remedy() }

func (e *AmbiguousPeriodError) remedy() string {
	const month = 30 // days
	return fmt.Sprintf("write %.0fd for months, or %sm0s for minutes", month*e.number, strconv.FormatFloat(e.number, 'f', -1, 64))
}

// ParsePeriod is ParseDuration for a value that can plausibly be months long. It returns an *AmbiguousPeriodError for a
// bare number of minutes. It accepts everything that time.Duration.String returns, such as 3m0s.
func ParsePeriod(text string) (time.Duration, error) {
	d, err := ParseDuration(text)
	if d > 0 && bareMinutes.MatchString(text) {
		return 0, &AmbiguousPeriodError{d.Minutes()}
	}
	return d, err
}
