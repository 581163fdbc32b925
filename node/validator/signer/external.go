package signer

import (
	"errors"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// OpenExternal replaces ReadWAL and Open if CometBFT connects to a signer itself. The Signer then does not recognise
// the validator's votes, and only enforces a stored pause, through External.
func (s *Signer) OpenExternal(chain Chain) error {
	s.address, s.Lost, s.KeyReplaced = nil, false, false
	return s.Open(chain)
}

// External wraps CometBFT's client of such a signer, so that it observes the pause and Blocked reports its refusals.
func (s *Signer) External(client types.PrivValidator) types.PrivValidator { return external{client, s} }

type external struct {
	types.PrivValidator
	s *Signer
}

func (e external) checkPause(height int64) error {
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	return e.s.checkMaySign(HRS{Height: height})
}

// SignVote implements types.PrivValidator.
func (e external) SignVote(chainID string, vote *cmtproto.Vote) error {
	if err := e.checkPause(vote.Height); err != nil {
		return err
	}
	if err := checkEncodable(VoteHRS(vote), vote.BlockID, vote.Timestamp); err != nil {
		return err
	}
	err := e.PrivValidator.SignVote(chainID, vote) // without the lock, because the client retries for seconds
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	e.s.refused = nil
	if _, refused := errors.AsType[*privval.RemoteSignerError](err); refused {
		e.s.refused = err
	}
	return err
}

// SignProposal implements types.PrivValidator.
func (e external) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	if err := e.checkPause(proposal.Height); err != nil {
		return err
	}
	return e.PrivValidator.SignProposal(chainID, proposal)
}
