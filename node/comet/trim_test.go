package comet

import (
	"errors"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// unsyncedIndex is a receipt index at height 10.
type unsyncedIndex struct{ sync func(ledger.Height) error }

func (unsyncedIndex) Height() ledger.Height               { return 10 }
func (x unsyncedIndex) SyncTo(height ledger.Height) error { return x.sync(height) }

func TestResultsAreDeletedOnlyAfterTheIndexHasSyncedThem(t *testing.T) {
	dbs := &chaindb.Databases{Dir: t.TempDir()}
	defer dbs.Close()
	chain, err := dbs.Chain()
	for height := int64(1); height <= 10 && err == nil; height++ {
		err = chain.States.SaveFinalizeBlockResponse(height, &abci.ResponseFinalizeBlock{AppHash: []byte{1}})
	}
	if err != nil {
		t.Fatal(err)
	}
	oldest := func() (height int64) {
		for has := false; !has; has, _ = chain.HasResults(height) {
			height++
		}
		return height
	}
	full := errors.New("the disk is full")
	if _, err := trimResults(chain, unsyncedIndex{func(ledger.Height) error { return full }}, 4); err != full || oldest() != 1 {
		t.Errorf("after a failed sync, the oldest results are of block %d: %v", oldest(), err)
	}
	var synced ledger.Height
	_, err = trimResults(chain, unsyncedIndex{func(height ledger.Height) error { synced = height; return nil }}, 4)
	if err != nil || synced != 6 || oldest() != 7 {
		t.Errorf("the index is synced to block %d, and the oldest results are of block %d: %v", synced, oldest(), err)
	}
}
