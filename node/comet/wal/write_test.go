package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/types"
)

// Old rotated files are deleted, but only once the chain has advanced since the node started.
func TestTrim(t *testing.T) {
	head, now := filepath.Join(t.TempDir(), "wal"), time.Now()
	for name, age := range map[string]time.Duration{"": time.Hour, ".000": time.Hour, ".001": time.Minute, ".bak": time.Hour} {
		if err := errors.Join(os.WriteFile(head+name, nil, 0o600), os.Chtimes(head+name, now, now.Add(-age))); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		advanced bool
		want     []string
	}{
		{false, []string{head, head + ".000", head + ".001", head + ".bak"}},
		{true, []string{head, head + ".001", head + ".bak"}},
	} {
		if err := Trim(head, c.advanced, now); err != nil {
			t.Fatal(err)
		}
		if left, err := filepath.Glob(head + "*"); err != nil || !slices.Equal(left, c.want) {
			t.Errorf("advanced=%t: %v remain (%v), want %v", c.advanced, left, err, c.want)
		}
	}
}

// A torn record must not hide later ones from CometBFT, which replays them from the end-of-height marker.
func TestRecordsAfterATornOneAreReplayed(t *testing.T) {
	whole := encode(t, 19, 20)
	part := make([]byte, 30_000) // the flushed start of a block part
	binary.BigEndian.PutUint32(part[4:], 65_600)
	flipped := bytes.Clone(whole)
	flipped[headerBytes] ^= 1 // the next record is intact
	for name, c := range map[string]struct{ file, kept []byte }{
		"intact": {whole, whole}, "torn": {slices.Concat(whole, part), whole}, "flipped bit": {flipped, flipped},
	} {
		t.Run(name, func(t *testing.T) {
			head := filepath.Join(t.TempDir(), "wal")
			must(t, os.WriteFile(head, c.file, 0o600))
			must(t, AppendEndHeight(head, 25))
			if !bytes.HasPrefix(read(t, head), c.kept) {
				t.Error("readable records were truncated")
			}
			must(t, update(head, func(w *consensus.BaseWAL) error {
				must(t, w.WriteSync(types.EventDataRoundState{Height: 26}))
				after, found, err := w.SearchForEndHeight(25, &consensus.WALSearchOptions{IgnoreDataCorruptionErrors: true})
				if err != nil || !found {
					t.Fatalf("the marker is not found: %v", err)
				}
				if m, err := consensus.NewWALDecoder(after).Decode(); err != nil || m.Msg != (types.EventDataRoundState{Height: 26}) {
					t.Errorf("the record after the marker is %v: %v", m, err)
				}
				return after.Close()
			}))
		})
	}
}

func TestOnlyAppendRepeatsAMarker(t *testing.T) {
	head := filepath.Join(t.TempDir(), "wal")
	must(t, errors.Join(EnsureEndHeight(head, 7), EnsureEndHeight(head, 7), AppendEndHeight(head, 8), AppendEndHeight(head, 8)))
	if got, want := intactMarkers(read(t, head)), []int64{0, 7, 8, 8}; !slices.Equal(got, want) { // CometBFT starts a file with 0
		t.Errorf("got the markers %v, want %v", got, want)
	}
}
