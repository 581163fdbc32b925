package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/bench"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// workload is a network and the load that it receives.
type workload struct {
	name, title string
	validators  int
	protocol    string // defaults to the build's latest version
	separate    bool   // each validator is a process, with the default memory settings
	long        bool   // runs only if it is selected by name
	load        load
}

// load runs against a started network, and returns its measurements.
type load func(context.Context, *run) ([]figure, error)

var workloads = []workload{
	{name: "saturated-4", title: "Four validators, saturated", validators: 4, load: saturated(60_000)},
	{name: "slow-4", title: "The same with a third of the CPU", validators: 4, load: throttled(saturated(30_000))},
	{name: "saturated-1", title: "One validator, saturated", validators: 1, load: saturated(150_000)},
	{name: "saturated-7", title: "Seven validators, saturated", validators: 7, load: saturated(30_000)},
	{name: "batches-4", title: "Four validators, transfers of 100 legs", validators: 4, load: batches},
	{name: "new-payees-1", title: "One validator, paying new addresses", validators: 1, load: newPayees},
	{name: "light-4", title: "Four validators at 20 transfers/s", validators: 4, load: steady(20)},
	{name: "down-4", title: "The same with one validator down", validators: 4, separate: true, load: oneDown},
	{name: "light-16", title: "Sixteen validators at 5 transfers/s", validators: 16, load: steady(5)},
	{name: "pay-4", title: "Four validators, tally pay", validators: 4, long: true, load: payFile},
	{name: "accounts-1m", title: "Four validators, a million accounts", validators: 4, separate: true, long: true, load: manyAccounts(1_000_000, 40_000)},
	// Under protocol 4, the default limit on state growth would allow two million accounts a day.
	{name: "accounts-10m", title: "One validator, ten million accounts", validators: 1, protocol: "3", separate: true, long: true, load: withOperations(manyAccounts(10_000_000, 100_000))},
	{name: "ten-million", title: "One validator, ten million transfers", validators: 1, long: true, load: tenMillion},
}

const (
	accounts = 2000
	inflight = 2000
	// steadyTime is the length of a load at a fixed rate.
	steadyTime = 15 * time.Second
	// afterFailure is the time from a validator's failure to the start of the measurement.
	afterFailure = 10 * time.Second
)

// run is one run of a workload with one binary.
type run struct {
	options
	workload
	binary string
	net    *network
}

func (r *run) measure(ctx context.Context) (figures []figure, err error) {
	dir, err := os.MkdirTemp("", "tally-compare-")
	if err != nil {
		return nil, err
	}
	r.net = &network{binary: r.binary, dir: dir, protocol: r.protocol, pprof: r.profiles != ""}
	defer func() { err = errors.Join(err, r.net.stop(), os.RemoveAll(dir)) }()
	if err := r.net.start(ctx, r.validators, r.port, r.separate); err != nil {
		return nil, err
	}
	return r.load(ctx, r)
}

// sample is the result of a load. The time and the usage cover the explorer's catching up.
type sample struct {
	*bench.Result
	usage
	elapsed  time.Duration
	blocks   uint64
	recovery time.Duration // the mean CPU time of a signature recovery during the load
}

// rate returns the committed transactions per second.
func (s sample) rate() float64 { return float64(s.Committed) / s.elapsed.Seconds() }

func (s sample) cpuPerTransfer() time.Duration { return s.cpu / time.Duration(s.Committed) }

// recoveriesPerTransfer returns the CPU time per transfer in units of a signature recovery, which cancels most of
// the machine's drift.
func (s sample) recoveriesPerTransfer() float64 {
	return float64(s.cpuPerTransfer()) / float64(s.recovery)
}

// send sends a load to all running validators, and fails unless every transfer is committed.
func (r *run) send(ctx context.Context, c bench.Config) (s sample, err error) {
	key, err := funder()
	if err != nil {
		return s, err
	}
	c.Funder, c.Accounts, c.Legs, c.Seed = client.NewLocalSigner(key), accounts, max(c.Legs, 1), "compare"
	return r.observe(ctx, c, bench.Run)
}

// sendSigned is like send, for transactions that are already signed.
func (r *run) sendSigned(ctx context.Context, inflight int, signed [][]byte) (sample, error) {
	return r.observe(ctx, bench.Config{Inflight: inflight, Grace: patience}, func(ctx context.Context, c bench.Config) (*bench.Result, error) {
		return bench.Send(ctx, c, signed)
	})
}

// funder returns the key of the devnet's first funded account.
func funder() (*crypto.PrivateKey, error) { return mnemonic.Derive(layout.Mnemonic, "", 0) }

