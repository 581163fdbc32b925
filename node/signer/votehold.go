package signer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
)

// quietHeights is how many heights must be committed without the validator after its newest
// vote that it had forgotten. One would do for votes of the past. But should another machine
// have the key, its votes may be too late for a commit, or for those who have to pass them
// on: this gives each of a few validators a turn to propose a block with one of them.
const quietHeights = 4

// VoteHold is a validator that holds its votes back. It is kept in a file, in JSON, for as
// long as it lasts.
type VoteHold struct {
	// Height is that of the newest vote of which the node had no memory. The next ones must
	// be committed without the validator.
	Height int64 `json:"height"`
	// Reason is for people.
	Reason string `json:"reason"`
	// Waiting is the height at which a vote was last held back; 0 before the first.
	Waiting int64 `json:"waiting"`
	// Resumed is up to which height what was forgotten holds nothing back any more: the
	// operators have said so. 0 for never.
	Resumed int64 `json:"resumed,omitempty"`
}

// errDamaged says that a hold's file is empty or damaged, as after a loss of power.
var errDamaged = errors.New("the file is damaged: start the node, and it makes it anew")

// excused reports whether the operators have ended it.
func (h *VoteHold) excused() bool { return h.Resumed >= h.Height }

// readHold reads a hold; nil where there is none.
func readHold(file string) (*VoteHold, error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	h := new(VoteHold)
	if err == nil {
		if err = jsonfile.Unmarshal(data, h); err != nil {
			err = fmt.Errorf("%w: %w", errDamaged, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read why the validator holds its votes back, %s: %w", file, err)
	}
	return h, nil
}

func (h *VoteHold) write(file string) error {
	data, err := json.MarshalIndent(h, "", "  ")
	if err == nil {
		err = atomicfile.Write(file, 0o600, atomicfile.Bytes(append(data, '\n')))
	}
	if err != nil {
		return fmt.Errorf("write why the validator holds its votes back, %s: %w", file, err)
	}
	return nil
}

// holdFor begins to hold back, for a vote at a height, or goes on. mu is held.
func (s *Signer) holdFor(height int64, reason string) {
	h, told := VoteHold{Height: height, Reason: reason}, false
	if s.hold != nil {
		if s.hold.Height >= height {
			return
		}
		h.Waiting, h.Resumed, told = s.hold.Waiting, s.hold.Resumed, !s.hold.excused()
	}
	s.hold = &h
	if !told && !h.excused() {
		s.Log.Warn("this validator holds its votes back until later heights are committed without it", "reason", reason, "height", height)
	}
	if err := h.write(s.HoldFile); err != nil {
		s.Stop(err)
	}
}

// checkHold is why nothing may be signed for a height, or nil. mu is held.
func (s *Signer) checkHold(height int64) error {
	if s.hold == nil {
		return nil
	}
	fresh := height != s.hold.Waiting
	if fresh && !s.hold.excused() { // the commits before may have votes that nobody has told of
		s.checkOwnVote(s.ownIn(s.chain.LoadBlockCommit(height - 2)))
		s.checkOwnVote(s.ownIn(s.chain.LoadSeenCommit(height - 1)))
	}
	switch {
	case s.foreign != nil:
		return s.foreign
	case height > s.hold.Height+quietHeights:
		return s.release(height)
	case s.hold.excused():
		return nil
	case fresh:
		s.waitsAt(height)
	}
	return ErrWithheld
}

// waitsAt notes at which height a vote is held back. mu is held.
func (s *Signer) waitsAt(height int64) {
	s.hold.Waiting = height
	if err := s.hold.write(s.HoldFile); err != nil {
		s.Stop(err)
	}
}

// release ends a hold. mu is held.
func (s *Signer) release(height int64) error {
	if err := os.Remove(s.HoldFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !s.hold.excused() {
		s.Log.Info("this validator votes again", "height", height)
	}
	s.hold = nil
	return nil
}

// Held is why votes are held back, and at which height; "" where they are not.
func (s *Signer) Held() (reason string, height int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hold == nil || s.hold.excused() || s.hold.Waiting == 0 {
		return "", 0
	}
	return s.hold.Reason, s.hold.Waiting
}

// Resume lets the validator of a stopped node vote on height again, though it has
// forgotten votes. It refuses where nothing is held back there.
func Resume(file string, height int64) error {
	h, err := readHold(file)
	if err != nil {
		return err
	}
	switch {
	case h == nil || h.Waiting == 0:
		return errors.New("this validator holds no vote back: there is nothing to resume")
	case h.excused():
		return fmt.Errorf("this validator may vote on height %d already: start its node", h.Waiting)
	case h.Waiting != height:
		return fmt.Errorf("this validator holds back its vote on height %d, not %d", h.Waiting, height)
	case h.Waiting < h.Height:
		return fmt.Errorf("the network has been at height %d, and this node is at %d: connect it with the others, and it fetches their blocks", h.Height, h.Waiting)
	}
	h.Resumed = height
	return h.write(file)
}
