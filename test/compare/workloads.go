package main

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/tools/bench"
)

// workload is a network and the load that it receives.
type workload struct {
	name, title string
	validators  int
	protocol    string // defaults to the build's latest version
	separate    bool   // each validator is a process, with the default memory settings
	noExplorer  bool   // needs separate, because a devnet always runs its explorer
	long        bool   // runs only if it is selected by name
	load        load
	// If prepare is set, each build has one network for all its turns. The networks are prepared concurrently.
	prepare func(context.Context, *run) error
}

// load runs against a started network, and returns its measurements.
type load func(context.Context, *run) ([]figure, error)

var workloads = []workload{
	{name: "saturated-4", title: "Four validators, saturated", validators: 4, load: saturated(60_000)},
	{name: "slow-4", title: "The same with a third of the CPU", validators: 4, load: throttled(saturated(30_000))},
	{name: "saturated-1", title: "One validator, saturated", validators: 1, load: withDiskUse(saturated(150_000))},
	{name: "saturated-7", title: "Seven validators, saturated", validators: 7, load: saturated(30_000)},
	{name: "saturated-16", title: "Sixteen validators, saturated", validators: 16, load: saturated(15_000)},
	{name: "no-explorer-1", title: "One validator without an explorer, saturated", validators: 1, separate: true, noExplorer: true, load: saturated(150_000)},
	{name: "no-explorer-4", title: "Four validators without an explorer, saturated", validators: 4, separate: true, noExplorer: true, load: saturated(60_000)},
	{name: "batches-4", title: "Four validators, transfers of 100 legs", validators: 4, load: batches},
	{name: "new-payees-1", title: "One validator, paying new addresses", validators: 1, load: newPayees},
	{name: "light-4", title: "Four validators at 20 transfers/s", validators: 4, load: steady(20)},
	{name: "down-4", title: "The same with one validator down", validators: 4, separate: true, load: oneDown},
	{name: "light-16", title: "Sixteen validators at 5 transfers/s", validators: 16, load: steady(5)},
	{name: "banks-4", title: "Four validators, three banks", validators: 4, long: true, prepare: prepareBanks, load: banksTurn},
	{name: "pay-4", title: "Four validators, tally pay", validators: 4, long: true, load: payFile},
	{name: "explorer-1m", title: "One validator, a million accounts", validators: 1, separate: true, long: true, prepare: prepareExplorer, load: explorerTurn},
	{
		name:       "accounts-1m",
		title:      "Four validators, a million accounts",
		validators: 4,
		separate:   true,
		long:       true,
		load:       manyAccounts(plan{accounts: 1_000_000, transfers: 120_000}),
	},
	// Under protocol 4, the default limit on state growth would allow under two million accounts a day.
	{
		name:       "accounts-10m",
		title:      "One validator, ten million accounts",
		validators: 1,
		protocol:   "3",
		separate:   true,
		long:       true,
		load:       withOperations(manyAccounts(plan{accounts: 10_000_000, transfers: 300_000, sorted: true})),
	},
	{name: "ten-million", title: "One validator, ten million transfers", validators: 1, long: true, load: tenMillion},
}

const (
	fewAccounts = 2000
	// steadySeconds is the length of a load at a fixed rate.
	steadySeconds = 15
)

var (
	saturatingPace = bench.Config{Inflight: 2000}
	fundingPace    = bench.Config{Inflight: 6} // two blocks, at the default limit on new accounts
)

func saturated(transfers int) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: r.scaled(transfers)}); err != nil {
			return nil, err
		}
		return r.saturate(ctx, r.scaled(transfers))
	}
}

// saturate measures the population's next transfers at the highest rate that the network sustains.
func (r *run) saturate(ctx context.Context, transfers int) ([]figure, error) {
	s, err := r.measure(ctx, saturatingPace, r.population.signTransfers(transfers))
	if err != nil {
		return nil, err
	}
	rates := []figure{{"Transfers/s", s.rate()}}
	if !r.noExplorer {
		rates = append(rates, figure{"Transfers/s, without waiting for the explorer", s.TransfersPerSecond})
	}
	return slices.Concat(rates, []figure{
		{"Transfers per block", float64(transfers) / float64(s.blocks)},
		{"p50, ms", s.LatencyMs.P50}, {"p99, ms", s.LatencyMs.P99},
		{"Peak memory of a process, MiB", float64(s.peak >> 20)},
	}, s.costs("transfer", transfers), s.traffic.figures(transfers)), nil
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
	const legs = 100
	transfers := r.scaled(3000)
	if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: transfers, legs: legs}); err != nil {
		return nil, err
	}
	s, err := r.measure(ctx, bench.Config{Inflight: 200}, r.population.signTransfers(transfers))
	if err != nil {
		return nil, err
	}
	return append([]figure{{"Payments/s", s.rate() * legs}}, s.costs("payment", transfers*legs)...), nil
}

func steady(rate int) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		transfers := r.scaled(rate * steadySeconds)
		if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: transfers}); err != nil {
			return nil, err
		}
		return r.atRate(ctx, rate, transfers)
	}
}

// atRate measures the population's next transfers at a fixed rate per second.
func (r *run) atRate(ctx context.Context, rate, transfers int) ([]figure, error) {
	s, err := r.measure(ctx, bench.Config{Rate: float64(rate)}, r.population.signTransfers(transfers))
	if err != nil {
		return nil, err
	}
	latency := []figure{{"p50, ms", s.LatencyMs.P50}, {"p90, ms", s.LatencyMs.P90}, {"p99, ms", s.LatencyMs.P99}}
	return append(latency, s.costs("transfer", transfers)...), nil
}

// oneDown kills a validator, and measures the others once they have run under load for ten seconds.
func oneDown(ctx context.Context, r *run) ([]figure, error) {
	const rate = 20
	warmUp, transfers := 10*rate, r.scaled(rate*steadySeconds)
	if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: warmUp + transfers}); err != nil {
		return nil, err
	}
	r.net.killLast()
	if _, err := r.send(ctx, bench.Config{Rate: rate}, r.population.signTransfers(warmUp)); err != nil {
		return nil, err
	}
	return r.atRate(ctx, rate, transfers)
}

// tenMillion compares the first and the tenth million transfers of one chain.
func tenMillion(ctx context.Context, r *run) ([]figure, error) {
	transfers := r.scaled(1_000_000)
	if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: 10 * transfers}); err != nil {
		return nil, err
	}
	var costs, written, memory []float64
	for million := 1; million <= 10; million++ {
		s, err := r.measure(ctx, saturatingPace, r.population.signTransfers(transfers))
		if err != nil {
			return nil, err
		}
		costs, memory = append(costs, s.recoveries()/float64(transfers)), append(memory, float64(s.resident)/(1<<20))
		written = append(written, float64(s.written)/1000/float64(transfers))
		r.log("million", million, figure{"Transfers/s", s.rate()}, s.costs("transfer", transfers), s.resident>>20, "MiB")
	}
	return []figure{
		{"First million, recoveries per transfer", costs[0]}, {"Tenth million, recoveries per transfer", costs[9]},
		{"Tenth/first", costs[9] / costs[0]},
		{"First million, KB written per transfer", written[0]}, {"Tenth million, KB written per transfer", written[9]},
		{"Memory after the first million, MiB", memory[0]}, {"Memory after the tenth million, MiB", memory[9]},
	}, nil
}
