package diskspace

import (
	"testing"
	"time"
)

// The forecast extrapolates the recent loss of free space, and the warning is logged once a day.
func TestForecastWarnsDailyWhileTheDiskFills(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var f forecast
	room, warnings := uint64(100*gib), 0
	for minute := range 4 * 24 * 60 {
		room -= 10 * gib / (24 * 60) // fills the disk in ten days
		if minute%90 == 0 {
			room += 1 << 20 // a cleanup frees some space
		}
		if left, soon := f.observe(room, now); soon {
			warnings++
			if days := left.Hours() / 24; days < 5.5 || days > 10.5 {
				t.Errorf("minute %d: %.1f days", minute, days)
			}
		}
		now = now.Add(time.Minute)
	}
	if warnings < 3 || warnings > 4 {
		t.Errorf("%d warnings in four days", warnings)
	}
	var idle forecast
	for range 3 * 24 * 60 {
		if _, soon := idle.observe(100*gib, now); soon {
			t.Fatal("a disk that does not fill is warned of")
		}
		now = now.Add(time.Minute)
	}
}
