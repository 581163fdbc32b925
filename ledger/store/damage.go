package store

import (
	"bytes"
	"hash/maphash"
	"path/filepath"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// corrupt reports to Options.Failed that the database has returned wrong data, and returns the same error. It takes none of
// the store's locks, so any reader can call it.
func (s *Store) corrupt(cause error) error {
	err := &pebbledb.FailedError{Dir: filepath.Join(s.dir, dbName+dbm.DBFileSuffix), Corrupt: true, Err: cause}
	if s.o.Failed != nil {
		s.o.Failed(err)
	}
	return err
}

// inTree reports whether the latest tree has the key with this value.
func (s *Store) inTree(key, value []byte) bool {
	if len(value) > smt.MaxKeptValue {
		return smt.LeafOf(key, value).Hash == s.tree.LeafHash(key)
	}
	kept, _ := s.tree.Get(key)
	return kept != nil && bytes.Equal(kept, value)
}

// rowSum returns a row's term in Store.tableSum, or 0 if the value is nil. keyHash is Store.hash of the key.
func (s *Store) rowSum(keyHash uint64, value []byte) uint64 {
	if value == nil {
		return 0
	}
	return maphash.Comparable(s.seed, [2]uint64{keyHash, s.hash(value)})
}
