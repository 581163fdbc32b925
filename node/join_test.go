//go:build long

package node

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/tools/recovery"
)

// lively configures the nodes to take a snapshot every two seconds.
func (n *testnet) lively() {
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Snapshot.Interval = 2 * time.Second
	}
}

// join restores a stopped validator that has no data from its peers' snapshots.
func (n *testnet) join(i int) (*recovery.Block, error) {
	n.t.Helper()
	log := func(text string) { n.t.Log("validator", i, text) }
	return recovery.Join(n.t.Context(), n.o.Configuration(i, n.files.Identities), string(n.files.Home(i)), false, n.log,
		recovery.JoinReporter{Reporter: control.Reporter{Progress: log, Notify: log}, Chunks: func(_, _ int) {}})
}

// votes waits until a validator that lost its last-sign state votes again.
func (n *testnet) votes(i int) {
	n.t.Helper()
	for {
		if _, err := os.Stat(n.nodes[i].home.ValidatorPauseFile()); errors.Is(err, fs.ErrNotExist) {
			return
		}
		if !awake.Sleep(n.t.Context(), 10*time.Millisecond) {
			n.t.Fatalf("validator %d does not vote", i)
		}
	}
}

// notKept checks that validator i returns NotKeptError for queries about blocks before its retained history.
func (n *testnet) notKept(i int) {
	n.t.Helper()
	b := n.nodes[i].backend
	sent := n.transfer(b.Network(), 0)
	base := b.Index.Base() // pruning continues in the background
	_, submitted := b.Submit(n.t.Context(), sent.Raw)
	_, byNonce := b.ReceiptByNonce(sent.Sender, sent.Nonce)
	_, block := b.Block(1)
	_, view := b.View(1)
	_, history := b.Places(native.PlaceQuery{Account: &sent.Sender, To: ledger.LastPlace(b.Height()), Limit: 10_000, Descending: true})
	for what, err := range map[string]error{
		"submitting again": submitted, "the receipt of a nonce": byNonce, "a block": block, "a balance": view, "the history": history,
	} {
		if e, is := errors.AsType[*native.NotKeptError](err); !is || e.From <= base || e.From > b.Index.Base()+1 {
			n.t.Errorf("%s of the time before: %v", what, err)
		}
	}
}

