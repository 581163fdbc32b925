package rpc

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The fake node's reads of a part of a block.

func (m *memory) HeightOf(hash crypto.Hash) (ledger.Height, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.blocks, func(b *wire.Block) bool { return b.Hash == hash })
	return ledger.Height(i + 1), i >= 0, m.fail
}

func (m *memory) Summary(height ledger.Height) (*native.BlockSummary, error) {
	b, err := m.Block(height)
	if err != nil || b == nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done[height] == nil {
		return nil, &native.NotKeptError{From: height + 1}
	}
	s := &native.BlockSummary{Block: *b, Count: len(b.Transactions)}
	s.Transactions = []crypto.Hash{}
	return s, nil
}

func (m *memory) RawAt(at ledger.Place, _ crypto.Hash) ([]byte, error) {
	raw, err := m.Raw(at.Height, native.WholeBlock)
	if err != nil {
		return nil, err
	}
	return raw[at.Index], nil
}

func (m *memory) ScanReceipts(height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	return scanResults(m, height, from, to, visit)
}

// scanResults implements ScanReceipts. It clears each receipt after its visit, to expose callers that retain it.
func scanResults(chain native.Chain, height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	done, err := chain.BlockResults(height)
	if err != nil {
		return err
	}
	if to == native.WholeBlock {
		to = len(done.Receipts)
	}
	for more := true; more && from < to; from++ {
		r := *done.Receipts[from]
		r.Events = slices.Clone(r.Events)
		more = visit(&r)
		clear(r.Events)
		r = wire.Receipt{}
	}
	return nil
}

func (m *memory) SkimReceipts(height ledger.Height, n int, also func(*ledger.Event) bool, visit func(ledger.Code, uint32)) error {
	return m.ScanReceipts(height, 0, n, func(r *wire.Receipt) bool {
		var count uint32
		for _, e := range r.Events {
			if e.Type.Movement().ChangesOwner() || also(&e.Event) {
				count++
			}
		}
		visit(ledger.Code(r.Code), count)
		return true
	})
}
