package archive

import (
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestReadingSeveralArchivesSkipsDamagedCopiesAndStopsAtAGap(t *testing.T) {
	c := newChain(t, 1, 52)
	archiveOf := func(first int64, last ledger.Height) *Archive {
		c.base = first
		w := writer(t.TempDir(), c)
		extend(t, w, last, last)
		a, err := Open(w.Dir)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	damaged := archiveOf(1, 20)
	overlapping := archiveOf(11, 30)
	later := archiveOf(41, 50)
	if err := os.Truncate(damaged.File(damaged.Ranges[1]), 100); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		archives   []*Archive
		from, last ledger.Height
		problem    string
	}{
		"another copy is intact": {[]*Archive{damaged, overlapping, later}, 7, 30, ""},
		"no copy is intact":      {[]*Archive{damaged, later}, 7, 10, "truncated or corrupt"},
		"no first block":         {[]*Archive{later}, 31, 30, ""},
	} {
		last, failure := test.from-1, error(nil)
		for b, err := range Walk(test.archives, test.from) {
			if failure = err; err != nil {
				continue
			}
			if last++; ledger.Height(b.Height) != last || last < b.Range.First || last > b.Range.Last || b.Archive.Check(b.Range) != nil {
				t.Fatalf("%s: got block %d from %s, want block %d", name, b.Height, b.Archive.File(b.Range), last)
			}
		}
		if last != test.last || (failure == nil) != (test.problem == "") || failure != nil && !strings.Contains(failure.Error(), test.problem) {
			t.Errorf("%s: the walk ended after block %d with %v, want block %d and %q", name, last, failure, test.last, test.problem)
		}
	}
}
