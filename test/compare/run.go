package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/bench"
)

// run is a workload with one build.
type run struct {
	options
	workload
	build, binary string // build is "old" or "new"
	net           *network
	population    *population
	banks         *banks // nil unless the workload prepares them
}

// open starts a new network. The caller must call close, even after an error.
func (r *run) open(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "tally-compare-")
	if err != nil {
		return err
	}
	r.net = &network{binary: r.binary, dir: dir, protocol: r.protocol, pprof: r.profiles != "", noExplorer: r.noExplorer}
	if r.prepare != nil {
		r.net.env = []string{"TALLY_SNAPSHOT_INTERVAL=0s"} // the hourly snapshot would count against one build's turn
	}
	if err := r.net.start(ctx, r.validators, r.port, r.separate); err != nil || r.prepare == nil {
		return err
	}
	return r.prepare(ctx, r)
}

func (r *run) close() error {
	if r.net == nil {
		return nil
	}
	return errors.Join(r.net.stop(), os.RemoveAll(r.net.dir))
}

// turn runs the load once, on a new network unless the workload has prepared one.
func (r *run) turn(ctx context.Context) (figures []figure, err error) {
	if r.prepare == nil {
		defer func() { err = errors.Join(err, r.close()) }()
		if err := r.open(ctx); err != nil {
			return nil, err
		}
	}
	return r.load(ctx, r)
}

func (r *run) log(values ...any) {
	fmt.Fprint(os.Stderr, r.name+" "+r.build+" "+fmt.Sprintln(values...))
}

func (r *run) scaled(n int) int { return max(1, int(float64(n)*r.scale)) }

// funder returns the key of the devnet's first funded account, which is also the issuer of its assets.
func funder() (*crypto.PrivateKey, error) { return mnemonic.Derive(layout.Mnemonic, "", 0) }

// planPopulation sets the run's population and issues its funds, but does not create its accounts.
func (r *run) planPopulation(ctx context.Context, size plan) error {
	c, err := client.Dial(ctx, r.net.RPC...)
	if err != nil {
		return err
	}
	defer c.Close()
	second, err := c.Asset(ctx, layout.Assets[1].Symbol)
	if err != nil {
		return err
	}
	key, err := funder()
	if err != nil {
		return err
	}
	if r.population, err = newPopulation(size, c.Network(), second.Asset, key); err != nil {
		return err
	}
	_, err = r.send(ctx, fundingPace, r.population.signIssue())
	return err
}

// populate creates the run's population, and waits until the explorer has indexed it.
func (r *run) populate(ctx context.Context, size plan) error {
	if err := r.planPopulation(ctx, size); err != nil {
		return err
	}
	signed := r.population.signFunding()
	began := time.Now()
	result, err := r.send(ctx, fundingPace, signed)
	if err != nil {
		return err
	}
	if r.long {
		r.log("created", r.population.accounts, "accounts in", result.Elapsed.Round(time.Second))
	}
	if _, err := r.net.awaitExplorer(ctx); err != nil || !r.long {
		return err
	}
	u, err := r.net.usage()
	r.log("indexed the accounts after", time.Since(began).Round(time.Second), "with a peak memory of", u.peak>>20, "MiB")
	return err
}

// send sends transactions to all running validators, and fails unless every one is committed.
func (r *run) send(ctx context.Context, pace bench.Config, signed [][]byte) (*bench.Result, error) {
	pace.URLs, pace.Grace = r.net.RPC, patience
	result, err := bench.Send(ctx, pace, signed)
	if err == nil && result.Committed != uint64(len(signed)) {
		err = fmt.Errorf("%d of %d transactions were committed; refusals: %v", result.Committed, len(signed), result.Reasons)
	}
	return result, err
}

// sample is the result of a load.
type sample struct {
	*bench.Result
	usage                  // until the nodes are idle again
	elapsed  time.Duration // until the explorer has indexed the last transfer
	blocks   uint64
	traffic  traffic
	recovery time.Duration // the mean CPU time of a signature recovery during the load
}

// rate returns the committed transactions per second.
func (s sample) rate() float64 { return float64(s.Committed) / s.elapsed.Seconds() }

// recoveries returns the CPU time in units of a signature recovery, which cancels most of the machine's drift.
func (s sample) recoveries() float64 { return float64(s.cpu) / float64(s.recovery) }

// costs returns the CPU time and the bytes written for each of count units of work.
func (s sample) costs(unit string, count int) []figure {
	n := float64(count)
	return []figure{
		{"CPU per " + unit + ", µs", s.cpu.Seconds() * 1e6 / n},
		{"CPU per " + unit + ", recoveries", s.recoveries() / n},
		{"Written per " + unit + ", KB", float64(s.written) / 1000 / n},
	}
}

// measure is like send, but also measures the network.
func (r *run) measure(ctx context.Context, pace bench.Config, signed [][]byte) (sample, error) {
	return r.observe(ctx, func() (*bench.Result, error) { return r.send(ctx, pace, signed) })
}

// observe measures the network while a load generator runs. The nodes are idle before and after the measurement, so
// it includes the deferred work of this load and of no other.
func (r *run) observe(ctx context.Context, generate func() (*bench.Result, error)) (s sample, err error) {
	before, err := r.net.awaitIdle(ctx)
	if err != nil {
		return s, err
	}
	first, err := r.net.height(ctx)
	if err != nil {
		return s, err
	}
	earlier, err := r.net.traffic(ctx, nil)
	if err != nil {
		return s, err
	}
	profiled := func() error { return nil }
	if r.profiles != "" {
		profiled = r.net.profile(ctx, r.profiles, r.name)
	}
	var timer recoveryTimer
	timer.start()
	began := time.Now()
	var last uint64
	if s.Result, err = generate(); err == nil {
		last, err = r.net.awaitExplorer(ctx)
	}
	s.elapsed = time.Since(began)
	s.blocks = last - first
	s.recovery = timer.stop()
	if err != nil {
		return s, err
	}
	if s.traffic, err = r.net.traffic(ctx, earlier); err != nil {
		return s, err
	}
	s.usage, err = r.net.awaitIdle(ctx)
	s.cpu, s.written = s.cpu-before.cpu, s.written-before.written
	if err == nil && s.written == 0 {
		err = fmt.Errorf("nothing was written to a disk: set TMPDIR to a directory on a disk instead of %s", os.TempDir())
	}
	return s, errors.Join(err, profiled())
}
