//go:build !unix

package homeowner

import "io/fs"

func names(fs.FileInfo) uint64 { return 1 }
