package archive

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"
	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

var update = flag.Bool("update", false, "write testdata anew")

// chain is a test chain whose first blocks may be pruned.
type chain struct {
	*chaintest.Chain
	base int64
}

func (c *chain) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(c.States, height)
}

func (c *chain) Base() int64 { return max(c.base, c.Chain.Base()) }

func (c *chain) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < c.base {
		return nil
	}
	return c.Chain.LoadBlockMeta(height)
}

func newChain(t testing.TB, seed uint64, height int64) *chain {
	return &chain{Chain: chaintest.New(t, rand.New(rand.NewPCG(seed, 0)), height)}
}

func writer(dir string, c *chain) *Writer {
	return &Writer{
		Dir: dir, Chain: c, Network: chaintest.ID, Genesis: []byte("the genesis document\n"), RangeBlocks: 10, MayStart: true,
		Step: func(time.Duration) error { return nil },
	}
}

func extend(t testing.TB, w *Writer, to, want ledger.Height) {
	t.Helper()
	if got, err := w.Extend(to); err != nil || got != want {
		t.Fatalf("up to block %d: %d is sealed, %v; want %d", to, got, err, want)
	}
}

// check verifies the archive in dir. If it starts at block 1, it is checked against the genesis validators of c.
func check(t *testing.T, dir string, c *chain) error {
	t.Helper()
	a, err := Open(dir)
	if err != nil {
		return err
	}
	next := Follower{network: chaintest.ID}
	if a.First() == 1 {
		next.validators, next.last = c.Founders.Hash(), &types.BlockID{}
	}
	return a.verify(next, func(Range) error { return nil })
}

