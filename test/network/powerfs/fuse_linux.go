package main

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// server is a disk and its power supply.
type server struct {
	mu         sync.Mutex // guards the fields below, and all files
	disk       disk
	operations int // the number of changes and syncs so far
	limit      int // the value of operations at which the power is cut, or -1
	off        bool
	fault      readFault
	trigger    trigger
}

// trigger sets the limit of operations once some files have been written. It places a cut by a program's progress, which
// the number of operations does not measure if the program batches its writes.
type trigger struct {
	files          string
	bytes, allowed int // bytes is what remains to be written
}

func (s *server) await(t trigger) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trigger = t
}

// countWrite advances the trigger. The caller must hold mu.
func (n *node) countWrite(bytes int) {
	t := &n.trigger
	if t.bytes <= 0 {
		return
	}
	if matches, _ := path.Match(t.files, n.Path(nil)); matches {
		if t.bytes -= bytes; t.bytes <= 0 {
			n.limit = n.operations + t.allowed
		}
	}
}

// cutAfter cuts the power after more operations, or immediately if allowed is negative.
func (s *server) cutAfter(allowed int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limit = s.operations + allowed; allowed < 0 {
		s.cut()
	}
}

// cut turns the power off. The caller must hold mu.
func (s *server) cut() {
	if !s.off {
		s.off = true
		fmt.Println(s.operations)
	}
}

// operate runs a change or sync. Without power it never returns, so that the calling process cannot react.
func (s *server) operate(operation func()) {
	s.mu.Lock()
	if s.operations == s.limit {
		s.cut()
	}
	if s.off {
		s.mu.Unlock()
		select {}
	}
	s.operations++
	operation()
	s.mu.Unlock()
}

// node serves a file. The library maintains the tree that processes see, and the kernel implements locks.
type node struct {
	fs.Inode
	*server
	file *file
}

// The library silently ignores a method with the wrong signature.
var _ interface {
	fs.NodeOnAdder
	fs.NodeStatfser
	fs.NodeGetattrer
	fs.NodeSetattrer
	fs.NodeOpener
	fs.NodeReader
	fs.NodeWriter
	fs.NodeFsyncer
	fs.NodeMknoder
	fs.NodeMkdirer
	fs.NodeCreater
	fs.NodeLinker
	fs.NodeUnlinker
	fs.NodeRmdirer
	fs.NodeRenamer
} = (*node)(nil)

func (n *node) newInode(ctx context.Context, f *file) *fs.Inode {
	return n.NewPersistentInode(ctx, &node{server: n.server, file: f}, fs.StableAttr{Mode: f.mode})
}

func (n *node) OnAdd(ctx context.Context) {
	for name, f := range n.file.entries {
		n.AddChild(name, n.newInode(ctx, f), false)
	}
}

func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	const blocks = 1 << 24
	*out = fuse.StatfsOut{Bsize: 4096, Frsize: 4096, Blocks: blocks, Bfree: blocks, Bavail: blocks, Files: blocks, Ffree: blocks, NameLen: 255}
	return 0
}

func (f *file) attributes() fuse.Attr {
	a := fuse.Attr{Mode: f.mode, Nlink: f.links, Size: uint64(len(f.data))}
	a.SetTimes(&f.modified, &f.modified, &f.modified)
	return a
}

func (n *node) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.mu.Lock()
	defer n.mu.Unlock()
	out.Attr = n.file.attributes()
	return 0
}

func (n *node) Setattr(_ context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	n.operate(func() {
		if size, ok := in.GetSize(); ok {
			n.file.write(write{offset: int(size)})
		}
		if permissions, ok := in.GetMode(); ok {
			n.file.mode = n.file.mode&syscall.S_IFMT | permissions
		}
		if modified, ok := in.GetMTime(); ok {
			n.file.modified = modified
		}
		out.Attr = n.file.attributes()
	})
	return 0
}

// openFlags avoid requests that this file system does not need.
const openFlags = fuse.FOPEN_KEEP_CACHE | fuse.FOPEN_NOFLUSH

func (n *node) Open(_ context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	// Readers bypass the page cache. It would hide a readFault by retrying, and during an append it ends before the size
	// that Getattr has reported.
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY {
		return nil, openFlags | fuse.FOPEN_DIRECT_IO, 0
	}
	return nil, openFlags, 0
}

func (n *node) Read(_ context.Context, _ fs.FileHandle, to []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fault.strikes(n.Path(nil), int(offset), len(to)) {
		return nil, syscall.EIO
	}
	count := copy(to, n.file.data[min(int(offset), len(n.file.data)):])
	return fuse.ReadResultData(to[:count]), 0
}

func (n *node) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	n.operate(func() {
		n.file.write(write{int(offset), slices.Clone(data)})
		n.countWrite(len(data))
	})
	return uint32(len(data)), 0
}

func (n *node) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	n.operate(func() { n.disk.sync(n.file) })
	return 0
}

func (n *node) Mknod(ctx context.Context, name string, mode, _ uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	f := newFile(mode)
	out.Attr = f.attributes()
	n.operate(func() { n.disk.pending = append(n.disk.pending, change{{n.file, name}: f}) })
	return n.newInode(ctx, f), 0
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.Mknod(ctx, name, mode|syscall.S_IFDIR, 0, out)
}

func (n *node) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	child, errno := n.Mknod(ctx, name, mode|syscall.S_IFREG, 0, out)
	return child, nil, openFlags, errno
}

func (n *node) Link(_ context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	f := target.(*node).file
	n.operate(func() {
		f.links++
		out.Attr, n.disk.pending = f.attributes(), append(n.disk.pending, change{{n.file, name}: f})
	})
	return target.EmbeddedInode(), 0
}

// replace applies a change that removes or overwrites the entry with the given name, if it exists.
func (n *node) replace(name string, c change) syscall.Errno {
	old := n.GetChild(name)
	if old != nil && len(old.Children()) > 0 {
		return syscall.ENOTEMPTY
	}
	n.operate(func() {
		if old != nil {
			old.Operations().(*node).file.links--
		}
		n.disk.pending = append(n.disk.pending, c)
	})
	return 0
}

func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	return n.replace(name, change{{n.file, name}: nil})
}

func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno { return n.Unlink(ctx, name) }

func (n *node) Rename(_ context.Context, name string, parent fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	if flags != 0 {
		return syscall.EINVAL
	}
	to, moved := parent.(*node), n.GetChild(name).Operations().(*node)
	return to.replace(newName, change{{n.file, name}: nil, {to.file, newName}: moved.file})
}
