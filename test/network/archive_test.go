//go:build long

package network

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Under load, an archive is created from a killed validator and extended from running ones. The validator then loses its
// data and is restored from the archive. It must vote again, although the restore is killed several times.
func TestValidatorRestoredFromAnArchiveVotesAgain(t *testing.T) {
	t.Parallel()
	const lost = 3
	n := New(t, 4, Options{})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(200)
	archive := filepath.Join(t.TempDir(), "archive")
	n.Kill(lost)
	n.tally(0, "archive", "create", "--home", string(n.Home(lost)), archive)
	n.Start(lost)
	n.WaitCaughtUp(lost)
	n.tally(0, "archive", "create", "--home", string(n.Home(lost)), archive)
	n.tally(0, "archive", "create", "--home", string(n.Home(0)), archive) // any node can extend the same archive
	n.tally(0, "archive", "verify", "--genesis", n.Home(1).GenesisFile(), archive)

	n.Kill(lost)
	n.ReadVotes(lost)
	if err := os.RemoveAll(n.Home(lost).DataDir()); err != nil {
		t.Fatal(err)
	}
	n.Replace(lost, Build(t), "archive", "restore", archive)
	for range 5 {
		before := sizeOf(t, n.Home(lost).DataDir())
		n.Start(lost)
		n.Until("blocks are restored", func() error {
			if n.Running(lost) && sizeOf(t, n.Home(lost).DataDir()) <= before {
				return errors.New("nothing is written")
			}
			return nil
		})
		n.Kill(lost)
	}
	n.Start(lost)
	if code, log := n.WaitExit(lost); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, log)
	}
	n.Replace(lost, Build(t), "start")
	n.Start(lost)
	n.WaitCaughtUp(lost)
	n.saysInLog(lost, "voting has resumed")
	n.Stop(0) // the chain now needs the restored validator's vote
	load.WaitReceipts(50)
	load.Stop()
	load.Verify(1, lost)
	n.VotedOnce()
}

// sizeOf returns the total size of the files below a directory. The files may change concurrently.
func sizeOf(t *testing.T, dir string) (size int64) {
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			if info, err := e.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return size
}
