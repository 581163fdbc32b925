//go:build !unix

package atomicfile

import "io/fs"

// Owner returns -1 for both IDs, because this platform has none.
func Owner(fs.FileInfo) (uid, gid int) { return -1, -1 }
