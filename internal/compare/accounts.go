package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// secondNetworkPorts is the distance from a workload's base port to that of a second network or an additional node.
const secondNetworkPorts = 20

// newPayees pays new addresses in the largest possible transfers.
func newPayees(ctx context.Context, r *run) ([]figure, error) {
	p, s, err := r.populate(ctx, r.scaled(400_000), 0, shuffled)
	if err != nil {
		return nil, err
	}
	return []figure{
		{"Payees/s", float64(p.size) / s.elapsed.Seconds()},
		{"Payees/s, without waiting for the explorer", float64(p.size) / s.Elapsed.Seconds()},
		{"CPU per payee, µs", s.cpu.Seconds() * 1e6 / float64(p.size)},
	}, nil
}

// manyAccounts compares random transfers among many accounts with random transfers among few accounts on a second
// network of the same build. The networks take turns.
func manyAccounts(size, transfersPerTurn int) load {
	const turns = 3
	return func(ctx context.Context, large *run) ([]figure, error) {
		transfers := large.scaled(transfersPerTurn)
		many, funding, err := large.populate(ctx, large.scaled(size), turns*transfers, ascending)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "created %d accounts in %.0f s, and the explorer in %.0f s; peak memory %d MiB\n",
			many.size, funding.Elapsed.Seconds(), funding.elapsed.Seconds(), funding.peak>>20)
		if err := large.net.awaitIdle(ctx); err != nil {
			return nil, err
		}
		second := *large
		second.port, second.name = large.port+secondNetworkPorts, large.name+"-few"
		second.load = func(ctx context.Context, small *run) ([]figure, error) {
			few, _, err := small.populate(ctx, accounts, turns*transfers, ascending)
			if err != nil {
				return nil, err
			}
			var rates, ratios, chainRatios, p50s, p99s []float64
			var peak uint64
			for range turns {
				s, err := large.sendSigned(ctx, inflight, many.transfers(transfers))
				if err != nil {
					return nil, err
				}
				if err := large.net.awaitIdle(ctx); err != nil {
					return nil, err
				}
				base, err := small.sendSigned(ctx, inflight, few.transfers(transfers))
				if err != nil {
					return nil, err
				}
				fmt.Fprintf(os.Stderr, "many accounts: %.0f transfers/s at %.1f recoveries each; few: %.0f at %.1f; a recovery takes %s\n",
					s.rate(), s.recoveriesPerTransfer(), base.rate(), base.recoveriesPerTransfer(), s.recovery)
				rates, ratios = append(rates, s.rate()), append(ratios, s.rate()/base.rate())
				chainRatios = append(chainRatios, s.TransfersPerSecond/base.TransfersPerSecond)
				p50s, p99s, peak = append(p50s, s.LatencyMs.P50), append(p99s, s.LatencyMs.P99), s.peak
			}
			return []figure{
				{"Transfers/s", median(rates)}, {"Ratio to the rate with 2,000 accounts", median(ratios)},
				{"The same, without waiting for the explorer", median(chainRatios)},
				{"p50, ms", median(p50s)}, {"p99, ms", median(p99s)}, {"Peak memory of a node, MiB", float64(peak >> 20)},
			}, nil
		}
		return second.measure(ctx)
	}
}

// payFile runs the build's own `tally pay` on a file in which every row has a new payee and a reference.
func payFile(ctx context.Context, r *run) ([]figure, error) {
	rows, file := r.scaled(100_000), filepath.Join(r.net.dir, "rows.csv")
	text := []byte("to,amount,reference\n")
	for i := range rows {
		text = fmt.Appendf(text, "%s,1.%02d,INV-%d\n", crypto.Address(secret(i)), i%100, i)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, err
	}
	if _, err := r.net.tally(ctx, layout.Mnemonic, "key", "import", "--light", "-"); err != nil {
		return nil, err
	}
	began := time.Now()
	results, err := r.net.tally(ctx, "", "pay", file, "--asset", "USD", "--yes", "--rpc", r.net.RPC[0])
	if paid := bytes.Count(results, []byte(",paid,")); err == nil && paid != rows {
		err = fmt.Errorf("%d of %d rows were paid", paid, rows)
	}
	return []figure{{"Rows/s", float64(rows) / time.Since(began).Seconds()}}, err
}
