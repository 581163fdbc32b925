package payrun

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
)

// The payments of an unfinished run count as duplicates at any age. The run ends when it completes, when a later run
// completes it, or when the user abandons it. Its journal is then closed, which prefixes a time to the name. The
// duplicate period is measured from that time. Otherwise the file of a run that was completed after the period would
// look unpaid on the same day.

const closedLayout = "20060102T150405.000000000Z"

// otherRun is the journal of another run or draft of the payer.
type otherRun struct {
	*journalFile
	*header // nil until it has been read
	state   runState
	old     bool // the journal was last written before the period
	// overlaps means that the run has paid or signed one of this run's rows, at any time.
	overlaps bool
}

// runState says for how long the payments of another run count.
type runState int

const (
	ended      runState = iota // or a draft: within the period
	abandoned                  // by this run: within the period
	endedLate                  // by a later process, within the period: at any age
	unfinished                 // at any age
)

func (r *otherRun) countsAtAnyAge() bool { return r != nil && r.state >= endedLate }

// classify sets the header and state of a run, unless they are known.
func (s *search) classify(run *otherRun, h *header) {
	if run.header != nil {
		return
	}
	run.header = h
	_, replaced := s.abandoned[run.path]
	switch closed := closedAt(run.path); {
	case closed.After(h.Started) && !closed.Before(s.review.Since):
		run.state = endedLate
		if s.options.StopAtStale && s.options.abandons(h.Started) { // the user must be able to get past that stop
			run.state = abandoned
		}
	case !closed.IsZero() || h.Draft != nil:
	case replaced || s.options.abandons(h.Started):
		run.state = abandoned
	default:
		run.state = unfinished
	}
}

// noteRuns records the other runs that have not ended. The user can abandon only a run that overlaps this one.
func (s *search) noteRuns() {
	s.unfinished, s.review.Repeating = nil, s.resumed != nil && s.resumed.Repeats != 0
	for _, run := range s.runs {
		switch {
		case run.state == abandoned && run.overlaps:
			s.abandoned[run.path] = run.Started
		case run.state == unfinished:
			s.unfinished = append(s.unfinished, run)
			if run.overlaps && run.Started.After(s.review.Unfinished) {
				s.review.Unfinished, s.review.Repeating = run.Started, s.review.Repeating || run.Repeats != 0
			}
			// Release 0.3.0 never closed the journal of a run that another one completed, and did not record skipped payments.
			earlyRunWithoutDigests := run.Rows == nil && run.Started.Before(s.review.Since)
			if run.overlaps && earlyRunWithoutDigests && !s.isEarlier(run.network) {
				s.review.Undecided = run.Started
			}
		}
	}
	s.review.Abandoned = slices.SortedFunc(maps.Values(s.abandoned), time.Time.Compare)
}

// noteStale records a match that counts only because its run was interrupted, and reports whether m is one.
func (review *Review) noteStale(m match) bool {
	if !m.run.countsAtAnyAge() {
		return false
	}
	at := time.Unix(int64(m.time), 0)
	if m.pending() {
		at = m.run.Started
	}
	if !at.Before(review.Since) {
		return false
	}
	if review.Stale++; review.Stale == 1 || at.Before(review.StaleSince) {
		review.StaleSince = at
	}
	return true
}

// continuedSince returns the block time at which the run that this one continues began, or 0 if there is no such run. A
// decision to repeat payments does not cover later ones.
func (s *search) continuedSince() (since uint64) {
	began := func(h *header) uint64 { return cmp.Or(h.Repeats, uint64(h.Started.Unix())) }
	if s.resumed != nil && (s.resumed.Repeats != 0 || s.options.OnDuplicate == Continue) {
		since = began(s.resumed)
	}
	for _, run := range s.unfinished {
		if run.overlaps && (since == 0 || began(run.header) < since) {
			since = began(run.header)
		}
	}
	return since
}

// closedAt returns the time in the name of a closed journal. It is zero for other journals.
func closedAt(path string) time.Time {
	prefix, _, _ := strings.Cut(filepath.Base(path), "-")
	at, _ := time.Parse(closedLayout, prefix)
	return at
}

func closeJournal(path string, at time.Time) error {
	dir, name := filepath.Split(path)
	if !closedAt(path).IsZero() {
		_, name, _ = strings.Cut(name, "-")
	}
	return atomicfile.Rename(path, filepath.Join(dir, at.UTC().Format(closedLayout)+"-"+name))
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
		digests := r.assets.digests(r.leg(row))
		if i := slices.IndexFunc(digests, func(d string) bool { return remaining[d] > 0 }); i >= 0 {
			remaining[digests[i]]--
		}
	}
	maps.DeleteFunc(remaining, func(_ string, count int) bool { return count <= 0 })
	return hadRemaining && len(remaining) == 0, nil
}

// Restart begins a new run instead of resuming the unfinished one, whose payments become candidates for the
// duplicate check. Nothing changes on disk until Pay.
func (r *Run) Restart() {
	r.abandoned[r.journal.path] = r.Started
	r.Rows = r.requested
	r.reset()
}

// begin opens the run's journal for writing.
func (r *Run) begin() error {
	if err := r.closeAbandoned(); err != nil {
		return err
	}
	return r.journal.begin(r.header(r.AllRows()))
}

func (r *Run) closeAbandoned() error {
	for path, started := range r.abandoned {
		if err := closeJournal(path, started); err != nil {
			return err
		}
		delete(r.abandoned, path)
	}
	return nil
}
