package signer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// quietHeights is the number of blocks that must be committed without the validator after its latest
// unknown vote. One block would be enough to guard against votes cast in the past. Four blocks also help to
// detect another machine that is using the key: some commits may omit that machine's votes, so several
// proposers get a chance to include one.
const quietHeights = 4

// VoteHold describes a pause in voting. It is stored as JSON until the pause ends.
type VoteHold struct {
	// Kind determines how the pause ends.
	Kind PauseKind `json:"kind"`
	// Height is the height of the latest unknown vote.
	Height int64 `json:"height"`
	// Reason is a description for the operator.
	Reason string `json:"reason"`
	// Waiting is the latest height at which a vote was withheld, or 0.
	Waiting int64 `json:"waiting"`
	// Resumed is the height up to which the operators have overridden the pause with Resume, or 0.
	Resumed int64 `json:"resumed,omitempty"`
	// Recorded means that the validator has saved a lock record since Resume, which does not cover the loss of that record.
	Recorded bool `json:"recorded,omitempty"`
	// Restored means that the validator has not been asked to sign since its data was restored.
	Restored bool `json:"restored,omitempty"`
	// Precommitted is the hash of the block that the validator precommitted at Height, if only its last-sign state
	// still records that vote.
	Precommitted string `json:"precommitted,omitempty"`
}

// LostVotesRemedy is the advice for a validator whose own lost votes keep it from voting.
const LostVotesRemedy = "tell the other operators, and fetch or restore that block from any node, backup or archive that has it; " +
	`if there is no copy, follow "Continuing without lost blocks" in docs/RECOVERY.md`

// LostBlock returns an error if the block at which the validator waits was or may have been committed already. Show
// LostVotesRemedy with the error.
func (h *VoteHold) LostBlock() error {
	if h.Waiting > 0 && h.Waiting < h.Height {
		return fmt.Errorf("the network has reached height %d, so block %d was committed, but no connected peer has sent it to this node yet",
			h.Height, h.Waiting)
	}
	if h.Precommitted == "" || h.Waiting != h.Height {
		return nil
	}
	return fmt.Errorf("this validator's last-sign state shows that it already precommitted block %d (%s), which was probably committed, "+
		"but this node does not have it", h.Height, h.Precommitted)
}

// errDamaged means that the VoteHold file is empty or corrupt, for example after a power loss.
var errDamaged = errors.New("the file is damaged: start the node to recreate it")

// overridden reports whether the operators have ended the pause with Resume.
func (h *VoteHold) overridden() bool { return h.Resumed >= h.Height }

