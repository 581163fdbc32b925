package nodecmd

import (
	"testing"
	"time"
)

func TestNewChainUntilFlagAcceptsOnlyATimestampAtMostADayAhead(t *testing.T) {
	in := func(hours time.Duration) string { return time.Now().Add(hours * time.Hour).Format(time.RFC3339) }
	for text, accepted := range map[string]bool{
		in(1): true, in(24): true, in(-1000): true,
		in(25): false, "9999-01-01T00:00:00Z": false, "": false, "1h": false, "true": false, "2027-01-31T18:00:00": false,
	} {
		var deadline time.Time
		if err := (consentFlag{&deadline}).Set(text); (err == nil) != accepted || deadline.IsZero() == accepted {
			t.Errorf("%q gives the deadline %s and the error %v", text, deadline, err)
		}
	}
}
