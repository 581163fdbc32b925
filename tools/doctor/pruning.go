package doctor

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// nextPruning returns the next removal of old blocks, or nil if none is known.
func (e *evidence) nextPruning() *snapshot.Pruning {
	keep, _ := config.ParseKeep(e.settings.Storage.Keep)
	if _, known := e.height(); !known || keep == (config.Keep{}) {
		return nil
	}
	g, err := genesis.Read(e.home.GenesisFile())
	if err != nil {
		return nil // reported by genesisDocument
	}
	all, err := snapshot.List(e.home.SnapshotsDir())
	if err != nil {
		return nil
	}
	return snapshot.Retention{Keep: keep, Headers: chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence)}.NextPruning(all, e.base())
}

// mayBePruning reports whether a node of the given age may have started to prune blocks. Once it has, it prunes about
// four times per retention period.
func (e *evidence) mayBePruning(age time.Duration) bool {
	keep, _ := config.ParseKeep(e.settings.Storage.Keep)
	if keep.Blocks > 0 {
		height, _ := e.height()
		return e.pruning == nil || e.pruning.AtHeight <= height+(e.pruning.AtHeight-e.pruning.Below)/3
	}
	return keep.Period > 0 && age > keep.Period && (e.pruning == nil || e.pruning.AtTime.Sub(e.now) <= keep.Period/3)
}

// base returns the node's first block, or 0 if that is unknown.
func (e *evidence) base() ledger.Height {
	if e.status != nil {
		return ledger.Height(e.status.EarliestHeight)
	}
	return e.stored.base
}

// maxSnapshotTime is the time allowed for writing a snapshot.
const maxSnapshotTime = time.Hour

// missingSnapshots finds a node that prunes, but has missed two snapshots since it started. The archive, the explorer and
// webhooks can also stall pruning, and have their own checks.
func missingSnapshots(e *evidence) []Finding {
	keep, _ := config.ParseKeep(e.settings.Storage.Keep)
	since := e.startTime()
	if keep == (config.Keep{}) || since == 0 || e.status == nil || e.status.CatchingUp {
		return nil
	}
	f := Finding{Severity: Warning, Cost: "pruning advances only from one snapshot to the next, so the disk keeps filling",
		Remedy: "run `tally snapshot create`, and correct the error that it reports"}
	all, err := snapshot.List(e.home.SnapshotsDir())
	if err != nil {
		f.Problem = fmt.Sprintf("the node's snapshots cannot be listed: %v", err)
		return []Finding{f}
	}
	for _, s := range all {
		since = max(since, int64(s.Time))
	}
	if time.Unix(int64(e.status.BlockTime), 0).Sub(time.Unix(since, 0)) <= 2*e.settings.Snapshot.Interval+maxSnapshotTime {
		return nil
	}
	f.Problem = "the node has taken no snapshot since " + time.Unix(since, 0).UTC().Format(time.RFC3339)
	return []Finding{f}
}
