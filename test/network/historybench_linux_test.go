//go:build long

package network

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/card"
)

var historyBlocks = flag.Int("history-blocks", 3400, "the length of the chain of small blocks in BenchmarkHistory; at least 2,000")

const (
	historyValidators = 4
	// These replicas sync from validator 0. It and the first two replicas have slow disks.
	nearbyReplica, distantReplica, fastReplica = 4, 5, 6

	slowSync = 2 * time.Millisecond
	// A sync is timed without its first blocks, during which it learns their size, and its last, which it does not batch.
	warmUpBlocks, unbatchedBlocks = 400, 1000
)

// BenchmarkHistory measures how quickly a node obtains, rebuilds and audits the blocks of four validators. Each small block has
// one payment. A slow disk needs 2 ms more for each sync, and the distant peer is 100 ms away. Rates and CPU times exclude
// start-up. With -older, each iteration also runs that release, and the ratios compare the working tree with it.
//
//	go test -tags long ./test/network -run '^$' -bench History -benchtime 1x -timeout 1h -older FILE
func BenchmarkHistory(b *testing.B) {
	b.Run("small", benchmarkSmallBlocks)
	b.Run("large", benchmarkLargeBlocks)
}

func benchmarkSmallBlocks(b *testing.B) {
	top, from, to := *historyBlocks, warmUpBlocks, *historyBlocks-unbatchedBlocks
	if testing.Short() {
		top, from, to = 100, 1, 90
	}
	n := newReplicatedNetwork(b, Options{Hosts: true, Latency: oneDistantHost(distantReplica, 100*time.Millisecond)})
	n.GenerateChain(top)
	h := storedChain{n, uint64(top)}
	h.prepare()
	for _, i := range []int{0, nearbyReplica, distantReplica} {
		n.delaySyncs(n.validators[i].host, slowSync)
	}
	sync := func(replica int) func(string) effort {
		return func(binary string) effort { return h.sync(replica, binary, binary, from, to) }
	}
	slow := n.validators[0].host
	for _, row := range []struct {
		name    string
		measure func(binary string) effort
	}{
		{"sync-fast-disk", sync(fastReplica)},
		{"sync", sync(nearbyReplica)},
		{"sync-distant", sync(distantReplica)},
		{"sync-distant-older-peer", func(binary string) effort { return h.sync(distantReplica, binary, *olderBinary, from, to) }},
		{"restore", h.restore},
		{"ledger", func(binary string) effort { return h.rebuild(binary, "ledger", false) }},
		{"index", func(binary string) effort { return h.rebuild(binary, "index", false) }},
		{"index-without-results", func(binary string) effort { return h.rebuild(binary, "index", true) }},
		{"audit-fast-disk", func(binary string) effort { return h.audit(binary, starts) }},
		{"audit", func(binary string) effort { return h.audit(binary, slow) }},
	} {
		older := *olderBinary
		if strings.HasSuffix(row.name, "older-peer") {
			if older == "" {
				continue
			}
			older = "" // sync-distant measures that release with itself
		}
		b.Run(row.name, func(b *testing.B) { h.alternate(b, older, row.measure) })
	}
}

// benchmarkLargeBlocks syncs nearly full blocks, which exceed the budget of block sync. Empty blocks surround them, so that
// the node requests them as if they were small, and executes them in a batch.
func benchmarkLargeBlocks(b *testing.B) {
	before, large, payments, after := warmUpBlocks, 16, 16_000, unbatchedBlocks+200
	if testing.Short() {
		before, large, payments, after = 10, 2, 100, 10
	}
	n := newReplicatedNetwork(b, Options{Genesis: func(g *ledger.Genesis) { g.Params.MaxNewAccounts = g.Params.MaxBlockSignatures }})
	n.GenerateChain(before, "-accounts", "0")
	extend := func(top int, flags ...any) {
		command := []string{build(b, longChain), "-height", fmt.Sprint(top)}
		for _, f := range flags {
			command = append(command, fmt.Sprint(f))
		}
		for i := range historyValidators {
			command = append(command, string(n.Home(i)))
		}
		n.inside(starts, "", command...)
	}
	for i := range large {
		extend(before+i+1, "-accounts", payments, "-payer", person(i))
	}
	extend(before + large + after)
	h := storedChain{n, uint64(before + large + after)}
	h.prepare()
	b.Run("sync-fast-disk", func(b *testing.B) {
		h.alternate(b, *olderBinary, func(binary string) effort {
			w := h.sync(fastReplica, binary, binary, before/2, before+large)
			w.blocks = float64(large) // the empty ones take no comparable time
			return w
		})
	})
}

