package wal

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cometbft/cometbft/consensus"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// AppendEndHeight removes the damaged records from the head, and writes an end-of-height marker. Consensus must not
// have started.
func AppendEndHeight(head string, height int64) error {
	if err := repair(head); err != nil {
		return fmt.Errorf("repair the consensus WAL %s: %w", head, err)
	}
	return update(head, func(w *consensus.BaseWAL) error { return w.WriteSync(consensus.EndHeightMessage{Height: height}) })
}

// EnsureEndHeight is like AppendEndHeight, but writes no marker if it is present or if the WAL has overflowed. In that
// case a marker would hide the remaining records of the current height, and make the WAL look complete.
//
// CometBFT writes the marker after it saves a block. If the process dies between these two writes, the marker
// stays missing, and CometBFT cannot find the WAL's records of the next height. After a second crash the
// validator would have lost its earlier votes but could not sign them again, so a network that needs those
// votes would halt permanently. A node that joined from a snapshot has no WAL, so this function creates one.
func EnsureEndHeight(head string, height int64) error {
	if err := repair(head); err != nil {
		return fmt.Errorf("repair the consensus WAL %s: %w", head, err)
	}
	s, err := openSnapshot(head)
	if err != nil {
		return fmt.Errorf("open the consensus WAL %s: %w", head, err)
	}
	defer s.close()
	m, err := s.findMarkers(head, height)
	if err != nil {
		return fmt.Errorf("read the consensus WAL %s: %w", head, err)
	}
	if m.overflowed {
		return atomicfile.SyncTree(filepath.Dir(head))
	}
	return update(head, func(w *consensus.BaseWAL) error {
		if m.found {
			return nil
		}
		return w.WriteSync(consensus.EndHeightMessage{Height: height})
	})
}

// update calls f with the open WAL.
func update(head string, f func(*consensus.BaseWAL) error) error {
	w, err := consensus.NewWAL(head)
	if err == nil {
		err = w.Start()
	}
	if err == nil {
		err = errors.Join(f(w), w.Stop(), atomicfile.SyncTree(filepath.Dir(head))) // CometBFT syncs no directory
		w.Wait()
	}
	if err != nil {
		return fmt.Errorf("update the consensus WAL %s: %w", head, err)
	}
	return nil
}
