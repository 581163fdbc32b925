package explorertest

import (
	"maps"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// undo lists the statements that reverse each migration that cannot run twice.
var undo = map[int64][]string{
	4: {
		"DROP INDEX movements_hold_reference",
		"ALTER TABLE movements DROP COLUMN hold_reference_key",
		"ALTER TABLE movements DROP COLUMN hold_reference",
	},
	5: {"DROP TABLE validator_periods"},
	6: {"DROP TABLE allowances"},
	7: {"DROP TABLE transaction_hashes", "CREATE INDEX transactions_hash ON transactions (hash, position)"},
	8: {
		"INSERT INTO subjects " + ImpliedSubjects + " ON CONFLICT DO NOTHING",
		"DROP TABLE holdings", "DROP TABLE ranks", "DROP TABLE rank_changes",
		"CREATE TABLE balances (account BYTEA, asset BYTEA, available BYTEA, held BYTEA, total BYTEA, position BIGINT, PRIMARY KEY (account, asset))",
	},
	9: {
		"DROP INDEX movements_amount", "DROP INDEX movements_reference", "DROP INDEX movements_hold_reference",
		"ALTER TABLE movements DROP COLUMN segment",
		"CREATE INDEX movements_amount ON movements (amount, position, n)",
		"CREATE INDEX movements_reference ON movements (reference_key, position, n) WHERE reference_key IS NOT NULL",
		"CREATE INDEX movements_hold_reference ON movements (hold_reference_key, position, n) WHERE hold_reference_key IS NOT NULL",
	},
}

// ImpliedSubjects selects the rows that the table subjects can omit.
const ImpliedSubjects = "SELECT account, position FROM entries JOIN holdings USING (account, asset) WHERE extra = 0"

// Downgrade returns a database to an earlier schema version, so that opening it runs the later migrations again.
func Downgrade(t testing.TB, w *store.Writer, version int64) {
	t.Helper()
	for migration := slices.Max(slices.Collect(maps.Keys(undo))); migration > version; migration-- {
		for _, statement := range undo[migration] {
			if err := w.Exec(t.Context(), statement); err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
		}
	}
	if version < 8 {
		fillBalances(t, w)
	}
	if err := w.Exec(t.Context(), "DELETE FROM goose_db_version WHERE version_id > ?", version); err != nil {
		t.Fatal(err)
	}
}

// fillBalances copies the last entry of each account and asset to the table balances.
func fillBalances(t testing.TB, w *store.Writer) {
	t.Helper()
	last := map[string][]any{}
	err := store.Each(t.Context(), w, func(scan store.Scanner) error {
		var account, asset []byte
		var b ledger.Balance
		var position int64
		err := scan(&account, &asset, store.Amount(&b.Available), store.Amount(&b.Held), &position)
		total, _ := b.Available.Add(b.Held)
		last[string(account)+string(asset)] = []any{
			account, asset, store.AmountBytes(b.Available), store.AmountBytes(b.Held), store.AmountBytes(total), position,
		}
		return err
	}, "SELECT account, asset, available, held, position FROM entries ORDER BY position, n, side")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range last {
		if err := w.Exec(t.Context(), "INSERT INTO balances VALUES (?, ?, ?, ?, ?, ?)", row...); err != nil {
			t.Fatal(err)
		}
	}
}
