package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestProgressIsRateLimitedAndEstimatesTheRemainingTime(t *testing.T) {
	var out strings.Builder
	c := new(cobra.Command)
	c.SetErr(&out)
	now := time.Unix(0, 0)
	p := &progress{c: c, now: func() time.Time { return now }, printed: now}
	count := counter[int](p, "Block %d of %d")
	for _, step := range []struct {
		seconds time.Duration
		report  func()
		want    string
	}{
		{0, func() { count(50, 100) }, ""},
		{1, func() { count(55, 100) }, ""},
		{1, func() { count(60, 100) }, "Block 60 of 100; about 8s remaining.\n"},
		{2, func() { count(3, 7) }, "Block 3 of 7.\n"}, // a different total restarts the estimate
		{2, func() { p.status("Waiting.") }, "Waiting.\n"},
		{9, func() { p.status("Waiting.") }, ""},
		{1, func() { p.status("Waiting.") }, "Waiting.\n"},
		{0, func() { p.notify("Repaired.") }, "Repaired.\n"},
	} {
		out.Reset()
		now = now.Add(step.seconds * time.Second)
		if step.report(); out.String() != step.want {
			t.Errorf("after %d s: got %q, want %q", now.Unix(), &out, step.want)
		}
	}
}

func TestProgressIsNotPrintedInJSONMode(t *testing.T) {
	var out strings.Builder
	c := new(cobra.Command)
	c.SetErr(&out)
	c.Flags().Bool("json", true, "")
	p := newProgress(c)
	p.printed = p.printed.Add(-time.Minute)
	if counter[int](p, "Paid %d of %d rows")(1, 2); out.Len() > 0 {
		t.Errorf("standard error has %q", &out)
	}
}
