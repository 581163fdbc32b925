// Package statesize exports metrics that compare the state's size with the node's memory, and show which members are
// growing the state. It stores nothing on disk, so its record of recent growth starts when the node does.
package statesize

import (
	"cmp"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/pbnjay/memory"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/monitor/watchdog"
)

// The names of the metrics. GrowthMetric and BudgetUsedMetric have the labels admin and member.
const (
	RecordsMetric     = "tallystick_state_records"
	BytesMetric       = "tallystick_state_memory_bytes"
	MemoryLimitMetric = "tallystick_node_memory_limit_bytes"
	GrowthMetric      = "tallystick_state_growth_records"
	BudgetMetric      = "tallystick_state_daily_limit_records"
	BudgetUsedMetric  = "tallystick_state_daily_used_records"
)

var (
	memberLabels = []string{"admin", "member"}

	recordsDesc     = prometheus.NewDesc(RecordsMetric, "Records in the state.", nil, nil)
	bytesDesc       = prometheus.NewDesc(BytesMetric, "Estimated resident memory that the state needs.", nil, nil)
	memoryLimitDesc = prometheus.NewDesc(MemoryLimitMetric,
		"The host's memory, or the node's cgroup limit if that is lower; absent if unknown.", nil, nil)
	growthDesc = prometheus.NewDesc(GrowthMetric,
		"Net records that a member's accounts added in the last 24 hours, or since this node started if that is later.", memberLabels, nil)
	budgetDesc = prometheus.NewDesc(BudgetMetric,
		"Records that each member may add per day (maxNewRecords); absent before protocol 4.", nil, nil)
	budgetUsedDesc = prometheus.NewDesc(BudgetUsedMetric,
		"The part of its daily limit that a member has used; absent before protocol 4.", memberLabels, nil)
)

const (
	// recordBytes is the resident memory that a record adds to a busy node; see "State memory" in docs/reference/performance.md.
	recordBytes = 500
	windowHours = 24
	hourSeconds = 3600
)

// Tracker is a Prometheus collector of the metrics. It is safe for concurrent use.
type Tracker struct {
	sampler *watchdog.Sampler[[]prometheus.Metric]

	mu    sync.Mutex
	hours [windowHours]hour // indexed by number modulo windowHours; guarded by mu
}

// hour is each member's growth during one hour of block time.
type hour struct {
	number ledger.UnixTime // hours since 1970
	growth map[crypto.Address]int64
}

// New returns a tracker of the given store. If the disk is stuck, a scrape gets the previous values.
func New(s *store.Store, log *slog.Logger) *Tracker {
	t := &Tracker{}
	t.sampler = watchdog.NewSampler(nil, time.Second, func() []prometheus.Metric {
		out, err := t.memberMetrics(s.Latest(), s.Time())
		if err != nil {
			log.Warn("cannot read the members' state growth", "err", err)
		}
		if limit := memoryLimit(os.DirFS("/"), memory.TotalMemory()); limit > 0 {
			out = append(out, gauge(memoryLimitDesc, float64(limit)))
		}
		records := float64(s.Records())
		return append(out, gauge(recordsDesc, records), gauge(bytesDesc, records*recordBytes))
	})
	return t
}

// Add records the growth in a committed block.
func (t *Tracker) Add(at ledger.UnixTime, growth map[crypto.Address]int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	number := at / hourSeconds
	h := &t.hours[number%windowHours]
	if h.growth == nil || h.number != number {
		*h = hour{number, map[crypto.Address]int64{}}
	}
	for member, records := range growth {
		h.growth[member] += records
	}
}

// recent returns a member's growth in the window that ends with the current hour.
func (t *Tracker) recent(member crypto.Address, now ledger.UnixTime) (records int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.hours {
		if h.number+windowHours > now/hourSeconds {
			records += h.growth[member]
		}
	}
	return records
}

func (t *Tracker) memberMetrics(state ledger.Reader, now ledger.UnixTime) (out []prometheus.Metric, err error) {
	members, membersErr := ledger.ReadMembers(state)
	limit, limitErr := ledger.ReadMaxNewRecords(state)
	if err := cmp.Or(membersErr, limitErr); err != nil {
		return nil, err
	}
	if limit > 0 {
		out = append(out, gauge(budgetDesc, float64(limit)))
	}
	for _, admin := range append(members, crypto.Address{}) {
		m, _, memberErr := ledger.ReadMember(state, admin)
		used, usedErr := ledger.ReadGrowth(state, admin, now)
		if err := cmp.Or(memberErr, usedErr); err != nil {
			return nil, err
		}
		labels := []string{admin.String(), cmp.Or(m.Name, "unsponsored accounts")}
		out = append(out, gauge(growthDesc, float64(t.recent(admin, now)), labels...))
		if limit > 0 {
			out = append(out, gauge(budgetUsedDesc, float64(used.Records), labels...))
		}
	}
	return out, nil
}

func gauge(desc *prometheus.Desc, value float64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
}

// Describe sends the descriptions of all metrics, including those that are absent for now.
func (*Tracker) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{recordsDesc, bytesDesc, memoryLimitDesc, growthDesc, budgetDesc, budgetUsedDesc} {
		out <- desc
	}
}

// Collect sends the current metrics.
func (t *Tracker) Collect(out chan<- prometheus.Metric) {
	for _, m := range t.sampler.Get() {
		out <- m
	}
}
