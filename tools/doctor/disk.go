package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/node/storage/disk"
)

const (
	day = 24 * time.Hour
	// growthPeriod is the recent period from which disk usage is extrapolated.
	growthPeriod = 7 * day
	// The doctor warns if the disk will be full in fewer than minDiskDays days. A running node uses the same
	// limit.
	minDiskDays = 14
	// maxGrowthFactor caps the estimated growth of all data (blocks, index and state) per byte of new blocks.
	// Data beyond that ratio is assumed to have existed from the start, as on a node that began with a
	// snapshot.
	maxGrowthFactor = 5
)

// diskSpace finds a disk that is full, or will be soon.
func diskSpace(e *evidence) []Finding {
	if !e.spareKnown {
		return nil
	}
	remedy := "free some disk space or move the home directory to a larger disk (enabling pruning " +
		"with `storage.keep` frees nothing for one retention period: see docs/operate/pruning.md)"
	if e.spareBytes == 0 {
		return []Finding{{
			Severity: Failure,
			Problem:  "the disk containing " + e.home.DataDir() + " is full, except for the node's reserve",
			Cost:     "the node has stopped, or will stop within seconds, to protect its databases",
			Remedy:   remedy + "; then start the node again. No data has been lost",
		}}
	}
	if left, known := e.diskDays(); known && left < minDiskDays {
		return []Finding{{
			Severity: Warning,
			Problem: fmt.Sprintf("at the recent growth rate, the disk containing %s will be full in %s",
				e.home.DataDir(), formatDays(left)),
			Cost:   "the node will stop before the disk is full",
			Remedy: remedy,
		}}
	}
	return nil
}

func formatDays(n float64) string {
	if n < 2 {
		return fmt.Sprintf("about %.0f hours", n*24)
	}
	return fmt.Sprintf("about %.0f days", n)
}

// diskDays estimates the days until the disk is full, once the node has run for a day.
//
// Block files rarely change after they are written, so the recently modified ones measure recent growth. All
// other data is assumed to grow in proportion. The data of a node that prunes is assumed not to grow.
func (e *evidence) diskDays() (left float64, known bool) {
	began, err := os.Stat(e.home.GenesisHashFile()) // written with the first block
	if err != nil || !e.spareKnown {
		return 0, false
	}
	age := e.now.Sub(began.ModTime())
	if age < day || e.mayBePruning(age) {
		return 0, false
	}
	period := min(age, growthPeriod)
	blocks, recent := disk.Usage(filepath.Join(e.home.DataDir(), "blockstore.db"), e.now.Add(-period))
	all, _ := disk.Usage(e.home.DataDir(), e.now)
	if recent == 0 {
		return 0, false
	}
	growth := min(float64(all)/float64(blocks), maxGrowthFactor) * float64(recent) / (period.Hours() / 24)
	return float64(e.spareBytes) / growth, true
}
