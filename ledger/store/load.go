package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

// load reads the head and history, rebuilds the tree and verifies its root.
func (s *Store) load() error {
	h, err := s.loadHistory()
	if err != nil {
		return err
	}
	s.live = new(liveKeys)
	if s.tree, err = s.rebuild(h.height); err != nil {
		return fmt.Errorf("height %d: %w", h.height, withRemedy(err))
	}
	s.live.publish()
	return h.checkRoot(s.tree.Root())
}

// loadHistory reads and checks the head and the retained roots.
func (s *Store) loadHistory() (h head, err error) {
	raw, err := s.db.Get([]byte{diskHead})
	if err != nil {
		return h, fmt.Errorf("read the head record: %w", withRemedy(err))
	}
	if raw == nil {
		err = s.checkNoData()
	} else {
		h, err = decodeHead(raw)
	}
	if err != nil {
		return h, err
	}
	records, err := s.loadRecords(h)
	if err != nil {
		return h, fmt.Errorf("height %d: %w", h.height, err)
	}
	s.history.Store(&history{head: h, records: records})
	return h, nil
}

// checkRoot compares the root that was computed from the table with the committed root.
func (h *head) checkRoot(computed [rootBytes]byte) error {
	if computed != h.root {
		return fmt.Errorf("height %d: the table has the root %x, but %x was committed: the table is damaged: %s",
			h.height, computed, h.root, remedy)
	}
	return nil
}

// checkNoData refuses a database that has keys, but no head record.
func (s *Store) checkNoData() error {
	it, err := s.db.Iterator(nil, nil)
	if err != nil {
		return err
	}
	defer it.Close()
	if it.Valid() {
		return fmt.Errorf("the database has the key %q, but no head record: the database is damaged, or belongs to another program: %s", it.Key(), remedy)
	}
	return it.Error()
}

// loadRecords reads the retained state roots and checks that no height is missing, up to the latest. The undo
// records are read when they are needed.
func (s *Store) loadRecords(h head) ([]*record, error) {
	it, err := s.db.Iterator([]byte{diskRoot}, []byte{diskRoot + 1})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	var records []*record
	for ; it.Valid(); it.Next() {
		r, err := decodeRecord(it.Key(), it.Value())
		if n := len(records); err == nil && n > 0 && r.height != records[n-1].height+1 {
			err = fmt.Errorf("the root of height %d is missing", records[n-1].height+1)
		}
		if err != nil {
			return nil, fmt.Errorf("history: %w", withRemedy(err))
		}
		records = append(records, r)
	}
	if err := it.Error(); err != nil {
		return nil, fmt.Errorf("history: %w", withRemedy(err))
	}
	return records, s.checkRecords(h, records)
}

// decodeRecord reads a root record.
func decodeRecord(key, value []byte) (*record, error) {
	if len(key) != 1+8 || len(value) != rootBytes {
		return nil, fmt.Errorf("the root record with key %x and value %x is damaged", key, value)
	}
	return &record{height: ledger.Height(binary.BigEndian.Uint64(key[1:])), root: [rootBytes]byte(value)}, nil
}

// checkRecords compares the history with the head record.
func (s *Store) checkRecords(h head, records []*record) error {
	n := len(records)
	switch {
	case h.height == 0:
		return nil // checkNoData found the database empty
	case n == 0:
		return fmt.Errorf("history: all state roots are missing: %s", remedy)
	case n > HistoryHeights:
		return fmt.Errorf("history: found %d roots, but at most %d are kept: the directory is damaged: %s", n, HistoryHeights, remedy)
	case records[n-1].height != h.height || records[n-1].root != h.root:
		return fmt.Errorf("history: the newest entry is height %d with the root %x, but the head record has the root %x: "+
			"the directory is damaged: %s",
			records[n-1].height, records[n-1].root, h.root, remedy)
	}
	return nil
}

// row is a key of the table with its value.
type row struct{ key, value []byte }

// chunkRows is the number of rows per batch that the table reader sends to the tree builder.
const chunkRows = 1024

// rebuild builds the tree, the live keys and the checksum from the table, while a separate goroutine reads the next rows.
func (s *Store) rebuild(h ledger.Height) (*smt.Tree, error) {
	chunks, stop := make(chan []row, 4), make(chan struct{})
	var readErr error // set before chunks is closed
	go func() {
		defer close(chunks)
		readErr = s.readTable(chunks, stop)
	}()
	tree, err := smt.Build(uint64(h), stream(chunks))
	close(stop)
	for range chunks { // until the reader has ended
	}
	if err := errors.Join(readErr, err); err != nil {
		return nil, fmt.Errorf("read the table: %w", err)
	}
	return tree, nil
}

// readTable sends the state table's rows in ascending key order. It returns early if `stop` is closed.
func (s *Store) readTable(chunks chan<- []row, stop <-chan struct{}) error {
	it, err := s.db.Iterator([]byte{diskTable}, []byte{diskTable + 1})
	if err != nil {
		return err
	}
	defer it.Close()
	for it.Valid() {
		chunk := make([]row, 0, chunkRows)
		for ; it.Valid() && len(chunk) < chunkRows; it.Next() {
			r := row{it.Key()[1:], it.Value()}
			s.live.apply(ledger.Change{Key: r.key, Value: r.value})
			s.tableSum += s.rowSum(s.hash(r.key), r.value)
			chunk = append(chunk, r)
		}
		select {
		case chunks <- chunk:
		case <-stop:
			return nil
		}
	}
	return it.Error()
}

// stream yields the rows received from the channel.
func stream(chunks <-chan []row) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for chunk := range chunks {
			for _, r := range chunk {
				if !yield(r.key, r.value) {
					return
				}
			}
		}
	}
}
