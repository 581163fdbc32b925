//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/tools/archiveproof"
	"github.com/tallystick/tallystick/tools/recovery"
)

func (n *testnet) rebuild(i int, from ...*archive.Archive) (*recovery.Block, error) {
	n.t.Helper()
	home := n.files.Home(i)
	signState := func() string {
		return fmt.Sprint(os.ReadFile(home.ValidatorStateFile()))
	}
	before := signState()
	return recovery.RestoreArchives(n.t.Context(), n.o.Configuration(i, n.files.Identities), string(home), from,
		recovery.Options{Log: n.log}, func(now, _ ledger.Height) {
			if signState() != before {
				n.t.Errorf("a crash at block %d would leave a stale last-sign state", now)
			}
			if !n.pausedByRestore(i) {
				n.t.Errorf("a crash at block %d would leave voting unpaused", now)
			}
		})
}

// provesLikeNode checks that an archive yields the same receipt proof as validator 0.
func (n *testnet) provesLikeNode(a *archive.Archive, nonce ledger.Nonce) {
	n.t.Helper()
	receipt, err := n.nodes[0].backend.ReceiptByNonce(n.keys[0].Address(), nonce)
	if err != nil {
		n.t.Fatal(err)
	}
	want, err := n.nodes[0].backend.FullReceiptProof(receipt.Hash)
	if err != nil {
		n.t.Fatal(err)
	}
	got, err := archiveproof.ProveReceipt(n.t.Context(), []*archive.Archive{a}, receipt.Hash, func(_, _ ledger.Height) {})
	if err != nil || !reflect.DeepEqual(got, want) {
		n.t.Errorf("proof from the archive: %+v, %v; want %+v", got, err, want)
	}
}

// Backup refuses a home directory whose genesis document does not match its data, because the backup could not be
// verified.
func TestBackupRejectsAMismatchedGenesis(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	text, err := os.ReadFile("../test/compat/testdata/b3fdabc/homes/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	put(t, string(home), "genesis.json", text, 0o600)
	if err := os.Mkdir(home.DataDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	put(t, home.DataDir(), filepath.Base(home.GenesisHashFile()), []byte("1234\n"), 0o600)
	_, _, backup := recovery.Backup(t.Context(), string(home), t.TempDir(), nil)
	for name, err := range map[string]error{"backup": backup} {
		if err == nil || !strings.Contains(err.Error(), "is not the genesis document that the chain started from, which has the hash 1234") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A backup or archive must not be written into the data directory that it protects.
func TestBackupAndArchiveRejectPathInDataDir(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	_, _, backup := recovery.Backup(t.Context(), string(home), home.DataDir(), nil)
	settings := config.Default()
	settings.Storage.Archive = "data"
	for name, err := range map[string]error{"backup": backup, "setting": archiver.Check(settings.Storage, home)} {
		if err == nil || !strings.Contains(err.Error(), "inside the node's data directory") {
			t.Errorf("%s: %v", name, err)
		}
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.MkdirAll(home.DataDir(), 0o700), os.Symlink(home.DataDir(), link)); err != nil {
		t.Fatal(err)
	}
	if err := datadir.CheckOutside(home, filepath.Join(link, "archive")); err == nil {
		t.Error("a link into the data is accepted")
	}
	if err := datadir.CheckOutside(home, filepath.Join(string(home), "archive")); err != nil {
		t.Errorf("beside the data: %v", err)
	}
}

// A validator that lost its disk is restored from other nodes' archives, with full history, and votes again.
func TestValidatorIsRestoredFromArchivesAndVotes(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.startAll()
	for nonce := range ledger.Nonce(5) {
		net.commit(0, nonce)
	}
	const lost = 3
	net.stop(lost)
	early := net.archived(lost, t.TempDir())
	last := net.commit(0, 5)
	net.commit(0, 6)
	late := net.archived(0, early.Dir) // extends the earlier archive
	if early.Last() < 4 || late.Last() < last || len(late.Ranges) != 2 {
		t.Errorf("archives up to %d and %d, of %d", early.Last(), late.Last(), last)
	}
	net.provesLikeNode(late, 2)
	if _, err := net.rebuild(0, late); !errors.Is(err, store.ErrLocked) {
		t.Errorf("rebuilding a node that runs: %v", err)
	}

	if err := os.RemoveAll(nodehome.Dir(net.files.Home(lost)).DataDir()); err != nil {
		t.Fatal(err)
	}
	rest := *late
	rest.Ranges = late.Ranges[1:]
	if _, err := net.rebuild(lost, &rest); err == nil || !strings.Contains(err.Error(), "no archive has block 1:") {
		t.Errorf("without the first blocks: %v", err)
	}
	foreign := *late
	foreign.Genesis[0]++
	if _, err := net.rebuild(lost, &foreign); err == nil || !strings.Contains(err.Error(), "different genesis document") {
		t.Errorf("another genesis document: %v", err)
	}
	damaged := *early // its files are missing, so the restore must use the other archive
	damaged.Dir = t.TempDir()
	for _, from := range []*archive.Archive{early, &rest, &rest} {
		joined, err := net.rebuild(lost, &damaged, from)
		if err != nil {
			t.Fatal(err)
		}
		if block, err := net.nodes[0].backend.Block(joined.Height); joined.Height != from.Last() || err != nil || block.Hash != joined.Hash {
			t.Errorf("rebuilt up to block %d, %s; want %d, %v, %v", joined.Height, joined.Hash, from.Last(), block, err)
		}
	}

	if _, err := os.Stat(net.files.Home(lost).ValidatorStateFile()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a stale last-sign state was written: %v", err)
	}
	forked := *early
	forked.Ranges = slices.Clone(early.Ranges)
	forked.Ranges[0].Block[0]++
	if _, err := net.rebuild(lost, &forked); err == nil || !strings.Contains(err.Error(), "different histories") {
		t.Errorf("a shorter archive of a different history: %v", err)
	}

	node := net.start(lost)
	net.ready(lost)
	net.agree(late.Last())
	for nonce := range ledger.Nonce(7) {
		if _, err := node.backend.ReceiptByNonce(net.keys[0].Address(), nonce); err != nil {
			t.Errorf("the receipt of transfer %d: %v", nonce, err)
		}
	}
	checkExplorer(t, node.explorerSource(), late.Last())
	net.votes(lost)
	net.stop(0) // the chain now needs the restored validator's vote
	net.commit(lost, 7)
}

// An explorer replays a node's archive while the node extends it.
func TestArchiveReplayReadsBlocksAddedAfterItStarted(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.reach(0, 3)
	early := net.archived(0, t.TempDir())
	r, err := replay.OpenArchives([]string{early.Dir})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	replayTo := func(height ledger.Height) {
		t.Helper()
		for r.Height() < height {
			if _, err := r.Next(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	replayTo(early.Last())
	net.reach(0, early.Last()+3)
	late := net.archived(0, early.Dir)
	if err := r.Reload(); err != nil || r.Last() != late.Last() || late.Last() <= early.Last() {
		t.Fatalf("the archive grew from block %d to %d, and the replay sees %d: %v", early.Last(), late.Last(), r.Last(), err)
	}
	replayTo(late.Last())
}
