package pebbledb

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// settle flushes the memtable, and waits until Pebble has run every compaction that the new tables cause.
func settle(t *testing.T, db *DB) *pebble.Metrics {
	t.Helper()
	noErrors(t, engine(db).Flush())
	lacksStats := func(table pebble.SSTableInfo) bool { return table.TableStats.NumEntries == 0 }
	for ; ; time.Sleep(time.Millisecond) {
		before := engine(db).Metrics()
		levels, err := engine(db).SSTables()
		noErrors(t, err)
		if slices.ContainsFunc(slices.Concat(levels...), lacksStats) { // Pebble counts a table's deletions in the background
			continue
		}
		if m := engine(db).Metrics(); m.Compact.NumInProgress == 0 && m.Compact.Count == before.Compact.Count {
			return m
		}
	}
}

// Each round is one memtable of a pruning node: it adds records by height and by hash, and deletes the oldest ones.
func TestPruningReturnsDiskSpaceWithoutACompactionAfterEachFlush(t *testing.T) {
	const kept, rounds, perRound = 8, 48, 200
	keys := func(n int) [][]byte {
		height := fmt.Appendf(nil, "%08d", n)
		return [][]byte{height, fmt.Appendf(nil, "h%x", sha256.Sum256(height))}
	}
	for name, open := range map[string]func(string, string, int64) (*DB, error){"Open": Open, "OpenCached": openFiltered, "OpenDense": OpenDense} {
		t.Run(name, func(t *testing.T) {
			db, err := open("test", t.TempDir(), 1<<20)
			noErrors(t, err)
			defer db.Close()
			random, value := rand.NewChaCha8([32]byte{}), make([]byte, 8)
			var m *pebble.Metrics
			var retained, peak int64 // the size of the tables when pruning begins, and their largest size
			for round := range rounds {
				batch := db.NewBatch()
				for n := round * perRound; n < (round+1)*perRound; n++ {
					for _, key := range keys(n) {
						_, _ = random.Read(value)
						noErrors(t, batch.Set(key, value))
					}
					if round >= kept {
						old := keys(n - kept*perRound)
						noErrors(t, batch.Delete(old[0]), batch.Delete(old[1]))
					}
				}
				noErrors(t, batch.Write(), batch.Close())
				if m = settle(t, db); round < kept {
					retained = m.Total().TablesSize
				}
				peak = max(peak, m.Total().TablesSize)
			}
			t.Logf("%d compactions; the tables grew from %d to at most %d bytes", m.Compact.Count, retained, peak)
			if m.Compact.TombstoneDensityCount > 0 {
				t.Errorf("deletions caused %d compactions in %d flushes", m.Compact.TombstoneDensityCount, rounds-kept)
			}
			if peak > 4*retained { // without compactions, it would be over six times as much
				t.Errorf("the tables took %d bytes for %d bytes of retained data", peak, retained)
			}
		})
	}
}
