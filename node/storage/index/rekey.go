package index

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"
	"golang.org/x/text/unicode/norm"
)

// rekeyBatchSize is the number of keys that rekey replaces per batch. A batch is at most a megabyte.
const rekeyBatchSize = 4096

// rekey migrates an index from format 2, in which references in keys are not normalised. rekey reads every
// reference key, but needs no blocks.
//
// Each batch replaces some keys and updates the counts, and the last batch also sets the new
// format. After a crash the index is therefore consistent and still in format 2, and the next start
// skips the migrated keys. Batches are not synced; a power failure loses only the latest ones.
func (x *Index) rekey(m *metaRecord, batchSize int) (err error) {
	x.log.Info("the receipt index was written by an earlier version; normalising its references", "directory", x.dir)
	var stale [][]byte
	for it := range scan(x.db.Iterator, []byte{spaceReference}, []byte{spaceReference + 1}, &err) { // the iterator reads a snapshot
		k := it.Key()
		if len(k) < 1+1+positionSize {
			return &damageError{fmt.Sprintf("the key %x is damaged", k)}
		}
		if bytes.Equal(k, normalKey(k)) {
			continue
		}
		if stale = append(stale, slices.Clone(k)); len(stale) == batchSize {
			if err := x.replaceKeys(m, stale); err != nil {
				return err
			}
			stale = stale[:0]
		}
	}
	if err != nil {
		return fmt.Errorf("read references: %w", err)
	}
	m.Format = formatVersion
	return x.replaceKeys(m, stale)
}

// normalKey returns a reference history key with the reference normalised.
func normalKey(k []byte) []byte {
	end := len(k) - positionSize - 1
	return slices.Concat(k[:1], []byte(norm.NFC.String(string(k[1:end]))), k[end:])
}

// replaceKeys normalises the stale keys and writes the cursor in one batch. Two spellings of a reference at the
// same chain position become one key.
func (x *Index) replaceKeys(m *metaRecord, stale [][]byte) error {
	batch := x.db.NewBatch()
	defer batch.Close()
	written := map[string]bool{}
	for _, k := range stale {
		normal := normalKey(k)
		exists, err := x.db.Has(normal)
		if err := errors.Join(err, batch.Delete(k), batch.Set(normal, []byte{})); err != nil {
			return fmt.Errorf("cannot normalise a reference key: %w", err)
		}
		if exists || written[string(normal)] {
			x.counts[spaceReference]--
		}
		written[string(normal)] = true
	}
	m.Counts = x.counts.list()
	cursor, err := rlp.EncodeToBytes(m)
	if err := errors.Join(err, batch.Set(keyMeta, cursor)); err != nil {
		return fmt.Errorf("write the cursor: %w", err)
	}
	if err := batch.Write(); err != nil {
		return fmt.Errorf("write references: %w", err)
	}
	return nil
}
