package client

import (
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

func setStatusLifetime(t *testing.T, lifetime time.Duration) {
	before := statusLifetime
	t.Cleanup(func() { statusLifetime = before })
	statusLifetime = lifetime
}

func TestReadsSwitchAwayFromALaggingNode(t *testing.T) {
	setStatusLifetime(t, 0)
	nodes := []*fakeNode{newFake(t, "net-a"), newFake(t, "net-a")}
	c := dial(t, nodes...)
	for _, step := range []struct {
		behind [2]bool
		serves int
	}{{[2]bool{false, false}, 0}, {[2]bool{true, false}, 1}, {[2]bool{true, true}, 1}} {
		for i, n := range nodes {
			n.returns("ledger_status", wire.Status{NetworkID: "net-a", ChainID: 7077, CatchingUp: step.behind[i]})
		}
		before := nodes[step.serves].count("ledger_getAsset")
		_, err := c.Asset(t.Context(), "TALLY")
		if err != nil || nodes[step.serves].count("ledger_getAsset") != before+1 || c.Behind() != step.behind[step.serves] {
			t.Errorf("%+v: behind %t, %v", step, c.Behind(), err)
		}
	}
}

// The node rate-limits each payment's simulation for longer than an ordinary read would keep retrying. Pay must still
// succeed, without repeating its status, lookup or account calls.
func TestPayRetriesOnlyTheRateLimitedCall(t *testing.T) {
	setStatusLifetime(t, time.Hour)
	const payments = 20
	l := newNonceLedger(t)
	var mu sync.Mutex
	tries := map[string]int{}
	l.on("ledger_simulate", func(params []json.RawMessage) (any, *fakeError) {
		mu.Lock()
		defer mu.Unlock()
		if tries[string(params[0])]++; tries[string(params[0])] <= 2*rateRounds {
			return nil, &fakeError{wire.CodeUnavailable, "too fast", wire.ErrorData{Name: "rateLimited", RetryAfterMs: 1}}
		}
		return wire.Simulation{InactivePayees: noPayees}, nil
	})
	c := dial(t, l.fakeNode)
	statuses := l.count("ledger_status")
	var callers sync.WaitGroup
	for i := range payments {
		p := newKeptPayment(t)
		p.options.IdempotencyKey = fmt.Sprint("wage-", i)
		callers.Go(func() {
			if _, err := p.pay(t, c); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	l.wantPayments(t, payments)
	if l.count("ledger_status") != statuses || l.count(findPayment) != payments || l.count("ledger_getAccountInfo") != payments {
		t.Error(l.calls)
	}
}
