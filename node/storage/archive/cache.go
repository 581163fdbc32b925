package archive

import (
	"os"
	"path/filepath"
)

// cache is the archive as a Writer last read or wrote it. It is valid until anyone else changes the directory or the
// manifest. It never shows that a block is safe to prune: Confirm reads the block's file.
type cache struct {
	archive             *Archive
	directory, manifest os.FileInfo // nil if unknown
	checked             bool        // the whole archive has been checked since it was read
	sweep               sweep
}

// load returns the archive in dir, and reads it unless the cache is valid.
func (c *cache) load(dir string) (_ *Archive, err error) {
	if !c.valid(dir) {
		// The metadata comes first, so that a change during Open invalidates the result.
		*c = cache{directory: stat(dir), manifest: stat(filepath.Join(dir, manifestName))}
		c.archive, err = Open(dir)
	}
	return c.archive, err
}

func (c *cache) valid(dir string) bool {
	return c.archive != nil && unchanged(c.directory, stat(dir)) && unchanged(c.manifest, stat(filepath.Join(dir, manifestName)))
}

// ownWrite calls `write`, which replaces the file at path, and keeps a valid cache valid. That hides a simultaneous removal
// of a block file, which the sweep finds later.
func (c *cache) ownWrite(path string, write func() error) error {
	dir := filepath.Dir(path)
	valid := c.valid(dir)
	err := write()
	if now := stat(dir); valid && os.SameFile(c.directory, now) {
		c.directory = now // a failed write also changes the directory
	}
	if filepath.Base(path) == manifestName {
		c.manifest = nil // after a failure, the file may differ from c.archive
		if valid && err == nil {
			c.manifest = stat(path)
		}
	}
	return err
}

// stat returns a file's metadata, or nil if it is unavailable.
func stat(path string) os.FileInfo {
	info, _ := os.Stat(path)
	return info
}

// unchanged reports whether two results of os.Stat describe the same, unmodified file.
func unchanged(before, now os.FileInfo) bool {
	return os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime()) &&
		before.Mode() == now.Mode()
}
