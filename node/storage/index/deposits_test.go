package index

import (
	"maps"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// bankChain is a chain in which alice pays bob, a customer of another bank, in every possible way.
type bankChain struct {
	*chain
	banks           *ledgertest.Banks
	sent, collected ledger.Place // a transfer, and a direct debit
	open            crypto.Address
}

func newBankChain(t *testing.T) *bankChain {
	g := ledgertest.BanksGenesis()
	council := ledgertest.NewCouncilOf(t, g)
	c := &bankChain{chain: &chain{t: t, genesis: checked(g.Build())(t)}}
	c.states = []table{table{}.apply(c.genesis.Changes)}
	for _, name := range []string{"alice", "bob", "bankA", "bankB", "m0"} {
		c.keys = append(c.keys, ledgertest.Key(name))
	}
	council.Observe = func(_ *ledgertest.State, b ledger.Block, r *ledger.BlockResult) {
		if slices.ContainsFunc(r.Results, func(r ledger.TxResult) bool { return r.Code != ledger.Applied }) {
			t.Fatalf("block %d has the results %v", b.Height, ledgertest.Codes(r))
		}
		c.blocks = append(c.blocks, &ledger.ExecutedBlock{
			Height: b.Height, Time: b.Time, Hash: crypto.Keccak256(height8(b.Height)), Txs: b.Txs, Results: r.Results, Events: r.Events,
		})
		c.states = append(c.states, c.states[len(c.states)-1].apply(r.Changes))
	}
	b := ledgertest.FoundBanks(t, council)
	send := func(by string, op ledger.Operation) ledger.Place {
		b.Send(t, by, op)
		return ledger.Place{Height: b.Height}
	}
	alice, bob, amount := ledgertest.Address("alice"), ledgertest.Address("bob"), ledger.NewAmount(10)
	legs := []ledger.Leg{{From: alice, To: bob, Asset: b.A, Amount: amount, Reference: "INV-1"}}
	c.banks, c.sent = b, send("alice", &ledger.Transfer{Legs: legs})
	send("alice", &ledger.GrantAllowance{Spender: bob, Purpose: ledger.PurposePay, Asset: b.A, Amount: amount, AnyPayee: true, Expiry: b.Time + 100})
	c.collected = send("bob", &ledger.TransferFrom{Legs: legs})
	for _, seconds := range []ledger.UnixTime{3, 100} { // the first hold expires
		hold := b.Sign(t, "alice", &ledger.CreateHold{From: alice, To: bob, Asset: b.A, Amount: amount, Expiry: b.Time + seconds, Reference: "h"})
		c.open = b.Apply(t, hold).Results[0].Events[0].Other
		send("bob", &ledger.CaptureHold{Hold: c.open, Amount: ledger.NewAmount(4), Reference: "part"})
	}
	return c
}

func (c *bankChain) index(t *testing.T, o Options) *Index {
	x := checked(Open(t.TempDir(), o))(t)
	t.Cleanup(func() { check(t, x.Close()) })
	for _, b := range c.blocks {
		check(t, x.write(b))
	}
	return x
}

// compareHistories checks the history of every account, asset, hold and reference that takes part in the payments.
func (c *bankChain) compareHistories(x *Index) {
	queries := append(c.openingQueries(), Query{Account: &c.open}, Query{Reference: "INV-1"}, Query{Reference: "part"},
		Query{Asset: &c.banks.A}, Query{Asset: &c.banks.B}, Query{Asset: &c.banks.Reserve}, Query{Account: &c.banks.Reserve})
	for _, q := range queries {
		q.From, q.To, q.Limit = ledger.FirstPlace(0), ledger.LastPlace(x.Height()), 100
		if got, err := x.Places(q); err != nil || !slices.Equal(got, modelled(c.happenings(), q)) {
			c.t.Errorf("%+v: got %v, want %v (%v)", q, got, modelled(c.happenings(), q), err)
		}
	}
}

func TestConversionsAreIndexedAndPruned(t *testing.T) {
	c := newBankChain(t)
	x, model := c.index(t, c.options()), c.index(t, c.options())
	c.compareHistories(x)
	receipts(t, x, c.chain)
	for base := range x.Height() {
		x.pruneTo.Store(uint64(base))
		for checked(x.prune())(t) {
		}
		compareWithModel(t, x, model)
		c.compare(x, base, c.states[base])
		c.compare(x, x.Height(), c.states[x.Height()])
	}
}

func TestConvertedLegsAreDebitsButMovedReservesAreNot(t *testing.T) {
	c := newBankChain(t)
	x := c.index(t, c.options())
	for _, backfill := range []bool{false, true} {
		if backfill {
			replaceSupplement(t, x.db, nil)
			check(t, x.openSupplement(false))
		}
		finishBackfill(t, x, c)
		debits := func(name string, asset crypto.Address) []ledger.Place {
			q := Query{Account: new(ledgertest.Address(name)), Asset: &asset, From: c.sent, To: ledger.LastPlace(newest), Descending: true, Limit: 100}
			return checked(x.DebitPlaces(q))(t)
		}
		if got := debits("alice", c.banks.A); !slices.Contains(got, c.sent) || !slices.Contains(got, c.collected) {
			t.Errorf("the payer's debits are %v, want %v and %v among them", got, c.sent, c.collected)
		}
		if got, want := debits("alice", crypto.Address{}), debits("alice", c.banks.A); !slices.Equal(got, want) {
			t.Errorf("the payer's debits of any asset are %v, want %v", got, want)
		}
		if got := debits("bankA", c.banks.Reserve); len(got) != 0 {
			t.Errorf("the bank's debits are %v", got)
		}
	}
}

func TestIndexOfASuccessorNetworkOpensWithDepositsChoicesAndCommitments(t *testing.T) {
	c := newBankChain(t)
	state := c.states[len(c.blocks)]
	c.states, c.blocks, c.genesis = []table{state}, nil, &ledger.GenesisState{Network: c.genesis.Network}
	for _, k := range slices.Sorted(maps.Keys(state)) {
		c.genesis.Changes = append(c.genesis.Changes, ledger.Change{Key: []byte(k), Value: state[k]})
	}
	list := checked(ledger.NewOpeningEvents(c.genesis.Changes))(t)
	for i := range list.Len() {
		c.genesis.Events = append(c.genesis.Events, list.At(i))
	}
	c.banks.Height = 0
	c.banks.Send(t, "bob", &ledger.CaptureHold{Hold: c.open, Amount: ledger.NewAmount(6)})
	x := c.index(t, Options{Network: c.genesis.Network, Successor: &Successor{
		State:  func() (*ledger.GenesisState, error) { return c.genesis, nil },
		Events: func() (ledger.EventList, error) { return list, nil },
	}})
	c.compareHistories(x)
	c.compare(x, 1, c.states[1])
	for want, q := range map[ledger.EventType]Query{
		ledger.EventDepositCreated: {Asset: &c.banks.A},
		ledger.EventDepositChosen:  {Account: new(ledgertest.Address("bob"))},
		ledger.EventHoldCommitted:  {Account: &c.open},
	} {
		q.Limit = 100
		events := checked(x.ReadOpening(checked(x.FindOpening(q, 0))(t)))(t)
		if !slices.ContainsFunc(events, func(e ledger.Event) bool { return e.Type == want }) {
			t.Errorf("%s is missing from %+v", want.Name(), events)
		}
	}
}
