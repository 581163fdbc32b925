package doctor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallystick/tallystick/node/api/webhook"
)

// stuckReasons explains each value of the reason label of webhook.StuckMetric.
var stuckReasons = []struct{ label, problem, remedy string }{
	{webhook.StuckFailing, "its receiver is unreachable, times out or rejects every delivery",
		"find the error in the node's log and fix the receiver; delivery resumes automatically"},
	{webhook.StuckTooLarge, "its receiver rejects a single notice as too large (HTTP 413)",
		"raise the request size limit of the receiver or its proxy above the size in the node's log; delivery resumes automatically"},
	{webhook.StuckPruned, "it has neither a cursor nor a valid `from`, or this node does not retain the blocks after its cursor",
		"follow the error in the node's log, which names the `from` to set, or fetch the pruned notices from another node " +
			"and advance the cursor in data/webhooks/; then restart this node; see docs/payments/webhooks.md#stuck-webhooks"},
	{webhook.StuckHistoryChanged, "a recovery replaced blocks before the webhook's cursor",
		"stop this node, rewind the receiver and the cursor in data/webhooks/ to the first lost block, and restart it; see docs/recover/lost-payments.md#webhooks"},
}

// stuckWebhooks reports the webhooks of a running node that make no progress.
func stuckWebhooks(e *evidence) (out []Finding) {
	for _, reason := range stuckReasons {
		for _, name := range e.stuckBecause(reason.label) {
			out = append(out, Finding{
				Severity: Warning, Problem: fmt.Sprintf("webhook %s is stuck: %s", name, reason.problem),
				Cost: "the receiver is not notified of later transactions", Remedy: reason.remedy,
			})
		}
	}
	return out
}

// stuckBecause returns the sorted names of the webhooks that are stuck for a reason.
func (e *evidence) stuckBecause(reason string) (names []string) {
	for _, s := range e.metrics[webhook.StuckMetric] {
		if string(s.Metric["reason"]) == reason {
			names = append(names, string(s.Metric["webhook"]))
		}
	}
	return names
}

// webhookBacklogs returns the backlogs of the webhooks that are not stuck, by name.
func (e *evidence) webhookBacklogs() map[string]backlog {
	if e.status == nil {
		return nil
	}
	out, height := map[string]backlog{}, e.status.Height
	for name, lag := range byLabel(e.metrics, "tallystick_webhook_lag_blocks", "webhook") {
		out[name] = backlog{processed: height - min(height, uint64(lag)), maxBlocks: 100, maxTime: 15 * time.Minute}
	}
	for _, reason := range stuckReasons {
		for _, name := range e.stuckBecause(reason.label) {
			delete(out, name)
		}
	}
	return out
}

// lateWebhooks finds webhooks that make progress, but are far behind.
func lateWebhooks(e *evidence) (out []Finding) {
	backlogs := e.webhookBacklogs()
	for _, name := range slices.Sorted(maps.Keys(backlogs)) {
		if b := backlogs[name]; e.overdue(b) {
			out = append(out, Finding{Severity: Warning,
				Problem: fmt.Sprintf("webhook %s is %d blocks behind", name, e.status.Height-b.processed),
				Cost:    "the receiver is notified late, and any pruning is delayed",
				Remedy:  "wait if the number is falling; otherwise check the node's log and the receiver's response time"})
		}
	}
	return out
}
