//go:build unix

package ratelimit

import "golang.org/x/sys/unix"

// openFiles returns the process's open file limit, or 0 if it is unknown.
func openFiles() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int(min(limit.Cur, 1<<30))
}
