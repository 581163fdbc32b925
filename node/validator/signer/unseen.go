package signer

import (
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// A remote or external signer can have signed a precommit that this node has not seen: for another node, or before this
// node lost data. The signer protocol has no request for the last signature, but every signer refuses to go back. So
// before the node leaves a round without its precommit, it requests that precommit as a probe, and discards the
// signature. If the signer signs it, the key has no other precommit in that round or a later one.

// unseenReason is the reason of the pause after a refused probe. A signer can also refuse because of a temporary fault,
// so the node repeats the probe at each request and retry, and the pause ends with the height at the latest.
const unseenReason = "its signer refuses to vote in an earlier round, so it may have signed a precommit that this node has no record of"

// provisional reports whether a probe can end the pause. The pause may be nil.
func (h *VoteHold) provisional() bool {
	return h != nil && h.Kind == PauseRefusedProbe && !h.overridden()
}

// nextProbe returns the first precommit at a height that the signer may not have signed for this node, given the
// signature `last`. The record's request has passed the probes of all earlier rounds. The caller must hold mu.
func (s *Signer) nextProbe(height int64, last HRS) Request {
	approved := s.lock.Request
	probe := Request{HRS: HRS{height, approved.Round, StepPrecommit}, Time: time.Now().UTC()}
	switch {
	case approved.Height < height:
		probe.Round = 0
	case approved.Step != StepPrecommit:
	case approved.HRS == last:
		probe.Round++
	default: // the signer may have signed it, and only the response was lost
		probe.BlockID = approved.BlockID
		if !probe.Time.After(approved.Time) {
			probe.Time = approved.Time.Add(repeatOffset)
		}
	}
	return probe
}

// probe has a remote or external signer sign each precommit that request r skips, unless the operators have resumed
// voting. It omits no round, because another node could use the signer between any two requests. The caller must hold mu.
func (s *Signer) probe(r Request) error {
	last := s.lastSigned()
	if s.remoteKey() == nil || r.Height < s.lock.Request.Height || s.resumedThrough(r.Height) {
		return nil
	}
	for p := s.nextProbe(r.Height, last); p.Round < r.Round; p = s.nextProbe(r.Height, p.HRS) {
		// The record has each probe before the signer does, so that the node recognises it after a crash.
		err := s.approve(p, last)
		if err == nil && !s.lock.saved {
			err = s.saveLock()
		}
		if err != nil {
			return err
		}
		s.lock.Request.Time = p.Time // so that the next attempt differs even if the clock is behind
		vote := &cmtproto.Vote{
			Type: cmtproto.PrecommitType, Height: p.Height, Round: p.Round, BlockID: p.BlockID.ToProto(),
			Timestamp: p.Time, ValidatorAddress: s.public.Address(),
		}
		err = s.askRemote(func(key types.PrivValidator) error { return key.SignVote(s.ChainID, vote) })
		if mayBeRefusal(err) {
			return s.pauseForRefusal(r.Height, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pauseForRefusal begins the provisional pause, and returns ErrPaused. The caller must hold mu.
func (s *Signer) pauseForRefusal(height int64, refusal error) error {
	if s.hold == nil || s.hold.overridden() {
		s.Log.Warn("voting is paused until this block is committed without this validator",
			"reason", unseenReason, "height", height, "err", refusal)
		s.hold = &VoteHold{Kind: PauseRefusedProbe, Height: height, Reason: unseenReason}
		s.waitsAt(height)
	}
	return fmt.Errorf("%w: %w", ErrPaused, refusal)
}
