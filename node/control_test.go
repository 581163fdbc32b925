//go:build long

package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/tools/recovery"
)

func TestNodeHandlesOverlappingControlRequests(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	home, silent := net.files.Home(0), control.Reporter{Progress: quietly, Notify: quietly}
	if _, err := recovery.CreateSnapshot(t.Context(), home, time.Hour, silent); !errors.Is(err, recovery.ErrNotRunning) {
		t.Errorf("a snapshot of a stopped node: %v", err)
	}
	net.startAll()
	net.commit(0, 0)
	net.commit(0, 1)

	t.Run("two snapshots", func(t *testing.T) {
		var clients sync.WaitGroup
		for range 2 {
			clients.Go(func() {
				if s, err := recovery.CreateSnapshot(t.Context(), home, time.Hour, silent); err != nil || !s.Intact() {
					t.Errorf("the snapshot is not intact: %v", err)
				}
			})
		}
		clients.Wait()
	})

	t.Run("an archive in another container's directory", func(t *testing.T) {
		// The client sees a different directory at the path `parent`, or one that the node lacks.
		parent, elsewhere := t.TempDir(), disk.Identify(t.TempDir())
		client := control.Client{DataDir: home.DataDir(), Timeout: time.Hour, Reporter: silent}
		for _, elsewhere.Path = range []string{parent, filepath.Join(parent, "mounted")} {
			_, err := client.Call(t.Context(), control.Request{Command: control.Archive, Dir: filepath.Join(elsewhere.Path, "archive"), Seen: control.SeenDir(elsewhere)})
			errorContains(t, err, "does not see the same directory")
		}
		if entries, err := os.ReadDir(parent); err != nil || len(entries) > 0 {
			t.Errorf("the node has written %v: %v", entries, err)
		}
		net.archived(0, filepath.Join(parent, "mounted", "archive"))
	})

	t.Run("two archives", func(t *testing.T) {
		dir := net.archived(0, t.TempDir()).Dir
		writer := flock.New(dir + "/lock") // holding the archive's file lock blocks the first request
		noErrors(t, writer.Lock())
		ctx, cancel := context.WithCancel(t.Context())
		first := archiver.Options{Reporter: silent}
		first.Progress = func(status string) {
			if ctx.Err() == nil && strings.Contains(status, "another writer") {
				errorContains(t, archiver.Create(ctx, home, t.TempDir(), archiver.Options{}), "another `tally archive create`")
				cancel()
			}
		}
		errorContains(t, archiver.Create(ctx, home, dir, first), "canceled")
		noErrors(t, writer.Unlock())
		net.until("the cancelled request has ended", func() bool { return archiver.Create(t.Context(), home, dir, archiver.Options{}) == nil })
	})

	t.Run("a checkpoint lasts as long as its lock", func(t *testing.T) {
		release, err := checkpoint.Lock(t.Context(), home)
		noErrors(t, err)
		inUse, err := checkpoint.Create(t.Context(), home, checkpoint.DefaultTimeouts, quietly)
		noErrors(t, err)
		// A request from a killed backup may reach the node late. It must not reuse the checkpoint that is in use.
		late, err := checkpoint.Create(t.Context(), home, checkpoint.DefaultTimeouts, quietly)
		if err != nil || late == inUse {
			t.Errorf("a late request returned %s: %v", late, err)
		}
		net.stop(0)
		net.start(0)
		_, err = os.Stat(inUse.LedgerDir())
		noErrors(t, err, release())

		_, err = control.Client{DataDir: home.DataDir(), Timeout: time.Hour, Reporter: silent}.Call(t.Context(), control.Request{Command: control.Checkpoint})
		noErrors(t, err)
		net.until("the abandoned checkpoint is removed", func() bool {
			entries, _ := os.ReadDir(home.CheckpointDir())
			return len(entries) == 1
		})
	})
}

// archived writes and verifies the archive of a running or stopped validator.
func (n *testnet) archived(i int, dir string) *archive.Archive {
	n.t.Helper()
	if err := archiver.Create(n.t.Context(), n.files.Home(i), dir, archiver.Options{}); err != nil {
		n.t.Fatalf("archive of validator %d: %v", i, err)
	}
	a, err := archive.Open(dir)
	if err != nil {
		n.t.Fatal(err)
	}
	g, err := genesis.Read(a.GenesisFile())
	if err != nil {
		n.t.Fatal(err)
	}
	if err := a.Verify(g, func(archive.Range) error { return nil }); err != nil {
		n.t.Errorf("archive of validator %d: %v", i, err)
	}
	return a
}
