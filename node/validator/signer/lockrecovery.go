package signer

import (
	"fmt"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// This file finds the lock when the node starts. The record is normally missing or outdated after a stop in round 0,
// and after an earlier release has run. The lock then comes from the last signature and the WAL. The absence of a
// precommit counts only if the WAL provably has every round in which the validator could have signed one.

// openLock loads or rebuilds the lock record for the height of the last signature, and reports whether a lock at that
// height may have been lost. If the last signature is unknown, `last` has only the height. The caller must hold mu.
func (s *Signer) openLock(last signedVote) (lost bool, err error) {
	record, damage, err := readLockRecord(s.LockFile, s.ChainID, s.public.Address())
	if err != nil {
		return false, err
	}
	if damage != nil {
		s.Log.Warn("the lock record is damaged and is ignored; "+
			"the node looks for the lock in the last-sign state and the consensus WAL",
			"file", s.LockFile, "reason", damage)
	}
	known := HRS{last.at.Height, 0, StepPrecommit} // every lock before this signature is accounted for
	switch sameHeight := record.Request.Height == last.at.Height; {
	case record.covers(last.at) || sameHeight && last.at.Step == 0:
		s.lock = lockState{LockRecord: record, saved: true}
		if r, ok := s.requestOf(last); ok && sameHeight { // see keepUnanswered
			s.lock.takeLockFrom(r)
		}
	case sameHeight:
		s.lock.LockRecord = LockRecord{Request: Request{HRS: HRS{Height: last.at.Height}}, Lock: record.Lock, Votes: record.Votes, Parts: record.Parts}
		if record.Previous.Compare(known) > 0 {
			known = record.Previous
		}
	}
	if s.adopt(last); s.lock.saved || last.at.Height <= s.chain.Height() {
		return false, nil
	}
	if len(last.signature) > 0 && !s.public.VerifySignature(last.bytes, last.signature) {
		return false, nil // a new key is not bound by the votes of the one that it replaces
	}
	return s.rebuildLock(last.at, known)
}

// rebuildLock adds the WAL's precommits and the locked block to the record. The caller must hold mu.
func (s *Signer) rebuildLock(last, known HRS) (lost bool, err error) {
	l := &s.lock
	lastSignedInRound0 := last.Step != 0 && last.Round == 0
	lockedInLastRound := l.Lock != nil && l.Lock.Round == last.Round
	evident := lastSignedInRound0 || lockedInLastRound
	if !evident {
		logged, err := s.readLoggedLock(last, known)
		if err != nil {
			return false, fmt.Errorf("read the consensus WAL: %w", err)
		}
		l.Lock = logged.precommit.lockAfter(l.Lock)
		lost = !logged.complete()
	}
	if l.Lock != nil && !l.Parts.HasHeader(l.Lock.ID.PartSetHeader) {
		if l.Parts, err = wal.Block(s.walHead, last.Height, l.Lock.ID.PartSetHeader); err != nil {
			return false, fmt.Errorf("read the consensus WAL: %w", err)
		}
	}
	return lost, nil
}

// requestOf decodes a message, and reports whether this validator's key signed it.
func (s *Signer) requestOf(m signedVote) (Request, bool) {
	if !s.public.VerifySignature(m.bytes, m.signature) {
		return Request{}, false // the key has been rotated
	}
	if m.at.Step == StepProposal {
		return Request{HRS: m.at}, true
	}
	var v cmtproto.CanonicalVote
	if protoio.UnmarshalDelimited(m.bytes, &v) != nil {
		return Request{}, false
	}
	if v.ChainID != s.ChainID || v.Height != m.at.Height || v.Round != int64(m.at.Round) {
		return Request{}, false
	}
	r, parts := Request{HRS: m.at, Time: v.Timestamp}, v.BlockID.GetPartSetHeader()
	r.BlockID.Hash = v.BlockID.GetHash()
	r.BlockID.PartSetHeader.Total = parts.Total
	r.BlockID.PartSetHeader.Hash = parts.Hash
	return r, true
}

// adopt advances the record in memory to a message that was signed without it. The caller must hold mu.
func (s *Signer) adopt(m signedVote) {
	l := &s.lock
	r, ok := s.requestOf(m)
	order := r.Compare(l.Request.HRS)
	alreadyRecorded := order == 0 && r.BlockID.Equals(l.Request.BlockID)
	if !ok || order < 0 || alreadyRecorded {
		return
	}
	if r.Height > l.Request.Height {
		*l = lockState{}
	}
	*l = lockState{LockRecord: l.LockRecord}
	l.Request = r
	l.Previous = r.HRS
	l.takeLockFrom(r)
}

// takeLockFrom updates the lock for a message that was signed without the record.
func (l *lockState) takeLockFrom(r Request) {
	l.Lock = r.lockAfter(l.Lock)
	if l.Lock != nil && !l.Parts.HasHeader(l.Lock.ID.PartSetHeader) {
		l.Parts = nil
	}
}

// StartHeight returns the record from which consensus resumes at a height, or the zero record. Consensus calls it at
// the start of each height.
func (s *Signer) StartHeight(height int64) LockRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &s.lock
	if l.Request.Height != height || s.isStale() {
		return LockRecord{}
	}
	resumed := s.hold != nil && s.hold.overridden() && s.hold.Height >= height
	lacksHeightData := s.walLags && !s.walTrimmed && !l.saved
	if resumed && lacksHeightData {
		// The operators have resumed voting without any of the height's data, so its block may be lost too. From round 0,
		// Blocked can report the votes that conflict with the last signature.
		return LockRecord{Lock: l.Lock, Parts: l.Parts}
	}
	l.counted, l.since = s.round.Votes, time.Now()
	return l.LockRecord
}
