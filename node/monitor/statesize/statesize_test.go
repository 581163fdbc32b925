package statesize

import (
	"testing"
	"testing/fstest"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestMemoryLimitIsReadFromCgroups(t *testing.T) {
	type files map[string]string // file contents by path, relative to /sys/fs/cgroup
	const unit = "0::/system.slice/tally.service\n"
	for _, c := range []struct {
		name, groups string
		files        files
		host, want   uint64
	}{
		{"no cgroups", "", nil, 1000, 1000},
		{"unknown host", "", nil, 0, 0},
		{"hidden cgroups", unit, nil, 1000, 0},
		{"container", "0::/\n", files{"cgroup.procs": "", "memory.max": "300\n"}, 1000, 300},
		{"unit", unit, files{"cgroup.procs": "", "system.slice/tally.service/memory.max": "300\n", "system.slice/memory.max": "max\n"}, 1000, 300},
		{"slice", unit, files{"cgroup.procs": "", "system.slice/tally.service/memory.max": "300\n", "system.slice/memory.max": "200\n"}, 1000, 200},
		{"unlimited", unit, files{"cgroup.procs": "", "system.slice/tally.service/memory.max": "max\n"}, 1000, 1000},
		{"hybrid", "4:memory:/a\n1:cpu:/\n0::/\n", files{"memory/cgroup.procs": "", "memory/a/memory.limit_in_bytes": "300\n"}, 1000, 300},
		{"version 1 container", "4:memory:/docker/a\n", files{"memory/cgroup.procs": "", "memory/memory.limit_in_bytes": "300\n"}, 1000, 300},
		{"version 1 unlimited", "4:memory:/\n", files{"memory/cgroup.procs": "", "memory/memory.limit_in_bytes": "9223372036854771712\n"}, 1000, 1000},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}}
		for name, text := range c.files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memoryLimit(root, c.host); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestStateGrowthPerMemberIsSummedOverTheLast24Hours(t *testing.T) {
	var tracker Tracker
	member, other := crypto.Address{1}, crypto.Address{2}
	for _, step := range []struct {
		hour      ledger.UnixTime
		add, want int64
	}{{100, 5, 5}, {100, 5, 10}, {101, -3, 7}, {123, 0, 7}, {124, 1, -2}, {150, 4, 4}} {
		now := step.hour * hourSeconds
		tracker.Add(now, map[crypto.Address]int64{member: step.add, other: 1000})
		if got := tracker.recent(member, now); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
