//go:build long

package snapshot

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// rows yields the keys and values of a state with n entries.
func rows(n int) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for i := range n {
			value := sha256.Sum256(fmt.Appendf(nil, "value %d", i))
			if !yield(fmt.Appendf(nil, "key/%07d", i), bytes.Repeat(value[:], 1+i%32)) {
				return
			}
		}
	}
}

// write creates a snapshot with n keys and the given text as its proof.
func write(t *testing.T, n int, proof string) *Snapshot {
	t.Helper()
	tree, err := smt.Build(7, rows(n))
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "snapshot")
	w, err := NewWriter(dir, Manifest{
		Network:     "test",
		NetworkHash: crypto.Hash{1},
		Height:      7,
		Time:        1_700_000_000,
		Root:        tree.Root(),
	}, func(time.Duration) error { return nil })
	if err == nil {
		err = w.State(rows(n))
	}
	if err == nil {
		err = w.Proof(func(to io.Writer) error { _, err := io.WriteString(to, proof); return err })
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A snapshot reads back unchanged across chunk boundaries, also after export and extraction.
func TestSnapshotRoundTripsThroughExportAndExtract(t *testing.T) {
	const n = 20_000 // enough for several chunks
	proof := strings.Repeat("proof", ChunkBytes/4)
	s := write(t, n, proof)
	if len(s.ProofChunks) != 2 || len(s.StateChunks) < 2 {
		t.Fatalf("%d and %d chunks", len(s.ProofChunks), len(s.StateChunks))
	}
	var file bytes.Buffer
	if err := s.Export(&file); err != nil {
		t.Fatal(err)
	}
	again, err := Extract(&file, filepath.Join(t.TempDir(), "extracted"))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Snapshot{s, again} {
		if err := s.Verify(t.TempDir()); err != nil {
			t.Error(err)
		}
		if got, err := io.ReadAll(s.Proof()); err != nil || string(got) != proof {
			t.Errorf("the proof has %d bytes, %v", len(got), err)
		}
		if s.Keys != n {
			t.Errorf("%d keys", s.Keys)
		}
	}
}

// The bytes of a snapshot are the same on every machine and in every release.
func TestSnapshotFormatMatchesTheGoldenFile(t *testing.T) {
	s := write(t, 3, "proof")
	var b bytes.Buffer
	b.Write(s.Text)
	for i := range s.Chunks() {
		packed, err := s.Chunk(i)
		if err != nil {
			t.Fatal(err)
		}
		chunk, err := s.Unpack(i, packed)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&b, "%s: %x\n", s.chunkName(i), chunk)
	}
	const golden = "testdata/format1.golden"
	if *update {
		if err := errors.Join(os.MkdirAll("testdata", 0o755), os.WriteFile(golden, b.Bytes(), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil || !bytes.Equal(b.Bytes(), want) {
		t.Errorf("got %s\nwant %s, %v", b.Bytes(), want, err)
	}
}

// Any changed or missing byte of a snapshot is detected.
func TestChangedOrTruncatedSnapshotFileIsDetected(t *testing.T) {
	s := write(t, 50, "proof")
	taken := func() bool {
		again, err := Open(s.Dir)
		return err == nil && again.Hash == s.Hash && again.Has(0) && again.Has(1)
	}
	for _, name := range []string{manifestName, s.chunkName(0), s.chunkName(1)} {
		path := filepath.Join(s.Dir, name)
		whole, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		put := func(data []byte) {
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for at := range whole {
			if name != manifestName && at >= 4 && at < 10 {
				continue // gzip's timestamp and OS fields do not affect the content
			}
			damaged := bytes.Clone(whole)
			damaged[at] ^= 0x11
			if put(damaged); taken() {
				t.Errorf("byte %d of %s was changed", at, name)
			}
		}
		if put(whole[:len(whole)/2]); taken() {
			t.Errorf("%s was cut off", name)
		}
		if put(whole); !taken() {
			t.Errorf("%s is as it was, and not taken", name)
		}
	}
}

// A file that is not a snapshot, or claims a huge size, is rejected early.
func TestExtractRejectsInvalidFiles(t *testing.T) {
	s := write(t, 50, "proof")
	var whole bytes.Buffer
	if err := s.Export(&whole); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string][]byte{
		"nothing": nil, "text": []byte("hello"), "cut off": whole.Bytes()[:whole.Len()/2], "no chunks": whole.Bytes()[:1536],
		"another format": bytes.Replace(whole.Bytes(), []byte(`"format": 1`), []byte(`"format": 2`), 1),
		"another height": bytes.Replace(whole.Bytes(), []byte(`"height": 7`), []byte(`"height":  `), 1),
		"another chunk":  bytes.Replace(whole.Bytes(), []byte("state-000000"), []byte("state-000001"), 1),
	} {
		if _, err := Extract(bytes.NewReader(file), filepath.Join(t.TempDir(), "x")); err == nil {
			t.Errorf("%s is taken", name)
		} else {
			t.Logf("%s: %v", name, err)
		}
	}
}

// An invalid snapshot is rejected with bounded memory, even if it has very many keys, a false key count or a gzip bomb.
func TestSnapshotWithFalseSizeIsRejected(t *testing.T) {
	endless := func(yield func(key, value []byte) bool) { // these keys compress to almost nothing
		var key [5]byte
		for i := range uint32(1 << 19) { // twice the number that store.StreamRoot hashes in memory
			if binary.BigEndian.PutUint32(key[1:], i); !yield(key[:], []byte{1}) {
				return
			}
		}
	}
	one := []byte("key")
	for name, state := range map[string]iter.Seq2[[]byte, []byte]{
		"more keys than memory": endless,
		"one key twice": func(yield func(key, value []byte) bool) {
			for range 2 {
				if !yield(one, one) {
					return
				}
			}
		},
		"another state": rows(7),
	} {
		dir := filepath.Join(t.TempDir(), "snapshot")
		w, err := NewWriter(dir, Manifest{Network: "test", Height: 7}, func(time.Duration) error { return nil })
		if err := errors.Join(err, w.State(state), w.Proof(func(io.Writer) error { return nil }), w.Close()); err != nil {
			t.Fatal(err)
		}
		s, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		used, err := peak(func() error { return s.Verify(t.TempDir()) })
		if t.Logf("%s: %d MiB, %v", name, used>>20, err); err == nil || used > 140<<20 {
			t.Errorf("%s: %d MiB were taken: %v", name, used>>20, err)
		}
	}
	s := write(t, 50, "proof")
	for name, change := range map[string]func(*Manifest){
		"fewer keys": func(m *Manifest) { m.Keys-- }, "more keys": func(m *Manifest) { m.Keys = 1 << 62 },
	} {
		m := *s.Manifest
		change(&m)
		if err := (&Snapshot{Manifest: &m, Dir: s.Dir}).Verify(t.TempDir()); err == nil {
			t.Errorf("%s: it is taken", name)
		}
	}
	var bomb bytes.Buffer
	z := gzip.NewWriter(&bomb)
	if _, err := z.Write(make([]byte, 64<<20)); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if used, err := peak(func() error { return s.Add(0, bomb.Bytes()) }); err == nil || used > 32<<20 {
		t.Errorf("a chunk of 64 MiB: %d MiB were taken: %v", used>>20, err)
	}
}

// peak runs do, and returns the peak growth of the heap.
func peak(do func() error) (bytes uint64, err error) {
	runtime.GC()
	live := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(live)
	before, most := live[0].Value.Uint64(), uint64(0)
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = do()
	}()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return max(most, before) - before, err
		case <-ticker.C:
			metrics.Read(live)
			most = max(most, live[0].Value.Uint64())
		}
	}
}
