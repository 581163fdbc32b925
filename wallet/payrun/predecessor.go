package payrun

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Journals are stored by network, so a run on a successor network would not find the journals of the same payments on
// the predecessor. This file looks for them. They are never resumed, because their transactions are not valid on the
// successor, and the successor cannot prove that any of them failed.

// EarlierRun is an unfinished run of the same plan on a network that the node's network continues.
type EarlierRun struct {
	NetworkID string
	Journal   string // the path
	Started   time.Time
}

// ErrOtherNetwork means that a journal is in the directory of another network than its own.
var ErrOtherNetwork = errors.New("the transaction was signed for another network")

// findEarlierRun returns the latest earlier run that may have paid some rows, and sets the results to that run's. It
// skips the runs that o.Abandon accepts, whose journals are closed when this run begins.
func (r *Run) findEarlierRun(p *ledger.Predecessor, o ReviewOptions) (*EarlierRun, error) {
	for _, network := range slices.Backward(wire.EarlierNetworks(p)) {
		old := &Run{Plan: r.Plan, dir: journalDir(filepath.Dir(r.dir), network, r.Payer)}
		old.reset()
		if err := old.load(network); err != nil {
			return nil, err
		}
		if count := old.Count(); count[Paid]+count[Unknown] == 0 {
			continue
		}
		if o.Abandon != nil && o.Abandon(old.Started) {
			r.abandoned[old.journal.path] = old.Started
			continue
		}
		r.Results = old.Results
		for row, result := range r.Results {
			switch {
			case result.Status == Unknown:
				r.Results[row].Reason = wire.SignedEarlier(network)
			case result.Status == Paid && afterExport(p, network, old.paidAt[row]):
				r.Results[row] = Result{
					Unknown,
					result.Hash,
					"the transaction may have been paid after the last block that this network continues, " +
						"so the balances may not include it",
				}
			}
		}
		return &EarlierRun{network.ID, old.journal.path, old.Started}, nil
	}
	return nil, nil
}

// afterExport reports whether a block with the given time may be later than the predecessor's exported block.
// Journals have no heights, and several blocks can have the same time in seconds.
func afterExport(p *ledger.Predecessor, network *ledger.Network, blockTime uint64) bool {
	return network.ID == p.NetworkID && blockTime >= uint64(p.BlockTime)
}

// excludeOutage moves the start of the duplicate period back by the outage if the period reaches the successor's
// genesis time. Otherwise a long outage would use up the period. Times are in Unix seconds.
func excludeOutage(p *ledger.Predecessor, since int64) int64 {
	if p != nil && since <= int64(p.BlockTime)+int64(p.Outage) {
		return since - int64(p.Outage)
	}
	return since
}

func (s *search) isEarlier(network *ledger.Network) bool {
	return network.Hash != s.node.Network().Hash
}

// readEarlierJournals adds the payments of the payer's runs on earlier networks, and notes whether the period reaches
// back to the predecessor.
func (s *search) readEarlierJournals(ctx context.Context) error {
	p := s.status.Predecessor
	if p == nil {
		return nil
	}
	if began := int64(p.BlockTime) + int64(p.Outage); began >= s.review.Since.Unix() {
		s.review.Predecessor = p.NetworkID
	}
	for _, network := range wire.EarlierNetworks(p) {
		if err := s.readJournals(ctx, network); err != nil {
			return err
		}
	}
	return nil
}

// originOf describes a payment that a journal records as paid. It counts as pending if the successor may not include it.
func (s *search) originOf(run *otherRun, paid *entry) origin {
	o := origin{hash: &paid.Hash, time: paid.Time, run: run}
	if s.isEarlier(run.network) {
		o.network = run.network.ID
		if afterExport(s.status.Predecessor, run.network, paid.Time) && (!run.old || run.countsAtAnyAge()) {
			o.time = 0
			s.review.Unresolved++
		}
	}
	return o
}
