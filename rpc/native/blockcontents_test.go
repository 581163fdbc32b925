package native

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// uniformBlock is a block of identical transactions.
type uniformBlock struct {
	Chain
	bytes, events int // of each transaction
}

func (u uniformBlock) Raw(_ ledger.Height, n int) ([][]byte, error) {
	return slices.Repeat([][]byte{make([]byte, u.bytes)}, n), nil
}

func (u uniformBlock) ScanReceipts(_ ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	for from < to && visit(&wire.Receipt{Index: uint32(from), Events: make([]wire.Event, u.events)}) {
		from++
	}
	return nil
}

// Each page of a block's contents has at least one transaction, even if that transaction exceeds the size limit.
func TestEachPageOfBlockContentsIsLimitedInSize(t *testing.T) {
	for block, want := range map[uniformBlock]int{{bytes: contentsBytes / 4, events: 10}: 2, {events: ContentsEvents}: 1, {}: 5243} {
		out := &wire.BlockContents{}
		if err := addTransactions(out, block, 1, 3, 9000); err != nil || len(out.Transactions) != want {
			t.Errorf("%+v: a part has %d transactions, want %d (%v)", block, len(out.Transactions), want, err)
		}
	}
}
