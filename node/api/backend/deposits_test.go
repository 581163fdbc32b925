package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// bankNode serves the blocks of two banks from a real store and index.
type bankNode struct {
	*ledgertest.Banks
	api    *successor
	mu     sync.Mutex
	blocks []*ledger.ExecutedBlock // guarded by mu
}

func (n *bankNode) Base() ledger.Height { return 1 }

func (n *bankNode) RawTxs(ledger.Height) ([][]byte, error) { return nil, nil }

func (n *bankNode) Block(height ledger.Height) (*ledger.ExecutedBlock, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if int(height) > len(n.blocks) {
		return nil, nil
	}
	return n.blocks[height-1], nil
}

func newBankNode(t *testing.T) *bankNode {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n, council := &bankNode{}, ledgertest.NewCouncilOf(t, ledgertest.BanksGenesis())
	genesis, err := ledgertest.BanksGenesis().Build()
	check(err)
	s, err := store.Open(t.TempDir(), store.Options{})
	check(err)
	s.DeferSyncs(nil)
	t.Cleanup(func() { s.Close() })
	x, err := index.Open(t.TempDir(), index.Options{Network: genesis.Network, Genesis: genesis.Events})
	check(err)
	t.Cleanup(func() { x.Close() })
	ctx, stop := context.WithCancelCause(t.Context())
	var indexing sync.WaitGroup
	indexing.Go(func() { stop(x.Run(ctx, n)) })
	t.Cleanup(indexing.Wait) // the test's context ends first
	council.Observe = func(_ *ledgertest.State, b ledger.Block, r *ledger.BlockResult) {
		changes := r.Changes
		if b.Height == 1 { // the store commits the genesis together with block 1
			changes = nil
			for _, e := range council.State.Under("") {
				changes = append(changes, ledger.Change{Key: []byte(e.Key), Value: e.Value})
			}
		}
		staged, err := s.Stage(changes)
		check(err)
		check(s.Commit(b.Height, b.Time, staged))
		n.mu.Lock()
		n.blocks = append(n.blocks, &ledger.ExecutedBlock{
			Height: b.Height, Time: b.Time, Hash: crypto.Keccak256(fmt.Append(nil, b.Height)), Txs: b.Txs, Results: r.Results, Events: r.Events,
		})
		n.mu.Unlock()
		if x.Notify(); x.WaitHeight(ctx, b.Height) != nil {
			t.Fatal(context.Cause(ctx))
		}
	}
	n.Banks = ledgertest.FoundBanks(t, council)
	server, err := rpc.NewServer(&Backend{Net: n.Net, Genesis: &feed.BlockResults{Events: genesis.Events}, Store: s, Index: x}, jsonrpc.Options{})
	check(err)
	server.SetAccess(jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{{Hash: apikey.HashOf("all"), Scopes: apikey.Read}}})
	n.api = &successor{Server: server, t: t}
	return n
}

func depositLeg(asset crypto.Address, from, to string, amount uint64) ledger.Leg {
	return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: asset, Amount: ledger.NewAmount(amount)}
}

// aliceHolds commits a hold for bob, and returns its ID.
func (n *bankNode) aliceHolds(t *testing.T, amount uint64) crypto.Address {
	l := depositLeg(n.A, "alice", "bob", amount)
	hold := &ledger.CreateHold{From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Expiry: n.Time + 1000}
	return n.Apply(t, n.Sign(t, "alice", hold)).Results[0].Events[0].Other
}

