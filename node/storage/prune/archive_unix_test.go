//go:build unix

package prune

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

type archivable struct{ *chaintest.Chain }

func (c archivable) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(c.States, height)
}

// agedHeight is the number of blocks that a new agedNode pretends to have pruned.
const agedHeight = 1_000_000_000

// agedNode is a node with a long archive. It implements Archive.
type agedNode struct {
	*archive.Writer
	t      testing.TB
	chain  *chaintest.Chain
	sealed ledger.Height
}

// newAgedNode returns a node with `blocks` blocks, of which the first `archived` are archived. The archive also has
// `files` empty placeholder files, which represent older, pruned blocks.
func newAgedNode(t testing.TB, files int, rangeBlocks, archived, blocks ledger.Height) *agedNode {
	n := &agedNode{t: t, chain: chaintest.NewFrom(t, rand.New(rand.NewPCG(1, 1)), agedHeight+1, agedHeight+int64(blocks)+1)}
	n.Writer = &archive.Writer{
		Dir: t.TempDir(), Chain: archivable{n.chain}, Network: chaintest.ID, Genesis: []byte("{}"), MayStart: true,
		RangeBlocks: rangeBlocks, Step: func(time.Duration) error { return nil },
	}
	n.extend(agedHeight + archived)
	a, err := archive.Open(n.Dir)
	must(t, err)
	old := make([]archive.Range, files)
	for i := range old {
		old[i] = a.Ranges[0]
		old[i].First = ledger.Height(agedHeight - (files-i)*archive.RangeBlocks + 1)
		old[i].Last = old[i].First + archive.RangeBlocks - 1
		if os.Link(a.File(old[i-i%10_000]), a.File(old[i])) != nil { // hard links are faster, but limited per file
			must(t, os.WriteFile(a.File(old[i]), nil, 0o600))
		}
	}
	a.Ranges = append(old, a.Ranges...)
	text, err := json.Marshal(a.Manifest)
	must(t, err, os.WriteFile(filepath.Join(n.Dir, "manifest.json"), text, 0o600))
	return n
}

func (n *agedNode) Sealed() ledger.Height { return n.sealed }

func (n *agedNode) extend(to ledger.Height) {
	var err error
	n.sealed, err = n.Extend(to)
	must(n.t, err)
}

// prune runs the pruner as if a snapshot existed at height, and reports whether all earlier blocks were removed.
func (n *agedNode) prune(height ledger.Height) bool {
	p := New(Options{
		Keep: config.Keep{Blocks: 1}, Blocks: n.chain.BlockStore, States: n.chain.Store, Index: indexAt(height), Archive: n,
		Readers:   func() map[string]Reader { return nil },
		Snapshots: func() []ledger.Height { return []ledger.Height{height, height + 1} },
	})
	for more := true; more; {
		var err error
		more, err = p.Step(n.t.Context())
		must(n.t, err)
	}
	return n.chain.Base() == int64(height)
}

func TestBlocksAreKeptUntilTheArchiveManifestListsThem(t *testing.T) {
	n := newAgedNode(t, 10_000, 10, 10, 50)
	wantUnlisted := func(want int) {
		t.Helper()
		a, err := archive.Open(n.Dir)
		must(t, err)
		if a.Unlisted != want || a.Last() != n.Last() || a.Outdated() {
			t.Fatalf("%d files are unlisted up to block %d; want %d up to %d", a.Unlisted, a.Last(), want, n.Last())
		}
	}
	n.extend(agedHeight + 20)
	wantUnlisted(1)
	if n.prune(agedHeight + 15) {
		t.Error("the blocks of an unlisted file were pruned")
	}
	n.extend(agedHeight + 30)
	if !n.prune(agedHeight + 15) {
		t.Error("the blocks of a listed file were kept")
	}
	n.extend(agedHeight + 40)
	_, err := n.ExtendAll(agedHeight + 45)
	if err == nil {
		t.Error("the stand-ins passed their check")
	}
	wantUnlisted(0)
}

// cpuMs returns the CPU time of work, including the kernel's.
func cpuMs(t testing.TB, work func()) float64 {
	var before, after syscall.Rusage
	runtime.GC()
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	work()
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1e6
}

// BenchmarkLongArchive measures the CPU time to archive and prune 1,000 blocks. It compares an archive of 100 files with
// one of a million files. The blocks are tiny and in memory, so the relative difference is larger than on a real node.
func BenchmarkLongArchive(b *testing.B) {
	const rounds = 3
	files, blocks := 1_000_000, ledger.Height(archive.RangeBlocks)
	if testing.Short() {
		files, blocks = 200, 10
	}
	batch := ledger.Height(files/10_000 + 1) // number of new files after which the large manifest is rewritten
	for b.Loop() {
		var nodes [2]*agedNode
		var startMs, ms [2]float64
		for i, files := range []int{100, files} {
			nodes[i] = newAgedNode(b, files, blocks, rounds*blocks, 2*rounds*blocks+batch)
			startMs[i] = cpuMs(b, func() { nodes[i].extend(agedHeight + rounds*blocks) })
		}
		for round := ledger.Height(1); round <= rounds; round++ {
			for i, n := range nodes {
				ms[i] += cpuMs(b, func() {
					for range 4 { // a node also checks its archive every minute
						n.extend(agedHeight + (rounds+round)*blocks)
					}
					if !n.prune(agedHeight + round*blocks) {
						b.Fatal("the blocks were not pruned")
					}
				}) / rounds
			}
		}
		// The loop above adds too few files to trigger a rewrite of the large manifest. Trigger it with a batch of
		// one-block files, and add the amortised cost per file.
		long := nodes[1]
		long.RangeBlocks = 1
		ms[1] += cpuMs(b, func() { long.extend(long.Last() + batch) }) / float64(batch)
		if long.sealed <= agedHeight+2*rounds*blocks {
			b.Fatal("the manifest was not rewritten")
		}
		b.ReportMetric(ms[0], "short-cpu-ms")
		b.ReportMetric(ms[1], "long-cpu-ms")
		b.ReportMetric(ms[1]/ms[0], "ratio")
		b.ReportMetric(startMs[1], "long-start-cpu-ms")
	}
}
