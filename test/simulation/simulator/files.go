//go:build long

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// The limits of a tiny WAL replace CometBFT's 10 MiB for a file and 1 GiB in total.
const (
	walFileBytes  = 4 << 10
	walTotalBytes = 24 << 10
	// walMinAge protects recent data, because peers cannot write a gibibyte at once.
	walMinAge = 2 * time.Second
)

// limitWAL rotates the WAL and deletes its oldest files, as CometBFT does at its own limits.
func (p *process) limitWAL() {
	group := p.walFiles()
	path := func(index int) string { return fmt.Sprintf("%s.%03d", group.Head.Path, index) }
	if must(group.Head.Size()) >= walFileBytes {
		group.RotateFile()
		check(os.Chtimes(path(group.MaxIndex()-1), time.Now(), time.Now())) // the file system uses real time
	}
	info := group.ReadGroupInfo()
	for i := info.MinIndex; i < info.MaxIndex-1 && info.TotalSize >= walTotalBytes; i++ {
		file := must(os.Stat(path(i)))
		if time.Since(file.ModTime()) < walMinAge {
			return
		}
		check(os.Remove(path(i)))
		info.TotalSize -= file.Size()
		p.log.note(p.name, "loses the WAL that is older than %s", time.Since(file.ModTime()))
		p.log.count("WAL files evicted")
	}
}

// copyHome copies a home directory. Every other goroutine must be blocked.
func (w *world) copyHome(home nodehome.Dir) nodehome.Dir {
	to := must(os.MkdirTemp(w.dir, "home"))
	copyTree(string(home), to)
	return nodehome.Dir(to)
}

func copyTree(from, to string) {
	check(os.MkdirAll(to, 0o700))
	for _, entry := range must(os.ReadDir(from)) {
		source, target := filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())
		switch {
		case entry.IsDir():
			copyTree(source, target)
		case filepath.Ext(source) == ".sst": // Pebble never changes a table
			check(os.Link(source, target))
		case entry.Type().IsRegular():
			check(os.WriteFile(target, must(os.ReadFile(source)), 0o600))
			check(os.Chtimes(target, time.Time{}, must(entry.Info()).ModTime()))
		}
	}
}

// twinHome returns a home directory with a faulty member's keys and an honest member's blocks.
func (w *world) twinHome(faulty, honest *member) nodehome.Dir {
	synctest.Wait()
	home := w.copyHome(faulty.home)
	copyTree(honest.home.DataDir(), home.DataDir())
	for _, path := range append(must(filepath.Glob(filepath.Join(home.DataDir(), "priv_validator_*"))), filepath.Dir(home.ConsensusLogFile())) {
		check(os.RemoveAll(path))
	}
	return home
}