// startWithoutPeers opens and closes validator i without running it, which leaves empty databases.
func (n *testnet) startWithoutPeers(i int) {
	n.t.Helper()
	node, err := New(n.o.Configuration(i, n.files.Identities), string(n.files.Home(i)), Options{BlockReaders: new(blockreaders.Services), Logger: n.log})
	if err != nil {
		n.t.Fatal(err)
	}
	if err := node.Stop(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
}

// snapshot waits until a validator offers a snapshot above a height.
func (n *testnet) snapshot(i int, above ledger.Height) ledger.Height {
	n.t.Helper()
	for {
		if offered := n.nodes[i].snapshots.Heights(); len(offered) > 0 && offered[len(offered)-1] > above {
			return offered[len(offered)-1]
		}
		if !awake.Sleep(n.t.Context(), 10*time.Millisecond) {
			n.t.Fatal("no snapshot is taken")
		}
	}
}

// A validator that lost its disk joins from a peer's snapshot and votes again. Another node can then join from it.
func TestValidatorThatLostItsDataRejoinsFromASnapshotAndVotes(t *testing.T) {
	t.Parallel()
	net := newTestnetAt(t, 4, ledger.Protocol)
	net.lively()
	net.startAll()
	last := net.commit(0, 0)
	for nonce := ledger.Nonce(1); nonce < 10; nonce++ {
		last = net.commit(0, nonce)
	}
	for round, lost := range []int{3, 2} {
		for i := range 4 {
			if i != lost {
				net.snapshot(i, last)
			}
		}
		net.stop(lost)
		home := nodehome.Dir(net.files.Home(lost))
		if err := os.RemoveAll(home.DataDir()); err != nil {
			t.Fatal(err)
		}
		net.startWithoutPeers(lost) // joining must work even if the operator has already tried to start the node
		joined, err := net.join(lost)
		if err != nil {
			t.Fatal(err)
		}
		if joined.Height <= last {
			t.Errorf("joined at height %d, and %d had a snapshot", joined.Height, last)
		}
		if again, err := net.join(lost); !errors.Is(err, recovery.ErrHasChain) || again == nil || *again != *joined {
			t.Errorf("joining again: block %v, %v; want block %v", again, err, joined)
		}
		net.forgetHeaders(lost, joined.Height-2)
		node := net.start(lost)
		net.ready(lost)
		if got := node.data.Index.Base(); got != joined.Height {
			t.Errorf("the index begins at %d, and the node joined at %d", got, joined.Height)
		}
		if block, err := net.nodes[0].backend.Block(joined.Height); err != nil || block.Hash != joined.Hash {
			t.Errorf("block %d is %v, %v, and not %s", joined.Height, block, err, joined.Hash)
		}
		net.notKept(lost)
		last = net.commit(lost, ledger.Nonce(10+round))
		net.reach(0, last)
		if net.balance(lost) != net.balance(0) {
			t.Errorf("the balance is %s, and elsewhere %s", net.balance(lost), net.balance(0))
		}
		net.votes(lost)
		net.remembers(lost)
		if a := net.archived(lost, t.TempDir()); a.First() != joined.Height {
			t.Errorf("its archive begins with block %d, and the node joined at %d", a.First(), joined.Height)
		}
	}
	net.stop(0) // the chain now needs the joined validators' votes
	net.commit(1, 12)
	net.keepsBase(2)
}

// The genesis validator is reset to a time when it was the only validator, and builds a longer, conflicting chain. Join
// must report the conflict, and succeed once only the honest peer is configured.
func TestJoinFailsIfPeersHaveForkedChains(t *testing.T) {
	t.Parallel()
	n, image := newTestnet(t, 1), filepath.Join(t.TempDir(), "data")
	n.lively()
	second, replica := n.stranger(), n.stranger()
	n.start(0)
	n.reach(0, 2)
	ids := make(ledger.NodeIDs, 2)
	noErrors(t, ids[0].UnmarshalText([]byte(n.nodes[0].ID())), ids[1].UnmarshalText([]byte(n.files.Identities[replica].NodeID)))
	slices.SortFunc(ids, func(a, b ledger.NodeID) int { return slices.Compare(a[:], b[:]) })
	n.apply(n.act(0, &ledger.SetNodes{NodeIDs: ids}))
	n.stop(0)
	data := n.files.Home(0).DataDir()
	noErrors(t, os.CopyFS(image, os.DirFS(data)))
	n.start(0)
	n.start(second)
	n.reach(0, n.nodes[0].Height()+2)
	n.admit(second, 1)
	forked := n.snapshot(second, n.nodes[0].Height()+2)
	top := n.nodes[0].Height()
	n.stop()
	noErrors(t, os.RemoveAll(data), os.Rename(image, data))
	n.start(0)
	n.snapshot(0, top)
	n.start(second)
	n.snapshot(second, forked-1) // a restarted node offers a snapshot only after checking it

	_, err := n.join(replica)
	conflict, is := errors.AsType[*recovery.ConflictError](err)
	if !is || len(conflict.Sides) != 2 {
		t.Fatalf("got %v, want a conflict of two sides", err)
	}
	n.o.Configure = func(_ int, c *config.Config) {
		c.P2P.Peers = slices.DeleteFunc(c.P2P.Peers, func(peer string) bool { return !strings.HasPrefix(peer, n.nodes[second].ID()) })
	}
	joined, err := n.join(replica)
	noErrors(t, err)
	if block, err := n.nodes[second].backend.Block(joined.Height); err != nil || block.Hash != joined.Hash {
		t.Errorf("the replica has joined at %+v, but the chosen peer has %+v, %v", joined, block, err)
	}
}

// keepsBase backs up a validator that lacks the oldest blocks. The backup must include the snapshot at which the
// validator's history starts.
func (n *testnet) keepsBase(i int) {
	n.t.Helper()
	dir := n.t.TempDir()
	b, _, err := recovery.Backup(n.t.Context(), string(n.files.Home(i)), dir, quietly)
	if err != nil {
		n.t.Fatal(err)
	}
	base := filepath.Join("data/snapshots", snapshot.DirectoryName(n.nodes[i].data.Index.Base()), "manifest.json")
	if !slices.ContainsFunc(b.Files, func(f backup.File) bool { return f.Path == base }) {
		n.t.Errorf("the backup has no %s", base)
	}
	if _, err := recovery.CheckBackup(n.t.Context(), dir, false, quietly); err != nil {
		n.t.Error(err)
	}
}

// Importing another network's snapshot file fails, and leaves no files in the staging directory.
func TestJoinRejectsAnotherNetworksSnapshot(t *testing.T) {
	net := newTestnet(t, 1)
	dir := filepath.Join(t.TempDir(), "other")
	w, err := snapshot.NewWriter(dir, snapshot.Manifest{Network: "other", Height: 7}, func(time.Duration) error { return nil })
	if err == nil {
		err = errors.Join(w.State(func(func(key, value []byte) bool) {}), w.Proof(func(io.Writer) error { return nil }), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := snapshot.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(dir + ".snapshot")
	if err == nil {
		err = errors.Join(s.Export(file), file.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	home := net.files.Home(0)
	_, err = recovery.ImportSnapshot(net.o.Configuration(0, net.files.Identities), string(home), file.Name())
	if err == nil || !strings.Contains(err.Error(), `belongs to network "other"`) {
		t.Errorf("joined: %v", err)
	}
	if left, err := filepath.Glob(home.JoinDir() + "/*"); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// forgetHeaders deletes validator i's headers below the given height. This simulates a join from a snapshot that lacks
// old headers.
func (n *testnet) forgetHeaders(i int, below ledger.Height) {
	n.t.Helper()
	dbs := &chaindb.Databases{Dir: nodehome.Dir(n.files.Home(i)).DataDir(), BufferBytes: config.Default().State.BufferBytes}
	chain, err := dbs.Chain()
	if err == nil {
		err = chaindb.RemoveHeaders(chain.BlockDB, chain.StateDB, 1, int64(below))
	}
	if err := errors.Join(err, dbs.Close()); err != nil {
		n.t.Fatal(err)
	}
}

// remembers waits until a validator has every old header and its validator set.
func (n *testnet) remembers(i int) {
	n.t.Helper()
	chain := n.nodes[i].engine.Chain
	for chain.LoadBlockMeta(1) == nil {
		if !awake.Sleep(n.t.Context(), 10*time.Millisecond) {
			n.t.Fatal("the old headers are not fetched")
		}
	}
	for height := int64(1); height < chain.Base(); height++ {
		if _, err := chain.LoadValidators(height); err != nil || chain.LoadBlockCommit(height) == nil {
			n.t.Fatalf("block %d has no votes, or no validators: %v", height, err)
		}
	}
}
