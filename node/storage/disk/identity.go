package disk

import (
	"os"
	"path/filepath"
)

// Identity identifies a directory on one host. Processes in different containers can see different directories at one path.
type Identity struct {
	Path          string
	Device, Inode uint64
}

// Identify returns the identity of the directory at an absolute path. If that directory is missing or inaccessible, it returns
// the identity of the nearest parent that is not.
func Identify(path string) Identity {
	info, err := os.Stat(path)
	if err == nil {
		device, inode := fileID(info)
		return Identity{path, device, inode}
	}
	if parent := filepath.Dir(path); parent != path {
		return Identify(parent)
	}
	return Identity{Path: path}
}
