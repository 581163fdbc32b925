package signer

import (
	"errors"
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
// so the node repeats the probe at each request, and the pause ends with the height at the latest.
const unseenReason = "its signer refuses to vote in an earlier round, so it may have signed a precommit that this node has no record of"

// provisional reports whether a probe can end the pause. The pause may be nil.
func (h *VoteHold) provisional() bool {
	return h != nil && h.Reason == unseenReason && !h.overridden()
}

// probesBefore returns the precommits of which the signer must sign one before request r, which follows the signature
// `last`. It returns nil if r skips no precommit, or if the operators have resumed voting. The caller must hold mu.
func (s *Signer) probesBefore(r Request, last HRS) (probes []*cmtproto.Vote) {
	approved := s.lock.Request // it has passed this check, which accounts for the rounds before its own
	if approved.Height < r.Height {
		approved = Request{HRS: HRS{Height: r.Height}}
	}
	round, ids := approved.Round, []types.BlockID{{}}
	switch {
	case approved.Step != StepPrecommit:
	case approved.HRS == last:
		round++
	case !approved.BlockID.IsZero(): // the signer may have signed it, and only the response was lost
		ids = []types.BlockID{approved.BlockID, {}}
	}
	if r.Height < approved.Height || r.Round <= round || s.hold != nil && s.hold.Resumed >= r.Height {
		return nil
	}
	for _, id := range ids {
		probes = append(probes, &cmtproto.Vote{
			Type: cmtproto.PrecommitType, Height: r.Height, Round: round, BlockID: id.ToProto(),
			Timestamp: time.Now().UTC(), ValidatorAddress: s.public.Address(),
		})
	}
	return probes
}

// signAny requests the probes until the signer does not refuse one, and returns its last error.
func signAny(signer types.PrivValidator, chainID string, probes []*cmtproto.Vote, refused func(error) bool) (err error) {
	for _, probe := range probes {
		if err = signer.SignVote(chainID, probe); !refused(err) {
			break
		}
	}
	return err
}

// probed begins or ends the pause at a height, according to the result of signAny. The caller must hold mu.
func (s *Signer) probed(height int64, result error, refused bool) error {
	switch {
	case result == nil && s.hold.provisional():
		return s.release(height)
	case !refused:
		return result
	case s.hold == nil || s.hold.overridden():
		s.Log.Warn("voting is paused until this block is committed without this validator", "reason", unseenReason, "height", height, "err", result)
		s.hold = &VoteHold{Height: height, Reason: unseenReason}
		s.waitsAt(height)
	}
	return fmt.Errorf("%w: %w", ErrPaused, result)
}

// probeRemote returns nil if request r cannot contradict an unseen precommit of Options.Remote. The caller must hold mu.
func (s *Signer) probeRemote(r Request, last HRS) error {
	if s.Remote == nil {
		return nil
	}
	probes := s.probesBefore(r, last)
	if probes == nil {
		return nil
	}
	refused := func(err error) bool { return err != nil && !errors.Is(err, ErrUnreachable) }
	err := signAny(s.Remote, s.ChainID, probes, refused)
	return s.probed(r.Height, err, refused(err))
}
