package loadtest

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
)

// variable reads the environment variable TALLY_EXPLORER_LOAD + name. The names are "" (number of transactions), _READERS
// (number of concurrent clients), _PAUSE (pause between a client's requests) and _FOR (test duration). Separately,
// TALLY_EXPLORER_LOAD_KEEP names an SQLite file or PostgreSQL URL to reuse.
func variable[T any](t testing.TB, name string, otherwise T, parse func(string) (T, error)) T {
	text := os.Getenv("TALLY_EXPLORER_LOAD" + name)
	if text == "" {
		return otherwise
	}
	v, err := parse(text)
	if err != nil {
		t.Fatalf("TALLY_EXPLORER_LOAD%s: %v", name, err)
	}
	return v
}

// These are the targets for latency, page size and memory. Each route gets only about 100 requests, too few for a p99,
// so individual routes are checked by their median.
const (
	promisedP99    = 100 * time.Millisecond // p99 latency over all requests
	promisedMedian = 50 * time.Millisecond  // median latency of each route
	promisedPage   = 100 << 10
	promisedMemory = 200 // MiB
)

func TestExplorerMeetsLatencyAndMemoryTargetsUnderLoad(t *testing.T) {
	txs := variable(t, "", 0, strconv.Atoi)
	where := os.Getenv(whereVariable)
	switch os.Getenv(roleVariable) {
	case "index":
		build(t, where, txs)
		return
	case "serve":
		serve(t, where)
		return
	}
	if txs == 0 {
		t.Skip("scripts/explorer-load measures the explorer")
	}
	if kept := os.Getenv("TALLY_EXPLORER_LOAD_KEEP"); kept != "" {
		measure(t, kept, txs)
		return
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) { measure(t, d.Where, txs) })
}

func measure(t *testing.T, where string, txs int) {
	process(t, "index", where, func(string) {})()
	serving := make(chan string, 1)
	memory := 0
	stop := process(t, "serve", where, func(line string) {
		if address, ok := strings.CutPrefix(line, "serving "); ok {
			serving <- address
		}
		fmt.Sscanf(line, "served with at most %d MiB", &memory)
	})
	var base string
	select {
	case address := <-serving:
		base = "http://" + address
	case <-time.After(10 * time.Minute):
		t.Fatal("nothing is served")
	}
	chain := newLongChain(t, txs)
	everyOperation(t, base)
	readers := variable(t, "_READERS", 50, strconv.Atoi)
	pause := variable(t, "_PAUSE", 500*time.Millisecond, time.ParseDuration)
	lasts := variable(t, "_FOR", time.Minute, time.ParseDuration)
	run(t, base, chain, 1, 0, lasts/4) // measures a single reader, and warms the caches
	run(t, base, chain, readers, pause, lasts)
	stop()
	if memory > promisedMemory {
		t.Errorf("serving took %d MiB; at most %d are promised", memory, promisedMemory)
	}
}

// everyOperation fails the test if an API operation is not measured.
func everyOperation(t *testing.T, base string) {
	answer, err := http.Get(base + apiPrefix + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var document struct{ Paths map[string]any }
	if err := json.NewDecoder(answer.Body).Decode(&document); err != nil {
		t.Fatal(err)
	}
	for path := range document.Paths {
		name := strings.TrimPrefix(path, apiPrefix)
		notTimed := name == "/events" || // the event stream never ends
			name == "/assets/{asset}/holders.csv" || // an unpaginated export, so latency targets do not apply
			name == "/allowances" || // the generated chain has no allowances
			strings.HasSuffix(name, "proof") || strings.HasSuffix(name, "/pending") // these need a running node
		if operations[name] == nil && !notTimed {
			t.Errorf("nobody asks for %s", path)
		}
	}
}

// taken holds the measurements of one route.
type taken struct {
	times   []time.Duration
	largest int // response size in bytes, as sent
	slowest string
	failed  map[int]int
}

// run requests every route from concurrent readers, which pause between requests, and reports the latencies.
func run(t *testing.T, base string, chain *longChain, readers int, pause, lasts time.Duration) {
	list := routes()
	results := make([]taken, len(list))
	var mu sync.Mutex
	var group sync.WaitGroup
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: readers, MaxConnsPerHost: readers}, Timeout: time.Minute}
	end := time.Now().Add(lasts)
	for reader := range readers {
		group.Go(func() {
			a := &asker{longChain: chain, Rand: rand.New(rand.NewPCG(uint64(reader), uint64(readers)))}
			for range 200 {
				tx, _ := chain.happens(a.IntN(chain.txs), 0)
				if int(tx.Nonce)%50 != 0 { // skip holds, whose expiry depends on the block time
					a.txHashes = append(a.txHashes, tx.Hash)
				}
			}
			time.Sleep(time.Duration(a.Float64() * float64(pause)))
			for i := reader; time.Now().Before(end); i++ {
				r := a.Perm(len(list))[0]
				if readers == 1 {
					r = i % len(list)
				}
				path := list[r].ask(a)
				began := time.Now()
				code, size, err := get(client, base+path)
				took := time.Since(began)
				if err != nil {
					t.Errorf("%s: %v", path, err)
					return
				}
				mu.Lock()
				results[r].add(path, took, size, code)
				mu.Unlock()
				time.Sleep(time.Duration((0.5 + a.Float64()) * float64(pause)))
			}
		})
	}
	group.Wait()
	report(t, list, results, readers, pause, lasts)
}

