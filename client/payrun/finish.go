package payrun

import (
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The payments of an unfinished run count as duplicates at any age. The run ends when it completes, when a later run
// completes it, or when the user abandons it. Its journal is then closed, which prefixes a time to the name. The
// duplicate period is measured from that time. Otherwise the file of a run that was completed after the period would
// look unpaid on the same day.

const closedLayout = "20060102T150405.000000000Z"

// otherRun is the journal of another run or draft of the payer.
type otherRun struct {
	path    string
	network *ledger.Network
	started time.Time
	old     bool // the journal was last written before the period
	// A run that has not ended is unfinished, unless the user abandons it. That closes its journal only if it overlaps,
	// which means that it has a payment with the payee, asset and amount of a row.
	unfinished, abandons, overlaps bool
	// late means that the run was completed within the period by a later process, so all its payments count.
	late bool
}

// closedAt returns the time in the name of a closed journal. It is zero for other journals.
func closedAt(path string) time.Time {
	prefix, _, _ := strings.Cut(filepath.Base(path), "-")
	at, _ := time.Parse(closedLayout, prefix)
	return at
}

func closeJournal(path string, at time.Time) error {
	return atomicfile.Rename(path, filepath.Join(filepath.Dir(path), at.UTC().Format(closedLayout)+"-"+filepath.Base(path)))
}

// Finish ends the run, so that the same plan starts a new run. It also ends the unfinished runs that this run has
// completed. Call it only after the user has received the results: until then, repeating the command must report them
// again.
func (r *Run) Finish() error {
	if err := r.journal.close(); err != nil || r.journal.size == 0 {
		return err
	}
	var failures []error
	for _, other := range r.unfinished {
		completed, err := r.completes(other)
		if completed && err == nil {
			err = closeJournal(other.path, r.opened)
		}
		failures = append(failures, err)
	}
	return errors.Join(append(failures, closeJournal(r.journal.path, r.opened))...)
}

// completes reports whether this run has replaced an unfinished one. It has either skipped all the payments of that run,
// as an edited file does, or it contains all of that run's remaining rows.
func (r *Run) completes(other *otherRun) (bool, error) {
	skipped, done := map[crypto.Hash]bool{}, map[int]bool{}
	for _, leg := range r.skipped {
		skipped[leg.hash] = true
	}
	skippedSome, skippedAll := false, true
	read, err := readJournal(other.path, other.network, func(_ *contents, e *entry, _ *attempt) error {
		skippedSome = skippedSome || skipped[e.Hash]
		if e.Status == Paid || e.Status == Skipped {
			skippedAll = skippedAll && skipped[e.Hash]
			for _, row := range e.Rows {
				done[row] = true
			}
		}
		return nil
	})
	if err != nil || skippedSome && skippedAll {
		return err == nil, err
	}
	remaining := map[string]int{}
	for row, digests := range read.Rows {
		if !done[row] {
			remaining[digests.Leg]++
		}
	}
	hadRemaining := len(remaining) > 0
	for row := range r.Rows {
		remaining[r.digests(row).Leg]--
	}
	maps.DeleteFunc(remaining, func(_ string, count int) bool { return count <= 0 })
	return hadRemaining && len(remaining) == 0, nil
}

// Restart begins a new run instead of resuming the unfinished one, whose payments become candidates for the
// duplicate check. Nothing changes on disk until Pay.
func (r *Run) Restart() {
	r.abandoned[r.journal.path] = r.Started
	r.reset()
}

// begin closes the journals of the runs that this run abandons, and opens its own for writing.
func (r *Run) begin() error {
	for path, started := range r.abandoned {
		if err := closeJournal(path, started); err != nil {
			return err
		}
		delete(r.abandoned, path)
	}
	return r.journal.begin(r.header(r.AllRows()))
}
