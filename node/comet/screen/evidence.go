package screen

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// checkEvidence checks the fields that CometBFT does not verify. Changing them gives old evidence a new hash, so that it
// punishes a validator again, or makes evidence too large for a block, so that no later evidence is proposed either.
// Evidence for an unknown height or validator passes, because the evidence pool rejects it.
func (s *Screen) checkEvidence(e *cmtproto.Evidence) error {
	list := cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{*e}}
	if size := int64(list.Size()); size > s.o.Genesis.ConsensusParams.Evidence.MaxBytes {
		return fmt.Errorf("evidence of %d bytes does not fit in a block", size)
	}
	votes := e.GetDuplicateVoteEvidence()
	a, b := votes.GetVoteA(), votes.GetVoteB()
	if a == nil || b == nil {
		return nil
	}
	if hasExtension(a) || hasExtension(b) {
		return errors.New("a vote in evidence has an extension")
	}
	if validators, err := s.o.Validators(a.Height); err == nil {
		if index, v := validators.GetByAddress(a.ValidatorAddress); v != nil && (a.ValidatorIndex != index || b.ValidatorIndex != index) {
			return errors.New("a vote in evidence has the wrong validator index")
		}
	}
	return nil
}

// Evidence wraps CometBFT's evidence reactor, to report altered evidence, and to ignore the evidence that this node does
// not need or cannot verify. That reactor would disconnect an honest sender.
func (s *Screen) Evidence(r p2p.Reactor) p2p.Reactor { return evidenceReactor{r, s} }

type evidenceReactor struct {
	p2p.Reactor
	screen *Screen
}

// FilterMsgBytes implements p2p.MsgBytesFilter. An error disconnects the peer, which has not relayed valid evidence.
func (r evidenceReactor) FilterMsgBytes(_ byte, from p2p.Peer, message []byte) error {
	err := evidenceListSchema.check(message)
	if err != nil {
		r.screen.Blame(from.ID(), err)
	}
	return err
}

// Receive implements p2p.Reactor. It ignores the rest of a message after a fault, because honest nodes send one piece
// at a time.
func (r evidenceReactor) Receive(e p2p.Envelope) {
	list := e.Message.(*cmtproto.EvidenceList).Evidence
	for i := range list {
		if err := r.screen.checkEvidence(&list[i]); err != nil {
			r.screen.Blame(e.Src.ID(), err)
			return
		}
		piece, err := types.EvidenceFromProto(&list[i])
		if err == nil {
			err = r.screen.pool.AddEvidence(piece)
		}
		if err != nil { // CometBFT's reactor finds the same error, and disconnects the peer if the evidence is invalid
			e.Message = &cmtproto.EvidenceList{Evidence: list[i : i+1]}
			r.Reactor.Receive(e)
			return
		}
	}
}
