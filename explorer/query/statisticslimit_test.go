//go:build long

package query_test

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
)

func TestStatisticsNeverOmitTheStartOfARequestedTime(t *testing.T) {
	chain := explorertest.New(t, 1)
	for range query.MaxBuckets + 1 {
		chain.Pause(60)
		chain.Block()
	}
	r := indextest.Indexed(t, explorertest.SQLite(t), chain)
	newest, err := r.Statistics(t.Context(), query.StatisticsFilter{Period: query.Minute})
	if err != nil || len(newest) != query.MaxBuckets {
		t.Fatalf("without a start: %d periods, %v", len(newest), err)
	}
	from := chain.At(1).Time - 60
	if _, err := r.Statistics(t.Context(), query.StatisticsFilter{Period: query.Minute, From: &from}); !errors.As(err, new(*query.InvalidError)) {
		t.Errorf("one period too many: %v", err)
	}
	from = chain.At(2).Time / 60 * 60
	if all, err := r.Statistics(t.Context(), query.StatisticsFilter{Period: query.Minute, From: &from}); err != nil || len(all) != query.MaxBuckets {
		t.Errorf("as many periods as are allowed: %d, %v", len(all), err)
	}
}