// newReplicatedNetwork returns a network of validators and replicas with the default caches, in which only the replicas dial.
func newReplicatedNetwork(b *testing.B, o Options) *Network {
	o.Power = func(i int) uint64 { return card.DefaultPower * uint64(min(max(historyValidators-i, 0), 1)) }
	o.Config = func(i int, c *config.Config) {
		defaults := config.Default()
		c.State, c.Admission, c.Consensus, c.Metrics.Pprof = defaults.State, defaults.Admission, defaults.Consensus, true
		if c.P2P.Peers = c.P2P.Peers[:1]; i < historyValidators {
			c.P2P.Peers = nil
		}
	}
	o.Program = map[int][]string{}
	for i := range fastReplica + 1 {
		o.Program[i] = []string{Build(b), "start"}
	}
	n := New(b, fastReplica+1, o)
	n.omitDefaultSettings()
	return n
}

// omitDefaultSettings shortens the nodes' configuration files, because an earlier release rejects a newer setting.
func (n *Network) omitDefaultSettings() {
	for who := range n.validators {
		n.omitDefaultSettingsOf(who)
	}
}

func (n *Network) omitDefaultSettingsOf(who int) {
	read := func(file string) (sections map[string]any) {
		text, err := os.ReadFile(file)
		n.must(err)
		n.must(toml.Unmarshal(text, &sections))
		return sections
	}
	defaults, file := filepath.Join(n.t.TempDir(), "defaults.toml"), n.Home(who).ConfigFile()
	n.must(config.Write(defaults, config.Default()))
	settings := read(file)
	deleteEqual(settings, read(defaults))
	text, err := toml.Marshal(settings)
	n.must(err)
	n.must(os.WriteFile(file, text, 0o600))
}

func deleteEqual(settings, defaults map[string]any) {
	for name, value := range defaults {
		if reflect.DeepEqual(settings[name], value) {
			delete(settings, name)
		} else if section, is := value.(map[string]any); is {
			deleteEqual(settings[name].(map[string]any), section)
		}
	}
}

// effort is the cost of processing blocks.
type effort struct{ blocks, seconds, cpuSeconds, peakMiB float64 }

// without subtracts the time of the same operation with nothing to do.
func (w effort) without(startUp effort) effort {
	return effort{w.blocks - startUp.blocks, w.seconds - startUp.seconds, w.cpuSeconds - startUp.cpuSeconds, w.peakMiB}
}

// storedChain is a network in which only validator 0 has blocks. Its nodes are stopped between measurements.
type storedChain struct {
	*Network
	top uint64
}

// alternate measures an older binary, unless it is empty, and the working tree in each iteration.
func (h storedChain) alternate(b *testing.B, older string, measure func(binary string) effort) {
	parent := h.t
	h.t = b
	defer func() {
		h.Kill(h.All()...)
		h.t = parent
	}()
	var totals [2]effort
	for b.Loop() {
		for i, binary := range []string{older, Build(b)} {
			if t := totals[i]; binary != "" {
				w := measure(binary)
				totals[i] = effort{t.blocks + w.blocks, t.seconds + w.seconds, t.cpuSeconds + w.cpuSeconds, t.peakMiB + w.peakMiB}
			}
		}
	}
	report := func(w effort, suffix string) {
		b.ReportMetric(w.blocks/w.seconds, "blocks/s"+suffix)
		b.ReportMetric(1000*w.cpuSeconds/w.blocks, "cpu-ms/block"+suffix)
		b.ReportMetric(w.peakMiB/float64(b.N), "peak-MiB"+suffix)
	}
	old, current := totals[0], totals[1]
	b.ReportMetric(0, "ns/op")
	if report(current, ""); older != "" {
		report(old, "-older")
		b.ReportMetric(current.blocks/current.seconds/(old.blocks/old.seconds), "ratio-rate")
		b.ReportMetric(current.peakMiB/old.peakMiB, "ratio-peak")
	}
}

