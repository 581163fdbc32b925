package main

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// Each case replaces an already synced file using the given operations, and lists the file's possible
// contents after a power cut.
func TestSimulatedPowerCutLosesOnlyUnsyncedChanges(t *testing.T) {
	for _, c := range []struct {
		steps string
		kind  loss
		want  []string
	}{
		{"write sync rename syncdir", reordered, []string{"ab"}},
		{"write sync rename", discarded, []string{"old"}},
		{"write sync rename", torn, []string{"ab", "old"}},
		{"write rename syncdir", discarded, []string{""}},
		{"write rename syncdir", torn, []string{"", "a", "ab"}},
		{"write rename syncdir", reordered, []string{"\x00\x00", "ab"}},
		{"overwrite syncdir", discarded, []string{"old"}},
		{"overwrite", torn, []string{"abd", "ald", "old"}},
	} {
		seen := map[string]bool{}
		for seed := range uint64(32) {
			seen[replaceAndCut(t, c.steps, c.kind, seed)] = true
		}
		if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, c.want) {
			t.Errorf("%s, %s: got %q, want %q", c.steps, c.kind, got, c.want)
		}
	}
}

func replaceAndCut(t *testing.T, steps string, kind loss, seed uint64) string {
	root := newFile(syscall.S_IFDIR | 0o700)
	old := newFile(syscall.S_IFREG | 0o600)
	next := newFile(syscall.S_IFREG | 0o600)
	root.entries["file"] = old
	old.data = []byte("old")
	old.durable = []byte("old")
	d := disk{pending: []change{{{root, "temporary"}: next}}}
	actions := map[string]func(){
		"write":     func() { next.write(write{0, []byte("ab")}) },
		"overwrite": func() { old.write(write{0, []byte("ab")}) },
		"sync":      func() { d.sync(next) },
		"syncdir":   func() { d.sync(root) },
		"rename":    func() { d.pending = append(d.pending, change{{root, "temporary"}: nil, {root, "file"}: next}) },
	}
	for step := range strings.FieldsSeq(steps) {
		actions[step]()
	}
	dir := filepath.Join(t.TempDir(), "disk")
	if err := d.save(root, dir, kind, rand.New(rand.NewPCG(seed, 0))); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
