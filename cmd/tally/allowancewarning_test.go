package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

func TestAllowanceExpiringInItsFirstPeriodIsDetected(t *testing.T) {
	const day = 24 * 3600
	now := time.Date(2026, 12, 30, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		period   uint64
		monthly  bool
		lifetime int64
		want     bool
	}{
		{0, true, 720, true}, {0, true, 2 * day, true}, {0, true, 2*day + 1, false},
		{day, false, 720, true}, {day, false, day, true}, {day, false, day + 1, false},
		{0, false, 720, false}, {day, false, -1, false},
	} {
		op := &ledger.GrantAllowance{Period: c.period, Monthly: c.monthly, Expiry: ledger.UnixTime(now.Unix() + c.lifetime)}
		if got := expiresInFirstPeriod(op, now); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestGrantingAnAllowanceWarnsIfItExpiresInItsFirstPeriod(t *testing.T) {
	var out strings.Builder
	c := &cobra.Command{}
	c.SetErr(&out)
	op := &ledger.GrantAllowance{Period: 7 * 24 * 3600, Expiry: ledger.UnixTime(time.Now().Add(24 * time.Hour).Unix())}
	warnOfAllowances(t.Context(), c, nil, &ledger.Body{Op: op})
	if !strings.Contains(out.String(), "before its first period ends") {
		t.Errorf("got %q", &out)
	}
}
