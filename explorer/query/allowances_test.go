package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// allowancesIn returns the allowances in the ledger's state after a block, in the order of the explorer's list.
func allowancesIn(t *testing.T, chain *explorertest.Chain, h ledger.Height) []wire.Allowance {
	list := []wire.Allowance{}
	for _, name := range append([]string{"m0", "m1"}, explorertest.People...) {
		ids, err := ledger.ReadAllowanceIDs(chain.State(h), ledgertest.Address(name))
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range ids {
			if a, ok, err := ledger.ReadAllowance(chain.State(h), id, chain.At(h).Time); err != nil {
				t.Fatal(err)
			} else if ok {
				list = append(list, wire.AllowanceOf(a))
			}
		}
	}
	slices.SortStableFunc(list, func(a, b wire.Allowance) int { return a.Owner.Compare(b.Owner) })
	return list
}

func allAllowances(t *testing.T, ctx context.Context, r *Reader, f AllowanceFilter, limit int) []wire.Allowance {
	t.Helper()
	list := []wire.Allowance{}
	for _, a := range pages(t, limit, true, func(p Page) (*List[Allowance], error) { return r.Allowances(ctx, f, p) }) {
		list = append(list, a.Allowance)
	}
	return list
}

func rollBackTo(t *testing.T, db *store.Store, h ledger.Height) {
	t.Helper()
	if err := index.RollBack(t.Context(), db, h); err != nil {
		t.Fatal(err)
	}
}

func TestIndexedAllowancesMatchTheLedgerAtEveryHeight(t *testing.T) {
	chain := explorertest.NewLatest(t, 8)
	chain.GrowAllowances(60)
	seen := map[string]bool{}
	for h := range chain.Top() + 1 {
		events := slices.Clone(chain.At(h).Events)
		for _, result := range chain.At(h).Results {
			events = append(events, result.Events...)
		}
		for _, e := range events {
			seen[e.Type.Name()+" "+e.Name], seen[e.Symbol] = true, true
		}
	}
	for _, name := range []string{"allowanceUsed pay", "allowanceUsed issue", "allowanceUsed admit", "revoked", "expired", "exhausted"} {
		if !seen[name] {
			t.Fatalf("the chain has no event for %q", name)
		}
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		if p, err := r.Parameters(t.Context(), Moment{Height: new(ledger.Height(0))}); err != nil || p.Protocol != ledger.Protocol ||
			!slices.Contains(p.Parameters, wire.Parameter(ledger.MaxNewRecordsParameter(ledger.DefaultMaxNewRecords))) {
			t.Fatalf("the genesis parameters are %+v, %v", p, err)
		}
		for h := chain.Top(); h > 0; h-- {
			rollBackTo(t, db, h)
			want := allowancesIn(t, chain, h)
			wantSame(t, fmt.Sprint("block ", h), allAllowances(t, t.Context(), r, AllowanceFilter{}, 7), want)
			if h%10 == 0 {
				checkAllowanceFilters(t, r, want)
			}
		}
	})
}

func checkAllowanceFilters(t *testing.T, r *Reader, all []wire.Allowance) {
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	those := func(keep func(wire.Allowance) bool) []wire.Allowance {
		return slices.DeleteFunc(slices.Clone(all), func(a wire.Allowance) bool { return !keep(a) })
	}
	for _, f := range []AllowanceFilter{{Owner: &alice}, {Spender: &alice}, {Owner: &alice, Spender: &bob}, {Owner: &bob, Spender: &alice}} {
		want := those(func(a wire.Allowance) bool {
			return (f.Owner == nil || *f.Owner == a.Owner) && (f.Spender == nil || *f.Spender == a.Spender)
		})
		wantSame(t, "an unbound key", allAllowances(t, t.Context(), r, f, 1), want)
		wantSame(t, "a bound key", allAllowances(t, boundTo(t, "alice"), r, f, 1), want)
		if _, err := r.Allowances(boundTo(t, "carol"), f, Page{}); !errors.Is(err, ErrForbidden) {
			t.Errorf("a stranger's filter %s: %v", jsonOf(t, f), err)
		}
	}
	for names, own := range map[*[]string][]crypto.Address{{"alice"}: {alice}, {"alice", "bob"}: {alice, bob}} {
		want := those(func(a wire.Allowance) bool { return slices.Contains(own, a.Owner) || slices.Contains(own, a.Spender) })
		wantSame(t, "a bound key without a filter", allAllowances(t, boundTo(t, *names...), r, AllowanceFilter{}, 2), want)
	}
}

// The chain has two recoveries of a member's admin key. The first is delayed by a network halt and then cancelled. The
// second completes.
func TestIndexedKeyRecoveriesMatchTheLedger(t *testing.T) {
	chain, m1 := explorertest.NewLatest(t, 9), ledgertest.Address("m1")
	chain.Apply(chain.Sign("m1", &ledger.Approve{Asset: chain.Network().Settlement, Spender: ledgertest.Address("bob"), Amount: ledger.NewAmount(5)}, ""))
	chain.StartRecovery()
	chain.Pause(2 * ledger.RecoveryHaltTime)
	chain.Block()
	chain.Apply(chain.Sign("m1", &ledger.CancelRecovery{}, ""))
	chain.StartRecovery()
	for chain.State(chain.Top())[string(ledger.KeyRecovery(m1))] != nil {
		chain.Pause(ledger.RecoveryHaltTime - 60)
		chain.Block()
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		if a, err := r.Account(t.Context(), m1, Moment{}); err != nil || a.Keys[0].Address != ledgertest.Address("new key") {
			t.Fatalf("the recovered account is %+v, %v", a, err)
		}
		for _, h := range []ledger.Height{chain.Top(), chain.Top() - 1, 5, 4, 3, 2, 1} {
			rollBackTo(t, db, h)
			wantSame(t, "allowances", allAllowances(t, t.Context(), r, AllowanceFilter{}, 7), allowancesIn(t, chain, h))
			checkRecovery(t, r, chain.State(h), m1)
		}
	})
}

func checkRecovery(t *testing.T, r *Reader, state ledger.MapState, member crypto.Address) {
	recovery, pending, err1 := ledger.ReadRecovery(state, member)
	m, err2 := r.Member(t.Context(), member)
	own, err3 := r.Recoveries(boundTo(t, "m1"))
	others, err4 := r.Recoveries(boundTo(t, "m0", "new key"))
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	if (m.Recovery != nil) != pending || (len(own) == 1) != pending || len(others) > 0 {
		t.Fatalf("pending is %t, but the member has %v, its key gets %v and another key gets %v", pending, m.Recovery, own, others)
	}
	if pending {
		wantSame(t, "the member's recovery", m.Recovery, wire.RecoveryOf(&recovery))
	}
}

// The ledger deletes only a limited number of expired allowances per block, so the query must filter out the rest.
func TestExpiredAllowanceIsNotListed(t *testing.T) {
	m := explorertest.NewMandates(t)
	m.At(m.Top()).Time += 2 * 365 * 24 * 3600
	r, _ := indexed(t, explorertest.SQLite(t), m.Chain)
	if list := allAllowances(t, t.Context(), r, AllowanceFilter{}, 1); len(list) > 0 {
		t.Errorf("expired allowances are listed: %+v", list)
	}
}
