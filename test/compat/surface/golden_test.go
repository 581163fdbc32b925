package surface

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/test/compat/released"
)

// The encodings of addresses, digests, bodies, results, ledger records and member cards must not change. Their
// packages' golden files can be regenerated, so this test compares those files with each release's. Lines may only
// be added.
func TestGoldenFilesStillContainEveryLineFromEarlierReleases(t *testing.T) {
	checkStored(t, Formats, func(r released.Release) []string { return changedGoldenFiles(t, r) })
}

func changedGoldenFiles(t *testing.T, r released.Release) []string {
	names, err := fs.Glob(openSource(t, r), "ledger/testdata/*")
	if err != nil || len(names) < 10 {
		t.Fatal(names, err)
	}
	var changes []string
	card := "node/setup/card/testdata/card.json"
	if _, err := fs.Stat(openSource(t, r), card); err != nil {
		card = "node/card/testdata/card.json" // the file's path in releases up to 0.2.0
	}
	for _, name := range append(names, card) {
		current := strings.Replace(name, "node/card/", "node/setup/card/", 1)
		now, err := os.ReadFile(filepath.Join("../../..", filepath.FromSlash(current)))
		if err != nil {
			changes = append(changes, name+": the file is gone")
			continue
		}
		if lost := lostLines(name, Source(t, r, name), now); len(lost) > 0 {
			changes = append(changes, fmt.Sprintf("%s: %d lines changed or gone, the first: %s", name, len(lost), lost[0]))
		}
	}
	return changes
}

func lostLines(name string, old, now []byte) []string {
	lines := func(text []byte) []string {
		if filepath.Ext(name) == ".json" {
			return []string{string(bytes.TrimSpace(text))}
		}
		all := strings.Split(strings.TrimSpace(string(text)), "\n")
		for i := range all {
			if filepath.Base(name) == "codes.txt" { // a code's description may change
				all[i], _, _ = strings.Cut(all[i], ": ")
			}
		}
		return all
	}
	there := lines(now)
	return slices.DeleteFunc(lines(old), func(line string) bool { return slices.Contains(there, line) })
}

func TestComparisonOfGoldenFilesReportsChangedLinesButAllowsNewOnes(t *testing.T) {
	for _, c := range []struct {
		name, old, now string
		lost           int
	}{
		{"a.txt", "x = 1\ny = 2\n", "w = 0\nx = 1\ny = 2\n", 0},
		{"a.txt", "x = 1\ny = 2\n", "x = 1\ny = 3\n", 1},
		{"codes.txt", "1 = malformed, false: bad\n", "1 = malformed, false: not good\n", 0},
		{"codes.txt", "1 = malformed, false: bad\n", "1 = malformed, true: bad\n", 1},
		{"a.json", `{"a":1}`, `{"a":1,"b":2}`, 1},
	} {
		if lost := lostLines(c.name, []byte(c.old), []byte(c.now)); len(lost) != c.lost {
			t.Errorf("%q, then %q: lost %q", c.old, c.now, lost)
		}
	}
}
