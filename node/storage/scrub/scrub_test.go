//go:build long

package scrub

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/index"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// withDamaged returns a data directory that has only damaged snapshots with the given names.
func withDamaged(t *testing.T, names ...string) *datadir.Dir {
	home := nodehome.Dir(t.TempDir())
	for _, name := range names {
		dir := filepath.Join(home.DataDir(), name)
		must(t, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "manifest.json"), nil, 0o600))
	}
	return &datadir.Dir{
		Options:   datadir.Options{Home: home, Log: slog.New(slog.DiscardHandler)},
		Ledger:    new(store.Store),
		Databases: new(chaindb.Databases),
		Index:     emptyIndex(t),
	}
}

// runFor runs a new scrubber for d, and checks its saved position and its list of damaged files.
func runFor(t *testing.T, data *datadir.Dir, d time.Duration, after string, damaged ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	New(data, cometstore.NewBlockStore(cometdb.NewMemDB()), nil, prometheus.NewRegistry()).Run(ctx)
	if got := Load(data.Home); got.After != after || !slices.Equal(slices.Sorted(maps.Keys(got.Damaged)), damaged) {
		t.Fatalf("got %+v, want the position %q and the damaged files %q", got, after, damaged)
	}
}

func TestScrubResumesAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := withDamaged(t, "snapshots/2", "snapshots/3", "snapshots/partial")
		runFor(t, data, confirmAfter*3/2, "snapshots/2", "snapshots/2")
		must(t, os.Rename(filepath.Join(data.Home.SnapshotsDir(), "2"), filepath.Join(data.Home.SnapshotsDir(), "1")))
		runFor(t, data, time.Minute, "", "snapshots/3")
		runFor(t, data, time.Minute, "", "snapshots/1", "snapshots/3")
	})
}

func TestFileThatIsBeingDeletedIsNotReportedAsDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := withDamaged(t, "snapshots/1")
		time.AfterFunc(confirmAfter/2, func() { _ = os.RemoveAll(data.Home.SnapshotsDir()) })
		runFor(t, data, time.Minute, "")
	})
}

func TestScrubRecoversFromAnInvalidProgressFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, text := range []string{"", "null", `{"after": 1`, `{"after": "z", "damaged": {"unknown": "x"}}`} {
			data := withDamaged(t, "snapshots/1")
			must(t, os.WriteFile(data.Home.ScrubFile(), []byte(text), 0o600))
			runFor(t, data, passInterval+time.Minute, "", "snapshots/1")
		}
	})
}

func TestScrubReadsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := new(Scrubber), time.Now()
		for range 1024 {
			must(t, s.pace(t.Context(), bytesPerSecond/1024))
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("a second's worth of reading took %s", took)
		}
	})
}

// emptyIndex returns an index without blocks.
func emptyIndex(t *testing.T) *index.Index {
	x, err := index.Open(t.TempDir(), index.Options{Network: new(ledger.Network)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	return x
}
