// Package diskspace stops a node before its disk is full, and warns days ahead.
package diskspace

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/monitor/watchdog"
	"github.com/tallystick/tallystick/node/storage/disk"
)

const (
	// checkInterval is how often free space is checked. It is much shorter than the time that new blocks need
	// to fill the reserved disk space.
	checkInterval = 5 * time.Second
	// The node logs a daily warning if the free space is forecast to last at most warnDays days.
	warnDays = 14
	// minObservation is how long the free space is observed before the first forecast.
	minObservation = time.Hour
	day            = 24 * time.Hour
)

// Watch checks the disk that holds dir until ctx ends. It returns an error if the node must stop.
func Watch(ctx context.Context, dir string, log *slog.Logger) error {
	var f forecast
	for awake.Sleep(ctx, checkInterval) {
		space, known := disk.SpaceOf(dir)
		if !known {
			return nil
		}
		if err := disk.CheckFree(dir); err != nil {
			return err
		}
		if left, warn := f.observe(space.Spare(), time.Now()); warn {
			log.Warn("the disk is filling up: free some space or move the data directory to a larger disk before the node stops",
				"dir", dir, "free", humanize.IBytes(space.Free), "lasts", fmt.Sprintf("%.1f days", left.Hours()/24))
		}
	}
	return nil
}

// Metric returns a gauge of the free bytes on the disk that holds dir, minus the reserved space. Reading the
// gauge does not block on a hung disk.
func Metric(dir string) prometheus.Collector {
	sampler := watchdog.NewSampler(math.NaN(), time.Second, func() float64 {
		if space, known := disk.SpaceOf(dir); known {
			return float64(space.Free) - float64(space.Reserve)
		}
		return math.NaN()
	})
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "tallystick_node_disk_available_bytes", Help: "Bytes by which the data directory can grow before the node stops.",
	}, sampler.Get)
}

// forecast extrapolates the decrease in free space over a window of up to one day.
type forecast struct {
	began  time.Time // the start of the window
	free   uint64    // at that time
	warned time.Time
}

// observe records the free space. If a warning is due, it returns the time left and true.
func (f *forecast) observe(free uint64, now time.Time) (left time.Duration, warn bool) {
	elapsed := now.Sub(f.began)
	if f.began.IsZero() || elapsed > day {
		f.began, f.free = now, free
		return 0, false
	}
	if elapsed < minObservation || free >= f.free {
		return 0, false
	}
	days := elapsed.Hours() / 24 * float64(free) / float64(f.free-free)
	if days > warnDays || now.Sub(f.warned) < day {
		return 0, false
	}
	f.warned = now
	return time.Duration(days * float64(day)), true
}
