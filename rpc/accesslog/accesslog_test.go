package accesslog

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
)

var (
	staff    = Caller{Client: netip.MustParseAddr("2001:db8::7"), Key: &apikey.Key{Name: "staff"}, Authenticated: true}
	customer = Caller{Key: &apikey.Key{Name: "shop", Binding: apikey.Bind(crypto.Address{1})}, Authenticated: true}
)

func callOf(who Caller) *Call {
	return &Call{Began: time.Now(), Server: "rpc", Caller: who, Method: "ledger_status", Result: OK}
}

func record(l *Log, c *Call, times int) {
	for range times {
		l.Record(c)
	}
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tally counts a log's calls by key, and the lines that its gaps report by "reason key".
func tally(t *testing.T, text []byte) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for raw := range bytes.Lines(text) {
		var line struct {
			Msg, Key, Reason string
			Lines            int
		}
		check(t, json.Unmarshal(raw, &line))
		switch line.Msg {
		case "call":
			counts[line.Key]++
		case "gap":
			counts[strings.TrimSpace(line.Reason+" "+line.Key)] += line.Lines
		}
	}
	return counts
}

func expectCounts(t *testing.T, text []byte, want map[string]int) {
	t.Helper()
	got, _ := json.Marshal(tally(t, text))
	if expected, _ := json.Marshal(want); !bytes.Equal(got, expected) {
		t.Errorf("the log has %s, want %s", got, expected)
	}
}

func expectMetric(t *testing.T, metric prometheus.Collector, want int) {
	t.Helper()
	if got := testutil.ToFloat64(metric); got != float64(want) {
		t.Errorf("the metric is %v, want %d", got, want)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return text
}

// awaitWrite lets the writer of a synctest bubble write once.
func awaitWrite() {
	time.Sleep(writeInterval)
	synctest.Wait()
}

func TestLineHasTheDocumentedFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l, c := New(Options{Stream: &out}), callOf(staff)
		c.Transaction = crypto.Hash{0xee}
		c.About.AddHash(crypto.Hash{0xab})
		for _, first := range []byte{0, 0xab, 0xab, 2, 3, 4} {
			c.About.AddAddress(crypto.Address{first})
		}
		time.Sleep(1500 * time.Microsecond)
		l.Record(c)
		l.Record(&Call{Began: time.Now(), Server: "explorer", Result: "keyMissing"})
		l.Close()
		want := strings.NewReplacer("…", strings.Repeat("0", 38), "~", strings.Repeat("0", 62)).Replace(
			`{"time":"2000-01-01T00:00:00Z","level":"INFO","msg":"call","server":"rpc","key":"staff","client":"2001:db8::7","method":"ledger_status",` +
				`"about":["0xab~","0xab…","0x02…","0x03…"],"more":true,"transaction":"0xee~","result":"ok","durationUs":1500}` + "\n" +
				`{"time":"2000-01-01T00:00:00.0015Z","level":"INFO","msg":"call","server":"explorer","result":"keyMissing","durationUs":0}` + "\n")
		if out.String() != want {
			t.Errorf("got\n%swant\n%s", &out, want)
		}
	})
}

func TestCustomersStrangersAndRefusalsGetABurstAndThenTenLinesASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := New(Options{Stream: &out})
		neighbour, expired, payment, refusal := customer, staff, callOf(customer), callOf(staff)
		neighbour.Key = &apikey.Key{Name: "neighbour", Binding: customer.Key.Binding}
		expired.Authenticated, payment.Added, refusal.Refused = false, true, true
		for range 3 {
			record(l, callOf(customer), 400)
			record(l, payment, 20)
			record(l, callOf(neighbour), 100)
			record(l, refusal, 400)
			record(l, callOf(staff), 100)
			record(l, callOf(Caller{}), 200)
			record(l, callOf(expired), 200)
			time.Sleep(time.Second)
		}
		l.Close()
		expectCounts(t, out.Bytes(), map[string]int{
			"shop": 320 + 60, "limit shop": 880, "neighbour": 300, "limit staff": 880, "limit": 880,
			"staff": 320 + 300 + 100, "": 320 - 100, // the expired key shares the strangers' limit
		})
		expectMetric(t, l.metrics.omitted, 3*880)
	})
}

// blockedOutput is a disk that does not respond until it is unlocked.
type blockedOutput struct {
	bytes.Buffer
	unblocked chan struct{}
}

func (b *blockedOutput) Write(p []byte) (int, error) {
	<-b.unblocked
	return b.Buffer.Write(p)
}

// In a bubble, time passes only if the test waits.
func TestBlockedOutputDelaysNoCallAndLeavesAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 30_000
		out := &blockedOutput{unblocked: make(chan struct{})}
		l, c := New(Options{Stream: out}), callOf(staff)
		l.Record(c)
		awaitWrite()
		c.Method = strings.Repeat("m", maxBufferBytes/calls)
		before := time.Now()
		if record(l, c, calls-1); time.Since(before) != 0 {
			t.Errorf("the calls waited for %s", time.Since(before))
		}
		dropped := int(testutil.ToFloat64(l.dropped.WithLabelValues(reasonBlocked)))
		if l.Close(); dropped == 0 || time.Since(before) != closeTimeout {
			t.Errorf("%d lines were dropped, and Close took %s", dropped, time.Since(before))
		}
		close(out.unblocked)
		synctest.Wait()
		expectCounts(t, out.Bytes(), map[string]int{"staff": calls - dropped, reasonBlocked: dropped})
	})
}

