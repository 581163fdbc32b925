//go:build long

package snapshot

import (
	"log/slog"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/crypto"
)

func TestChunkRequestsCannotFillTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Chunk 0 should exist, so its missing file is logged once. The other indexes are out of range and are not logged.
		for chunk, want := range map[uint32]int{0: 1, 1: 0, math.MaxUint32: 0} {
			var log strings.Builder
			k := &Keeper{Options: Options{Log: slog.New(slog.NewTextHandler(&log, nil))}}
			k.all = []*Snapshot{{Manifest: &Manifest{Height: 5, ProofChunks: make([]crypto.Hash, 1)}, Dir: t.TempDir()}}
			for range 100 {
				if k.Chunk(5, chunk) != nil {
					t.Fatalf("chunk %d was served", chunk)
				}
			}
			if got := strings.Count(log.String(), "\n"); got != want {
				t.Errorf("requests for chunk %d logged %d lines, want %d", chunk, got, want)
			}
		}
	})
}