func (r *taken) add(path string, took time.Duration, size, code int) {
	if len(r.times) == 0 || took > slices.Max(r.times) {
		r.slowest = path
	}
	r.times = append(r.times, took)
	r.largest = max(r.largest, size)
	if code != http.StatusOK {
		if r.failed == nil {
			r.failed = map[int]int{}
		}
		r.failed[code]++
	}
}

func get(client *http.Client, url string) (code, size int, err error) {
	answer, err := client.Get(url)
	if err != nil {
		return 0, 0, err
	}
	defer answer.Body.Close()
	n, err := io.Copy(io.Discard, answer.Body)
	return answer.StatusCode, int(n), err
}

func report(t *testing.T, list []route, results []taken, readers int, pause, lasts time.Duration) {
	var all []time.Duration
	var out strings.Builder
	fmt.Fprintf(&out, "%d readers, about %v between a reader's questions\n%-48s %7s %9s %9s %9s %9s\n",
		readers, pause, "route", "asked", "p50 ms", "p99 ms", "max ms", "KiB")
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	for i, r := range results {
		if len(r.times) == 0 {
			t.Errorf("%s was not asked", list[i].name)
			continue
		}
		slices.Sort(r.times)
		median, slowest := r.times[len(r.times)/2], r.times[len(r.times)-1]
		if median > promisedMedian {
			t.Errorf("the median latency of %s is %v; the target is %v", list[i].name, median, promisedMedian)
		}
		all = append(all, r.times...)
		fmt.Fprintf(&out, "%-48s %7d %9.1f %9.1f %9.1f %9.1f",
			list[i].name, len(r.times), ms(median), ms(r.times[len(r.times)*99/100]), ms(slowest), float64(r.largest)/1024)
		if len(r.failed) > 0 {
			fmt.Fprintf(&out, "  %v", r.failed)
		}
		if slowest > promisedP99 {
			fmt.Fprintf(&out, "  slowest: %s", r.slowest)
		}
		out.WriteByte('\n')
		for code := range r.failed {
			if code >= 500 || code == http.StatusTooManyRequests || code == http.StatusUnprocessableEntity {
				t.Errorf("%s answered %v", list[i].name, r.failed)
			}
		}
		// The size limit excludes the API and its docs.
		if !strings.HasPrefix(list[i].name, "/api") && r.largest > promisedPage {
			t.Errorf("a page of %s has %d bytes; at most %d are promised", list[i].name, r.largest, promisedPage)
		}
	}
	slices.Sort(all)
	fmt.Fprintf(&out, "%-48s %7d %9.1f %9.1f %9.1f   %.0f answers a second\n",
		"all", len(all), ms(all[len(all)/2]), ms(all[len(all)*99/100]), ms(all[len(all)-1]),
		float64(len(all))/lasts.Seconds())
	fmt.Println(out.String())
	if p99 := all[len(all)*99/100]; p99 > promisedP99 {
		t.Errorf("the p99 latency of all requests is %v; the target is %v", p99, promisedP99)
	}
}
