package signer

import (
	"errors"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/setup/lastsign"
)

const restoredReason = "its data was restored, so it may have cast votes that it has no record of"

// restoredMarker is the content of the pause file until the pause of a restore has a height. Releases 0.2.0 and 0.3.0
// cannot decode it, and therefore pause voting too. They would treat a VoteHold without a height as expired.
const restoredMarker = `"restored"` + "\n"

// PauseRestored durably pauses the voting of a stopped node whose data is about to be restored. The `file` argument
// is the node's Options.PauseFile. An earlier pause keeps its height, but is no longer overridden.
func PauseRestored(file string) error {
	h, err := ReadHold(file)
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	hasHeight := h != nil && h.Height != 0
	if !hasHeight || h.Kind.mayEndEarly() {
		return atomicfile.WriteFile(file, 0o600, []byte(restoredMarker))
	}
	h.Restored = true
	h.Waiting = 0
	h.Resumed = 0
	return h.write(file)
}

// restored reports whether the pause of a restore has yet to begin. The caller must hold mu.
func (s *Signer) restored() bool { return s.hold != nil && s.hold.Restored }

// beginRestoredPause begins the pause of a restore at the first height that the validator is asked to sign. The
// blocks that the node has fetched until then do not count towards quietHeights. The caller must hold mu.
func (s *Signer) beginRestoredPause(height int64) {
	if s.restored() {
		s.hold.Restored = false
		s.holdFor(max(height-1, s.file.LastSignState.Height, 1), restoredReason)
	}
}

// ExemptReplica cancels the pause of a restore if the node, which is up to date, does not validate the given height.
// The pause would otherwise begin when the node becomes a validator, and could halt the chain then.
func (s *Signer) ExemptReplica(height int64, validates func(height int64) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.restored() || s.hold.Height >= height || validates(height) {
		return nil
	}
	if s.Lost { // a lost last-sign state would begin the same pause
		if err := lastsign.Save(s.StateFile, &s.file.LastSignState); err != nil {
			return err
		}
		s.Lost = false
	}
	return s.release(height)
}
