//go:build long

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
)

// prunedSource is a block source that reports the blocks below base as pruned.
type prunedSource struct {
	explorer.Source
	base ledger.Height
}

func (s prunedSource) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	if 0 < height && height < s.base {
		return nil, explorer.ErrPruned
	}
	return s.Source.Block(ctx, height)
}

// Archives give an explorer the same blocks as a node with full history. Archives that end too early or belong to
// another network cause a clear error.
func TestExplorerReadsPrunedBlocksFromArchives(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	net.startAll()
	for nonce := range ledger.Nonce(25) {
		net.commit(0, nonce)
	}
	a := net.archived(0, t.TempDir())
	node := net.nodes[0].explorerSource()
	src := explorerhost.WithArchives(prunedSource{node, a.Last()}, a.Dir)
	defer src.Close()
	// Requesting a lower height than before makes the source replay the archive from its start.
	for _, heights := range [][2]ledger.Height{{3, 4}, {1, a.Last() + 1}, {1, 2}} {
		for h := heights[0]; h < heights[1]; h++ {
			want, err := node.Block(t.Context(), h)
			if err != nil {
				t.Fatal(err)
			}
			got, err := src.Block(t.Context(), h)
			if err != nil || got == nil {
				t.Fatalf("block %d: %v", h, err)
			}
			sameContents(t, want, got)
		}
	}
	checkExplorer(t, src, a.Last()+1)

	// The error names a damaged file, and indexing resumes once the file is repaired.
	file := a.File(a.Ranges[0])
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	put(t, a.Dir, filepath.Base(file), good[:len(good)/2], 0o600)
	mended := explorerhost.WithArchives(prunedSource{node, a.Last()}, a.Dir)
	defer mended.Close()
	if _, err := mended.Block(t.Context(), 2); !errors.Is(err, explorer.ErrArchive) || !strings.Contains(err.Error(), file) {
		t.Errorf("of a damaged file: %v", err)
	}
	put(t, a.Dir, filepath.Base(file), good, 0o600)
	if b, err := mended.Block(t.Context(), 2); err != nil || b.Height != 2 {
		t.Errorf("of a file that was mended: %v", err)
	}

	none := filepath.Join(t.TempDir(), "none")
	other := newTestnet(t, 1)
	other.startAll()
	other.commit(0, 0)
	other.commit(0, 1)
	foreign := other.archived(0, t.TempDir())
	for want, src := range map[string]*explorerhost.ArchiveSource{
		"the archive " + none + " has no block 1":                    explorerhost.WithArchives(prunedSource{node, a.Last()}, none),
		fmt.Sprintf("the archives, which end at block %d", a.Last()): explorerhost.WithArchives(prunedSource{node, a.Last() + 2}, a.Dir),
		"belongs to a different network than the node":               explorerhost.WithArchives(prunedSource{node, a.Last()}, foreign.Dir),
	} {
		if _, err := src.Block(t.Context(), 1); !errors.Is(err, explorer.ErrPruned) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, and not %q", err, want)
		}
	}
}

// The explorer of a node that joined from a snapshot reports its missing blocks once. With an archive, it indexes every
// block.
func TestExplorerNeedsAnArchiveIfItsNodeJoinedFromASnapshot(t *testing.T) {
	t.Parallel()
	f := &faultnet{testnet: newTestnet(t, 4), log: &notebook{}}
	f.testnet.log = slog.New(slog.NewTextHandler(f.log, nil))
	f.lively()
	f.startAll()
	f.pays(3)
	f.snapshot(1, f.nodes[1].Height())
	f.stop(0)
	if err := os.RemoveAll(f.files.Home(0).DataDir()); err != nil {
		t.Fatal(err)
	}
	if _, err := f.join(0); err != nil {
		t.Fatal(err)
	}
	f.start(0)
	f.ready(0)
	f.status("it says what it lacks", func(s query.Status) bool { return strings.Contains(s.Error, "an archive that contains the block") })
	f.pays(1)
	if _, page := f.get("/blocks"); strings.Contains(page, "catching up") || !strings.Contains(page, "an archive that contains the block") {
		t.Errorf("the page says that it goes on, or not what it lacks: %s", page)
	}
	f.log.mu.Lock()
	for line := range strings.Lines(f.log.text.String()) {
		if strings.Contains(line, "level=ERROR") {
			t.Log(line)
		}
	}
	f.log.mu.Unlock()
	if said := f.log.count("module=explorer", "level=ERROR"); said != 1 {
		t.Errorf("the log says it %d times", said)
	}

	f.stop(0)
	f.archived(1, filepath.Join(string(f.files.Home(0)), "archive"))
	lively := f.o.Configure
	f.o.Configure = func(i int, c *config.Config) {
		if lively(i, c); i == 0 {
			c.Storage.Archive = "archive"
		}
	}
	f.start(0)
	f.ready(0)
	f.pays(1)
	f.follows()
	if code, _ := f.get("/api/v1/blocks/1"); code != http.StatusOK {
		t.Errorf("block 1: %d", code)
	}
}

// count returns the number of lines that contain all the texts.
func (b *notebook) count(texts ...string) (lines int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for line := range strings.Lines(b.text.String()) {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) }) {
			lines++
		}
	}
	return lines
}
