//go:build !unix

package approvals

import (
	"os"
	"time"
)

// changeTime returns when a file was last modified. A copy can preserve that time, but this system has no inodes.
func changeTime(path string) (time.Time, error) {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
