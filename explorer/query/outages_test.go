package query

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func keyNamed(name string) ledger.ConsensusAddress { return ledgertest.ConsensusKey(name).Address() }

// outageLines describes the listed outages, with times relative to genesis. An empty key selects all validators.
func outageLines(t *testing.T, r *Reader, chain *explorertest.Chain, key string) (lines []string) {
	t.Helper()
	var validator *ledger.ConsensusAddress
	if key != "" {
		validator = new(keyNamed(key))
	}
	genesis := uint64(chain.At(0).Time)
	for _, o := range pages(t, 1, false, func(p Page) (*List[Outage], error) { return r.Outages(t.Context(), validator, p) }) {
		line := fmt.Sprintf("%s %s: from %d at %d s", o.Kind, o.Status, o.StartHeight, o.Start-genesis)
		if o.End != nil {
			line += fmt.Sprintf(" to %d at %d s", *o.EndHeight, *o.End-genesis)
		}
		if halt := o.Kind == "halt"; halt != (o.ConsensusAddress == nil) || halt != (o.Member == nil) || halt != (o.Name == "") {
			t.Errorf("wrong validator in %+v", o)
		}
		lines = append(lines, fmt.Sprintf("%s, down %d, unknown %d", line, o.DownSeconds, o.UnknownSeconds))
	}
	return lines
}

func checkAvailability(t *testing.T, r *Reader, key, want string) {
	t.Helper()
	u, err := r.Uptime(t.Context(), keyNamed(key))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%s of %d, down %d in %d, unknown %d, ongoing %t",
		u.Percent(), u.ObservedSeconds, u.DownSeconds, u.Outages, u.UnknownSeconds, u.DownSince != nil)
	if got != want {
		t.Errorf("%s: got %s, want %s", key, got, want)
	}
}

func TestOutagesAreTrackedAcrossAHaltAndAKeyRotation(t *testing.T) {
	chain := explorertest.New(t, 5)
	chain.Vote(5, 10)
	chain.Vote(4, 10, "m1", "m2") // too few missed votes to count as an outage
	chain.Vote(1, 10)
	chain.Vote(5, 10, "m1")
	chain.Vote(1, 500, "m1")
	chain.Vote(4, 10)
	chain.Vote(5, 10, "m1")
	chain.RotateKey("m1", "new", 10, "m1")
	chain.Vote(6, 10, "new")
	all := []string{
		"validator ongoing: from 26 at 760 s, down 50, unknown 0",
		"validator left: from 20 at 700 s to 26 at 760 s, down 60, unknown 0",
		"halt recovered: from 14 at 150 s to 15 at 650 s, down 0, unknown 500",
		"validator recovered: from 10 at 110 s to 16 at 660 s, down 50, unknown 500",
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		for key, want := range map[string][]string{"": all, "m1": all, "new": all, "m2": all[2:3]} {
			sameList(t, "outages of "+key, outageLines(t, r, chain, key), want)
		}
		checkAvailability(t, r, "m2", "100% of 290, down 0 in 0, unknown 500, ongoing false")
		checkAvailability(t, r, "m1", "44.82% of 290, down 160 in 3, unknown 500, ongoing true")
		checkAvailability(t, r, "new", "44.82% of 290, down 160 in 3, unknown 500, ongoing true")
		if _, err := r.Uptime(t.Context(), keyNamed("nobody")); !errors.Is(err, ErrNotFound) {
			t.Errorf("uptime of an unknown key: %v", err)
		}
		if _, err := r.Outages(t.Context(), new(keyNamed("nobody")), Page{}); !errors.Is(err, ErrNotFound) {
			t.Errorf("outages of an unknown key: %v", err)
		}
	})
}

// Uptime covers the last 90 days. An outage that ended before that window is omitted. An outage that crosses the start
// of the window counts only from that start.
func TestUptimeCoversNinetyDays(t *testing.T) {
	const halt = UptimeDays*86_400 - 100
	chain := explorertest.New(t, 5)
	chain.Vote(2, 10)
	chain.Vote(5, 10, "m1")
	chain.Vote(1, 10)
	chain.Vote(8, 10, "m1")
	chain.Vote(4, 10)
	chain.Vote(1, halt)
	chain.Vote(4, 10)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		sameList(t, "outages", outageLines(t, r, chain, "m1"), []string{
			fmt.Sprintf("halt recovered: from 19 at 200 s to 20 at %d s, down 0, unknown %d", 200+halt, halt),
			"validator recovered: from 8 at 90 s to 16 at 170 s, down 80, unknown 0",
		})
		checkAvailability(t, r, "m1", fmt.Sprintf("70.00%% of 100, down 30 in 1, unknown %d, ongoing false", halt))
	})
}

func TestUptimePercentageNeverRoundsUp(t *testing.T) {
	for want, a := range map[string]Availability{
		"unknown": {Uptime: 1},
		"100%":    {Uptime: 1, ObservedSeconds: 1},
		"99.99%":  {Uptime: 0.999999, ObservedSeconds: 1},
		"0.00%":   {ObservedSeconds: 1},
	} {
		if got := a.Percent(); got != want {
			t.Errorf("%+v: got %s, want %s", a, got, want)
		}
	}
}
