//go:build unix

package index

import (
	"encoding/json"
	"log/slog"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// BenchmarkAgedNode checks whether a long history slows a node down. It compares a new node with a node that has executed
// a million transactions; their states have the same size. In each iteration, both commit and index one full block of
// transfers and 50 empty blocks.
func BenchmarkAgedNode(b *testing.B) {
	const emptyBlocks = 50
	accounts, cycles := int(ledger.DefaultParams().MaxBlockSignatures), 8
	if testing.Short() {
		accounts, cycles = 64, 1
	}
	fresh, aged := newBenchNode(b, accounts), newBenchNode(b, accounts)
	for cycle := range cycles {
		aged.age(cycle + 1)
	}
	b.Logf("%d transactions; %d records, and %d on the fresh node", aged.index.counts[spaceReceipt], aged.store.Records(), fresh.store.Records())
	if extra := aged.store.Records() - fresh.store.Records(); extra > 3 { // allows for three bookkeeping records
		b.Fatalf("the aged state has %d more records", extra)
	}
	nodes := []*benchNode{fresh, aged}
	for b.Loop() {
		for _, n := range nodes {
			txs := n.signAll(func(i int) ledger.Operation { return n.transfer(i, 1) })
			n.full += cpuOf(b, func() { n.block(ledger.Applied, txs) })
			n.empty += cpuOf(b, func() { n.idle(emptyBlocks) }) / emptyBlocks
		}
		slices.Reverse(nodes)
	}
	for name, n := range map[string]*benchNode{"fresh": fresh, "aged": aged} {
		b.ReportMetric(1000*n.full.Seconds()/float64(b.N), name+"-full-ms")
		b.ReportMetric(1000*n.empty.Seconds()/float64(b.N), name+"-empty-ms")
	}
	b.ReportMetric(float64(aged.full)/float64(fresh.full), "full-ratio")
}

// cpuOf returns the process's CPU time for some work, including the flushes and compactions that it starts.
func cpuOf(b *testing.B, work func()) time.Duration {
	runtime.GC() // so that collecting the other node's garbage is not measured
	before := cpuWhenIdle(b)
	work()
	return cpuWhenIdle(b) - before
}

func cpuWhenIdle(b *testing.B) time.Duration {
	for previous := time.Duration(0); ; time.Sleep(50 * time.Millisecond) {
		var r syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
			b.Fatal(err)
		}
		used := time.Duration(r.Utime.Nano() + r.Stime.Nano())
		if used-previous < time.Millisecond || testing.Short() {
			return used
		}
		previous = used
	}
}

// benchNode is an application, a store and an index on disk, without consensus.
type benchNode struct {
	b           *testing.B
	app         *app.Application
	store       *store.Store
	index       *Index
	keys        []*crypto.PrivateKey
	nonce       ledger.Nonce // the next nonce, which is the same for all accounts
	time        ledger.UnixTime
	full, empty time.Duration
}

func (n *benchNode) check(err error) {
	if err != nil {
		n.b.Helper()
		n.b.Fatal(err)
	}
}

func newBenchNode(b *testing.B, accounts int) *benchNode {
	n := &benchNode{b: b, time: 1_800_000_000}
	g := ledger.Genesis{
		NetworkID:  "aged",
		ChainID:    ledger.DeriveChainID("aged"),
		Settlement: "CASH",
		Protocol:   ledger.Protocol,
		Params:     ledger.NewGenesisParams(ledger.DefaultParams()),
	}
	for i := range accounts {
		secret := crypto.Keccak256(be64(uint64(i)))
		k, err := crypto.PrivateKeyFromBytes(secret[:])
		n.check(err)
		n.keys = append(n.keys, k)
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: k.Address()})
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: k.Address(), Symbol: "CASH", Amount: ledger.NewAmount(1000)})
	}
	g.Assets = []ledger.GenesisAsset{{Symbol: "CASH", Name: "Cash", Issuer: n.account(0)}}
	state, err := g.Build()
	n.check(err)
	document, err := json.Marshal(g)
	n.check(err)
	n.store, err = store.Open(b.TempDir(), store.Options{})
	n.check(err)
	n.app, err = app.New(n.store, app.Options{Logger: slog.New(slog.DiscardHandler)})
	n.check(err)
	n.index, err = Open(b.TempDir(), Options{Network: state.Network, Genesis: state.Events, StateAt: func(h ledger.Height) ledger.Reader {
		view, err := n.store.At(h)
		n.check(err)
		return view
	}})
	n.check(err)
	b.Cleanup(func() {
		n.app.Close()
		n.check(n.index.Close())
		n.check(n.store.Close())
	})
	_, err = n.app.InitChain(b.Context(), &abci.RequestInitChain{
		Time: time.Unix(int64(n.time), 0), ChainId: g.NetworkID, InitialHeight: 1, AppStateBytes: document,
		ConsensusParams: &cmtproto.ConsensusParams{Block: &cmtproto.BlockParams{MaxBytes: -1, MaxGas: -1}, Abci: &cmtproto.ABCIParams{}},
	})
	n.check(err)
	n.idle(1)
	return n
}

