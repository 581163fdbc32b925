package signer

import (
	"bytes"
	"fmt"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file applies the locking rule to each request, and decides when the lock record is saved.
//
// In round 0, the precommit is the last signature, so the last-sign state shows the lock. The record is therefore
// first saved before a signature in a later round, which overwrites that state, or once round 0 is slow. From then on,
// it is saved before every signature of the height. A remote signer can need it earlier; see remote.go.

// slowRound is the time after the first signature of a height from which the record is saved even in round 0. Peers
// could otherwise push the validator's votes and its locked block out of the WAL.
const slowRound = time.Second

// Consensus is the signer's view of the node.
type Consensus struct {
	Chain Chain
	// Validators returns the validator set of a height from the committed state.
	Validators func(height int64) (*types.ValidatorSet, error)
	// Round is the live state. The signer reads it only while consensus makes a new request, and does not trust it.
	Round *cstypes.RoundState
}

// lockState is the lock record in memory.
type lockState struct {
	LockRecord
	saved   bool                   // the file has this record
	counted *cstypes.HeightVoteSet // the votes that consensus has at this height; nil until it resumes or makes a request
	since   time.Time              // when `counted` was set
}

// roundView is the part of Consensus.Round that a request needs. Another goroutine can use it to retry the request.
type roundView struct {
	votes    *cstypes.HeightVoteSet
	locked   *types.PartSet
	proposal *types.Proposal
}

// viewRound must be called when consensus makes a request. The caller must hold mu.
func (s *Signer) viewRound() {
	s.view = roundView{s.round.Votes, s.round.LockedBlockParts, s.round.Proposal}
}

// voteRequest converts a vote that has passed checkEncodable.
func voteRequest(vote *cmtproto.Vote) Request {
	id, _ := types.BlockIDFromProto(&vote.BlockID)
	return Request{VoteHRS(vote), *id, vote.Timestamp}
}

// approve applies the locking rule to a request that follows the signature `previous`, and records the request. Nothing
// new may be signed without it. The caller must hold mu.
//
// After a crash before the signature, the record has a request that was approved but never signed. Consensus makes that
// request again. Until then, its lock is as safe as a signed one, because the block had a majority.
func (s *Signer) approve(r Request, previous HRS) error {
	if err := s.checkRepeat(r); err != nil {
		return err
	}
	next := s.lock
	switch order := r.Compare(next.Request.HRS); {
	case order < 0:
		return fmt.Errorf("cannot sign a %s: the lock record has a later %s", r.HRS, next.Request.HRS)
	case order == 0 && r.BlockID.Equals(next.Request.BlockID):
		return nil
	case r.Height > next.Request.Height:
		next = lockState{}
	}
	if next.counted == nil {
		next.counted, next.since = s.view.votes, time.Now()
	}
	if err := s.checkLock(r, &next); err != nil {
		return err
	}
	next.Request = r
	next.Previous = previous
	next.Lock = r.lockAfter(next.Lock)
	if next.Lock != nil && s.view.locked.HasHeader(next.Lock.ID.PartSetHeader) {
		next.Parts = s.view.locked
	}
	if s.lock = next; r.Round > 0 || next.saved {
		return s.saveLock()
	}
	return nil
}

// checkLock applies the locking rule to a request at the height of l.
func (s *Signer) checkLock(r Request, l *lockState) error {
	if !r.needsMajority(l.Lock) {
		return nil
	}
	validators, err := s.validators(r.Height)
	if err != nil {
		return fmt.Errorf("check the %s: %w", r.HRS, err)
	}
	return lockRule{s.ChainID, validators, l.majorityPrevotes}.check(r, l.Lock)
}

// SaveSlowRound saves the lock record if its height has not been committed promptly. Call it regularly.
func (s *Signer) SaveSlowRound() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lock; !l.saved && l.slow() && l.Request.Height > s.chain.Height() {
		_ = s.saveLock() // a failure stops the node
	}
}

// slow reports whether slowRound has passed since the first request at the record's height, or since consensus resumed there.
func (l *lockState) slow() bool { return l.counted != nil && time.Since(l.since) >= slowRound }

// saveLock saves the record, or ends all signing and stops the node. The caller must hold mu.
func (s *Signer) saveLock() error {
	s.lock.collectVotes()
	if err := s.lock.write(s.LockFile, s.ChainID, s.public.Address()); err != nil {
		s.fatal = err
		s.Stop(err)
		return err
	}
	s.lock.saved = true
	if s.hold != nil && s.hold.overridden() && !s.hold.Recorded {
		s.hold.Recorded = true
		s.saveHold()
	}
	return nil
}

// collectVotes selects the votes that the network may need from this validator after a restart: the majority behind its
// lock, the latest majority that releases the lock, and the votes that opened the current round or belong to it.
func (l *lockState) collectVotes() {
	current := l.Request.Round
	l.Votes = nil
	if l.Lock != nil && l.Lock.Round < current {
		l.Votes = l.majorityPrevotes(l.Lock.Round)
		for round := current - 1; round > l.Lock.Round; round-- {
			if chosen, ok := l.counted.Prevotes(round).TwoThirdsMajority(); ok && !chosen.Equals(l.Lock.ID) {
				l.Votes, l.Parts = append(l.Votes, l.majorityPrevotes(round)...), nil
				break
			}
		}
	}
	for _, set := range []*types.VoteSet{l.counted.Precommits(current - 1), l.counted.Prevotes(current), l.counted.Precommits(current)} {
		l.Votes = append(l.Votes, votesIn(set)...)
	}
}

// OrRecorded returns a validator's latest vote in the lock record, unless the vote `seen`, which may be nil, is later.
// After a total loss, the record can have the only copy of a vote whose author has forgotten it.
func (s *Signer) OrRecorded(seen *types.Vote, author types.Address) *types.Vote {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, vote := range s.lock.Votes {
		if bytes.Equal(vote.ValidatorAddress, author) && (seen == nil || VoteHRS(vote.ToProto()).Compare(VoteHRS(seen.ToProto())) > 0) {
			seen = vote
		}
	}
	return seen
}

// majorityPrevotes returns the prevotes of a round if consensus claims that they have a majority.
func (l *lockState) majorityPrevotes(round int32) []*types.Vote {
	if set := l.counted.Prevotes(round); set.HasTwoThirdsMajority() {
		return votesIn(set)
	}
	return nil
}
