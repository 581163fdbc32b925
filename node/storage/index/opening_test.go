package index

import (
	"errors"
	"maps"
	"math"
	"slices"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// successorOf returns a chain that starts from the state of another chain, including nonces and open holds, and the
// options for its index. extraAccounts enlarges that state, so that the events of block 0 span several storage chunks.
func successorOf(t *testing.T, seed uint64, extraAccounts int) (*chain, Options) {
	c := newChain(t, seed)
	c.grow()
	c.grow()
	state := c.states[2]
	for i := range extraAccounts {
		state[string(ledger.KeyAccount(crypto.Address{1, byte(i >> 8), byte(i)}))] = state[string(ledger.KeyAccount(c.keys[3].Address()))]
	}
	c.states, c.blocks = []table{state}, nil
	c.genesis = &ledger.GenesisState{Network: c.genesis.Network}
	for _, k := range slices.Sorted(maps.Keys(state)) {
		c.genesis.Changes = append(c.genesis.Changes, ledger.Change{Key: []byte(k), Value: state[k]})
	}
	list, err := ledger.NewOpeningEvents(c.genesis.Changes)
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Len() {
		c.genesis.Events = append(c.genesis.Events, list.At(i))
	}
	return c, Options{Network: c.genesis.Network, Successor: &Successor{
		State:  func() (*ledger.GenesisState, error) { return c.genesis, nil },
		Events: func() (ledger.EventList, error) { return list, nil },
	}}
}

// openingQueries returns queries by reference, account, asset and hold. Two of them match no events.
func (c *chain) openingQueries() []Query {
	queries := []Query{{Reference: "h"}, {Reference: "unused"}, {Account: &crypto.Address{9}}, {Asset: &c.genesis.Network.Settlement}}
	for _, k := range c.keys {
		queries = append(queries, Query{Account: new(k.Address())})
	}
	for _, e := range c.genesis.Events {
		if e.Type == ledger.EventHoldCreated {
			queries = append(queries, Query{Account: &e.Other})
		}
	}
	return queries
}

// compareOpening checks that each of the openingQueries finds exactly the matching events of block 0.
func (c *chain) compareOpening(x *Index) {
	c.t.Helper()
	if x.OpeningLen() != len(c.genesis.Events) {
		c.t.Fatalf("%d opening events, want %d", x.OpeningLen(), len(c.genesis.Events))
	}
	for _, q := range c.openingQueries() {
		for _, from := range []int{0, chunkEvents + 7} {
			want := slices.DeleteFunc(slices.Clone(c.genesis.Events[from:]), func(e ledger.Event) bool {
				return !(&happening{events: []ledger.Event{e}}).concerns(q)
			})
			q.Limit = math.MaxInt
			numbers, err1 := x.FindOpening(q, uint32(from))
			got, err2 := x.ReadOpening(numbers)
			if err := errors.Join(err1, err2); err != nil || !slices.Equal(got, want) {
				c.t.Errorf("%+v from %d: got %d events, want %d (%v)", q, from, len(got), len(want), err)
			}
		}
	}
}

func TestIndexOfASuccessorNetworkStartsFromTheInheritedState(t *testing.T) {
	const top = 15
	c, o := successorOf(t, 51, 300)
	dir := t.TempDir()
	x, stop := followSource(t, dir, o, c)
	growTo(t, x, c, top)
	stop()

	o.Successor = &Successor{} // its functions are nil, so the restart panics if it reloads the inherited state
	x, stop = followSource(t, dir, o, c)
	defer stop()
	if info, _, _ := x.AccountAt(c.keys[0].Address(), 0); info.NextNonce == 0 {
		t.Error("the opening nonce is missing")
	}
	for _, h := range []ledger.Height{0, 1, top} {
		c.compare(x, h, c.states[h])
	}
	c.compareOpening(x)
	all := c.happenings()
	for _, q := range c.openingQueries() {
		for variant := range 8 {
			q.From, q.To = ledger.FirstPlace(ledger.Height(variant&1)), ledger.LastPlace(top)
			q.Descending, q.Limit = variant&2 != 0, 1+variant&4*100
			if got, err := x.Places(q); err != nil || !slices.Equal(got, modelled(all, q)) {
				t.Errorf("%+v: got %v, want %v (%v)", q, got, modelled(all, q), err)
			}
		}
	}
}

func TestPruningKeepsTheGenesisEventsOfASuccessorNetwork(t *testing.T) {
	const base, top = 4, 6
	c, o := successorOf(t, 52, 300)
	pruned, stop := followSource(t, t.TempDir(), o, c)
	defer stop()
	growTo(t, pruned, c, top)
	if err := pruned.Prune(t.Context(), base); err != nil {
		t.Fatal(err)
	}
	o.Start = func() (*Start, error) { return c.startAt(base), nil }
	joined, stopJoined := followSource(t, t.TempDir(), o, c)
	defer stopJoined()
	for _, x := range []*Index{pruned, joined} {
		if err := x.WaitHeight(t.Context(), top); err != nil {
			t.Fatal(err)
		}
		c.compareOpening(x)
		c.compare(x, base, c.states[base])
		if found, err := x.count(nil); err != nil || compare(&found, x.counts.list()) != "" {
			t.Errorf("the key counts differ: %s (%v)", compare(&found, x.counts.list()), err)
		}
		if got, err := x.Places(Query{
			Account: new(c.keys[0].Address()),
			From:    ledger.FirstPlace(0),
			To:      ledger.LastPlace(0),
			Limit:   1,
		}); len(got) > 0 || err != nil {
			t.Errorf("the history of height 0 remains: %v, %v", got, err)
		}
	}
}

func TestIndexCanUndoTheFirstBlockOfASuccessorNetwork(t *testing.T) {
	c, o := successorOf(t, 53, 0)
	x, err := Open(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()
	before, b := dump(t, x.db), c.grow()
	if err := errors.Join(x.write(b), x.Undo(b)); err != nil || !sameTable(before, dump(t, x.db)) {
		t.Errorf("the index differs from its state at height 0 (%v)", err)
	}
}

func TestIndexOfASuccessorNetworkIsRebuiltIfItsCreationWasInterrupted(t *testing.T) {
	c, o := successorOf(t, 54, 0)
	// Padding: only five real records are in the first write batch.
	c.genesis.Changes = append(make([]ledger.Change, startBatchSize-5), c.genesis.Changes...)
	dir := t.TempDir()
	events := o.Successor.Events
	failure := errors.New("interrupted")
	o.Successor.Events = func() (ledger.EventList, error) { return nil, failure }
	if _, err := Open(dir, o); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	edit(t, dir, func(db dbm.DB) error {
		if written := dump(t, db); len(written) == 0 || written[string(keyMeta)] != nil {
			t.Errorf("want some keys but no cursor, got %d keys", len(written))
		}
		return nil
	})
	o.Successor.Events = events
	x, stop := followSource(t, dir, o, c)
	defer stop()
	c.compare(x, 0, c.states[0])
	if x.OpeningLen() != len(c.genesis.Events) {
		t.Errorf("%d opening events, want %d", x.OpeningLen(), len(c.genesis.Events))
	}
}
