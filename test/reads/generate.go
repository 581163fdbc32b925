package main

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

const (
	customers      = 1000
	smallBlocks    = 300
	mixedCustomers = 24 // few, so that their transactions interact
)

func customerKey(i int) *crypto.PrivateKey { return ledgertest.Key(fmt.Sprint("customer ", i)) }

// generator signs random transactions. Accounts are indexes into keys, whose last entry funds the others.
type generator struct {
	*rand.Rand
	net    *ledger.Network
	assets []crypto.Address
	keys   []*crypto.PrivateKey
	nonces [customers + 1]ledger.Nonce
}

func generate(genesis *ledger.GenesisState, o options) *chain {
	g := &generator{Rand: rand.New(rand.NewPCG(o.seed, 0)), net: genesis.Network}
	for _, e := range genesis.Events {
		if e.Type == ledger.EventAssetCreated {
			g.assets = append(g.assets, e.Asset)
		}
	}
	for i := range customers {
		g.keys = append(g.keys, customerKey(i))
	}
	g.keys = append(g.keys, layout.Keys()[0])
	c := &chain{assets: g.assets, mixed: []*block{g.funding()}}
	for _, size := range []int{0, 1, 2, 30, 127, 128, 129, 500} { // the order of a trie's keys changes at 128
		b := &block{}
		for range size {
			b.txs = append(b.txs, g.anything(b.txs))
		}
		c.mixed = append(c.mixed, b)
	}
	for range o.blocks {
		c.large = append(c.large, g.transfers(customers))
	}
	for range smallBlocks {
		c.empty = append(c.empty, &block{})
		c.small = append(c.small, g.transfers(3))
	}
	return c
}

func (g *generator) funding() *block {
	b := &block{}
	for keys := range slices.Chunk(g.keys[:customers], 100) {
		op := &ledger.Transfer{}
		for _, key := range keys {
			for _, asset := range g.assets {
				op.Legs = append(op.Legs, ledger.Leg{From: g.keys[customers].Address(), To: key.Address(), Asset: asset, Amount: ledger.NewAmount(50_000)})
			}
		}
		b.txs = append(b.txs, g.native(op, customers))
	}
	return b
}

// transfers returns a block in which the first n customers pay each other.
func (g *generator) transfers(n int) *block {
	b, shift := &block{}, 1+g.IntN(n-1)
	for _, from := range g.Perm(n) {
		b.txs = append(b.txs, g.transfer(from, g.leg(from, (from+shift)%n)))
		if from == 0 {
			b.own = b.txs[len(b.txs)-1]
		}
	}
	return b
}

func (g *generator) leg(from, to int) ledger.Leg {
	return ledger.Leg{
		From: g.keys[from].Address(), To: g.keys[to].Address(), Asset: g.assets[g.IntN(len(g.assets))],
		Amount: ledger.NewAmount(1 + g.Uint64N(99)), Reference: fmt.Sprint("invoice ", g.Uint32()),
	}
}

// transfer signs a payment in any of the three envelopes.
func (g *generator) transfer(from int, l ledger.Leg) []byte {
	envelope := ledger.Envelope(1 + g.IntN(3))
	if envelope == ledger.EnvelopeNative {
		return g.native(&ledger.Transfer{Legs: []ledger.Leg{l}}, from)
	}
	return ledgertest.EthereumRaw(g.net, g.keys[from], ledgertest.EthereumInner(g.net, envelope, g.nonce(from), l.To, l.Asset, l.Amount))
}

// anything returns a transaction of a random kind, which may repeat an earlier one or be invalid.
func (g *generator) anything(earlier [][]byte) []byte {
	from := g.IntN(mixedCustomers)
	to := from ^ 2
	l, back := g.leg(from, to), g.leg(to, from)
	switch kind := g.IntN(12); {
	case kind == 0:
		return g.native(&ledger.Transfer{Legs: []ledger.Leg{l, g.leg(from, from^4), l}}, from)
	case kind == 1:
		return g.native(&ledger.Approve{Asset: l.Asset, Spender: l.To, Amount: ledger.NewAmount(500 * g.Uint64N(3))}, from)
	case kind == 2:
		approve := ledgertest.ApproveCall(l.To, big.NewInt(500))
		return ledgertest.EthereumRaw(g.net, g.keys[from], ledgertest.EthereumCall(g.net, ledger.EnvelopeDynamicFee, g.nonce(from), l.Asset, approve))
	case kind == 3:
		return g.native(&ledger.TransferFrom{Legs: []ledger.Leg{back, back}[g.IntN(2):]}, from)
	case kind == 4:
		return g.native(&ledger.CreateHold{From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Expiry: inAnHour()}, from)
	case kind == 5: // co-signed, and refused half of the time
		back.Amount = ledger.NewAmount(1 + 1e9*g.Uint64N(2))
		return g.native(&ledger.Transfer{Legs: []ledger.Leg{back}}, from, to)
	case kind == 6:
		return g.native(&ledger.Issue{Asset: l.Asset, To: l.To, Amount: l.Amount}, customers)
	case kind == 7:
		l.Amount = ledger.NewAmount(1e9)
	case kind == 8 && len(earlier) > 0:
		raw := earlier[g.IntN(len(earlier))]
		return raw[:len(raw)*g.IntN(3)/2]
	}
	return g.transfer(from, l)
}

func inAnHour() ledger.UnixTime { return ledger.UnixTime(time.Now().Add(time.Hour).Unix()) }

// native signs an operation. The first signer sends it.
func (g *generator) native(op ledger.Operation, signers ...int) []byte {
	var keys []*crypto.PrivateKey
	for _, i := range signers {
		keys = append(keys, g.keys[i])
	}
	body := ledger.Body{Sender: keys[0].Address(), Nonce: g.nonce(signers[0]), ValidUntil: inAnHour(), Op: op}
	tx, code := ledger.Sign(g.net, body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		panic(code) // the generator makes only valid bodies
	}
	return tx.Raw
}

func (g *generator) nonce(account int) ledger.Nonce {
	g.nonces[account]++
	return g.nonces[account] - 1
}
