package index

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	dbm "github.com/cosmos/cosmos-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

// backfillLogInterval is how often the backfill logs its progress.
const backfillLogInterval = 30 * time.Second

// openSupplement makes the supplement correct up to its cursor, whatever an earlier release has done to the index.
func (x *Index) openSupplement(mayLackKeys bool) error {
	valid, err := x.loadSupplement(mayLackKeys)
	if err != nil {
		return unreadable("the payment keys", err)
	}
	if valid {
		err = x.trimSupplement()
	} else {
		err = x.resetSupplement()
	}
	x.backfilled.Store(x.supplement.Height == x.Height())
	return err
}

// loadSupplement reads the cursor, and reports whether it matches the index's blocks and the supplement's keys.
func (x *Index) loadSupplement(mayLackKeys bool) (valid bool, err error) {
	c := &x.supplement
	raw, err := x.db.Get(keySupplement)
	if err != nil || rlp.DecodeBytes(raw, c) != nil || c.Height < x.Base() || c.Height > x.Height() {
		return false, err
	}
	block, err := x.db.Get(key(spaceBlock, height8(c.Height)))
	if err != nil || !bytes.Equal(block, c.Block) {
		return false, err
	}
	if !mayLackKeys && c.Height == x.Height() { // otherwise an earlier release may have overlooked lost keys
		return true, nil
	}
	var found uint64
	for _, letter := range supplementSpaces {
		n, err := countSpace(x.db, letter, new(atomic.Uint64))
		if err != nil {
			return false, err
		}
		found += n
	}
	if found != c.Keys {
		x.log.Warn("the index of idempotency tags is damaged; rebuilding it from the blocks", "keys", found, "of", c.Keys)
	}
	return found == c.Keys, nil
}

// trimSupplement removes the keys of the blocks that an earlier release has pruned.
func (x *Index) trimSupplement() (err error) {
	for it := range scan(x.db.Iterator, key(spaceBlockKeys, height8(0)), key(spaceBlockKeys, height8(x.Base()+1)), &err) {
		if len(it.Key()) != 1+8 {
			return &damageError{fmt.Sprintf("the key %x is damaged", it.Key())}
		}
		height := ledger.Height(binary.BigEndian.Uint64(it.Key()[1:]))
		if err := x.changeSupplement(func(c *supplementCursor, batch dbm.Batch) error { return c.remove(x.db, batch, height, height) }); err != nil {
			return err
		}
	}
	return err
}

// resetSupplement empties the supplement. The cursor is absent meanwhile, so Open repeats the reset after a crash.
func (x *Index) resetSupplement() (err error) {
	if err := x.db.DeleteSync(keySupplement); err != nil { // must be durable before uncheckedFile is removed
		return err
	}
	for _, letter := range supplementSpaces {
		for it := range scan(x.db.Iterator, []byte{letter}, []byte{letter + 1}, &err) {
			if err := x.db.Delete(it.Key()); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
	x.supplement = supplementCursor{}
	return x.extendSupplement(x.Base(), nil)
}

// changeSupplement writes one batch, and then adopts the changed cursor.
func (x *Index) changeSupplement(change func(*supplementCursor, dbm.Batch) error) error {
	c, batch := x.supplement, x.db.NewBatch()
	defer batch.Close()
	if err := change(&c, batch); err != nil {
		return err
	}
	if err := batch.Write(); err != nil {
		return err
	}
	x.supplement = c
	return nil
}

// extendSupplement moves the cursor to an indexed block, and writes that block's keys.
func (x *Index) extendSupplement(height ledger.Height, keys [][]byte) error {
	return x.changeSupplement(func(c *supplementCursor, batch dbm.Batch) error {
		if err := c.moveTo(x.db, height); err != nil {
			return err
		}
		return c.add(batch, keys)
	})
}

// backfill adds the next block with transactions that the supplement lacks. It executes nothing and recovers no
// signatures, because the receipts have the results and the senders.
func (x *Index) backfill(src Source) error {
	if x.backfilled.Load() {
		return nil
	}
	if time.Since(x.backfillLogged) >= backfillLogInterval {
		x.backfillLogged = time.Now()
		x.log.Info("indexing the idempotency tags of earlier blocks", "height", x.supplement.Height, "of", x.Height())
	}
	height, found, err := x.nextWithReceipts(x.supplement.Height)
	if err != nil {
		return err
	}
	if found {
		keys, err := x.backfillKeys(src, height)
		if err != nil {
			return fmt.Errorf("block %d: %w", height, err)
		}
		return x.extendSupplement(height, keys)
	}
	if err := x.extendSupplement(x.Height(), nil); err != nil {
		return err
	}
	x.backfilled.Store(true)
	x.log.Info("indexed the idempotency tags of all retained blocks")
	return nil
}

// nextWithReceipts returns the first block above a height that has transactions.
func (x *Index) nextWithReceipts(after ledger.Height) (height ledger.Height, found bool, err error) {
	for it := range scan(x.db.Iterator, key(spaceReceipt, height8(after+1)), []byte{spaceReceipt + 1}, &err) {
		at, err := decodePlace(it.Key()[1:])
		return at.Height, true, err
	}
	return 0, false, err
}

// backfillKeys returns the keys that supplementWith would have written for an indexed block.
func (x *Index) backfillKeys(src Source, height ledger.Height) (keys [][]byte, err error) {
	receipts, err := x.Receipts(height)
	if err != nil {
		return nil, err
	}
	raws := make([][]byte, len(receipts))
	if height >= src.Base() { // a power failure can undo the pruning of the index, but not that of the blocks
		if raws, err = src.RawTxs(height); err != nil {
			return nil, err
		}
	}
	if len(raws) != len(receipts) {
		return nil, fmt.Errorf("it has %d transactions and %d receipts", len(raws), len(receipts))
	}
	for i, r := range receipts {
		if r.Code != ledger.Applied {
			continue
		}
		keys = appendDebitKeys(keys, r.Sender, r.Events, r.Place)
		if !bytes.Contains(raws[i], []byte(contenthash.TagPrefix)) {
			continue
		}
		tx, code := ledger.Decode(x.net, raws[i])
		if code != ledger.Applied || tx.Hash != r.Hash {
			return nil, fmt.Errorf("transaction %d does not match its receipt", i)
		}
		tx.Sender = r.Sender // an Ethereum envelope does not name it
		keys = appendPaymentKey(keys, x.net, &tx.Body, r.Place)
	}
	return keys, nil
}
