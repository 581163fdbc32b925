package signer

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// OpenExternal replaces ReadWAL and Open if CometBFT connects to a signer itself, which has the given key. That signer
// keeps the last-sign state. The Signer then does not recognise the validator's votes at peers, and only enforces the
// locking rule and a pause, through External. The WAL, whose current file is `head`, shows the last vote that was sent.
// If it has lost later votes, a probe finds that out; see unseen.go.
func (s *Signer) OpenExternal(c Consensus, key crypto.PubKey, head string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.address = nil
	s.public = key
	s.Lost = false
	s.KeyReplaced = false
	s.chain = c.Chain
	s.validators = c.Validators
	s.round = c.Round
	if err := s.openHold(); err != nil {
		return err
	}
	own, err := readOwnHistory(head, s.ChainID, key, s.chain.Height())
	if err != nil {
		return err
	}
	s.walHead, s.walTrimmed = head, own.trimmed
	last := signedVote{signed: signed{at: HRS{Height: s.chain.Height() + 1}}}
	if own.newest != nil && own.newest.at.Height >= last.at.Height {
		last = *own.newest
	}
	s.latest = last.at
	lost, err := s.openLock(last)
	damaged := own.damage.incomplete >= last.at.Height && !s.lock.saved
	lost = last.at.Step != 0 && (lost || damaged)
	// Resuming has turned the probes off, so nothing can replace a record that was saved since.
	unprobed := s.hold != nil && s.hold.Recorded && s.hold.Resumed >= last.at.Height && !s.lock.saved
	if height := last.at.Height; (lost || unprobed) && !s.restored() {
		s.holdForLostLock(height, fmt.Sprintf("it signed at height %d, but its record of those votes is lost or damaged", height))
	}
	return err
}

// External wraps CometBFT's client of such a signer, so that it observes the locking rule and the pause, and so that
// Blocked reports its refusals.
func (s *Signer) External(client types.PrivValidator) types.PrivValidator { return external{client, s} }

type external struct {
	types.PrivValidator
	s *Signer
}

// GetPubKey implements types.PrivValidator. Consensus calls it at every height, and the signer may have changed its key.
func (e external) GetPubKey() (crypto.PubKey, error) {
	key, err := e.PrivValidator.GetPubKey()
	if err == nil {
		e.s.mu.Lock()
		defer e.s.mu.Unlock()
		e.s.public = key
	}
	return key, err
}

// isRefusal reports whether CometBFT's client has received an error from the signer.
func isRefusal(err error) bool {
	_, refused := errors.AsType[*privval.RemoteSignerError](err)
	return refused
}

// approve is Signer.approve with the checks that precede it. Only the consensus goroutine makes requests, so none can
// intervene during a probe.
func (e external) approve(r Request) error {
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	if err := e.s.checkMaySign(HRS{Height: r.Height}); err != nil {
		return err
	}
	e.s.viewRound()
	if err := e.s.probe(r, e.s.latest, e.signProbe); err != nil {
		return err
	}
	if err := e.s.syncWALDir(); err != nil {
		return err
	}
	e.s.refused = e.s.approve(r, e.s.lock.Request.HRS)
	return e.s.refused
}

// signProbe releases mu during the request, because the client retries for seconds.
func (e external) signProbe(vote *cmtproto.Vote) (refused bool, err error) {
	e.s.mu.Unlock()
	defer e.s.mu.Lock()
	err = e.PrivValidator.SignVote(e.s.ChainID, vote)
	return isRefusal(err), err
}

// SignVote implements types.PrivValidator.
func (e external) SignVote(chainID string, vote *cmtproto.Vote) error {
	if err := checkEncodable(VoteHRS(vote), vote.BlockID, vote.Timestamp); err != nil {
		return err
	}
	if err := e.approve(voteRequest(vote)); err != nil {
		return err
	}
	err := e.PrivValidator.SignVote(chainID, vote) // without the lock, because the client retries for seconds
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	if err == nil {
		e.s.latest = VoteHRS(vote)
	} else if isRefusal(err) {
		e.s.refused = err
	}
	return err
}

// SignProposal implements types.PrivValidator.
func (e external) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	if err := e.approve(Request{HRS: ProposalHRS(proposal)}); err != nil {
		return err
	}
	if err := e.PrivValidator.SignProposal(chainID, proposal); err != nil {
		return err
	}
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	e.s.latest = ProposalHRS(proposal)
	return nil
}