// prepare lets validator 0 index its blocks, and saves every node's data for reset.
func (h storedChain) prepare() {
	h.Start(0)
	h.WaitHeight(0, h.top)
	h.Stop(0)
	for _, v := range h.validators {
		copyDir(h.Network, v.home.DataDir(), v.home.DataDir()+"-saved")
	}
}

func (h storedChain) reset(i int) {
	data := h.Home(i).DataDir()
	h.must(os.RemoveAll(data))
	h.inside(starts, "", "cp", "-a", data+"-saved", data)
	h.inside(starts, "", "sync", "--file-system", data) // the node's syncs must not pay for the copy
}

// startUntil starts a node, and returns its work until it serves a height.
func (h storedChain) startUntil(i int, binary string, height uint64) effort {
	h.Replace(i, binary, "start")
	began := time.Now()
	h.Start(i)
	return h.effortUntil(i, height, began)
}

func (h storedChain) effortUntil(i int, height uint64, began time.Time) effort {
	reached := h.WaitHeight(i, height).Height
	took := time.Since(began)
	return effort{float64(reached), took.Seconds(), h.sumOfSamples(i, "process_cpu_seconds_total "), peakMiB(h.validators[i].process.Load())}
}

// sync measures a new replica between two heights. Its receipt index must keep up.
func (h storedChain) sync(replica int, binary, peerBinary string, from, to int) effort {
	h.reset(0)
	h.reset(replica)
	h.startUntil(0, peerBinary, h.top)
	defer h.Kill(0, replica)
	began := time.Now()
	startUp := h.startUntil(replica, binary, uint64(from))
	return h.effortUntil(replica, uint64(to), began).without(startUp)
}

// rebuild measures a start of validator 0 without one of its databases. A node keeps the results of only its newest blocks,
// and recomputes the others for the index.
func (h storedChain) rebuild(binary, database string, recompute bool) effort {
	h.reset(0)
	startUp := h.startUntil(0, binary, h.top)
	startUp.blocks = 0
	h.Stop(0)
	data := h.Home(0).DataDir()
	h.must(os.RemoveAll(filepath.Join(data, database)))
	if recompute {
		databases := &chaindb.Databases{Dir: data}
		chain, err := databases.Chain()
		for more := true; more && err == nil; {
			more, err = chain.DeleteResults(int64(h.top) - 1)
		}
		h.must(err)
		h.must(databases.Close())
	}
	defer h.Kill(0)
	return h.startUntil(0, binary, h.top).without(startUp)
}

func (h storedChain) restore(binary string) effort {
	h.reset(0)
	h.reset(nearbyReplica)
	archive, replica := filepath.Join(h.t.TempDir(), "archive"), h.validators[nearbyReplica]
	h.command(starts, 0, binary, "archive", "create", "--home", string(h.Home(0)), archive)
	restore := []string{binary, "archive", "restore", "--home", string(replica.home), archive}
	all := h.command(replica.host, h.top-1, restore...) // an archive omits the last block
	return all.without(h.command(replica.host, 0, restore...))
}

func (h storedChain) audit(binary string, host *thread) effort {
	h.reset(0)
	audit := func(to uint64) effort {
		return h.command(host, to, binary, "audit", "--home", string(h.Home(0)), "--work", h.t.TempDir(), "--to", fmt.Sprint(to))
	}
	return audit(h.top - 1).without(audit(1))
}

// command runs a command that processes the given number of blocks.
func (h storedChain) command(host *thread, blocks uint64, command ...string) effort {
	log, began := filepath.Join(h.t.TempDir(), "log"), time.Now()
	p, err := launch(host, log, command, nil)
	h.must(err)
	w := effort{blocks: float64(blocks)}
	for !p.ended() {
		select {
		case <-p.done:
		case <-time.After(pollInterval):
			w.peakMiB = max(w.peakMiB, peakMiB(p))
		}
	}
	w.seconds, w.cpuSeconds = time.Since(began).Seconds(), (p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()).Seconds()
	if p.code != 0 {
		out, _ := os.ReadFile(log)
		h.t.Fatalf("%s: exit code %d\n%s", p.cmd, p.code, out)
	}
	return w
}

// peakMiB returns the peak resident size of a process, or 0 if it has exited. The Maxrss of a child is never below the size of
// its parent.
func peakMiB(p *process) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kiB float64
	_, _ = fmt.Sscan(rest, &kiB)
	return kiB / 1024
}
