package payrun

import (
	"errors"
	"os"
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
		old := &Run{Plan: r.Plan, dir: r.earlierDir(network)}
		old.reset()
		if err := old.load(network); err != nil {
			return nil, err
		}
		if count := old.Count(); count[Paid]+count[Unknown] == 0 {
			continue
		}
		if o.Abandon != nil && o.Abandon(old.Started) {
			r.abandoned = append(r.abandoned, old)
			continue
		}
		r.Results = old.Results
		for row, result := range r.Results {
			switch {
			case result.Status == Unknown:
				r.Results[row].Reason = wire.SignedEarlier(network)
			case result.Status == Paid && afterExport(p, network, old.paidAt[row]):
				r.Results[row] = Result{Unknown, result.Hash, "the transaction may have been paid after the last block that this network continues, so the balances may not include it"}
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

// earlierDir returns the directory of the payer's journals on an earlier network.
func (r *Run) earlierDir(network *ledger.Network) string {
	return journalDir(filepath.Dir(r.dir), network, r.Payer)
}

// readEarlierJournals adds the payments of the payer's runs on earlier networks, and notes whether the period reaches
// back to the predecessor.
func (s *search) readEarlierJournals(p *ledger.Predecessor) error {
	if p == nil {
		return nil
	}
	if began := int64(p.BlockTime) + int64(p.Outage); began >= s.review.Since.Unix() {
		s.review.Predecessor = p.NetworkID
	}
	for _, network := range wire.EarlierNetworks(p) {
		err := s.eachJournal(s.earlierDir(network), func(path string, old bool) error { return s.readEarlierJournal(p, network, path, old) })
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// readEarlierJournal is like readJournal. A transaction without an outcome counts as pending until the journal is older
// than the period, as it does if a node has pruned the outcome.
func (s *search) readEarlierJournal(p *ledger.Predecessor, network *ledger.Network, path string, old bool) error {
	if old {
		return nil
	}
	before := s.found
	addUnknown := func(m match, body *ledger.Body) {
		s.add(m, legsOf(body))
		s.review.Unresolved++
	}
	read, err := readJournal(path, network, func(e *entry, a *attempt) error {
		switch {
		case e.Status != Paid:
		case afterExport(p, network, e.Time):
			addUnknown(match{hash: &e.Hash, network: network.ID}, &a.tx.Body)
		default:
			s.add(match{hash: &e.Hash, time: e.Time, network: network.ID}, legsOf(&a.tx.Body))
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, a := range read.unresolved {
		addUnknown(match{hash: &a.tx.Hash, network: network.ID}, &a.tx.Body)
	}
	s.noteUnfinished(path, read, before)
	if read.draft != nil {
		addUnknown(match{network: network.ID}, read.draft)
	}
	return nil
}
