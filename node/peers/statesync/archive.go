package statesync

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/peers/retention"
)

func (f *fetcher) continuesArchive(o *offer) bool {
	return f.ContinuesArchive != nil && f.ContinuesArchive(o.Height)
}

// favoursArchive reports whether Fetch may choose an older snapshot for the sake of the archive.
func (f *fetcher) favoursArchive() bool { return f.ContinuesArchive != nil && !f.Newest }

// favoured reports whether an offer continues the archive, and is a safe substitute for the newest snapshot:
//
//   - No verified proof shows a later change of validators. Otherwise former validators could lead the node into a second
//     history, and the node itself might start with voting power that it no longer has.
//   - A peer retains the blocks up to the newest snapshot. A node offers a snapshot for some time after pruning past it.
func (f *fetcher) favoured(o *offer) bool {
	if !f.favoursArchive() || !f.continuesArchive(o) || len(f.proofs) == 0 {
		return false
	}
	var newest ledger.Height
	for _, p := range f.proofs {
		if p.ValidatorsChangeAfter(int64(o.Height) + 1) { // the snapshot's own proof includes the next block
			return false
		}
		newest = max(newest, p.height)
	}
	for _, other := range f.offers {
		if other.Height > newest && len(other.peers) > 0 {
			return false // its validators are unknown
		}
	}
	for id, p := range f.peers {
		if r, known := retention.RangeOf(p.Peer); known && f.faults[id] < maxFaults && r.Base <= o.Height+1 && r.Height >= newest {
			return true
		}
	}
	return false
}

// resumable reports whether an offer is partly downloaded, unless an earlier call may have favoured it and this one does not.
func (f *fetcher) resumable(o *offer) bool {
	return o.begun() && (!f.continuesArchive(o) || f.favoured(o))
}
