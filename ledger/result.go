package ledger

import (
	"cmp"
	"crypto/sha256"

	"github.com/tallystick/tallystick/crypto"
)

// ExecutedBlock is a committed block with its results. Code that receives one must not modify it.
type ExecutedBlock struct {
	Height  Height
	Hash    crypto.Hash
	Time    UnixTime
	Root    crypto.Hash // state root after the block; zero if unknown until the next block's header is available
	Txs     []*Tx       // signers recovered
	Results []TxResult  // one for each transaction
	Events  []Event     // block-level events; ordered before the transactions
}

// Place is a position in the chain's history. It identifies one transaction in a block. If Index is OwnEvents,
// the Place identifies the block-level events instead. Height 0 has only block-level events: those of the
// genesis.
type Place struct {
	Height Height
	Index  uint32 // zero-based index of the transaction in its block, or OwnEvents
}

// OwnEvents is the Index of a block's block-level events, which are ordered before its
// transactions. No block has enough transactions to reach this index.
const OwnEvents = 1<<32 - 1

// FirstPlace returns the first position in a block, which identifies the block-level events.
func FirstPlace(height Height) Place { return Place{height, OwnEvents} }

// LastPlace returns the last possible position in a block.
func LastPlace(height Height) Place { return Place{height, OwnEvents - 1} }

// Order returns the position of p within its block: 0 for block-level events, or the
// index + 1 for a transaction.
func (p Place) Order() uint32 { return p.Index + 1 }

// PlaceAt is the inverse of Place.Order.
func PlaceAt(height Height, order uint32) Place { return Place{height, order - 1} }

// Compare returns -1 if p comes before q in the chain, 1 if it comes after, and 0 if
// they are equal.
func (p Place) Compare(q Place) int {
	return cmp.Or(cmp.Compare(p.Height, q.Height), cmp.Compare(p.Order(), q.Order()))
}

// Next returns the position that follows p in the chain.
func (p Place) Next() Place {
	if p == LastPlace(p.Height) {
		return FirstPlace(p.Height + 1)
	}
	return PlaceAt(p.Height, p.Order()+1)
}

// Previous returns the position before p. ok is false if p is the first position in the chain.
func (p Place) Previous() (previous Place, ok bool) {
	switch {
	case p.Order() > 0:
		return PlaceAt(p.Height, p.Order()-1), true
	case p.Height > 0:
		return LastPlace(p.Height - 1), true
	}
	return Place{}, false
}

// TxResult is the result of one transaction in a block.
type TxResult struct {
	Code     Code
	BodyHash crypto.Hash // zero when the bytes were malformed
	Events   []Event     // in order; none unless Code is Applied
}

// Outcome is the canonical form of a result: rlp([code, bodyHash, [event…]]),
// with event = [type, field…].
func (r *TxResult) Outcome() []byte {
	return encode(outcomeBytes+eventBytes*len(r.Events), nil, r.write)
}

// Estimated sizes of an outcome and of each event in it, for preallocation.
const (
	outcomeBytes = 48
	eventBytes   = 128
)

func (r *TxResult) write(w *encoder) {
	outer := w.list()
	w.uint(uint64(r.Code))
	w.bytes(r.BodyHash[:])
	list := w.list()
	for i := range r.Events {
		r.Events[i].encode(w)
	}
	w.end(list)
	w.end(outer)
}

// ParseOutcome is the inverse of Outcome. ok is false if the input is malformed or has an unknown event type.
func ParseOutcome(outcome []byte) (r TxResult, ok bool) {
	d := decoder{rest: outcome}
	outer := d.list()
	r.Code = Code(outer.uintUpTo(1<<32 - 1))
	outer.fixed(r.BodyHash[:])
	list := outer.list()
	for len(list.rest) > 0 {
		r.Events = append(r.Events, list.event())
	}
	outer.close(list)
	if d.close(outer); !d.done() {
		return TxResult{}, false
	}
	return r, true
}

// Digest returns the SHA-256 hash of Outcome. The hash is the Data field of the transaction's ABCI result,
// which the next block's LastResultsHash commits to.
func (r *TxResult) Digest() [32]byte { return sha256.Sum256(r.Outcome()) }
