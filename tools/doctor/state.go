package doctor

import (
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/common/model"

	"github.com/tallystick/tallystick/node/monitor/statesize"
)

// The shares of the node's memory and of a member's daily limit that cause a warning, as in deploy/alerts.yml.
const memoryShare, budgetShare = 0.5, 0.8

// StateSize compares the state with the node's memory.
type StateSize struct {
	Records          int64  `json:"records"`
	Bytes            uint64 `json:"bytes"`                      // estimated resident memory
	MemoryLimitBytes uint64 `json:"memoryLimitBytes,omitempty"` // omitted if unknown
	TopMember        string `json:"topMember,omitempty"`        // the member with the most recent growth, if any
	TopMemberRecords int64  `json:"topMemberRecords,omitempty"`
}

// stateSize returns nil if the node's metrics are unavailable. The limit must come from the node, because this
// process may be in another cgroup.
func (e *evidence) stateSize() *StateSize {
	s := &StateSize{Records: int64(sample(e.metrics, statesize.RecordsMetric))}
	if s.Records == 0 {
		return nil
	}
	s.Bytes, s.MemoryLimitBytes = uint64(sample(e.metrics, statesize.BytesMetric)), uint64(sample(e.metrics, statesize.MemoryLimitMetric))
	for _, growth := range e.metrics[statesize.GrowthMetric] {
		if records := int64(growth.Value); records > s.TopMemberRecords {
			s.TopMember, s.TopMemberRecords = memberOf(growth), records
		}
	}
	return s
}

// memberOf formats the labels member and admin of a sample.
func memberOf(s *model.Sample) string {
	return fmt.Sprintf("%s (%s)", s.Metric["member"], s.Metric["admin"])
}

func (s *StateSize) text() string {
	if s == nil {
		return "the state's size is unknown, because the node's metrics do not provide it"
	}
	limit := "unknown"
	if s.MemoryLimitBytes > 0 {
		limit = humanize.IBytes(s.MemoryLimitBytes)
	}
	text := fmt.Sprintf("the state has %s records and needs about %s; the node's limit is %s", humanize.Comma(s.Records), humanize.IBytes(s.Bytes), limit)
	if s.TopMember != "" {
		text += fmt.Sprintf("; the largest recent growth is %s records, by %s", humanize.Comma(s.TopMemberRecords), s.TopMember)
	}
	return text
}

// stateGrowth finds a state that is large for the node's memory, and members that are near their daily limit.
func stateGrowth(e *evidence) (out []Finding) {
	if s := e.stateSize(); s != nil && s.MemoryLimitBytes > 0 && float64(s.Bytes) > memoryShare*float64(s.MemoryLimitBytes) {
		out = append(out, Finding{
			Severity: Warning,
			Problem:  s.text(),
			Cost:     "a node that runs out of memory is killed, and neither a restart nor pruning shrinks the state",
			Remedy: "add memory, or raise the limit of the node's container or systemd unit; " +
				"to stop unexpected growth, see docs/recover/troubleshooting.md#state-size",
		})
	}
	limit := sample(e.metrics, statesize.BudgetMetric)
	for _, s := range e.metrics[statesize.BudgetUsedMetric] {
		if used := float64(s.Value); used > budgetShare*limit {
			out = append(out, Finding{
				Severity: Warning,
				Problem: fmt.Sprintf("%s used %s of today's limit of %s new records",
					memberOf(s), humanize.Commaf(used), humanize.Commaf(limit)),
				Cost: "at the limit, those accounts cannot create accounts, balances or holds until 00:00 UTC",
				Remedy: "if the growth is expected, " +
					"propose a higher limit with `tally proposal create --set-parameter maxNewRecords=N`; " +
					"otherwise see docs/recover/troubleshooting.md#state-size",
			})
		}
	}
	return out
}
