package doctor

import (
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
	base := e.stored.base
	if e.running {
		base = ledger.Height(e.status.EarliestHeight)
	}
	return snapshot.Retention{Keep: keep, Headers: chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence)}.NextPruning(all, base)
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
