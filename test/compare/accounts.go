package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/bench"
)

// newPayees pays new addresses in the largest possible transfers.
func newPayees(ctx context.Context, r *run) ([]figure, error) {
	if err := r.planPopulation(ctx, plan{accounts: r.scaled(400_000)}); err != nil {
		return nil, err
	}
	s, err := r.measure(ctx, fundingPace, r.population.signFunding())
	if err != nil {
		return nil, err
	}
	payees := r.population.accounts
	return append([]figure{
		{"Payees/s", float64(payees) / s.elapsed.Seconds()},
		{"Payees/s, without waiting for the explorer", float64(payees) / s.Elapsed.Seconds()},
	}, s.costs("payee", payees)...), nil
}

// manyAccounts is like saturated, but the number of accounts is given and scaled.
func manyAccounts(size plan) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		scaled := plan{accounts: r.scaled(size.accounts), transfers: r.scaled(size.transfers), sorted: size.sorted}
		if err := r.populate(ctx, scaled); err != nil {
			return nil, err
		}
		return r.saturate(ctx, scaled.transfers)
	}
}

// The two loads in each turn of explorer-1m.
const (
	explorerSaturated = 120_000           // transfers
	explorerRate      = 500               // transfers per second
	explorerSteady    = 30 * explorerRate // transfers
)

// prepareExplorer creates a million accounts, with funds for all turns.
func prepareExplorer(ctx context.Context, r *run) error {
	transfers := r.pairs * (r.scaled(explorerSaturated) + r.scaled(explorerSteady))
	if err := r.populate(ctx, plan{accounts: r.scaled(1_000_000), transfers: transfers}); err != nil {
		return err
	}
	_, err := r.net.awaitIdle(ctx) // deferred work must not slow the other build's first turn
	return err
}

// explorerTurn measures a saturating load, and then a fixed rate, at which the explorer's commits are smaller.
func explorerTurn(ctx context.Context, r *run) ([]figure, error) {
	figures, err := r.saturate(ctx, r.scaled(explorerSaturated))
	if err != nil {
		return nil, err
	}
	r.log("saturated", figures)
	fixed := *r
	fixed.name += "-steady" // the name of the profile
	more, err := fixed.atRate(ctx, explorerRate, r.scaled(explorerSteady))
	for _, f := range more {
		figures = append(figures, figure{fmt.Sprintf("At %d/s: %s", explorerRate, f.name), f.value})
	}
	return figures, err
}

// payFile runs the build's own `tally pay` on a file of 100,000 rows, each of which opens a new balance.
func payFile(ctx context.Context, r *run) ([]figure, error) {
	if err := r.planPopulation(ctx, plan{accounts: r.scaled(80_000)}); err != nil {
		return nil, err
	}
	rows, file := r.population.opening(r.population.creationOrder()), filepath.Join(r.net.dir, "rows.csv")
	text := []byte("to,amount,asset,reference\n")
	for _, row := range rows {
		asset := layout.Assets[slices.Index(r.population.assets[:], row.Asset)]
		text = fmt.Appendf(text, "%s,%s,%s,%s\n", row.To, client.FormatDecimal(row.Amount, asset.Decimals), asset.Symbol, row.Reference)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, err
	}
	if _, err := r.net.tally(ctx, layout.Mnemonic, "key", "import", "--light", "-"); err != nil {
		return nil, err
	}
	s, err := r.observe(ctx, func() (*bench.Result, error) {
		began := time.Now()
		results, err := r.net.tally(ctx, "", "pay", file, "--yes", "--rpc", r.net.RPC[0])
		if paid := bytes.Count(results, []byte(",paid,")); err == nil && paid != len(rows) {
			err = fmt.Errorf("%d of %d rows were paid", paid, len(rows))
		}
		return &bench.Result{Elapsed: time.Since(began)}, err
	})
	if err != nil {
		return nil, err
	}
	return append([]figure{{"Rows/s", float64(len(rows)) / s.Elapsed.Seconds()}}, s.costs("row", len(rows))...), nil
}
