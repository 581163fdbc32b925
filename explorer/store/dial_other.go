//go:build !linux

package store

import "time"

// setUserTimeout does nothing, because TCP_USER_TIMEOUT is specific to Linux.
func setUserTimeout(int, time.Duration) error { return nil }
