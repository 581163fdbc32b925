package main

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// loss selects what a power cut does to unsynced data. Syncing a file makes its content durable, but not its name.
// Syncing a directory makes its entries durable. A rename is atomic.
type loss string

const (
	// discarded loses everything that was not synced.
	discarded loss = "discarded"
	// torn keeps a random subset of the directory changes, and each file's writes up to a random byte.
	torn loss = "torn"
	// reordered is like torn, but keeps a random subset of each file's sectors. A lost sector has its synced
	// content, or zeros.
	reordered loss = "reordered"
)

const sectorBytes = 512

// file is a regular file, directory or socket.
type file struct {
	mode     uint32
	links    uint32
	modified time.Time

	data    []byte  // the content that processes see
	durable []byte  // the content at the last sync
	pending []write // the writes since then

	entries map[string]*file // a directory's durable entries
}

func newFile(mode uint32) *file {
	return &file{mode: mode, links: 1, modified: time.Now(), entries: map[string]*file{}}
}

// write replaces the bytes at an offset. If data is nil, it sets the file's size to the offset instead.
type write struct {
	offset int
	data   []byte
}

func (w write) apply(content []byte) []byte {
	content = append(content, make([]byte, max(0, w.offset+len(w.data)-len(content)))...)
	if w.data == nil {
		return content[:w.offset]
	}
	copy(content[w.offset:], w.data)
	return content
}

func (f *file) write(w write) {
	f.data = w.apply(f.data)
	f.pending = append(f.pending, w)
	f.modified = time.Now()
}

// persist makes the given writes durable, and forgets all pending ones.
func (f *file) persist(writes []write) {
	for _, w := range writes {
		f.durable = w.apply(f.durable)
	}
	f.pending = nil
}

// survivors returns the unsynced writes that reach the disk in a power cut.
func (f *file) survivors(kind loss, random *rand.Rand) (writes []write) {
	if len(f.pending) == 0 {
		return nil
	}
	switch kind {
	case torn:
		writes = f.pending[:1+random.IntN(len(f.pending))]
		last := &writes[len(writes)-1]
		last.data = last.data[:random.IntN(len(last.data)+1)]
	case reordered:
		writes = []write{{offset: len(f.data)}}
		for offset := 0; offset < len(f.data); offset += sectorBytes {
			if random.IntN(2) == 0 {
				writes = append(writes, write{offset, f.data[offset:min(offset+sectorBytes, len(f.data))]})
			}
		}
	}
	return writes
}

// entry is a name in a directory.
type entry struct {
	dir  *file
	name string
}

// change sets directory entries atomically. A nil file removes the entry.
type change map[entry]*file

// disk tracks the directory changes that are not durable yet.
type disk struct{ pending []change }

func (d *disk) sync(f *file) {
	f.persist(f.pending)
	d.persist(func(c change) bool {
		return c.affects(func(e entry) bool { return e.dir == f })
	})
}

func (c change) affects(match func(entry) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c)), match)
}

// persist makes the selected changes durable, together with all earlier changes to the same entries.
func (d *disk) persist(selected func(change) bool) {
	written := map[entry]bool{}
	for i, c := range slices.Backward(d.pending) {
		if !selected(c) && !c.affects(func(e entry) bool { return written[e] }) {
			continue
		}
		for e, f := range c {
			if !written[e] {
				written[e], e.dir.entries[e.name] = true, f
			}
		}
		d.pending[i] = nil
	}
	d.pending = slices.DeleteFunc(d.pending, func(c change) bool { return c == nil })
}

// save creates the directory at path with the data that survives a power cut.
func (d *disk) save(root *file, path string, kind loss, random *rand.Rand) error {
	d.persist(func(change) bool { return kind != discarded && random.IntN(2) == 0 })
	return root.save(path, kind, random)
}

// save writes a file or tree. Hard links become copies.
func (f *file) save(path string, kind loss, random *rand.Rand) (err error) {
	switch permissions := os.FileMode(f.mode).Perm(); f.mode & syscall.S_IFMT {
	case syscall.S_IFDIR:
		err = os.Mkdir(path, permissions)
		for _, name := range slices.Sorted(maps.Keys(f.entries)) {
			if child := f.entries[name]; child != nil {
				err = errors.Join(err, child.save(filepath.Join(path, name), kind, random))
			}
		}
	case syscall.S_IFREG:
		f.persist(f.survivors(kind, random))
		err = os.WriteFile(path, f.durable, permissions)
	default:
		err = syscall.Mknod(path, f.mode, 0)
	}
	return errors.Join(err, os.Chtimes(path, f.modified, f.modified))
}

// load reads a file or tree, all of which counts as durable.
func load(path string) (*file, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	f := newFile(info.Sys().(*syscall.Stat_t).Mode)
	f.modified = info.ModTime()
	if info.Mode().IsRegular() {
		f.data, err = os.ReadFile(path)
		f.durable = slices.Clone(f.data)
	}
	if !info.IsDir() {
		return f, err
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if f.entries[e.Name()], err = load(filepath.Join(path, e.Name())); err != nil {
			break
		}
	}
	return f, err
}
