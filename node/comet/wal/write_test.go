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
func TestTrimDeletesOldWALFilesOnlyAfterTheChainAdvances(t *testing.T) {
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

// A crash can leave a partially written record in the WAL. CometBFT must still be able to replay records appended later.
func TestRecordsAppendedAfterAPartiallyWrittenRecordAreReplayed(t *testing.T) {
	whole := encode(t, 19, 20)
	part := make([]byte, 30_000) // a partially written record of a block part
	binary.BigEndian.PutUint32(part[4:], 65_600)
	for name, c := range map[string]struct{ file, kept []byte }{
		"intact": {whole, whole}, "torn": {slices.Concat(whole, part), whole},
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

// Repair must keep the records that follow a corrupt record, because they may contain the validator's latest votes.
func TestWALRepairDropsOnlyTheCorruptRecord(t *testing.T) {
	before := encode(t, 18)
	damaged := encode(t, 19)
	after := encode(t, 20, 21)
	for bit := range 8 * len(damaged) {
		flipped := bytes.Clone(damaged)
		flipped[bit/8] ^= 1 << (bit % 8)
		if got := repaired(t, slices.Concat(before, flipped, after)); !bytes.Equal(got, slices.Concat(before, after)) {
			t.Errorf("bit %d: the markers %v remain, want 18, 20 and 21", bit, intactMarkers(t, got))
		}
	}
	head := filepath.Join(t.TempDir(), "wal")
	must(t, os.WriteFile(head, slices.Concat(before, make([]byte, 512), after), 0o600))
	must(t, EnsureEndHeight(head, 20))
	if got, want := intactMarkers(t, read(t, head)), []int64{18, 20, 21}; !slices.Equal(got, want) {
		t.Errorf("after a zeroed sector: got the markers %v, want %v", got, want)
	}
}

// A transaction can contain bytes that look like a WAL record, so repair must not search inside a partially written
// record.
func TestRepairIgnoresRecordsEmbeddedInATruncatedRecord(t *testing.T) {
	whole, part := encode(t, 19), make([]byte, 100)
	binary.BigEndian.PutUint32(part[4:], 65_600)
	if got := repaired(t, slices.Concat(whole, part, encode(t, 20))); !bytes.Equal(got, whole) {
		t.Errorf("the markers %v remain, want only 19", intactMarkers(t, got))
	}
	if got := repaired(t, slices.Concat(whole, part, encode(t, 20), make([]byte, 66_000))); !bytes.Equal(got, whole) {
		t.Errorf("with a zeroed end, the markers %v remain, want only 19", intactMarkers(t, got))
	}
}

func TestEnsureEndHeightIsIdempotentUnlikeAppendEndHeight(t *testing.T) {
	head := filepath.Join(t.TempDir(), "wal")
	must(t, errors.Join(EnsureEndHeight(head, 7), EnsureEndHeight(head, 7), AppendEndHeight(head, 8), AppendEndHeight(head, 8)))
	// A new WAL always starts with the end-of-height marker for height 0.
	if got, want := intactMarkers(t, read(t, head)), []int64{0, 7, 8, 8}; !slices.Equal(got, want) {
		t.Errorf("got the markers %v, want %v", got, want)
	}
}
