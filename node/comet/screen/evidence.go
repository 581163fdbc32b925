package screen

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

const (
	// pendingPrefix starts the keys of pending evidence in CometBFT's evidence database.
	pendingPrefix = 0x01
	// maxPending limits the pending evidence against one validator, which can sign any number of conflicting votes.
	// One piece is enough to punish it. The others allow for a piece that expires before it is committed.
	maxPending = 4
)

// ErrEnoughEvidence is the reason for not storing valid evidence against a validator that has enough pending.
var ErrEnoughEvidence = errors.New("enough evidence against this validator is already pending")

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

// Evidence wraps CometBFT's evidence reactor, to report and ignore altered evidence.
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

// Receive implements p2p.Reactor. It ignores the whole message, because honest nodes send one piece at a time.
func (r evidenceReactor) Receive(e p2p.Envelope) {
	list := e.Message.(*cmtproto.EvidenceList).Evidence
	for i := range list {
		if err := r.screen.checkEvidence(&list[i]); err != nil {
			r.screen.Blame(e.Src.ID(), err)
			return
		}
	}
	r.Reactor.Receive(e)
}

// EvidenceDB wraps CometBFT's evidence database, through which all evidence enters the pool: from peers, from
// conflicting votes, and from proposed blocks, even those that this node then rejects. If a write fails, the pool omits
// the evidence, and still accepts a block that contains it.
//
// EvidenceDB also deletes the pending evidence that an earlier release stored without these checks.
func (s *Screen) EvidenceDB(db cometdb.DB) (cometdb.DB, error) {
	var unwanted [][]byte
	kept := map[string]int{}
	err := eachPending(db, func(key []byte, e *cmtproto.Evidence) {
		if s.checkEvidence(e) != nil || kept[accused(e)] == maxPending {
			unwanted = append(unwanted, bytes.Clone(key))
		} else {
			kept[accused(e)]++
		}
	})
	for i := 0; err == nil && i < len(unwanted); i++ {
		err = db.Delete(unwanted[i])
	}
	if err != nil {
		return nil, fmt.Errorf("check the pending evidence: %w", err)
	}
	if len(unwanted) > 0 {
		s.o.Log.Warn("deleted altered or redundant evidence from the evidence pool", "count", len(unwanted))
	}
	return &evidenceDB{DB: db, screen: s}, nil
}

type evidenceDB struct {
	cometdb.DB
	screen *Screen
	mu     sync.Mutex // makes counting and adding pending evidence atomic
}

// Set implements cometdb.DB.
func (d *evidenceDB) Set(key, value []byte) error {
	if len(key) == 0 || key[0] != pendingPrefix {
		return d.DB.Set(key, value)
	}
	var e cmtproto.Evidence
	if err := e.Unmarshal(value); err != nil {
		return err
	}
	if err := d.screen.checkEvidence(&e); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	pending := 0
	if err := eachPending(d.DB, func(_ []byte, other *cmtproto.Evidence) {
		if accused(other) == accused(&e) {
			pending++
		}
	}); err != nil {
		return err
	}
	if pending >= maxPending {
		return ErrEnoughEvidence
	}
	return d.DB.Set(key, value)
}

// accused returns the address of the validator that signed twice. It is empty for an attack on a light client, which
// takes a third of the voting power.
func accused(e *cmtproto.Evidence) string {
	return string(e.GetDuplicateVoteEvidence().GetVoteA().GetValidatorAddress())
}

// eachPending visits the pending evidence, oldest first.
func eachPending(db cometdb.DB, visit func(key []byte, e *cmtproto.Evidence)) error {
	it, err := db.Iterator([]byte{pendingPrefix}, []byte{pendingPrefix + 1})
	if err != nil {
		return err
	}
	defer it.Close()
	for ; it.Valid(); it.Next() {
		var e cmtproto.Evidence
		if err := e.Unmarshal(it.Value()); err != nil {
			return err
		}
		visit(it.Key(), &e)
	}
	return it.Error()
}
