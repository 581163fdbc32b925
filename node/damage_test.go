//go:build long

package node

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	cosmosdb "github.com/cosmos/cosmos-db"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/privval"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// A block from the application's cache must equal the same block loaded from CometBFT's stores.
func TestCachedAndStoredBlocksAgree(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.calm() // avoids empty blocks, because the application caches only the last eight blocks
	net.startAll()
	var last ledger.Height
	for nonce := range ledger.Nonce(3) {
		last = net.commit(0, nonce)
	}
	src := net.nodes[0].source()
	for h := last; h > last-3; h-- {
		if _, ok := src.Executed(h); !ok {
			t.Fatalf("block %d is not remembered", h)
		}
		fast, err := src.Block(h)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := src.Stored(h)
		if err != nil {
			t.Fatal(err)
		}
		if !sameBlock(fast, stored) {
			t.Errorf("block %d: %+v executed, %+v stored", h, fast, stored)
		}
	}
	src.Executed = func(ledger.Height) (ledger.ExecutedBlock, bool) { return ledger.ExecutedBlock{}, false }
	if b, err := src.Block(1); err != nil || b == nil || b.Height != 1 {
		t.Errorf("block 1 from the stores: %+v, %v", b, err)
	}
}

// sameBlock reports whether two blocks are equal in all fields that the receipt index uses.
func sameBlock(a, b *ledger.ExecutedBlock) bool {
	if a.Height != b.Height || a.Hash != b.Hash || a.Time != b.Time || a.Root != b.Root || len(a.Txs) != len(b.Txs) || len(a.Results) != len(b.Results) {
		return false
	}
	for i := range a.Txs {
		x := a.Txs[i]
		y := b.Txs[i]
		r := &a.Results[i]
		s := &b.Results[i]
		if x.Hash != y.Hash || !reflect.DeepEqual(x.Body, y.Body) || r.Code != s.Code || r.BodyHash != s.BodyHash || len(r.Events) != len(s.Events) {
			return false
		}
		for j := range r.Events {
			if r.Events[j] != s.Events[j] {
				return false
			}
		}
	}
	return true
}

// A node with inconsistent databases refuses to start, and its error explains how to recover. That procedure deletes the
// WAL, so the node must first save the WAL's latest vote in its last-sign state.
func TestInconsistentDatabasesFailStartupWithRepairHint(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.commit(0, 0)
	net.stop()
	home := net.files.Home(0)
	old := filepath.Join(t.TempDir(), "old")
	if err := os.CopyFS(old, os.DirFS(home.DataDir())); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	last := ledger.Height(0)
	for nonce := ledger.Nonce(1); nonce < 5; nonce++ {
		last = net.commit(0, nonce)
	}
	net.stop()
	record, err := os.ReadFile(filepath.Join(old, filepath.Base(home.ValidatorStateFile())))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(home.ValidatorStateFile(), record, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		want string
		back []string
	}{
		{"StateBlockHeight + 1", []string{"state.db"}},
		{"is higher than core", []string{"state.db", "blockstore.db"}},
	} {
		for _, name := range c.back {
			path := filepath.Join(home.DataDir(), name)
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
			if err := os.CopyFS(path, os.DirFS(filepath.Join(old, name))); err != nil {
				t.Fatal(err)
			}
		}
		n, err := New(net.o.Configuration(0, net.files.Identities), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
		if err == nil {
			n.Stop(context.Background())
			t.Fatalf("it starts at height %d, having lost %v", last, c.back)
		}
		for _, want := range []string{c.want, "except priv_validator_*.json", home.DataDir()} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%v lost: %v: want something with %q", c.back, err, want)
			}
		}
	}
	if signed := privval.LoadFilePV(home.ValidatorKeyFile(), home.ValidatorStateFile()).LastSignState; ledger.Height(signed.Height) < last {
		t.Errorf("the record ends at height %d, and the log went to %d", signed.Height, last)
	}
}

// A failed read stops the node with the reason, instead of returning errors indefinitely.
func TestNodeStopsWithAnErrorIfADatabaseReadFails(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	height := net.commit(0, 0)
	net.commit(0, 1) // startup reads the latest block, so the corrupted block must be an older one
	net.stop()
	db, err := cosmosdb.NewPebbleDB("index", net.files.Home(0).IndexDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	spoilt := binary.BigEndian.AppendUint64([]byte{'b'}, uint64(height))
	if err := errors.Join(db.SetSync(spoilt, []byte{0xff}), db.Close()); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	n := net.nodes[0]
	if _, err := n.Backend().Receipt(net.transfer(n.Network(), 0).Hash); err == nil {
		t.Fatal("the receipt was read")
	}
	select {
	case <-n.Failed():
		if err := n.Wait(); !strings.Contains(err.Error(), "delete that directory") {
			t.Errorf("the node failed with %v", err)
		}
	default:
		t.Error("the node has not failed")
	}
}

// Damage to the newest log of the state database can lose both the last state and the last results.
func TestErrorsAboutLostResultsBlocksAndValidatorsNameARemedy(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.commit(0, 0)
	net.commit(0, 1)
	net.stop()
	home := net.files.Home(0)
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	noErrors(t, err)
	height, _, err := sm.Rollback(chain.BlockStore, chain.States, false)
	noErrors(t, err, chain.States.SaveFinalizeBlockResponse(height, &abci.ResponseFinalizeBlock{}))

	_, _, noBlock := chaindb.LoadBlock(chain, ledger.Height(height+10))
	_, noValidators := chaindb.LoadValidatorsFast(chain.States, height+10)
	noErrors(t, dbs.Close())
	_, noResults := New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	for _, err := range []error{noResults, datadir.Advise(noBlock, home), datadir.Advise(noValidators, home)} {
		if err == nil || !strings.Contains(err.Error(), "`tally restore`") {
			t.Errorf("the error names no remedy: %v", err)
		}
	}
}
