//go:build long

package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// smallDisk mounts a small, separate file system at dir.
func smallDisk(t *testing.T, dir string, mib int) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("only root may mount a disk")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", mib))
	if errors.Is(err, syscall.EPERM) && os.Getenv("CI") != "true" {
		t.Skip("this machine lets nobody mount a disk")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil { // detach, because the node may still be running
			t.Error(err)
		}
	})
}

// remount changes the mount flags of dir, and retries on EBUSY. CometBFT can keep its WAL file open for up to a second
// after a node stops.
func remount(t *testing.T, dir string, flags uintptr) {
	t.Helper()
	for deadline := time.Now().Add(devnettest.Patience); ; time.Sleep(10 * time.Millisecond) {
		err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|flags, "")
		if err == nil {
			return
		}
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			t.Fatalf("remount %s: %v; open files: %q", dir, err, openFiles(dir))
		}
	}
}

// openFiles lists the files under dir that this process has open.
func openFiles(dir string) (paths []string) {
	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	for _, descriptor := range descriptors {
		if path, _ := os.Readlink(descriptor); strings.HasPrefix(path, dir+"/") {
			paths = append(paths, path)
		}
	}
	return paths
}

// A node stops with an explanation before its disk is full, and does not start until space is freed. It also reports a
// read-only disk.
func TestNodeStopsBeforeItsDiskIsFull(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	data := net.files.Home(0).DataDir()
	state, err := os.ReadFile(net.files.Home(0).ValidatorStateFile())
	if err != nil {
		t.Fatal(err)
	}
	smallDisk(t, data, 256)
	if err := os.WriteFile(net.files.Home(0).ValidatorStateFile(), state, 0o600); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	reached := net.commit(0, 0)

	ballast := data + "/ballast"
	space, _ := disk.SpaceOf(data)
	if err := os.WriteFile(ballast, make([]byte, space.Free-space.Reserve/2), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, own := errors.AsType[*fs.PathError](disk.CheckFree(data)); !own {
		t.Error("who fetches a snapshot would blame a peer for the disk")
	}
	if err := net.nodes[0].Wait(); err == nil || !strings.Contains(err.Error(), "free some space") {
		t.Errorf("on a full disk the node ends with %v", err)
	}
	net.stop()
	open := func() error {
		n, err := New(net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{
			BlockReaders: new(blockreaders.Services),
			Logger:       net.log,
		})
		if err == nil {
			err = errors.Join(errors.New("the node was opened"), n.Stop(t.Context()))
		}
		return err
	}
	if err := open(); !strings.Contains(err.Error(), "free some space") {
		t.Errorf("a start on a full disk: %v", err)
	}
	for _, path := range openFiles(data) {
		if path != net.files.Home(0).ConsensusLogFile() { // CometBFT may close its WAL up to a second late
			t.Errorf("%s is still open after a stop and a failed start", path)
		}
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	remount(t, data, syscall.MS_RDONLY)
	if err := open(); !strings.Contains(err.Error(), "mounted read-only") {
		t.Errorf("a start on a disk that can only be read: %v", err)
	}
	remount(t, data, 0)
	net.startAll()
	net.reach(0, reached+1)
}
