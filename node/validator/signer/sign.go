package signer

import (
	"errors"
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	gogotypes "github.com/cosmos/gogoproto/types"
)

// signVote signs a vote with the local or remote key and saves the last-sign state. The caller must hold
// mu.
func (s *Signer) signVote(chainID string, vote *cmtproto.Vote) error {
	if err := checkEncodable(VoteHRS(vote), vote.BlockID, vote.Timestamp); err != nil {
		return err
	}
	r := voteRequest(vote)
	if s.mustVoteNil(r) {
		return ErrSecondBlock
	}
	message := func() []byte { return types.VoteSignBytes(chainID, vote) }
	err := s.signOnce(r, message, &vote.Signature, &vote.Timestamp, func(key types.PrivValidator) error { return key.SignVote(chainID, vote) })
	if s.refused = err; errors.Is(err, ErrUnreachable) {
		s.refused = nil
		return fmt.Errorf("%w: %w", ErrPaused, err) // the remote signer client has already logged this
	}
	return err
}

// signProposal is like signVote. A missed proposal is not retried, because the next proposer replaces it.
func (s *Signer) signProposal(chainID string, proposal *cmtproto.Proposal) error {
	if err := checkEncodable(ProposalHRS(proposal), proposal.BlockID, proposal.Timestamp); err != nil {
		return err
	}
	block, _ := types.BlockIDFromProto(&proposal.BlockID) // it has passed checkEncodable
	if err := s.checkProposal(ProposalHRS(proposal), *block); err != nil {
		return err
	}
	message := func() []byte { return types.ProposalSignBytes(chainID, proposal) }
	return s.signOnce(Request{HRS: ProposalHRS(proposal)}, message, &proposal.Signature, &proposal.Timestamp,
		func(key types.PrivValidator) error { return key.SignProposal(chainID, proposal) })
}

// checkEncodable rejects the values for which CometBFT panics when it computes the sign bytes.
func checkEncodable(at HRS, block cmtproto.BlockID, when time.Time) error {
	_, err := types.BlockIDFromProto(&block)
	if err == nil {
		_, err = gogotypes.TimestampProto(when)
	}
	if err != nil {
		return fmt.Errorf("the %s cannot be encoded: %w", at, err)
	}
	return nil
}

// signOnce accepts at most one signature per height, round and step, regardless of a remote signer's own
// state. It saves the signature before returning it, and serves repeated requests from that copy. The `message`
// function returns the sign bytes with the current timestamp, which the signer may change. The caller must hold mu.
func (s *Signer) signOnce(r Request, message func() []byte, signature *[]byte, when *time.Time, send func(types.PrivValidator) error) error {
	if s.external != nil {
		return s.signExternally(r, send)
	}
	record, at := &s.file.LastSignState, r.HRS
	if at == RecordHRS(record) {
		return SignAgain(record, message(), signature, when)
	}
	if _, err := record.CheckHRS(at.Height, at.Round, at.Step); err != nil {
		return err
	}
	if err := s.probe(r); err != nil {
		return err
	}
	err := s.approve(r, RecordHRS(record))
	if err != nil {
		return err
	}
	if s.Remote != nil {
		if err = s.askRemote(send); errors.Is(err, ErrPaused) && at == RecordHRS(record) && !s.isStale() {
			return SignAgain(record, message(), signature, when) // a peer has supplied this vote during the request
		}
	} else {
		*signature, err = s.file.Key.PrivKey.Sign(message())
	}
	if err != nil {
		return err
	}
	if err := s.raise(signedVote{signed{at, *signature}, message()}); err != nil {
		*signature, s.fatal = nil, err
		s.Stop(err)
		return err
	}
	return nil
}
