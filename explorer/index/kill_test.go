//go:build long

package index

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Parameters of the child process that TestKilledIndexerResumesAndProducesTheSameRows kills.
const (
	victimWhere = "TALLY_TEST_VICTIM"
	victimSeed  = "TALLY_TEST_VICTIM_SEED"
	killBlocks  = 120
)

// kills returns how many times to kill the indexer on each database backend. TALLY_KILLS overrides the default.
func kills(t *testing.T) int {
	text := os.Getenv("TALLY_KILLS")
	switch {
	case text == "" && testing.Short():
		return 3
	case text == "":
		return 10
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("TALLY_KILLS=%q: it is a number above 0", text)
	}
	return n
}

// TestIndexerRunsAsAChildProcessForTheKillTest is the child process of TestKilledIndexerResumesAndProducesTheSameRows.
// It reports that it has started, and indexes a seeded chain slowly enough to be killed at any point.
func TestIndexerRunsAsAChildProcessForTheKillTest(t *testing.T) {
	where := os.Getenv(victimWhere)
	if where == "" {
		t.Skip("only TestKilledIndexerResumesAndProducesTheSameRows runs it")
	}
	seed, err := strconv.ParseUint(os.Getenv(victimSeed), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	chain := explorertest.New(t, seed)
	chain.Grow(killBlocks)
	db, err := store.Open(t.Context(), where)
	if err != nil {
		t.Fatal(err)
	}
	os.Stdout.WriteString("BEGUN\n")
	x := New(db, slow{chain.Source()}, Options{Fatal: true, Reconcile: 5 * time.Millisecond})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		if db.Wait(ctx, chain.Top()) == nil {
			cancel()
		}
	}()
	if err := x.Run(ctx); err != nil {
		t.Fatal(err)
	}
	os.Stdout.WriteString("DONE\n")
}

// slow is a block source with random delays, so that the indexer commits varying numbers of blocks at a time.
type slow struct{ explorer.Source }

func (s slow) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if rand.IntN(4) > 0 { // some blocks arrive without a delay
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(rand.IntN(4000)) * time.Microsecond):
		}
	}
	return s.Source.Block(ctx, h)
}

// After kills at random points, the finished index has the same rows as one built in a single pass.
func TestKilledIndexerResumesAndProducesTheSameRows(t *testing.T) {
	seed := rand.Uint64N(1 << 32)
	chain := explorertest.New(t, seed)
	chain.Grow(killBlocks)
	want := single(t, chain)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		amid, most := 0, 10*kills(t)
		for i := 0; amid < kills(t); i++ {
			if i == most {
				t.Fatalf("of %d kills only %d hit the index at work", most, amid)
			}
			if done := kill(t, d, seed); done {
				// The child finished before the kill, so roll back to a random height.
				from := ledger.Height(rand.IntN(killBlocks))
				briefly(t, d, func(db *store.Store) {
					run(t, db, until{chain.Source(), from}, from, Options{From: &from})
				})
				continue
			}
			amid++
			if amid%5 == 1 {
				briefly(t, d, func(db *store.Store) { checkWhole(t, db) })
			}
		}
		t.Logf("%d kills in %s, chain of seed %d", amid, d.Kind, seed)
		untilNobodyWrites(t, d)
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		same(t, dump(t, db), want)
	})
}

// kill starts an indexer process and kills it after a random delay. It reports whether the process finished
// first.
func kill(t *testing.T, d explorertest.Database, seed uint64) (done bool) {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestIndexerRunsAsAChildProcessForTheKillTest$", "-test.v")
	cmd.Env = append(os.Environ(), victimWhere+"="+d.Where, victimSeed+"="+strconv.FormatUint(seed, 10))
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said := make([]byte, 0, 4096)
	begun := false
	for buffer := make([]byte, 256); ; {
		n, err := out.Read(buffer)
		said = append(said, buffer[:n]...)
		if !begun && strings.Contains(string(said), "BEGUN\n") {
			begun = true
			time.AfterFunc(time.Duration(rand.IntN(200))*time.Millisecond, func() { cmd.Process.Kill() })
		}
		if err != nil {
			break
		}
	}
	cmd.Wait()
	if !begun {
		t.Fatalf("the victim did not begin: %s", said)
	}
	return strings.Contains(string(said), "DONE\n")
}

// briefly opens a database only for the duration of work, to stay within PostgreSQL's connection limit.
func briefly(t *testing.T, d explorertest.Database, work func(*store.Store)) {
	t.Helper()
	untilNobodyWrites(t, d)
	db, err := store.Open(t.Context(), d.Where)
	if err != nil {
		t.Fatal(err)
	}
	work(db)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// untilNobodyWrites waits until PostgreSQL releases the killed indexer's writer lock. Until then, that indexer's last
// commit can still complete.
func untilNobodyWrites(t *testing.T, d explorertest.Database) {
	t.Helper()
	if d.Kind != "postgres" {
		return
	}
	db, err := store.Open(t.Context(), d.Where)
	if err != nil {
		t.Fatal(err)
	}
	w, err := db.Writer(t.Context())
	for end := time.Now().Add(patience); errors.Is(err, store.ErrBusy) && time.Now().Before(end); time.Sleep(time.Millisecond) {
		w, err = db.Writer(t.Context())
	}
	if err == nil {
		err = w.Close()
	}
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// checkWhole checks that the database has no rows for blocks above its recorded height.
func checkWhole(t *testing.T, db *store.Store) {
	t.Helper()
	height, ok := db.Height()
	for _, query := range []string{
		"SELECT coalesce(max(height), -1) FROM blocks", "SELECT coalesce(max(position) >> 20, -1) FROM transactions",
		"SELECT coalesce(max(height), -1) FROM versions",
	} {
		var last int64
		if err := db.QueryRow(t.Context(), query).Scan(&last); err != nil {
			t.Fatal(err)
		}
		if last > int64(height) || !ok && last >= 0 {
			t.Fatalf("the cursor stands at %d (%t), and %s is %d", height, ok, query, last)
		}
	}
}