func manifest(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// An archive has the chain's blocks, commits and validators, and is identical however often its writer was killed.
func TestArchiveMatchesTheChainDespiteInterruptions(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := newChain(t, seed, 57)
	whole, killed := writer(t.TempDir(), c), writer(t.TempDir(), c)
	extend(t, whole, 9, 0)
	extend(t, whole, 35, 30)
	extend(t, whole, 39, 30)
	extend(t, whole, 56, 50)
	r, dies := rand.New(rand.NewPCG(seed, 1)), errors.New("killed")
	killed.Step = func(time.Duration) error {
		if r.IntN(12) == 0 {
			return dies
		}
		return nil
	}
	for {
		sealed, err := killed.Extend(56)
		if err == nil && sealed == 50 {
			break
		}
		if !errors.Is(err, dies) || sealed%10 != 0 {
			t.Fatalf("%d is sealed, %v", sealed, err)
		}
	}
	if a, b := manifest(t, whole.Dir), manifest(t, killed.Dir); a != b {
		t.Errorf("two archives differ:\n%s\n%s", a, b)
	}
	if sealed, err := whole.ExtendAll(56); err != nil || sealed != 56 {
		t.Errorf("all: %d is sealed, %v", sealed, err)
	}
	if err := check(t, whole.Dir, c); err != nil {
		t.Error(err)
	}
	a, err := Open(whole.Dir)
	if err != nil {
		t.Fatal(err)
	}
	height := int64(0)
	for _, r := range a.Ranges {
		if err := a.Blocks(r, func(b *Block) error {
			height++
			set, err := c.LoadValidators(height)
			if err != nil {
				return err
			}
			if !bytes.Equal(b.Hash(), c.LoadBlock(height).Hash()) || !reflect.DeepEqual(b.Commit.Signatures, c.LoadBlockCommit(height).Signatures) ||
				!bytes.Equal(b.Validators.Hash(), set.Hash()) {
				t.Errorf("block %d is not the chain's", height)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	if height != 56 {
		t.Errorf("the archive has %d blocks", height)
	}
}

// A node that lacks early blocks starts a new archive at the first block it has. It can also extend an existing archive,
// unless that would leave a gap.
func TestPrunedNodeCanStartOrExtendAnArchive(t *testing.T) {
	c := newChain(t, 1, 40)
	old := writer(t.TempDir(), c)
	extend(t, old, 20, 20)
	c.base = 14
	late := writer(t.TempDir(), c)
	extend(t, late, 39, 30)
	extend(t, writer(old.Dir, c), 39, 30)
	for _, dir := range []string{late.Dir, old.Dir} {
		if err := check(t, dir, c); err != nil {
			t.Error(err)
		}
	}
	if a, err := Open(late.Dir); err != nil || a.First() != 14 || a.Ranges[0].Last != 20 {
		t.Errorf("it begins with %+v, %v", a, err)
	}
	c.base = 33
	if sealed, err := writer(old.Dir, c).Extend(39); err == nil || !strings.Contains(err.Error(), "ends with block 30, but the node's first block is 33") {
		t.Errorf("a gap: %d, %v", sealed, err)
	}
	c.base = 0
	if sealed, err := writer(late.Dir, c).Extend(39); err == nil || !strings.Contains(err.Error(), "begins with block 14") {
		t.Errorf("older blocks that are not archived: %d, %v", sealed, err)
	}
}

// The manifest, which includes each file's checksum, must match the golden file. docs/reference/formats.md describes the format.
func TestGoldenArchiveManifestIsUnchanged(t *testing.T) {
	w := writer(t.TempDir(), newChain(t, 7, 31))
	extend(t, w, 30, 30)
	got, path := manifest(t, w.Dir), "testdata/manifest.json"
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || string(want) != got {
		t.Errorf("got\n%s\nwant\n%s%v", got, want, err)
	}
}

// A writer does not modify a directory that holds anything other than its own chain's archive.
func TestWriterRejectsAForeignDamagedOrLockedArchive(t *testing.T) {
	c := newChain(t, 2, 30)
	for name, test := range map[string]struct {
		change func(w *Writer)
		want   string
	}{
		"another network":          {func(w *Writer) { w.Network = "other" }, `network "proof-test", but the node belongs to "other"`},
		"another history":          {func(w *Writer) { w.Chain = newChain(t, 3, 30) }, "has a different block 10 than the node"},
		"a manifest cut short":     {func(w *Writer) { damage(t, w.Dir, manifestName, half) }, "copy it again"},
		"a snapshot's manifest":    {func(w *Writer) { put(t, w.Dir, manifestName, `{"format":1,"network":"x","height":7}`) }, "not an archive manifest"},
		"a later format":           {func(w *Writer) { put(t, w.Dir, manifestName, `{"format":2}`) }, "use a newer tally"},
		"another genesis document": {func(w *Writer) { w.Dir = t.TempDir(); put(t, w.Dir, genesisName, "{}") }, "use another directory"},
		"another writer": {func(w *Writer) {
			lock := flock.New(filepath.Join(w.Dir, "lock"))
			if ok, err := lock.TryLock(); !ok || err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = lock.Close() })
		}, "another process is writing"},
		"a file in its place": {func(w *Writer) { put(t, w.Dir, "file", ""); w.Dir = filepath.Join(w.Dir, "file") }, "not a directory"},
	} {
		w := writer(t.TempDir(), c)
		extend(t, w, 10, 10)
		test.change(w)
		before, _ := os.ReadFile(filepath.Join(w.Dir, manifestName))
		if sealed, err := w.Extend(29); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %d is sealed, %v", name, sealed, err)
		}
		if after, _ := os.ReadFile(filepath.Join(w.Dir, manifestName)); !bytes.Equal(before, after) {
			t.Errorf("%s: the manifest is now %s", name, after)
		}
	}
}

// half truncates a file's content, and more appends garbage to it.
func half(text []byte) []byte { return text[:len(text)/2] }
func more(text []byte) []byte { return append(text, "more"...) }

func put(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func damage(t *testing.T, dir, name string, change func([]byte) []byte) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	put(t, dir, name, string(change(text)))
}

// repack decompresses a file, changes its content and compresses it again.
func repack(t *testing.T, change func([]byte) []byte) func([]byte) []byte {
	return func(packed []byte) []byte {
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		if _, err := w.Write(change(text)); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
}

func TestVerificationDetectsAndDescribesDamageToAnArchive(t *testing.T) {
	c := newChain(t, 4, 31)
	const second = "blocks-000000000011-000000000020.gz"
	replace := func(old, with string) func([]byte) []byte {
		return func(text []byte) []byte {
			if !bytes.Contains(text, []byte(old)) {
				t.Errorf("there is no %s", old)
			}
			return bytes.Replace(text, []byte(old), []byte(with), 1)
		}
	}
	foreign := writer(t.TempDir(), newChain(t, 5, 31))
	extend(t, foreign, 30, 30)
	in := func(file string, change func([]byte) []byte) func(dir string) {
		return func(dir string) { damage(t, dir, file, change) }
	}
	for name, test := range map[string]struct {
		change func(dir string)
		want   string
	}{
		"cut short":       {in(second, half), second + " is truncated or corrupt"},
		"empty":           {in(second, func([]byte) []byte { return nil }), second + " is truncated or corrupt"},
		"longer":          {in(second, more), second + " is truncated or corrupt"},
		"a bit":           {in(second, func(b []byte) []byte { b[len(b)/2] ^= 4; return b }), second + " is truncated or corrupt"},
		"missing":         {func(dir string) { _ = os.Remove(filepath.Join(dir, second)) }, second + " is missing"},
		"other content":   {in(second, repack(t, replace("tx 12", "tx 21"))), "checksum does not match the manifest"},
		"much content":    {in(second, repack(t, func(b []byte) []byte { return append(b, make([]byte, 5<<20)...) })), "checksum does not match the manifest"},
		"half a manifest": {in(manifestName, half), "manifest.json: it is truncated"},
		"a range left out": {in(manifestName, func(b []byte) []byte {
			lines := bytes.Split(b, []byte("\n"))
			return bytes.Join(slices.Delete(lines, 2, 3), nil)
		}), "block 10 is followed by block 21"},
		"other bytes":      {in(manifestName, replace(`"bytes":`, `"bytes":1`)), "checksum does not match the manifest"},
		"a range too long": {in(manifestName, replace(`"last":10,`, `"last":10000,`)), "invalid range"},
		"another time":     {in(manifestName, replace(`"time":`, `"time":1`)), "hash or time of block 10 differs"},
		"another chain's": {func(dir string) {
			if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(foreign.Dir))); err != nil {
				t.Fatal(err)
			}
		}, "block 1 is not part of the network's chain"},
	} {
		w := writer(t.TempDir(), c)
		extend(t, w, 30, 30)
		test.change(w.Dir)
		if err := check(t, w.Dir, c); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
