package store

import (
	"bytes"
	"errors"
	"fmt"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Copy is a read-only store that may be damaged. See Compare.
type Copy struct {
	dir  string
	db   dbm.DB
	head head
}

// OpenCopy opens the store in dir without modifying it. No other process may have it open.
func OpenCopy(dir string) (*Copy, error) {
	db, err := pebbledb.OpenReadOnly(dbName, dir)
	if err != nil {
		return nil, fmt.Errorf("open store %s: %w", dir, err)
	}
	raw, err := db.Get([]byte{diskHead})
	if err == nil && raw == nil {
		err = errors.New("the store has no committed state")
	}
	var h head
	if err == nil {
		h, err = decodeHead(raw)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open store %s: %w", dir, err), db.Close())
	}
	return &Copy{dir, db, h}, nil
}

// Height returns the latest height.
func (c *Copy) Height() ledger.Height { return c.head.height }

// Close closes the database.
func (c *Copy) Close() error { return c.db.Close() }

// Compare compares all records of c with those of s, which must be at the same height. It describes the first
// difference, or returns "". It ignores history records for heights that only one of the stores retains.
func (s *Store) Compare(c *Copy) (difference string, err error) {
	if !s.inUse.TryRLock() {
		return "", s.history.Load().failed
	}
	defer s.inUse.RUnlock()
	ours, err := s.db.Iterator(nil, nil)
	if err != nil {
		return "", err
	}
	defer ours.Close()
	theirs, err := c.db.Iterator(nil, nil)
	if err != nil {
		return "", fmt.Errorf("read store %s: %w", c.dir, err)
	}
	defer theirs.Close()
	for difference == "" && (ours.Valid() || theirs.Valid()) {
		difference = compareNext(ours, theirs)
	}
	if err := theirs.Error(); err != nil { // a read error ends the iteration early
		return "", fmt.Errorf("read store %s: %w", c.dir, err)
	}
	return difference, ours.Error()
}

// compareNext compares the iterators at the lower of their current keys, and advances past that key.
func compareNext(ours, theirs dbm.Iterator) (difference string) {
	order := 0
	switch {
	case !ours.Valid():
		order = 1
	case !theirs.Valid():
		order = -1
	default:
		order = bytes.Compare(ours.Key(), theirs.Key())
	}
	lowest := ours
	if order > 0 {
		lowest = theirs
	}
	key := lowest.Key()
	past := key[0] == diskUndo || key[0] == diskRoot
	switch {
	case order < 0 && !past:
		difference = fmt.Sprintf("it lacks the key %q", key[1:])
	case order > 0 && !past:
		difference = fmt.Sprintf("it has the unexpected key %q with value %x", key[1:], theirs.Value())
	case order == 0 && key[0] == diskUndo && (len(ours.Value()) == 0 || len(theirs.Value()) == 0):
		// A store restored from a snapshot has an empty undo record at that height.
	case order == 0 && !bytes.Equal(ours.Value(), theirs.Value()):
		difference = fmt.Sprintf("its key %q has %x, and should have %x", key[1:], theirs.Value(), ours.Value())
		if past || key[0] == diskHead {
			difference = fmt.Sprintf("its record %x has %x, and should have %x", key, theirs.Value(), ours.Value())
		}
	}
	if order <= 0 {
		ours.Next()
	}
	if order >= 0 {
		theirs.Next()
	}
	return difference
}
