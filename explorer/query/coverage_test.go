package query

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

type fixedFollower struct {
	head    ledger.Height
	problem string
}

func (f fixedFollower) Head() ledger.Height { return f.head }
func (f fixedFollower) Problem() string     { return f.problem }

// scriptedWait wraps a database and replaces its Wait method with a test function.
type scriptedWait struct {
	database
	wait func() error
}

func (s scriptedWait) Wait(context.Context, ledger.Height) error { return s.wait() }

func TestQueryForATimeAfterTheLastBlockIsMarkedProvisionalOrFails(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		chain := explorertest.New(t, 92)
		grow := func(intervals ...ledger.UnixTime) {
			for _, interval := range intervals {
				b := chain.Block()
				b.Time, b.Millis = chain.At(b.Height-1).Time+interval, 0
			}
		}
		grow(10, 10, 10, 3600, 10)
		r, db := indexed(t, d, chain)
		// check queries the balances at the time `asked`, with the clock set to `age`. Both are seconds after the newest
		// block.
		check := func(name string, f fixedFollower, age, asked int64, want string) {
			t.Helper()
			newest := int64(chain.At(chain.Top()).Time)
			r.follower, r.now = f, func() time.Time { return time.Unix(newest+age, 0) }
			at, got := ledger.UnixTime(newest+asked), "final"
			switch list, err := r.Balances(t.Context(), ledgertest.Address("alice"), Moment{Time: &at}, Page{}); {
			case errors.As(err, new(*NotIndexedError)):
				got = "not indexed"
			case err != nil:
				t.Fatal(err)
			case list.AsOf.Provisional:
				got = "provisional"
			}
			if got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
		r.db = scriptedWait{db, func() error { return context.DeadlineExceeded }}
		healthy, stopped := fixedFollower{head: 5}, fixedFollower{5, "no node answers"}
		check("stopped, before the newest block", stopped, 5, -1, "final")
		check("stopped, in the newest block's second", stopped, 5, 0, "not indexed")
		check("stopped, now", stopped, 5, 5, "not indexed")
		check("stopped, future", stopped, 5, 6, "provisional")
		check("idle between heartbeats", healthy, 21, 20, "provisional")
		check("node has no recent block", healthy, 31, 20, "not indexed")
		check("node not contacted yet", fixedFollower{}, 5, 2, "not indexed")
		check("index behind its node", fixedFollower{head: 6}, 5, 2, "not indexed")

		grow(60, 60, 60)
		r.db = scriptedWait{db, func() error { indexed(t, d, chain); return nil }}
		check("index catches up during the request", fixedFollower{head: 8}, 1, 1, "provisional")
		check("idle with a longer heartbeat", fixedFollower{head: 8}, 120, 119, "provisional")
	})
}
