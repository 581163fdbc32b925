package signer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/types"
)

// This file makes the requests to a signer in another process: Options.Remote, or the client that External wraps. A request
// that fails may still have been signed, whatever the error says. The node can therefore repeat it, but never replace it.

var (
	// ErrUnreachable means that the remote signer is disconnected or not responding. Options.Remote returns it.
	ErrUnreachable = errors.New("the remote signer is unreachable")
	// ErrDisconnected is an ErrUnreachable that may be a refusal, because tmkms disconnects if a request is outdated.
	ErrDisconnected = fmt.Errorf("%w: it closed the connection during the request", ErrUnreachable)
)

// repeatOffset is the least amount by which the timestamp of a repeated vote increases. After an interruption, Horcrux can
// fail permanently on the same bytes, but signs the same vote with another timestamp. The timestamp must not decrease,
// because precommits set the next block's time, and that block is invalid unless it is later than its parent.
const repeatOffset = time.Nanosecond

// remoteError is a failure of the signer or its connection, as opposed to a refusal by this package.
type remoteError struct {
	error
	at HRS
}

func (e *remoteError) Unwrap() error { return e.error }

// mayBeRefusal reports whether the signer's last-sign state may have caused an error.
func mayBeRefusal(err error) bool {
	_, remote := errors.AsType[*remoteError](err)
	return remote && (!errors.Is(err, ErrUnreachable) || errors.Is(err, ErrDisconnected))
}

// remoteKey returns the client of the signer, or nil if the key is local.
func (s *Signer) remoteKey() types.PrivValidator {
	if s.external != nil {
		return s.external
	}
	return s.Remote
}

// lastSigned returns the latest signature that this node has received, other than a probe. The caller must hold mu.
func (s *Signer) lastSigned() HRS {
	if s.external != nil {
		return s.latest
	}
	return RecordHRS(&s.file.LastSignState)
}

// checkRepeat refuses a second value at the step of the latest request. The record lacks the value of a proposal, so a
// proposal is never requested twice. The caller must hold mu.
func (s *Signer) checkRepeat(r Request) error {
	first := s.lock.Request
	valueMayDiffer := r.Step == StepProposal || !r.BlockID.Equals(first.BlockID)
	if s.remoteKey() != nil && r.HRS == first.HRS && valueMayDiffer {
		return fmt.Errorf("the remote signer may have already signed a different %s", r.HRS)
	}
	return nil
}

// askRemote sends the lock record's request to the signer. The caller must hold `requesting` and mu. The request can take
// seconds, so mu is released meanwhile, and the signature is discarded if a pause has begun.
func (s *Signer) askRemote(send func(types.PrivValidator) error) error {
	at, last, key := s.lock.Request.HRS, s.lastSigned(), s.remoteKey()
	s.firstAsked = cmp.Or(s.firstAsked, at.Height)
	if err := s.prepareForCrash(); err != nil {
		return err
	}
	failure := func() error {
		s.mu.Unlock()
		defer s.mu.Lock() // even after a panic, because the callers defer their Unlock
		return send(key)
	}()
	switch {
	case s.fatal != nil:
		return s.fatal
	case s.retry.running && s.retry.stopped, s.lastSigned() != last && s.lastSigned().Compare(at) >= 0:
		return ErrPaused
	}
	if err := s.checkHold(at.Height); err != nil {
		return err
	}
	if failure != nil {
		s.failure = &remoteError{failure, at}
		if err := s.saveRequest(); err != nil {
			return err
		}
		return s.failure
	}
	if s.failure = nil; s.hold.provisional() {
		return s.release(at.Height) // no request can pass a refused probe
	}
	return nil
}

// prepareForCrash saves the latest request if a restarted node might otherwise replace it. The caller must hold mu.
func (s *Signer) prepareForCrash() (err error) {
	switch {
	case s.lock.saved:
	case s.replayMayDiffer():
		err = s.saveRequest()
	case s.lock.Request.Step == StepProposal: // the WAL does not have the block yet
		err = s.saveLock()
		s.lock.saved = false // the votes of round 0 still need no record, and openLock recognises an outdated one
	}
	return err
}

// saveRequest makes sure that a restarted node knows the latest request. The caller must hold mu.
func (s *Signer) saveRequest() error {
	if s.lock.saved || s.lock.counted == nil { // in the second case, the node found the request at its start
		return nil
	}
	return s.saveLock()
}

// keepUnanswered notes a forgotten vote in a record whose request is later, and has no answer yet. Call it before the vote
// becomes the last-sign state, or a restarted node would discard the record as outdated. The vote sets no lock before that
// restart, because running consensus would not learn of the lock. The caller must hold mu.
func (s *Signer) keepUnanswered(forgotten HRS) error {
	l := &s.lock
	if s.remoteKey() == nil || forgotten.Compare(l.Previous) <= 0 || forgotten.Compare(l.Request.HRS) >= 0 {
		return nil
	}
	l.Previous = forgotten
	if !l.saved && l.Request.Step != StepProposal { // see prepareForCrash
		return nil
	}
	return l.write(s.LockFile, s.ChainID, s.public.Address())
}

// replayMayDiffer reports whether the WAL might lead to another vote than the latest request, which is in round 0, after a
// crash during that request. The WAL can be incomplete at the height of a start, or once the round is slow. It also omits
// peers' claims of a majority, without which a faulty validator's second vote does not count. The caller must hold mu.
func (s *Signer) replayMayDiffer() bool {
	l := &s.lock
	if l.counted == nil || l.Request.Height == s.firstAsked || time.Since(l.since) >= slowRound {
		return true
	}
	return l.Request.Step == StepPrecommit && (mayHaveClaims(l.counted.Prevotes(0)) || mayHaveClaims(l.counted.Precommits(0)))
}

// mayHaveClaims reports whether a peer may have claimed a majority in a set. Only the set's JSON form shows the claims.
func mayHaveClaims(set *types.VoteSet) bool {
	var form struct {
		Claims map[string]json.RawMessage `json:"peer_maj_23s"`
	}
	encoded, err := set.MarshalJSON()
	return err != nil || json.Unmarshal(encoded, &form) != nil || len(form.Claims) > 0
}

// Failing returns the signer's error if the latest request has failed, and was for the latest block or the next one.
func (s *Signer) Failing() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil || s.failure.at.Height < s.chain.Height() {
		return nil
	}
	return s.failure
}
