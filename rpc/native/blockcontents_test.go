package native

import (
	"testing"

	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Each page of a block's contents has at least one transaction, even if that transaction exceeds the size limit.
func TestEachPageOfBlockContentsIsLimitedInSize(t *testing.T) {
	raw, receipts := make([][]byte, 9), make([]*wire.Receipt, 9)
	for i := range raw {
		raw[i], receipts[i] = make([]byte, contentsBytes/4), &wire.Receipt{Events: make([]wire.Event, 10)}
	}
	out := &wire.BlockContents{}
	added := addTransactions(out, &feed.BlockResults{Receipts: receipts}, raw, 0)
	if added != 2 || len(out.Transactions) != 2 {
		t.Fatalf("a part has %d large transactions", added)
	}
	for i := range receipts {
		receipts[i].Events, raw[i] = make([]wire.Event, ContentsEvents), nil
	}
	if added := addTransactions(&wire.BlockContents{}, &feed.BlockResults{Receipts: receipts}, raw, 3); added != 1 {
		t.Fatalf("a part has %d transactions of many events", added)
	}
}
