package index

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// growing is a generated chain with a growing number of accounts. Each block has two batch transfers to new addresses.
type growing struct {
	*finished
	legs int
}

func newGrowing(t testing.TB, blocks, legs int) *growing {
	g := &growing{finished: newFinished(t, 1, 0, 1), legs: legs}
	g.blocks, g.each = blocks, 0
	return g
}

func numberedHash(n int) crypto.Hash {
	return sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(n)))
}

func numberedAccount(n int) crypto.Address {
	hash := numberedHash(n)
	return crypto.Address(hash[:crypto.AddressSize])
}

func (g *growing) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	b, err := g.finished.Block(ctx, h)
	if b == nil || h == 0 {
		return b, err
	}
	for tx := range 2 {
		events := make([]ledger.Event, 0, 2*g.legs)
		for leg := range g.legs {
			to := numberedAccount((2*int(h-1)+tx)*g.legs + leg)
			events = append(events, ledger.Event{Type: ledger.EventAccountCreated, Account: to}, g.payment(g.accounts[0], to, 100_000))
		}
		addTransfer(b, g.accounts[0], 70*g.legs, events...)
	}
	return b, nil
}

func (g *growing) payment(from, to crypto.Address, amount uint64) ledger.Event {
	return ledger.Event{Type: ledger.EventTransfer, From: from, To: to, Asset: g.asset, Amount: ledger.NewAmount(amount)}
}

func addTransfer(b *explorer.Block, sender crypto.Address, size int, events ...ledger.Event) {
	hash := numberedHash(-int(b.Height)<<10 - len(b.Txs))
	b.Txs = append(b.Txs, &ledger.Tx{Raw: make([]byte, size), Hash: hash, Envelope: ledger.EnvelopeNative,
		Signers: []crypto.Address{sender}, Body: ledger.Body{Sender: sender, Op: &ledger.Transfer{}}})
	b.Results = append(b.Results, ledger.TxResult{BodyHash: hash, Events: events})
	b.SizeBytes += uint64(size)
}
