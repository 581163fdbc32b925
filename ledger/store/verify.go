package store

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
)

// Verify makes every check of Open, and returns the latest height and its root. It builds no tree, so its memory does not
// grow with the state. `scratch` is a directory for StreamRoot.
func Verify(dir string, o Options, scratch string) (ledger.Height, [32]byte, error) {
	var h head
	s, err := open(dir, o.withDefaults(), func(s *Store) (err error) {
		if h, err = s.loadHistory(); err != nil {
			return err
		}
		root, err := StreamRoot(scratch, s.eachRow)
		if err != nil {
			return fmt.Errorf("height %d: compute the root: %w", h.height, err)
		}
		return h.checkRoot(root)
	})
	if err == nil {
		err = errors.Join(s.db.Close(), s.unlock())
	}
	if err != nil {
		return 0, [32]byte{}, fmt.Errorf("verify store %s: %w", dir, err)
	}
	return h.height, h.root, nil
}

// eachRow passes the state table's rows to `visit` in ascending key order, until it fails.
func (s *Store) eachRow(visit func(key, value []byte) error) error {
	it, err := s.db.Iterator([]byte{diskTable}, []byte{diskTable + 1})
	if err != nil {
		return err
	}
	defer it.Close()
	for ; it.Valid(); it.Next() {
		if err := visit(it.Key()[1:], it.Value()); err != nil {
			return errors.Join(it.Error(), err) // a failed read yields an empty value
		}
	}
	return it.Error()
}
