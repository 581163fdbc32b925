package doctor

import (
	"fmt"
	"time"
)

const explorerHeightMetric = "tallystick_node_explorer_height"

// explorerBacklog allows a few blocks, because the first block after a halt has an old time.
func (e *evidence) explorerBacklog() backlog {
	if e.metrics[explorerHeightMetric] == nil {
		return backlog{}
	}
	return backlog{processed: uint64(sample(e.metrics, explorerHeightMetric)), maxBlocks: 10, maxTime: 5 * time.Minute}
}

// lateExplorer finds an embedded explorer that is far behind its node.
func lateExplorer(e *evidence) []Finding {
	b := e.explorerBacklog()
	if !e.overdue(b) {
		return nil
	}
	return []Finding{{Severity: Warning,
		Problem: fmt.Sprintf("the explorer has indexed only %d of %d blocks", b.processed, e.status.Height),
		Cost:    "pages and statements lack recent payments, and any pruning is delayed",
		Remedy:  "wait if the index is being built; otherwise the node's log shows whether its database is unavailable or full"}}
}

// wrongExplorer finds an embedded explorer whose index differs from the ledger.
func wrongExplorer(e *evidence) []Finding {
	differences := sample(e.metrics, "tally_explorer_differences")
	if differences == 0 {
		return nil
	}
	return []Finding{{Severity: Failure,
		Problem: fmt.Sprintf("the explorer differs from the ledger in %.0f of its records", differences),
		Cost:    "pages and statements may show wrong balances",
		Remedy:  "see the explorer's page /network#differences, and reindex as docs/operate/explorer.md#troubleshooting describes"}}
}
