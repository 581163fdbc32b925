// Command powerfs is a FUSE file system that loses unsynced data when its power is cut. Tests control it through
// network.Disk.
//
//	powerfs DIR
//
// It reads DIR into memory, mounts that copy over DIR, and prints "mounted". It then reads commands from its
// standard input:
//
//	cut N           Allow N more changes or syncs. At the next one, or immediately if N is -1, cut the power and
//	                print the total number of changes and syncs. All later ones block.
//	after B N FILES Once B more bytes have been written to FILES, do as "cut N". FILES is a path.Match pattern, relative
//	                to DIR.
//	fail N AT FILE  Fail the Nth read that includes byte AT of FILE with EIO. FILE is relative to DIR, and must be
//	                opened read-only. The file DIR.fault contains "armed" until that read, and then "failed".
//	save LOSS SEED  Unmount DIR, write the data that survived (see disk_linux.go) to DIR.saved, and exit.
//
// If the input ends, it unmounts DIR and exits, so a killed test leaves no mount behind. It is a separate process
// because a Go program that serves its own file system can deadlock.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: powerfs DIR")
	}
	signal.Ignore(syscall.SIGINT, syscall.SIGPIPE) // outlive an interrupted test, in order to unmount
	syscall.Umask(0)
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(dir string) error {
	root, err := load(dir)
	if err != nil {
		return err
	}
	s := &server{limit: -1}
	cached := time.Hour // every change passes through the kernel
	if _, err := fs.Mount(dir, &node{server: s, file: root}, &fs.Options{
		EntryTimeout: &cached, AttrTimeout: &cached,
		MountOptions: fuse.MountOptions{Name: "powerfs", DirectMountStrict: true, DisableXAttrs: true},
	}); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	fmt.Println("mounted")
	kind, seed, err := s.readCommands(dir)
	if err := errors.Join(err, syscall.Unmount(dir, syscall.MNT_DETACH)); err != nil || kind == "" {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk.save(root, dir+".saved", kind, rand.New(rand.NewPCG(seed, 0)))
}

// readCommands returns the arguments of the save command, or zero values if the input ends first.
func (s *server) readCommands(dir string) (kind loss, seed uint64, err error) {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		fault := readFault{marker: dir + ".fault"}
		if _, err := fmt.Sscanf(lines.Text(), "fail %d %d %s", &fault.reads, &fault.offset, &fault.path); err == nil {
			if err := s.arm(fault); err != nil {
				return "", 0, err
			}
			continue
		}
		var next trigger
		if _, err := fmt.Sscanf(lines.Text(), "after %d %d %s", &next.bytes, &next.allowed, &next.files); err == nil {
			s.await(next)
			continue
		}
		var allowed int
		if _, err := fmt.Sscanf(lines.Text(), "cut %d", &allowed); err != nil {
			_, err := fmt.Sscanf(lines.Text(), "save %s %d", &kind, &seed)
			return kind, seed, err
		}
		s.cutAfter(allowed)
	}
	return "", 0, lines.Err()
}
