package screen

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	cometdb "github.com/cometbft/cometbft-db"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// The first bytes of the keys in CometBFT's evidence database.
const (
	committedPrefix = 0x00
	pendingPrefix   = 0x01
	// listPrefix is ours. It is followed by the evidence hash of a block whose evidence has all been recorded.
	listPrefix = 0x80
)

// maxPending limits the pending evidence against one validator, which can sign any number of conflicting votes.
// One piece is enough to punish it. The limit applies to each evidenceStatus separately, so that evidence that this node
// cannot propose never displaces evidence that it can.
const maxPending = 4

// ErrEnoughEvidence is the reason for not storing valid evidence against a validator that has already been punished, or
// has enough evidence pending.
var ErrEnoughEvidence = errors.New("no further evidence against this validator is needed")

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
	s.pool.record.db = db
	return &evidenceDB{DB: db, screen: s}, nil
}

type evidenceDB struct {
	cometdb.DB
	screen *Screen
	mu     sync.Mutex // makes counting and adding pending evidence atomic
}

// Set implements cometdb.DB.
func (d *evidenceDB) Set(key, value []byte) error {
	if key[0] == committedPrefix {
		return nil // evidenceRecord writes these entries; see evidencePool.Update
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
	status, pending := d.status(&e), 0
	if err := eachPending(d.DB, func(_ []byte, other *cmtproto.Evidence) {
		if accused(other) == accused(&e) && d.status(other) == status {
			pending++
		}
	}); err != nil {
		return err
	}
	if !status.pooled() || pending >= maxPending {
		return ErrEnoughEvidence
	}
	return d.DB.Set(key, value)
}

func (d *evidenceDB) status(message *cmtproto.Evidence) evidenceStatus {
	e, err := types.EvidenceFromProto(message)
	if err != nil {
		return unverifiable
	}
	return d.screen.pool.status(e)
}

// accused returns the address of the validator that signed twice. It is empty for an attack on a light client, which
// takes a third of the voting power.
func accused(e *cmtproto.Evidence) string {
	return string(e.GetDuplicateVoteEvidence().GetVoteA().GetValidatorAddress())
}

// eachPending visits the pending evidence, newest first.
func eachPending(db cometdb.DB, visit func(key []byte, e *cmtproto.Evidence)) error {
	it, err := db.ReverseIterator([]byte{pendingPrefix}, []byte{pendingPrefix + 1})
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
