package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// Compare reports each kind of difference between a store and a copy, and nothing for an identical copy. It does not
// modify the copy.
func TestComparingStoresDetectsDifferencesWithoutModifyingTheCopy(t *testing.T) {
	common := []ledger.Change{set("a", "1"), set("b", "2"), set("c", "3")}
	s := openTemp(t, Options{})
	commitNext(t, s, common)
	commitNext(t, s, []ledger.Change{set("b", "20")})
	for _, c := range []struct {
		first, second []ledger.Change
		want          string
	}{
		{common, []ledger.Change{set("b", "20")}, ""},
		{common[:2], []ledger.Change{set("b", "20")}, "record"}, // key "c" is missing, so the recorded state roots differ
		{common, []ledger.Change{set("b", "21")}, "record"},
	} {
		dir := t.TempDir()
		made := mustOpen(t, dir, Options{})
		commitNext(t, made, c.first)
		commitNext(t, made, c.second)
		mustClose(t, made)
		before := filesIn(t, dir)
		other, err := OpenCopy(dir)
		if err != nil {
			t.Fatal(err)
		}
		difference, err := s.Compare(other)
		if err != nil || (difference == "") != (c.want == "") || !strings.Contains(difference, c.want) || other.Height() != 2 {
			t.Errorf("%v: %q, %v", c, difference, err)
		}
		if err := other.Close(); err != nil {
			t.Error(err)
		}
		if after := filesIn(t, dir); after != before {
			t.Errorf("there is %s, and was %s", after, before)
		}
	}
	if _, err := OpenCopy(t.TempDir()); err == nil {
		t.Error("a store was opened where there is none")
	}
}

// filesIn describes the files under dir, so that a test can detect changes.
func filesIn(t *testing.T, dir string) (text string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text += path + "\n" + string(data)
	}
	return text
}

// Compare detects missing, extra and changed keys even if both stores record the same height and state root.
func TestCompareDetectsMissingExtraAndChangedKeys(t *testing.T) {
	s := openTemp(t, Options{})
	commitNext(t, s, []ledger.Change{set("a", "1"), set("b", "2"), set("c", "3")})
	for want, change := range map[string]ledger.Change{
		`lacks the key "b"`:                  del("b"),
		`has the unexpected key "bb" with`:   set("bb", "1"),
		`key "c" has 34, and should have 33`: set("c", "4"),
	} {
		dir := t.TempDir()
		if err := s.Checkpoint(dir); err != nil {
			t.Fatal(err)
		}
		db, err := openPebble(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		batch := db.NewBatch()
		if err := errors.Join(setOrDelete(batch, tableKey(change.Key), change.Value), batch.WriteSync(), db.Close()); err != nil {
			t.Fatal(err)
		}
		other, err := OpenCopy(dir)
		if err != nil {
			t.Fatal(err)
		}
		if difference, err := s.Compare(other); err != nil || !strings.Contains(difference, want) {
			t.Errorf("%q, %v; want %q", difference, err, want)
		}
		if err := other.Close(); err != nil {
			t.Error(err)
		}
	}
}
