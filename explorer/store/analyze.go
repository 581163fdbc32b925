package store

import (
	"context"
	"fmt"
)

// rowsPerGrowthCheck is the number of rows that a Writer writes between two checks of the tables' sizes.
const rowsPerGrowthCheck = 10_000

// grownTables lists those of the named tables that have doubled since their last ANALYZE or VACUUM, except tiny ones.
const grownTables = "SELECT coalesce(string_agg(relname, ', '), '') FROM pg_class WHERE oid = ANY (CAST(? AS text[])::regclass[])" +
	" AND pg_relation_size(oid) / current_setting('block_size')::int / 2 > greatest(relpages, 16)"

// analyzeGrown updates PostgreSQL's statistics, in the open transaction, for tables that grow faster than autovacuum
// visits them. Without statistics, the planner expects a range of positions to match few rows, and sorts the whole
// table for a page of results.
func (w *Writer) analyzeGrown(ctx context.Context) error {
	if w.s.d != &postgres || w.uncheckedRows < rowsPerGrowthCheck {
		return nil
	}
	w.uncheckedRows = 0
	var names []string
	for t := range FromBlocks {
		names = append(names, t.name)
	}
	var grown string
	if err := w.QueryRow(ctx, grownTables, names).Scan(&grown); err != nil {
		return fmt.Errorf("read the sizes of the tables: %w", err)
	}
	if grown == "" {
		return nil
	}
	// A tenth of the default sample keeps the commit short. SKIP_LOCKED avoids waiting for a vacuum.
	if _, err := w.conn.ExecContext(ctx, "SET LOCAL default_statistics_target = 10; ANALYZE (SKIP_LOCKED) "+grown); err != nil {
		return fmt.Errorf("analyse %s: %w", grown, err)
	}
	return nil
}
