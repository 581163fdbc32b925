//go:build !linux && !darwin && !freebsd

package disk

import "os"

func statfs(string) (free, total uint64, known bool) { return 0, 0, false }

func Writable(string) error { return nil }

func Owner(string) string { return "another user" }

func ChownLike(string, string) error { return nil }

func fileID(os.FileInfo) (device, inode uint64) { return 0, 0 }