func TestLogsOfConversionsAreFoundAndAddUpToTheBalances(t *testing.T) {
	n := newBankNode(t)
	n.Send(t, "bob", &ledger.CaptureHold{Hold: n.aliceHolds(t, 50), Amount: ledger.NewAmount(20)})
	// A search for carol's logs only skims the block's earlier transactions.
	sent := slices.Repeat([]ledgertest.Sent{{By: "alice", Op: &ledger.Transfer{Legs: []ledger.Leg{depositLeg(n.A, "alice", "bob", 3)}}}}, 40)
	n.Banks.Block(t, append(sent, ledgertest.Sent{By: "bob", Op: &ledger.Transfer{Legs: []ledger.Leg{depositLeg(n.B, "bob", "carol", 9)}}})...)
	search := func(filter string) []*eth.Log {
		return call[[]*eth.Log](n.api, "all", "eth_getLogs", `{"fromBlock":"0x1"`+filter+`}`)
	}
	read := func(asset crypto.Address, data, block string) *big.Int {
		return call[common.Hash](n.api, "all", "eth_call", fmt.Sprintf(`{"to":"%s","data":"%s"},%q`, asset, data, block)).Big()
	}
	all := search("")
	if want := 1 + 3*42; len(all) != want { // the issue and the conversions
		t.Fatalf("got %d logs, want %d", len(all), want)
	}
	for _, asset := range []crypto.Address{n.A, n.B, n.Reserve} {
		for _, name := range []string{"alice", "bob", "carol", "bankA", "bankB", ""} {
			account, data := crypto.Address{}, "0x18160ddd" // the zero address's logs add up to minus totalSupply()
			if name != "" {
				account = ledgertest.Address(name)
				data = fmt.Sprintf("0x70a08231%064x", account[:]) // balanceOf(account)
			}
			topic, sum := common.BytesToHash(account[:]), read(asset, data, "0x2") // both assets exist, and nothing has moved
			for at, topics := range map[int]string{1: `null,"%s"`, 2: `null,null,"%s"`} {
				got := search(fmt.Sprintf(`,"address":"%s","topics":[`+topics+`]`, asset, topic))
				want := slices.DeleteFunc(slices.Clone(all), func(l *eth.Log) bool { return l.Address != common.Address(asset) || l.Topics[at] != topic })
				if !reflect.DeepEqual(got, want) {
					t.Errorf("%q at topic %d of %s: got %d logs, want %d with the same fields", name, at, asset, len(got), len(want))
				}
				for _, l := range got {
					if amount := new(big.Int).SetBytes(l.Data); (at == 2) == (name != "") {
						sum.Add(sum, amount)
					} else {
						sum.Sub(sum, amount)
					}
				}
			}
			if want := read(asset, data, "latest"); sum.Cmp(want) != 0 {
				t.Errorf("the logs of %q in %s add up to %s, want %s", name, asset, sum, want)
			}
		}
	}
}

func TestSimulationUsesTheChoicesAndCommitmentsOfItsHeightOrFails(t *testing.T) {
	n := newBankNode(t)
	first := n.Height
	n.aliceHolds(t, 1)
	n.Banks.Block(t, ledgertest.Sent{By: "bankA", Op: &ledger.ApproveHolder{Asset: n.A, Account: ledgertest.Address("bob")}},
		ledgertest.Sent{By: "bob", Op: &ledger.ChooseDeposit{Asset: n.A}})
	body, err := json.Marshal(n.Sign(t, "alice", &ledger.Transfer{Legs: []ledger.Leg{depositLeg(n.A, "alice", "bob", 1000)}}).Body)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []struct {
		code   ledger.Code
		events int
	}{{ledger.Applied, 3}, {ledger.CodeBankCannotSettle, 0}, {ledger.Applied, 1}} {
		got := call[wire.Simulation](n.api, "all", "ledger_simulate", fmt.Sprintf("%s,%d", body, int(first)+i))
		if got.Code != uint32(want.code) || len(got.Events) != want.events {
			t.Errorf("%d blocks later: got %+v, want %+v", i, got, want)
		}
	}
	for range store.HistoryHeights {
		n.Apply(t)
	}
	if got := string(n.api.post("all", "ledger_simulate", fmt.Sprintf("%s,%d", body, first))); !strings.Contains(got, `"unknownHeight"`) {
		t.Errorf("at a height that only the index has: %s", got)
	}
}
