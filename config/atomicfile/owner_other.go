//go:build !unix

package atomicfile

import "os"

func chownLike(*os.File, os.FileInfo) error { return nil }
