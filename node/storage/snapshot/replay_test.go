//go:build long

package snapshot

import (
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

// While a chain of 1,000 hourly blocks is replayed, snapshots are taken only for the period that pruning will retain.
func TestReplayTakesSnapshotsOnlyForTheRetentionPeriod(t *testing.T) {
	for keep, want := range map[config.Keep][]ledger.Height{
		{}:                         nil,
		{Blocks: 400}:              {500, 600, 700, 800, 900, 1000},
		{Period: 200 * time.Hour}:  {750, 800, 850, 900, 950, 1000},
		{Period: time.Hour}:        {950, 960, 970, 980, 990, 1000},
		{Period: 2000 * time.Hour}: {2, 502},
	} {
		r := Replay{keeper: &Keeper{Options: Options{Retention: Retention{keep, 40}}}, end: Manifest{Height: 1000, Time: 1000 * 3600}}
		var got []ledger.Height
		for height := ledger.Height(1); height <= 1000; height++ {
			if now := (&Manifest{Height: height, Time: ledger.UnixTime(height * 3600)}); r.due(now) {
				r.previous, got = now, append(got, height)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: snapshots at %v; want %v", keep, got, want)
		}
	}
}