// observe measures the network while a load generator runs.
func (r *run) observe(ctx context.Context, c bench.Config, generate func(context.Context, bench.Config) (*bench.Result, error)) (s sample, err error) {
	c.URLs = r.net.RPC
	var began time.Time
	var before usage
	var first uint64
	var timer recoveryTimer
	var beforeErr, heightErr error
	profiled, begin := func() error { return nil }, c.Begin
	c.Begin = func() {
		if begin != nil {
			begin()
		}
		if r.profiles != "" {
			profiled = r.net.profile(ctx, r.profiles, r.name)
		}
		first, heightErr = r.net.height(ctx)
		before, beforeErr = r.net.usage()
		timer.start()
		began = time.Now()
	}
	s.Result, err = generate(ctx, c)
	if s.recovery = timer.stop(); err != nil {
		return s, err
	}
	if s.Committed == 0 || s.Committed != s.Submitted || s.NotTaken > 0 {
		return s, fmt.Errorf("%d of %d transfers were committed; refusals: %v", s.Committed, s.Submitted+s.NotTaken, s.Reasons)
	}
	last, err := r.net.height(ctx)
	if err == nil {
		err = r.net.awaitExplorer(ctx, last)
	}
	if err != nil {
		return s, err
	}
	s.elapsed, s.blocks = time.Since(began), last-first
	s.usage, err = r.net.usage()
	s.cpu, s.written = s.cpu-before.cpu, s.written-before.written
	if err == nil && s.written == 0 {
		err = fmt.Errorf("nothing was written to a disk: set TMPDIR to a directory on a disk instead of %s", os.TempDir())
	}
	return s, errors.Join(beforeErr, heightErr, err, profiled())
}

func (r *run) scaled(n int) int { return max(1, int(float64(n)*r.scale)) }

// closedLoop returns a load that keeps the network saturated until it has committed a number of transfers.
func (r *run) closedLoop(transfers int) bench.Config {
	return bench.Config{Inflight: inflight, Count: r.scaled(transfers), Duration: bench.MaxDuration}
}

func (r *run) openLoop(rate float64) bench.Config {
	return bench.Config{Rate: rate, Duration: time.Duration(float64(steadyTime) * r.scale)}
}

func saturated(transfers int) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		s, err := r.send(ctx, r.closedLoop(transfers))
		if err != nil {
			return nil, err
		}
		return []figure{
			{"Transfers/s", s.rate()},
			{"CPU per transfer, µs", s.cpuPerTransfer().Seconds() * 1e6},
			{"CPU per transfer, recoveries", s.recoveriesPerTransfer()},
			{"Written per transfer, KB", float64(s.written) / float64(s.Committed) / 1000},
			{"Transfers per block", float64(s.Committed) / float64(s.blocks)},
			{"p50, ms", s.LatencyMs.P50}, {"p99/p50", s.LatencyMs.P99 / s.LatencyMs.P50},
		}, nil
	}
}

// throttled runs a load while the nodes are limited to a third of the CPU.
func throttled(l load) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		defer r.net.throttle()()
		return l(ctx, r)
	}
}

// batches sends transfers of 100 legs between existing accounts.
func batches(ctx context.Context, r *run) ([]figure, error) {
	c := r.closedLoop(3000)
	c.Legs, c.Inflight = 100, 200
	s, err := r.send(ctx, c)
	if err != nil {
		return nil, err
	}
	return []figure{{"Payments/s", s.rate() * float64(c.Legs)}}, nil
}

func steady(rate float64) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		s, err := r.send(ctx, r.openLoop(rate))
		if err != nil {
			return nil, err
		}
		return []figure{
			{"CPU per transfer, ms", s.cpuPerTransfer().Seconds() * 1e3},
			{"p50, ms", s.LatencyMs.P50}, {"p90, ms", s.LatencyMs.P90}, {"p99, ms", s.LatencyMs.P99},
		}, nil
	}
}

// oneDown kills a validator, and measures the others once they have run under load for afterFailure.
func oneDown(ctx context.Context, r *run) ([]figure, error) {
	load := r.openLoop(20)
	load.Duration = afterFailure
	r.net.RPC = r.net.RPC[:r.validators-1]
	load.Begin = r.net.killLast
	if _, err := r.send(ctx, load); err != nil {
		return nil, err
	}
	return steady(20)(ctx, r)
}

// tenMillion compares the first and the tenth million transfers of one chain.
func tenMillion(ctx context.Context, r *run) ([]figure, error) {
	var costs, memory []float64
	for million := 1; million <= 10; million++ {
		s, err := r.send(ctx, r.closedLoop(1_000_000))
		if err != nil {
			return nil, err
		}
		costs, memory = append(costs, s.recoveriesPerTransfer()), append(memory, float64(s.resident)/(1<<20))
		fmt.Fprintf(os.Stderr, "million %d: %.0f transfers/s, %s of CPU per transfer, %s per recovery, %d bytes written per transfer, %d MiB\n",
			million, s.rate(), s.cpuPerTransfer(), s.recovery, s.written/s.Committed, s.resident>>20)
	}
	return []figure{
		{"First million, recoveries per transfer", costs[0]}, {"Tenth million, recoveries per transfer", costs[9]},
		{"Tenth/first", costs[9] / costs[0]},
		{"Memory after the first million, MiB", memory[0]}, {"Memory after the tenth million, MiB", memory[9]},
	}, nil
}
