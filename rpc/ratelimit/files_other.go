//go:build !unix

package ratelimit

// openFiles returns the process's open file limit, or 0 if it is unknown.
func openFiles() int { return 0 }
