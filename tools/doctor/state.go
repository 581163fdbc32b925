package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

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
	growth := byLastLabel(e.metrics, statesize.GrowthMetric+"{admin")
	for _, labels := range slices.Sorted(maps.Keys(growth)) {
		if records := int64(growth[labels]); records > s.TopMemberRecords {
			s.TopMember, s.TopMemberRecords = memberInLabels(labels), records
		}
	}
	return s
}

// memberInLabels formats the labels admin and member, as byLastLabel returns them.
func memberInLabels(labels string) string {
	admin, name, _ := strings.Cut(labels, `",member="`)
	return fmt.Sprintf("%s (%s)", name, admin)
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
	limit, used := sample(e.metrics, statesize.BudgetMetric), byLastLabel(e.metrics, statesize.BudgetUsedMetric+"{admin")
	for _, labels := range slices.Sorted(maps.Keys(used)) {
		if used[labels] > budgetShare*limit {
			out = append(out, Finding{
				Severity: Warning,
				Problem: fmt.Sprintf("%s used %s of today's limit of %s new records",
					memberInLabels(labels), humanize.Commaf(used[labels]), humanize.Commaf(limit)),
				Cost: "at the limit, those accounts cannot create accounts, balances or holds until 00:00 UTC",
				Remedy: "if the growth is expected, " +
					"propose a higher limit with `tally proposal create --set-parameter maxNewRecords=N`; " +
					"otherwise see docs/recover/troubleshooting.md#state-size",
			})
		}
	}
	return out
}
