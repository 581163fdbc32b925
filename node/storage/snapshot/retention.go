package snapshot

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

const (
	// minKept is the number of recent snapshots to keep. A joining node may still be fetching the second
	// newest.
	minKept = 2
	// A node that prunes keeps enough snapshots to divide its retention into pruneSteps parts.
	pruneSteps = 4
	// maxOlder limits the other snapshots, which would accumulate while a reader or an archive delays pruning.
	maxOlder = pruneSteps + 2
)

// Retention is the history that a node must keep. The zero value keeps all of it.
type Retention struct {
	Keep config.Keep
	// Headers is the number of headers in a snapshot's proof. The node keeps at least that many blocks.
	Headers int64
}

// RetentionOf returns the retention of a node with validated settings, on the network g.
func RetentionOf(c config.Storage, g *genesis.Document) Retention {
	keep, _ := config.ParseKeep(c.Keep)
	return Retention{Keep: keep, Headers: chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence)}
}

func (r Retention) prunes() bool { return r.Keep != config.Keep{} }

func (r Retention) blocks() ledger.Height {
	return ledger.Height(max(r.Keep.Blocks, uint64(r.Headers)))
}

// partition separates the snapshots to keep from the obsolete ones, on a node whose first block is base. The spacing
// does not depend on the chain's length, so a snapshot that pruning is waiting for never becomes obsolete.
func (r Retention) partition(all []*Snapshot, base ledger.Height) (keep, obsolete []*Snapshot) {
	for i, s := range all {
		var needed bool
		switch {
		case i >= len(all)-minKept:
			needed = true
		case len(keep) == 0: // a node that has block 1 can rebuild lost data from genesis
			needed = s.Height >= base && (base > 1 || r.prunes())
		case r.prunes() && len(keep) < maxOlder:
			needed = r.stepApart(keep[len(keep)-1].Manifest, s.Manifest)
		}
		if needed {
			keep = append(keep, s)
		} else {
			obsolete = append(obsolete, s)
		}
	}
	return keep, obsolete
}

// stepApart reports whether `next` follows `previous` by at least one step of the retention.
func (r Retention) stepApart(previous, next *Manifest) bool {
	return next.Height >= previous.Height+r.blocks()/pruneSteps &&
		next.blockTime().Sub(previous.blockTime()) >= r.Keep.Period/pruneSteps
}

// Steps returns the snapshots through which pruning advances on a node whose first block is base. It omits those that the
// node keeps only because they are recent.
func (r Retention) Steps(all []*Snapshot, base ledger.Height) (steps []*Snapshot) {
	for _, s := range all {
		if r.prunes() && s.Height >= base && (len(steps) == 0 || r.stepApart(steps[len(steps)-1].Manifest, s.Manifest)) {
			steps = append(steps, s)
		}
	}
	return steps
}

func (m *Manifest) blockTime() time.Time { return time.Unix(int64(m.Time), 0).UTC() }

// Pruning is the next removal of old blocks. A reader or an archive that lags can delay it.
type Pruning struct {
	Below    ledger.Height `json:"below"`           // the snapshot at which the history will then start
	AtHeight ledger.Height `json:"atHeight"`        // the height that the chain must reach first
	AtTime   time.Time     `json:"atTime,omitzero"` // the block time that it must also reach, if the retention is a period
}

// NextPruning returns the next removal on a node with the given snapshots, whose first block is base. It returns nil if
// the node does not prune, or has no later snapshot yet.
func (r Retention) NextPruning(all []*Snapshot, base ledger.Height) *Pruning {
	for _, s := range all {
		if r.prunes() && s.Height > base {
			next := &Pruning{Below: s.Height, AtHeight: s.Height + r.blocks()}
			if r.Keep.Period > 0 {
				next.AtTime = s.blockTime().Add(r.Keep.Period)
			}
			return next
		}
	}
	return nil
}

// String tells an operator when disk space will be freed, and how to free it sooner.
func (p *Pruning) String() string {
	when := fmt.Sprint("height ", p.AtHeight)
	if !p.AtTime.IsZero() {
		when = p.AtTime.Format(time.RFC3339) + " and " + when
	}
	return fmt.Sprintf("the blocks below the snapshot at height %d are kept until the chain reaches %s; "+
		"to free space sooner, lower storage.keep (see \"Enabling pruning later\" in docs/operate/pruning.md)", p.Below, when)
}
