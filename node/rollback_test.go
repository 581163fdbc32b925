//go:build long

package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/crypto"
	explorerstore "github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/tools/recovery"
)

// A faulty release computes a wrong state on half of the validators, and the chain halts. All roll back the block,
// replay it, agree and continue.
func TestRollBackRecoversValidatorsWithDivergedState(t *testing.T) {
	t.Parallel()
	net := newTestnetAt(t, 4, ledger.Protocol)
	net.calm()
	net.startAll()
	var last ledger.Height
	for nonce := ledger.Nonce(0); nonce < 5; nonce++ {
		last = net.commit(0, nonce)
	}
	last++ // one more block records the state root after the last payment; then the chain is idle
	explorer := func() ledger.Height {
		needs := net.nodes[0].readers().Needs()["the explorer"]
		return needs.Above
	}
	for i := range net.nodes {
		net.reach(i, last)
	}
	net.until("the explorer has the last block", func() bool { return explorer() == last })
	before, err := strconv.Atoi(net.balance(0))
	if err != nil {
		t.Fatal(err)
	}
	net.stop()
	for _, wrong := range []int{2, 3} {
		net.falsify(wrong)
	}
	for i := range net.nodes {
		net.start(i)
	}
	stood := net.nodes[0]
	net.until("a payment waits", func() bool {
		verdict, err := stood.Backend().Submit(t.Context(), net.transfer(stood.Network(), 5).Raw)
		return err == nil && verdict.Code == ledger.Applied
	})
	net.until("the validators do not agree", func() bool { return stood.engine.Consensus.GetRoundState().Round >= 2 })
	net.stop()
	if at := stood.data.Ledger.Height(); at != last {
		t.Fatalf("the network went on to block %d", at)
	}
	for i := range net.nodes {
		for range 2 { // a second rollback changes nothing
			undone, err := recovery.RollBack(context.Background(), net.o.Configuration(i, net.files.Identities),
				string(net.files.Home(i)), recovery.Options{Log: net.log}, explorerhost.RollBack)
			if err != nil || undone.Height != last {
				t.Fatalf("block %v is undone, and not %d: %v", undone, last, err)
			}
		}
	}
	db, err := explorerstore.Open(t.Context(), stood.home.ExplorerFile())
	if err != nil {
		t.Fatal(err)
	}
	if at, _ := db.Height(); at != last-1 {
		t.Errorf("the explorer has block %d, and %d is undone", at, last)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	net.agree(net.commit(0, 5)) // resubmits the payment that was pending during the halt
	if got := net.balance(2); got != strconv.Itoa(before+1) {
		t.Errorf("after one more payment the balance is %s, and was %d", got, before)
	}
}

// falsify alters a stopped validator's state, as if a faulty release had executed its last block.
func (n *testnet) falsify(i int) {
	n.t.Helper()
	node, err := New(n.o.Configuration(i, n.files.Identities), string(n.files.Home(i)), Options{BlockReaders: new(blockreaders.Services), Logger: n.log})
	if err != nil {
		n.t.Fatal(err)
	}
	height, at := node.data.Ledger.Height(), node.data.Ledger.Time()
	meta := node.engine.Chain.BlockStore.LoadBlockMeta(int64(height) - 1)
	if err := node.Stop(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
	dir := node.home.LedgerDir()
	if err := store.Rollback(dir, store.Options{}, height-1, ledger.UnixTime(meta.Header.Time.Unix())); err != nil {
		n.t.Fatal(err)
	}
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		n.t.Fatal(err)
	}
	staged, err := s.Stage([]ledger.Change{{Key: ledger.KeyAccount(crypto.Address{1}), Value: []byte("nonsense")}})
	if err != nil {
		n.t.Fatal(err)
	}
	if err := errors.Join(s.Commit(height, at, staged), s.Close()); err != nil {
		n.t.Fatal(err)
	}
	root := s.Root()
	dbs := &chaindb.Databases{Dir: node.home.DataDir()}
	db, err := dbs.Open(chaindb.StateDB)
	if err != nil {
		n.t.Fatal(err)
	}
	states := sm.NewStore(db, sm.StoreOptions{})
	state, err := states.Load()
	if err != nil || bytes.Equal(state.AppHash, root[:]) {
		n.t.Fatal("the state is not false", err)
	}
	state.AppHash = root[:]
	if err := errors.Join(states.Save(state), dbs.Close()); err != nil {
		n.t.Fatal(err)
	}
}

func TestRollBackExplainsACorruptDatabase(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.commit(0, 0)
	net.stop()
	home := net.files.Home(0)
	db, err := pebbledb.OpenAtRest(chaindb.BlockDB, home.DataDir()) // flushes Pebble's WAL to an SST file
	noErrors(t, err)
	noErrors(t, db.Close())
	tables, err := filepath.Glob(filepath.Join(chaindb.DBPath(home.DataDir(), chaindb.BlockDB), "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatal("the block store has no tables", err)
	}
	for _, table := range tables {
		data, err := os.ReadFile(table)
		noErrors(t, err)
		for i := 4; i < len(data)/2; i += 256 { // corrupts every data block
			data[i] ^= 1
		}
		noErrors(t, os.WriteFile(table, data, 0o600))
	}
	_, err = recovery.RollBack(t.Context(), net.o.Configuration(0, net.files.Identities), string(home), recovery.Options{Log: net.log}, explorerhost.RollBack)
	errorContains(t, err, "check the disk, then move")
}
