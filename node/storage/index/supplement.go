package index

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	dbm "github.com/cosmos/cosmos-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
)

// The supplement consists of the key spaces that releases up to 0.4.0 ignore. Such a release can add, prune and roll
// back blocks without updating them, so the supplement has a separate cursor, and backfill.go brings it up to date.
//
//	x                                    cursor: [height, the value of the key b at that height, number of keys]
//	p sender20 content32 height8 order4  an applied transaction with an idempotency tag, by content hash
//	d account20 asset20 height8 order4   a transaction of another sender that transferred the asset from the account
//	k height8                            the block's p and d keys: [key…]; absent if there are none
//
// The values of p and d keys are empty. An untagged transfer of the sender's own funds adds no key.
var keySupplement = []byte{'x'}

const (
	spacePayment   = 'p'
	spaceDebit     = 'd'
	spaceBlockKeys = 'k'
)

var supplementSpaces = []byte{spacePayment, spaceDebit, spaceBlockKeys}

// supplementCursor is written in the same batch as every change of the supplement.
type supplementCursor struct {
	Height ledger.Height // the retained blocks up to this height are covered
	Block  []byte        // has the block's hash and root, and so reveals a rollback; empty at height 0
	Keys   uint64
}

func (c *supplementCursor) save(batch dbm.Batch) error {
	value, err := rlp.EncodeToBytes(c)
	if err != nil {
		return err
	}
	return batch.Set(keySupplement, value)
}

// moveTo sets the cursor to an indexed height.
func (c *supplementCursor) moveTo(db dbm.DB, height ledger.Height) (err error) {
	c.Height = height
	c.Block, err = db.Get(key(spaceBlock, height8(height)))
	return err
}

// add writes the keys of the block at the cursor's height, which may have duplicates, and the cursor.
func (c *supplementCursor) add(batch dbm.Batch, keys [][]byte) error {
	if len(keys) == 0 {
		return c.save(batch)
	}
	slices.SortFunc(keys, bytes.Compare)
	keys = slices.CompactFunc(keys, bytes.Equal)
	for _, k := range keys {
		if err := batch.Set(k, []byte{}); err != nil {
			return err
		}
	}
	list, err := rlp.EncodeToBytes(keys)
	if err != nil {
		return err
	}
	c.Keys += uint64(len(keys)) + 1
	return errors.Join(batch.Set(key(spaceBlockKeys, height8(c.Height)), list), c.save(batch))
}

// remove deletes the keys of the blocks from `first` to `last`, and writes the cursor.
func (c *supplementCursor) remove(db dbm.DB, batch dbm.Batch, first, last ledger.Height) (err error) {
	for it := range scan(db.Iterator, key(spaceBlockKeys, height8(first)), key(spaceBlockKeys, height8(last+1)), &err) {
		var keys [][]byte
		if err := rlp.DecodeBytes(it.Value(), &keys); err != nil {
			return fmt.Errorf("payment keys %x: %w", it.Key()[1:], err)
		}
		for _, k := range append(keys, it.Key()) {
			if err := batch.Delete(k); err != nil {
				return err
			}
			c.Keys--
		}
	}
	if err != nil {
		return err
	}
	return c.save(batch)
}

// supplementWith adds a new block to the supplement, unless the backfill has yet to reach it. It returns the cursor
// that applies once the batch is written.
func (x *Index) supplementWith(batch dbm.Batch, b *ledger.ExecutedBlock) (c supplementCursor, err error) {
	if c = x.supplement; !x.backfilled.Load() {
		return c, nil
	}
	var keys [][]byte
	for i, tx := range b.Txs {
		if result := &b.Results[i]; result.Code == ledger.Applied {
			at := ledger.Place{Height: b.Height, Index: uint32(i)}
			keys = appendDebitKeys(keys, tx.Sender, result.Events, at)
			keys = appendPaymentKey(keys, x.net, &tx.Body, at)
		}
	}
	c.Height = b.Height
	if c.Block, err = rlp.EncodeToBytes(&blockRecord{b.Hash, uint64(b.Time), b.Root}); err != nil {
		return c, err
	}
	err = c.add(batch, keys)
	return c, err
}

// supplementWithout removes the blocks from `first` to `last` from the supplement, and moves the cursor to the height
// `covered`. It returns the cursor that applies once the batch is written.
func (x *Index) supplementWithout(batch dbm.Batch, first, last, covered ledger.Height) (supplementCursor, error) {
	c := x.supplement
	if covered != c.Height {
		if err := c.moveTo(x.db, covered); err != nil {
			return c, err
		}
	}
	err := c.remove(x.db, batch, first, last)
	return c, err
}
