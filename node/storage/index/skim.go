package index

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/tallystick/tallystick/ledger"
)

// ScanReceipts visits the receipts of an indexed block from index `from` up to but excluding `to`, until visit
// returns false. A negative `to` means the end of the block. Each receipt is valid only during its visit. A missing
// receipt is an error unless the block is pruned, so the caller must check Base afterwards.
func (x *Index) ScanReceipts(height ledger.Height, from, to int, visit func(*Receipt) bool) (err error) {
	block, err := x.Block(height)
	if err != nil || height <= x.Base() {
		return err
	}
	defer x.watch(&err)
	if block == nil {
		return fmt.Errorf("block record %d is missing", height)
	}
	r := &Receipt{BlockHash: block.Hash, BlockTime: block.Time}
	return x.eachRecord(height, from, to, func(index int, raw []byte) (bool, error) {
		if err := x.mayDecode(len(raw)); err != nil {
			return false, err
		}
		r.Place = ledger.Place{Height: height, Index: uint32(index)}
		err := r.decode(raw)
		return err == nil && visit(r), err
	})
}

// SkimReceipts visits the first n receipts of an indexed block, like ScanReceipts. It passes only the result code, and
// the number of events that change the owner of funds or that `also` accepts. It does not decode the former.
func (x *Index) SkimReceipts(height ledger.Height, n int, also func(*ledger.Event) bool, visit func(code ledger.Code, events uint32)) (err error) {
	defer x.watch(&err)
	var r Receipt
	var e ledger.Event
	return x.eachRecord(height, 0, n, func(_ int, raw []byte) (_ bool, err error) {
		events, count := r.decodeHead(raw), uint32(0)
		for events.more() {
			fields := events.list()
			if peek := fields; ledger.EventType(peek.uint(math.MaxUint8)).Movement().ChangesOwner() && peek.err == nil {
				count++
			} else if e, err = decodeEvent(fields); err != nil {
				return false, err
			} else if also(&e) {
				count++
			}
		}
		if events.err == nil {
			visit(r.Code, count)
		}
		return true, events.err
	})
}

// rowReader is an iterator that can return its key and value without copying them.
type rowReader interface{ Row() (key, value []byte) }

// eachRecord visits stored receipts for ScanReceipts and SkimReceipts, and checks that they are consecutive.
func (x *Index) eachRecord(height ledger.Height, from, to int, visit func(index int, raw []byte) (more bool, err error)) (err error) {
	if to >= 0 && from >= to {
		return nil
	}
	start, end := key(spaceReceipt, heightAnd(height, uint32(from))), key(spaceReceipt, height8(height+1))
	if to >= 0 {
		end = key(spaceReceipt, heightAnd(height, uint32(to)))
	}
	next, want, gap := from, bytes.Clone(start), false
	for it := range scan(x.db.Iterator, start, end, &err) {
		k, raw := it.(rowReader).Row()
		binary.BigEndian.PutUint32(want[len(want)-4:], uint32(next))
		if gap = !bytes.Equal(k, want); gap {
			break
		}
		more, err := visit(next, raw)
		if err != nil {
			return fmt.Errorf("receipt %d/%d: %w", height, next, err)
		}
		if !more {
			return nil
		}
		next++
	}
	if err == nil && (gap || next < to) && height > x.Base() {
		err = fmt.Errorf("receipt %d/%d is missing", height, next)
	}
	return err
}