func (n *benchNode) account(i int) crypto.Address {
	return n.keys[(i+len(n.keys))%len(n.keys)].Address()
}

func (n *benchNode) transfer(i int, amount uint64) ledger.Operation {
	return &ledger.Transfer{Legs: []ledger.Leg{{From: n.account(i), To: n.account(i + 1), Asset: n.app.Network().Settlement, Amount: ledger.NewAmount(amount)}}}
}

// signAll returns one transaction from each account.
func (n *benchNode) signAll(op func(i int) ledger.Operation) (txs [][]byte) {
	net := n.app.Network()
	for i, k := range n.keys {
		body := ledger.Body{Sender: k.Address(), Nonce: n.nonce, Op: op(i)}
		signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: k.Sign(net.Digest(&body, ledger.SchemeBodyHash))}
		txs = append(txs, ledger.EncodeNative(net, &body, []ledger.Signature{signature}))
	}
	n.nonce++
	return txs
}

// block executes, commits and indexes transactions, which must all have the wanted result.
func (n *benchNode) block(want ledger.Code, txs [][]byte) {
	n.time++
	height := n.store.Height() + 1
	hash := crypto.Keccak256(height8(height))
	_, err := n.app.FinalizeBlock(n.b.Context(), &abci.RequestFinalizeBlock{Height: int64(height), Time: time.Unix(int64(n.time), 0), Hash: hash[:], Txs: txs})
	n.check(err)
	_, err = n.app.Commit(n.b.Context(), &abci.RequestCommit{})
	n.check(err)
	executed, _ := n.app.Executed(height)
	for _, r := range executed.Results {
		if r.Code != want {
			n.b.Fatalf("block %d: %s, want %s", height, r.Code, want)
		}
	}
	n.check(n.index.write(&executed))
}

func (n *benchNode) idle(blocks int) {
	for range blocks {
		n.block(ledger.Applied, nil)
	}
}

// age adds history without growing the state: each account sends eight transactions that leave no state records. The holds
// and allowances of account i are for account i+offset.
func (n *benchNode) age(offset int) {
	const blocks, day = 8, 24 * 3600
	net, one := n.app.Network(), ledger.NewAmount(1)
	run := func(want ledger.Code, op func(i int) ledger.Operation) [][]byte {
		txs := n.signAll(op)
		for part := range slices.Chunk(txs, len(txs)/blocks) {
			n.block(want, part)
		}
		return txs
	}
	hold := func(seconds ledger.UnixTime) {
		run(ledger.Applied, func(i int) ledger.Operation {
			return &ledger.Settle{
				Holds: []ledger.Hold{{
					From:   n.account(i),
					To:     n.account(i + offset),
					Asset:  net.Settlement,
					Amount: one,
					Expiry: n.time + seconds,
				}},
			}
		})
	}
	grant := func(seconds ledger.UnixTime) {
		run(ledger.Applied, func(i int) ledger.Operation {
			return &ledger.GrantAllowance{
				Spender:  n.account(i + offset),
				Purpose:  ledger.PurposePay,
				Asset:    net.Settlement,
				Amount:   one,
				AnyPayee: true,
				Expiry:   n.time + seconds,
			}
		})
	}
	hold(blocks + 1) // these holds and allowances expire during the transfers
	grant(blocks + 1)
	paid := run(ledger.Applied, func(i int) ledger.Operation { return n.transfer(i, 1) })
	n.block(ledger.CodeNonceSpent, paid[:1])
	run(ledger.CodeInsufficientBalance, func(i int) ledger.Operation { return n.transfer(i, 1<<40) })
	hold(4 * day) // about half of these expiry times pass before the measurement starts
	run(ledger.Applied, func(i int) ledger.Operation {
		return &ledger.Settle{Captures: []ledger.Capture{{Hold: net.HoldID(n.account(i-offset), n.nonce-1, 0), By: n.account(i), Amount: one}}}
	})
	grant(4 * day)
	run(ledger.Applied, func(i int) ledger.Operation {
		return &ledger.RevokeAllowance{Spender: n.account(i + offset), Purpose: ledger.PurposePay, Asset: net.Settlement}
	})
	n.time += day
}
