package index

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
)

// Receipts are decoded without reflection, because one call can scan thousands of them.

// minEventBytes is less than the size of any stored event, each of which has an address.
const minEventBytes = 20

var errRecord = errors.New("the record is damaged")

// items reads the items of an RLP list without copying them, and keeps the first error.
type items struct {
	rest     []byte
	optional bool // missing items are zero
	err      error
}

func (l *items) more() bool { return l.err == nil && len(l.rest) > 0 }

func (l *items) ended() bool { return l.err != nil || l.optional && len(l.rest) == 0 }

func (l *items) bytes() (b []byte) {
	if !l.ended() {
		b, l.rest, l.err = rlp.SplitString(l.rest)
	}
	return b
}

func (l *items) fixed(into []byte) {
	b := l.bytes()
	l.require(len(b) == len(into))
	copy(into, b)
}

func (l *items) uint(limit uint64) (n uint64) {
	if !l.ended() {
		n, l.rest, l.err = rlp.SplitUint64(l.rest)
		l.require(n <= limit)
	}
	return n
}

func (l *items) list() (inner items) {
	if l.err == nil {
		inner.rest, l.rest, l.err = rlp.SplitList(l.rest)
	}
	inner.err = l.err
	return inner
}

// lastList is like list, for an item that must be the last.
func (l *items) lastList() items {
	inner := l.list()
	inner.require(len(l.rest) == 0)
	return inner
}

func (l *items) require(ok bool) {
	if !ok {
		l.err = cmp.Or(l.err, errRecord)
	}
}

// decodeHead decodes a receiptRecord up to its events, and returns their list.
func (r *Receipt) decodeHead(raw []byte) (events items) {
	l := (&items{rest: raw}).lastList()
	l.fixed(r.Hash[:])
	l.fixed(r.BodyHash[:])
	l.fixed(r.Sender[:])
	r.Nonce = ledger.Nonce(l.uint(math.MaxUint64))
	r.Kind = ledger.Kind(l.uint(math.MaxUint8))
	r.Code = ledger.Code(l.uint(math.MaxUint32))
	return l.lastList()
}

// decode decodes a receiptRecord, and reuses the memory of r.Events.
func (r *Receipt) decode(raw []byte) error {
	events := r.decodeHead(raw)
	count, _ := rlp.CountValues(events.rest) // the loop reports a damaged list
	for r.Events = slices.Grow(r.Events[:0], min(count, len(raw)/minEventBytes)); events.more(); {
		e, err := decodeEvent(events.list())
		if err != nil {
			return err
		}
		r.Events = append(r.Events, e)
	}
	return events.err
}

// decodeEvent decodes the items of an eventRecord.
func decodeEvent(l items) (ledger.Event, error) {
	r := eventRecord{
		Type: uint8(l.uint(math.MaxUint8)), Account: l.bytes(), From: l.bytes(), To: l.bytes(), Asset: l.bytes(),
		Amount: l.bytes(), Reference: string(l.bytes()),
	}
	if l.optional = true; l.more() {
		r.Symbol, r.Name = string(l.bytes()), string(l.bytes())
		r.Decimals, r.Flags = uint8(l.uint(math.MaxUint8)), uint32(l.uint(math.MaxUint32))
		r.Other = l.bytes()
		r.Number, r.Until = l.uint(math.MaxUint64), l.uint(math.MaxUint64)
		r.Keys, r.Nodes = string(l.bytes()), string(l.bytes())
		r.Hash = l.bytes()
		r.Spent, r.Remaining = l.bytes(), l.bytes()
	}
	if l.require(len(l.rest) == 0); l.err != nil {
		return ledger.Event{}, l.err
	}
	return r.event()
}

// decodeReceipt decodes the stored receipt at a chain position.
func decodeReceipt(raw []byte, at ledger.Place, block *BlockInfo) (*Receipt, error) {
	r := &Receipt{Place: at, BlockHash: block.Hash, BlockTime: block.Time}
	if err := r.decode(raw); err != nil {
		return nil, fmt.Errorf("receipt %d/%d: %w", at.Height, at.Index, err)
	}
	return r, nil
}
