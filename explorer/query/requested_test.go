package query

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestTransactionListDecodesRefusedTransactionsOnlyUpToAByteLimit(t *testing.T) {
	chain := explorertest.New(t, 78)
	sizes := []uint64{largeBytes, smallBytes + 1, smallBytes}
	issue := &ledger.Issue{Asset: chain.AssetOf("BOND"), To: ledgertest.Address("bob"), Amount: ledger.NewAmount(1)}
	for range sizes {
		chain.Block(chain.Sign("alice", issue, ""))
	}
	r, _ := indexed(t, explorertest.SQLite(t), chain)
	list, err := r.Transactions(t.Context(), TransactionFilter{}, Page{})
	if err != nil {
		t.Fatal(err)
	}
	for i, size := range sizes {
		list.Items[i].SizeBytes, list.Items[i].Requested = size, nil
	}
	got, err := peek(t.Context(), r, func(q *reading) []Transaction {
		q.addRequested(list.Items)
		return list.Items
	})
	if err != nil || got[0].Requested == nil || got[1].Requested != nil || got[2].Requested == nil {
		t.Errorf("only the second transaction exceeds the limit, but got %+v, %v", got, err)
	}
}
