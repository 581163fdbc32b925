package signer

import (
	"errors"
	"fmt"
	"io"
	"syscall"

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
	unprobed := s.resumedThrough(last.at.Height) && s.recordLostSinceResume()
	if height := last.at.Height; (lost || unprobed) && !s.restored() {
		s.holdForLostLock(height, fmt.Sprintf("it signed at height %d, but its record of those votes is lost or damaged", height))
	}
	return err
}

// External wraps CometBFT's client of such a signer, so that every request passes through the Signer. Call it before
// consensus starts.
func (s *Signer) External(client types.PrivValidator) types.PrivValidator {
	s.external = externalClient{client}
	return externalKey{s}
}

type externalKey struct{ *Signer }

// GetPubKey implements types.PrivValidator. Consensus calls it at every height, and the signer may have changed its key.
func (e externalKey) GetPubKey() (crypto.PubKey, error) {
	key, err := e.external.GetPubKey()
	if err == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.public = key
	}
	return key, err
}

// signExternally is signOnce without a last-sign state. The caller must hold mu.
func (s *Signer) signExternally(r Request, send func(types.PrivValidator) error) error {
	if err := s.probe(r); err != nil {
		return err
	}
	if err := s.syncWALDir(); err != nil {
		return err
	}
	if err := s.approve(r, s.lock.Request.HRS); err != nil {
		return err
	}
	if err := s.askRemote(send); err != nil {
		return err
	}
	s.latest = r.HRS
	return nil
}

// externalClient makes CometBFT's client behave like Options.Remote. That client replaces the whole message with the
// response, in which Horcrux sets only the timestamp and the signature.
type externalClient struct{ types.PrivValidator }

// SignVote implements types.PrivValidator.
func (c externalClient) SignVote(chainID string, vote *cmtproto.Vote) error {
	response := *vote
	if err := c.PrivValidator.SignVote(chainID, &response); err != nil {
		return externalError(err)
	}
	vote.Timestamp, vote.Signature = response.Timestamp, response.Signature
	return nil
}

// SignProposal implements types.PrivValidator.
func (c externalClient) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	response := *proposal
	if err := c.PrivValidator.SignProposal(chainID, &response); err != nil {
		return externalError(err)
	}
	proposal.Timestamp, proposal.Signature = response.Timestamp, response.Signature
	return nil
}

// externalError classifies an error of CometBFT's client, which keeps writing to a connection that the signer has closed.
func externalError(err error) error {
	if refusal, is := errors.AsType[*privval.RemoteSignerError](err); is {
		return fmt.Errorf("the remote signer refused to sign: %.500q", refusal.Description)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return ErrDisconnected
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, err)
}
