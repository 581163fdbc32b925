package query

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
)

func TestMemberQueryUsesAnIndexEvenIfOneMemberHasAllAccounts(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		const fill = "WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 3000)" +
			" INSERT INTO accounts (account, created, status, member, record) SELECT CAST(CAST(n AS TEXT) AS BYTEA), 0, 1, 'bank', '{}' FROM s"
		for _, statement := range []string{fill, "ANALYZE accounts"} {
			if err := w.Exec(t.Context(), statement); err != nil {
				t.Fatal(err)
			}
		}
		if plan, whole := readsWhole(t, db, memberQuery); whole || sorted.MatchString(plan) || !strings.Contains(plan, "accounts_member") {
			t.Errorf("counting a member's accounts reads all accounts:\n%s", plan)
		}
	})
}
