package main

import (
	"bytes"
	"context"
	"errors"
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
			var all, allFew turnTotals
			for range turns {
				if err := errors.Join(all.add(ctx, large, many.transfers(transfers)), allFew.add(ctx, small, few.transfers(transfers))); err != nil {
					return nil, err
				}
			}
			return []figure{
				{"Transfers/s", float64(turns*transfers) / all.elapsed},
				{"Ratio to the rate with 2,000 accounts", allFew.elapsed / all.elapsed},
				{"The same, without waiting for the explorer", allFew.untilReceipts / all.untilReceipts},
				{"The same, per CPU second, with later compactions", allFew.cpu / all.cpu},
				{"p50, ms", median(all.p50)}, {"p99, ms", median(all.p99)}, {"Peak memory of a node, MiB", float64(all.peak >> 20)},
			}, nil
		}
		return second.measure(ctx)
	}
}

// turnTotals accumulates the turns of one network.
type turnTotals struct {
	elapsed, untilReceipts, cpu float64   // seconds
	p50, p99                    []float64 // of each turn
	peak                        uint64
}

// add runs a turn, and waits until the network is idle again.
func (t *turnTotals) add(ctx context.Context, r *run, signed [][]byte) error {
	before, beforeErr := r.net.usage()
	s, err := r.sendSigned(ctx, inflight, signed)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "%s: %.0f transfers/s, %d MiB, %s per recovery\n", r.name, s.rate(), s.resident>>20, s.recovery)
	idleErr := r.net.awaitIdle(ctx)
	after, err := r.net.usage()
	t.elapsed += s.elapsed.Seconds()
	t.untilReceipts += s.Elapsed.Seconds()
	t.cpu += (after.cpu - before.cpu).Seconds()
	t.p50, t.p99, t.peak = append(t.p50, s.LatencyMs.P50), append(t.p99, s.LatencyMs.P99), after.peak
	return errors.Join(beforeErr, idleErr, err)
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
