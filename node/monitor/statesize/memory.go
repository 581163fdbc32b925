package statesize

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// memoryLimit returns the bytes of memory that this process may use, or 0 if that is unknown. The result is the
// lowest of the host's memory (0 if unknown) and the limits of the process's cgroup and its ancestors.
func memoryLimit(root fs.FS, hostBytes uint64) uint64 {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // missing on a system without cgroups
	var mount, group, file string
	for line := range strings.Lines(string(groups)) {
		_, entry, _ := strings.Cut(strings.TrimSpace(line), ":")
		if controllers, dir, _ := strings.Cut(entry, ":"); slices.Contains(strings.Split(controllers, ","), "memory") {
			mount = "sys/fs/cgroup/memory"
			group = dir
			file = "memory.limit_in_bytes"
			break // a controller that is attached to version 1 is unavailable in version 2
		} else if controllers == "" {
			mount = "sys/fs/cgroup"
			group = dir
			file = "memory.max"
		}
	}
	if mount == "" {
		return hostBytes
	}
	if _, err := fs.Stat(root, path.Join(mount, "cgroup.procs")); err != nil {
		return 0 // a limit may apply that the process cannot see
	}
	limit := hostBytes
	for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
		text, _ := fs.ReadFile(root, path.Join(dir, file)) // a container may have only its own cgroup, at the mount point
		if bytes, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
			limit = min(limit, bytes)
		}
	}
	return limit
}
