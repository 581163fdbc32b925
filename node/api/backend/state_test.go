package backend

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/rpc/native"
)

// left is a state whose reads fail, because it was pruned or its disk failed.
type left struct{ err error }

func (l left) Get([]byte) ([]byte, error)                              { return nil, l.err }
func (l left) Scan([]byte, []byte, func(key, value []byte) bool) error { return l.err }

// A state that is pruned during a read is reported as an unknown height, and does not fail the node.
func TestReadReturnsUnknownHeightIfItsStateIsPrunedMeanwhile(t *testing.T) {
	disk := errors.New("the disk")
	for _, c := range []struct{ err, want error }{
		{fmt.Errorf("store: %w", store.ErrUnknownHeight), native.ErrUnknownHeight}, {disk, disk}, {nil, nil},
	} {
		r := prunableReader{left{c.err}}
		if _, err := r.Get(nil); !errors.Is(err, c.want) {
			t.Errorf("Get: %v, want %v", err, c.want)
		}
		if err := r.Scan(nil, nil, nil); !errors.Is(err, c.want) {
			t.Errorf("Scan: %v, want %v", err, c.want)
		}
	}
}