// ReadHold returns the stored VoteHold, or nil if the file does not exist.
func ReadHold(file string) (*VoteHold, error) {
	data, err := textfile.Read(file, textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if string(data) == restoredMarker {
		return &VoteHold{Kind: PauseUnknownVotes, Reason: restoredReason, Restored: true}, nil
	}
	h := new(VoteHold)
	if err == nil {
		if err = jsonfile.Unmarshal(data, h); err != nil {
			err = fmt.Errorf("%w: %w", errDamaged, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the voting pause file %s: %w", file, err)
	}
	if h.Kind == "" {
		h.Kind = kindOfReason(h.Reason)
	}
	return h, nil
}

func (h *VoteHold) write(file string) error {
	data, err := json.MarshalIndent(h, "", "  ")
	if err == nil {
		err = atomicfile.Write(file, 0o600, atomicfile.Bytes(append(data, '\n')))
	}
	if err != nil {
		return fmt.Errorf("write the voting pause file %s: %w", file, err)
	}
	return nil
}

// holdFor starts or extends a pause for an unknown vote at a height. The caller must hold mu.
func (s *Signer) holdFor(height int64, reason string) {
	h, logged := VoteHold{Kind: PauseUnknownVotes, Height: height, Reason: reason, Restored: s.restored()}, false
	if s.hold != nil && !s.hold.provisional() {
		if s.hold.Height >= height {
			return
		}
		h.Waiting = s.hold.Waiting
		h.Resumed = s.hold.Resumed
		h.Recorded = s.hold.Recorded
		logged = !s.hold.overridden()
	}
	s.hold = &h
	if !logged && !h.overridden() {
		s.Log.Warn("voting is paused until more blocks are committed without this validator (double-sign protection)", "reason", reason, "height", height)
	}
	s.saveHold()
}

// holdForLostLock is like holdFor, but also cancels an override that preceded a lock record which is now lost. The caller
// must hold mu.
func (s *Signer) holdForLostLock(height int64, reason string) {
	if s.recordLostSinceResume() && s.hold.overridden() {
		s.hold = nil
	}
	s.holdFor(height, reason)
}

// recordLostSinceResume reports whether the validator has saved a lock record since Resume, but openLock has found none
// that accounts for the last signature. The caller must hold mu.
func (s *Signer) recordLostSinceResume() bool {
	return s.hold != nil && s.hold.Recorded && !s.lock.saved
}

// resumedThrough reports whether the operators have resumed voting at a height or a later one. The caller must hold mu.
func (s *Signer) resumedThrough(height int64) bool { return s.hold != nil && s.hold.Resumed >= height }

// saveHold stores the pause, or stops the node. The caller must hold mu.
func (s *Signer) saveHold() {
	if err := s.hold.write(s.PauseFile); err != nil {
		s.Stop(err)
	}
}

// checkHold returns an error if voting is paused at a height. The caller must hold mu.
func (s *Signer) checkHold(height int64) error {
	if s.hold == nil {
		return nil
	}
	fresh := height != s.hold.Waiting
	if fresh && !s.hold.overridden() { // the latest commits may include votes that no peer has relayed
		s.checkOwnVote(s.ownIn(s.chain.LoadBlockCommit(height - 2)))
		s.checkOwnVote(s.ownIn(s.chain.LoadSeenCommit(height - 1)))
	}
	switch {
	case s.fatal != nil:
		return s.fatal
	case height > s.hold.Height+quietHeights, height != s.hold.Height && s.hold.provisional():
		return s.release(height)
	case s.hold.overridden(), s.hold.provisional():
		return nil
	case fresh:
		s.waitsAt(height)
	}
	return ErrPaused
}

// waitsAt records the height at which a vote is withheld. The caller must hold mu.
func (s *Signer) waitsAt(height int64) {
	s.hold.Waiting = height
	s.saveHold()
}

// release ends the pause. The caller must hold mu.
func (s *Signer) release(height int64) error {
	if err := os.Remove(s.PauseFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !s.hold.overridden() {
		s.Log.Info("voting has resumed", "height", height)
	}
	s.hold = nil
	return nil
}

// Stale reports whether the validator may have cast votes that it has no record of, and the operators have not
// overridden the pause. It never waits for the disk, but repeats its previous result instead.
func (s *Signer) Stale() bool {
	if s.mu.TryLock() {
		s.stale.Store(s.isStale())
		s.mu.Unlock()
	}
	return s.stale.Load()
}

// isStale implements Stale. The caller must hold mu.
func (s *Signer) isStale() bool {
	confirmedPause := s.hold != nil && !s.hold.overridden() && !s.hold.provisional()
	return s.Lost || s.restored() || confirmedPause
}

// LastVotedBlock returns the latest block that a Stale validator's own votes show to be certainly or probably committed. It
// returns 0 for any other validator. Like Stale, it never waits for the disk.
func (s *Signer) LastVotedBlock() int64 {
	if s.mu.TryLock() {
		s.lastVoted.Store(s.lastVotedBlock())
		s.mu.Unlock()
	}
	return s.lastVoted.Load()
}

// lastVotedBlock implements LastVotedBlock. The caller must hold mu.
func (s *Signer) lastVotedBlock() int64 {
	if s.hold == nil || !s.isStale() {
		return 0
	}
	block := s.hold.Height
	if s.hold.Precommitted == "" {
		block-- // any vote shows that the previous block was committed
	}
	return max(block, s.file.LastSignState.Height-1, 0)
}

// Resumed reports whether the operators have overridden a pause at a height that this node has not committed yet.
func (s *Signer) Resumed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hold != nil && s.hold.overridden() && s.hold.Resumed > s.chain.Height()
}

// Paused returns the reason for the pause and the height of the withheld vote, or "" if voting is not paused.
func (s *Signer) Paused() (reason string, height int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hold == nil || s.hold.overridden() || s.hold.Waiting == 0 {
		return "", 0
	}
	return s.hold.Reason, s.hold.Waiting
}

// Blocked returns an error if the validator's lost votes keep it from voting on the next block whether or not the
// operators Resume. Show LostVotesRemedy with the error.
func (s *Signer) Blocked() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.hold == nil || s.hold.Waiting <= s.chain.Height():
		return nil
	case s.hold.overridden() && s.refused != nil:
		return fmt.Errorf("this validator's vote was refused (%w): if its last-sign state or its signer's has lost votes for block %d, "+
			"that block may have been committed", s.refused, s.hold.Waiting)
	}
	return s.hold.LostBlock()
}

// Resume lets a stopped validator vote at the given height, even though the record of its earlier votes is
// lost. The `file` argument is the validator's Options.PauseFile. Resume succeeds only if voting is paused at
// that height, the node's latest block is below that height, and nothing shows that the height was committed.
func Resume(file string, latest, height int64) error {
	h, err := ReadHold(file)
	if err != nil {
		return err
	}
	switch {
	case h != nil && h.Restored:
		return errors.New("this node has not been asked to vote since it was restored: " +
			"start it, wait until `tally status` shows that voting is paused, and use the height that it shows")
	case h == nil:
		return errors.New("voting is not paused: there is nothing to resume")
	case h.Waiting == 0:
		return errors.New("this node has withheld no vote, so there is nothing to resume yet: " +
			"run it with a peer until `tally status` shows that voting is paused, and use the height that it shows")
	case h.Waiting <= latest:
		return fmt.Errorf("this node has received blocks up to %d since voting was paused: start it, and use the height that `tally status` then shows", latest)
	case h.overridden():
		return fmt.Errorf("voting has already been resumed at height %d: start the node", h.Waiting)
	case h.Waiting != height:
		return fmt.Errorf("voting is paused at height %d, not %d", h.Waiting, height)
	case h.LostBlock() != nil:
		return fmt.Errorf("%w; %s", h.LostBlock(), LostVotesRemedy)
	}
	h.Resumed, h.Recorded = height, false
	return h.write(file)
}
