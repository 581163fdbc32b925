//go:build unix

package index

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// pruneLoads has a network whose accounts fit in the pruner's cache, and one whose accounts do not.
var pruneLoads = []struct{ accounts, size int }{{10_000, 1000}, {10_000, 1}, {500_000, 1000}, {500_000, 1}}

// BenchmarkIndexAndPrune measures the process's CPU time per transfer, including compactions and garbage collection,
// on an index that retains 300,000 transfers. Each iteration indexes 10,000 transfers, and prunes as many. Twenty
// iterations include a compaction of level 0.
func BenchmarkIndexAndPrune(b *testing.B) {
	for _, load := range pruneLoads {
		accounts, size, retained, round := load.accounts, load.size, 300_000, 10_000
		if testing.Short() {
			accounts, retained, round = 100, 1000, 1000
		}
		b.Run(fmt.Sprintf("accounts=%d/block=%d", load.accounts, size), func(b *testing.B) {
			p := newPayers(accounts)
			x, err := Open(b.TempDir(), Options{Network: newChain(b, 1).genesis.Network, Genesis: p.genesis()})
			if err != nil {
				b.Fatal(err)
			}
			defer x.Close()
			index := func(transfers int) {
				for range transfers / size {
					if err := x.write(withCachedState(x, p.block(x.Height()+1, size))); err != nil {
						b.Fatal(err)
					}
				}
			}
			index(retained)
			before := cpuWhenIdle(b)
			for b.Loop() {
				index(round)
				x.pruneTo.Add(uint64(round / size))
				for more := true; more; {
					if more, err = x.prune(); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(1e6*(cpuWhenIdle(b)-before).Seconds()/float64(b.N*round), "cpu-µs/transfer")
			if left := x.counts[spaceReceipt]; left != uint64(retained) {
				b.Fatalf("%d receipts are left, want %d", left, retained)
			}
		})
	}
}

// withCachedState spares an index the searches for a block's balances and accounts, which a node's ledger answers from memory.
func withCachedState(x *Index, b *ledger.ExecutedBlock) *ledger.ExecutedBlock {
	for _, result := range b.Results {
		e := &result.Events[0]
		x.current.accounts[e.From] = accountRecord{Status: 1}
		for _, account := range []crypto.Address{e.From, e.To} {
			x.current.balances[balanceID{account, e.Asset}] = ledger.Balance{Available: ledger.NewAmount(1e12)}
		}
	}
	return b
}

// payers makes executed blocks of transfers between random accounts, without the cost of signing or executing them.
type payers struct {
	bytes    *rand.ChaCha8
	random   *rand.Rand
	asset    crypto.Address
	accounts []crypto.Address
	nonces   []ledger.Nonce
}

func newPayers(accounts int) *payers {
	p := &payers{bytes: rand.NewChaCha8([32]byte{}), accounts: make([]crypto.Address, accounts), nonces: make([]ledger.Nonce, accounts)}
	p.random, p.asset = rand.New(p.bytes), crypto.Address{1}
	for i := range p.accounts {
		hash := p.hash()
		p.accounts[i] = crypto.Address(hash[:crypto.AddressSize])
	}
	return p
}

func (p *payers) hash() (h crypto.Hash) {
	_, _ = p.bytes.Read(h[:]) // never fails
	return h
}

func (p *payers) genesis() []ledger.Event {
	events := []ledger.Event{{Type: ledger.EventAssetCreated, Asset: p.asset, Symbol: "EUR"}}
	for _, a := range p.accounts {
		events = append(events, ledger.Event{Type: ledger.EventAccountCreated, Account: a},
			ledger.Event{Type: ledger.EventIssue, To: a, Asset: p.asset, Amount: ledger.NewAmount(1e12)})
	}
	return events
}

func (p *payers) block(height ledger.Height, transfers int) *ledger.ExecutedBlock {
	b := &ledger.ExecutedBlock{Height: height, Time: 1_700_000_000 + ledger.UnixTime(height), Hash: p.hash(), Root: p.hash()}
	for range transfers {
		from := p.random.IntN(len(p.accounts))
		e := ledger.Event{
			Type: ledger.EventTransfer, From: p.accounts[from], To: p.accounts[p.random.IntN(len(p.accounts))], Asset: p.asset,
			Amount: ledger.NewAmount(1 + p.random.Uint64N(1e6)),
		}
		b.Txs = append(b.Txs, &ledger.Tx{Body: ledger.Body{Sender: e.From, Nonce: p.nonces[from], Op: &ledger.Transfer{}}, Hash: p.hash()})
		b.Results = append(b.Results, ledger.TxResult{BodyHash: p.hash(), Events: []ledger.Event{e}})
		p.nonces[from]++
	}
	return b
}
