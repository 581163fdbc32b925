package index

import (
	"bytes"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	dbm "github.com/cosmos/cosmos-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
)

// written creates an index from a golden file.
func written(t *testing.T, golden string) (dir string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", golden))
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	edit(t, dir, func(db dbm.DB) error {
		batch := db.NewBatch()
		defer batch.Close()
		for line := range strings.Lines(string(text)) {
			k, v, ok := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
			keyBytes, err := hex.DecodeString(k)
			value, bad := hex.DecodeString(v)
			if err := errors.Join(err, bad, batch.Set(keyBytes, value)); err != nil || !ok {
				t.Fatalf("line %q: %v", line, err)
			}
		}
		return batch.WriteSync()
	})
	return dir
}

// An index of an older format is rebuilt from the blocks, with a log message. Another network's index is left
// unchanged.
func TestIndexInAnOlderFormatIsRebuiltFromTheBlocks(t *testing.T) {
	c := newChain(t, 20)
	_, all := closedIndex(t, c, 4)
	dir := written(t, "format1.golden")
	for name, o := range map[string]struct {
		options Options
		want    string
	}{
		"another network": {newChain(t, 21).options(), "another network"},
	} {
		if _, err := Open(dir, o.options); err == nil || !strings.Contains(err.Error(), o.want) || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: %v", name, err)
		}
	}
	o, log := c.options(), new(bytes.Buffer)
	o.Logger = slog.New(slog.NewTextHandler(log, nil))
	x, err := Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "level=INFO") ||
		!strings.Contains(text, "earlier version; rebuilding it from the blocks") {
		t.Errorf("the log does not say what happens: %s", text)
	}
	if err := x.catchUp(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if !sameTable(dump(t, x.db), all) {
		t.Error("the index made anew differs from one of this version")
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
	mustNotWarn(t, dir, c)
}

// An index written by an earlier release is migrated in place, even if the blocks are pruned. The migration survives a
// crash between any two write batches.
func TestInPlaceIndexMigrationSurvivesACrash(t *testing.T) {
	c := newChain(t, 20)
	_, all := closedIndex(t, c, 4)
	o := c.options()
	o.Start = func() (*Start, error) { return nil, errors.New("there is no snapshot") }
	for batches := range 4 { // batches written before the kill
		dir := written(t, "format2.golden")
		db, _, err := openDatabase(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		x := &Index{shared: &shared{db: &mortal{DB: db, writes: batches}, dir: dir, net: o.Network, log: slog.New(slog.DiscardHandler)}}
		raw, err := db.Get(keyMeta)
		m, bad := decodeMeta(raw)
		if err != nil || bad != nil || m.Format != 2 {
			t.Fatal(m, err, bad)
		}
		if x.counts, err = x.count(m.Counts); err != nil {
			t.Fatal(err)
		}
		if err := x.rekey(&m, 1); !errors.Is(err, errKilled) {
			t.Fatalf("after %d batches: %v", batches, err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		if x, err = Open(dir, o); err != nil {
			t.Fatalf("killed after %d batches: %v", batches, err)
		}
		finishBackfill(t, x, c)
		if !sameTable(dump(t, x.db), all) {
			t.Errorf("killed after %d batches: the index differs from one of this version", batches)
		}
		for _, reference := range []string{"Caf\u00e9 7", "Cafe\u0301 7"} {
			if places, err := x.Places(Query{Reference: reference, To: ledger.Place{Height: 4}, Limit: 99}); err != nil || len(places) < 2 {
				t.Errorf("%+q is found at %v, %v", reference, places, err)
			}
		}
		if err := x.Close(); err != nil {
			t.Fatal(err)
		}
		mustNotWarn(t, dir, c)
	}
}

var errKilled = errors.New("killed")

// mortal is a database that fails after a number of batches.
type mortal struct {
	dbm.DB
	writes int
}

func (m *mortal) NewBatch() dbm.Batch { return &mortalBatch{m.DB.NewBatch(), m} }

type mortalBatch struct {
	dbm.Batch
	of *mortal
}

func (b *mortalBatch) Write() error {
	if b.of.writes == 0 {
		return errKilled
	}
	b.of.writes--
	return b.Batch.Write()
}

// The golden index of the current format opens without migration.
func TestIndexInTheCurrentFormatOpensWithoutMigration(t *testing.T) {
	c := newChain(t, 20)
	mustNotWarn(t, written(t, "format.golden"), c)
}

func FuzzDecodeMeta(tf *testing.F) {
	f := fuzztest.New(tf)
	for _, m := range []any{
		metaRecord{Format: formatVersion, Counts: make([]uint64, len(spaces))},
		metaRecord{Format: formatVersion, Counts: []uint64{1}},
		metaRecord{Format: 1}, metaRecord{Format: 9}, metaRecord{},
		struct{ Format uint64 }{formatVersion},
	} {
		raw, err := rlp.EncodeToBytes(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		m, err := decodeMeta(raw)
		if err == nil && (m.Format < formatRekeyed || m.Format > formatVersion || len(m.Counts) != len(spaces)) {
			t.Errorf("%x is taken for %+v", raw, m)
		}
	})
}