func TestConcurrentCallsKeepTheirLinesIntact(t *testing.T) {
	var out bytes.Buffer
	var callers sync.WaitGroup
	l := New(Options{Stream: &out})
	for range 8 {
		callers.Go(func() { record(l, callOf(staff), 500) })
	}
	callers.Wait()
	l.close()
	<-l.stopped
	expectCounts(t, out.Bytes(), map[string]int{"staff": 4000})
}

func TestUnwritableDirectoryIsReportedAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "log")
		check(t, os.WriteFile(dir, nil, 0o600)) // permissions would not stop root
		l := New(Options{Dir: dir, Name: "node"})
		defer l.Close()
		l.Start("rpc")
		awaitWrite()
		expectMetric(t, l.unwritable, 1)
		record(l, callOf(staff), 4)
		awaitWrite()
		expectMetric(t, l.dropped.WithLabelValues(reasonUnwritable), 5)

		check(t, os.Remove(dir))
		awaitWrite()
		expectMetric(t, l.unwritable, 0)
		expectCounts(t, read(t, filepath.Join(dir, "node.jsonl")), map[string]int{reasonUnwritable: 5})
	})
}

func TestUnusedLogCreatesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	New(Options{Dir: dir, Name: "node"}).Close()
	if _, err := os.Stat(dir); err == nil {
		t.Error("the directory exists")
	}
}

func TestNearlyFullDiskCostsTheOldestFilesAndThenLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		names := []string{"node-2026-01-01T00-00-00.000-size.jsonl", "node-2026-02-01T00-00-00.000-size.jsonl",
			"approvals-2025-01-01T00-00-00.000-size.jsonl", "node-2026-evidence.jsonl", "node-2025-01-01T00-00-00.000-size.jsonl.gz"}
		for _, name := range names {
			check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		var freed atomic.Bool
		l := New(Options{Dir: dir, Name: "node", CheckSpace: func(string) error {
			if freed.Load() {
				return nil
			}
			return errors.New("no space")
		}})
		defer l.Close()
		for _, deleted := range []int{1, 2, 2} {
			l.Record(callOf(staff))
			awaitWrite()
			for i, name := range names {
				if _, err := os.Stat(filepath.Join(dir, name)); (err != nil) != (i < deleted) {
					t.Errorf("after %d deletions, %s: %v", deleted, name, err)
				}
			}
		}
		expectMetric(t, l.unwritable, 1)
		freed.Store(true)
		awaitWrite()
		expectCounts(t, read(t, filepath.Join(dir, "node.jsonl")), map[string]int{"staff": 2, reasonDiskFull: 1})
	})
}

func TestRotationKeepsTenPrivateFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	f := &files{path: filepath.Join(dir, "node.jsonl"), fileMiB: 1}
	for i := range byte(maxFiles + 2) {
		_, err := f.Write(append(bytes.Repeat([]byte{'a' + i}, 600<<10), '\n'))
		check(t, err)
		time.Sleep(2 * time.Millisecond) // files are named after the millisecond of their rotation
	}
	f.close()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	var kept []byte
	for _, path := range paths {
		kept = append(kept, read(t, path)[0])
	}
	if string(kept) != "cdefghijkl" {
		t.Errorf("the files %v start with %s", paths, kept)
	}
	for _, path := range append(paths, dir) {
		if info, err := os.Stat(path); runtime.GOOS != "windows" && (err != nil || info.Mode().Perm()&0o077 != 0) {
			t.Errorf("%s is not private: %v", path, err)
		}
	}
	f.problems, f.checkSpace = problemsOf(Options{}), func(string) error { return errDiskFull }
	check(t, f.makeSpace()) // it recognises the library's names
}

func TestLogContinuesAfterATornLineOrADeletedFile(t *testing.T) {
	f := &files{path: filepath.Join(t.TempDir(), "node.jsonl"), fileMiB: 1}
	defer f.close()
	expect := func(want string) {
		t.Helper()
		if _, err := io.WriteString(f, "next\n"); err != nil || string(read(t, f.path)) != want {
			t.Errorf("got %q and %v, want %q", read(t, f.path), err, want)
		}
	}
	check(t, os.WriteFile(f.path, []byte("torn"), 0o600))
	expect("torn\nnext\n")
	check(t, os.Remove(f.path))
	expect("next\n")
	check(t, os.Rename(f.path, f.path+".1"), os.WriteFile(f.path, nil, 0o600))
	expect("next\n")
}

// BenchmarkRecord measures a typical line, including its share of the writes to a file.
func BenchmarkRecord(b *testing.B) {
	l, c := New(Options{Dir: b.TempDir(), Name: "node"}), callOf(staff)
	defer l.Close()
	c.About.AddAddress(crypto.Address{1})
	b.ReportAllocs()
	for b.Loop() {
		l.Record(c)
	}
}
