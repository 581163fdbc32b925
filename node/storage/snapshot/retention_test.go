//go:build long

package snapshot

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

// takenAt returns a snapshot at height h, with a timestamp of h seconds.
func takenAt(h ledger.Height) *Snapshot {
	return &Snapshot{Manifest: &Manifest{Height: h, Time: ledger.UnixTime(h)}}
}

func TestRetentionKeepsTheNewestSnapshotsAndThoseNeededForPruning(t *testing.T) {
	for name, test := range map[string]struct {
		base ledger.Height
		keep uint64
		want []ledger.Height
	}{
		"full history":         {1, 0, []ledger.Height{900, 1000}},
		"joined":               {300, 0, []ledger.Height{300, 900, 1000}},
		"not pruned yet":       {1, 1200, []ledger.Height{100, 400, 700, 900, 1000}},
		"pruned":               {400, 600, []ledger.Height{400, 600, 800, 900, 1000}},
		"being pruned to 400":  {333, 600, []ledger.Height{400, 600, 800, 900, 1000}},
		"joined at the newest": {1000, 600, []ledger.Height{900, 1000}},
		"pruning is delayed":   {100, 1, []ledger.Height{100, 200, 300, 400, 500, 600, 900, 1000}},
	} {
		var all []*Snapshot
		for h := ledger.Height(100); h <= 1000; h += 100 {
			all = append(all, takenAt(h))
		}
		keep, obsolete := Retention{Keep: config.Keep{Blocks: test.keep}}.partition(all, test.base)
		if got := (&Keeper{all: keep}).Heights(); !slices.Equal(got, test.want) || len(keep)+len(obsolete) != len(all) {
			t.Errorf("%s: kept %v, want %v", name, got, test.want)
		}
	}
}

// New snapshots never postpone the pruning that NextPruning has announced. Once pruning has been enabled for a full
// retention period, the node keeps at most 125% of that period, plus one snapshot interval.
func TestNewSnapshotsDoNotPostponeTheNextScheduledPruning(t *testing.T) {
	const interval, retained = 7, 1000
	for _, r := range []Retention{
		{config.Keep{Blocks: retained}, 10}, {config.Keep{Period: retained * time.Second}, 10}, {config.Keep{Blocks: 1}, retained},
	} {
		for _, enabled := range []ledger.Height{20, 300, 1400, 50_000} {
			base, all := ledger.Height(1), []*Snapshot{takenAt(enabled - 2*interval), takenAt(enabled - interval)}
			for top := enabled; top < enabled+5*retained; top += interval {
				next := r.NextPruning(all, base)
				all, _ = r.partition(append(all, takenAt(top)), base)
				if got := r.NextPruning(all, base); *got != *next {
					t.Fatalf("%v from %d: announced %q, then %q", r, enabled, next, got)
				}
				if top >= next.AtHeight && int64(top) >= next.AtTime.Unix() {
					base = next.Below
				}
				if kept := top - base; top >= enabled+retained && (kept < retained || kept > retained*5/4+interval) {
					t.Fatalf("%v from %d: %d blocks at height %d", r, enabled, kept, top)
				}
			}
		}
	}
}

func TestEachUpcomingPruningIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	k := &Keeper{Options: Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, all: []*Snapshot{takenAt(60), takenAt(120)}}
	k.Retention = Retention{config.Keep{Period: time.Hour}, 10}
	for _, base := range []ledger.Height{1, 1, 30, 60, 120} {
		k.Base = func() ledger.Height { return base }
		k.announcePruning()
	}
	if got := log.String(); strings.Count(got, "\n") != 2 ||
		!strings.Contains(got, "height 60 are kept until the chain reaches 1970-01-01T01:01:00Z and height 70") {
		t.Error(got)
	}
}
