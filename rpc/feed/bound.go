package feed

import (
	"encoding/json"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The readers in this file serve API keys that are bound to accounts. They encode each notice themselves,
// because a block's cached JSON contains every account's data.

// opaqueEnd is like End, but does not reveal the number of transactions.
func (b *Block) opaqueEnd() wire.Cursor {
	return wire.Cursor{Height: uint64(b.Height), Index: wire.IndexBlockEnd}
}

// ReadBoundBlocks returns a reader of one notice per block, with the parts that a key with the binding sees.
func (f *Feed) ReadBoundBlocks(binding *apikey.Binding, behind wire.Cursor) *Reader {
	r := f.ReadHeads(func(b *Block, after int64) ([]Item, error) {
		if b.Height == 0 || after >= wire.IndexBlockEnd {
			return nil, nil
		}
		return []Item{{Cursor: b.opaqueEnd(), JSON: func() ([]byte, error) { return b.boundWhole(binding) }}}, nil
	}, behind)
	r.end = (*Block).opaqueEnd
	return r
}

func (b *Block) boundWhole(binding *apikey.Binding) ([]byte, error) {
	header, err := Memo(b, "boundHeader", func() (*wire.Block, error) { // the same for every binding
		block, err := b.header()
		return visible.Block(binding, block), err
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(wire.Notice{Cursor: b.opaqueEnd(), Block: header, Own: b.boundEvents(binding, &Filter{})})
}

// ReadBoundNotices is like ReadNotices, but returns only the parts that a key with the binding sees, and matches
// the filter against those parts alone. The filter's account, if set, must be in the binding, and its member
// must not be set.
func (f *Feed) ReadBoundNotices(binding *apikey.Binding, holdings visible.Holdings, filter *Filter, behind wire.Cursor) *Reader {
	accounts := binding.Accounts()
	if filter.Account != nil {
		accounts = []crypto.Address{*filter.Account}
	}
	r := f.Read(func(b *Block, after int64) ([]Item, error) {
		return b.boundNotices(binding, holdings, accounts, filter, after)
	}, behind)
	r.end = (*Block).opaqueEnd
	r.parts = boundParts(binding)
	r.filter = filter
	r.shown = func(events []wire.Event) ([]wire.Event, error) { return visible.BlockEvents(binding, holdings, events) }
	// Seeking by asset or reference would stop at other accounts' blocks, and progress notices would show where.
	for i := range accounts {
		r.seeks = append(r.seeks, &Filter{Account: &accounts[i]})
	}
	return r
}

func (b *Block) boundNotices(binding *apikey.Binding, holdings visible.Holdings, accounts []crypto.Address, filter *Filter,
	after int64) (items []Item, err error) {
	var involved places
	for _, account := range accounts {
		involved = append(involved, b.mentions().parties[account]...)
	}
	slices.Sort(involved)
	for _, place := range slices.Compact(involved) {
		if int64(place) <= after {
			continue
		}
		n := wire.Notice{Cursor: wire.Cursor{Height: uint64(b.Height), Index: int64(place)}}
		if place == ownPlace {
			n.Own = b.boundEvents(binding, filter)
		} else if hidden, err := visible.Hidden(binding, holdings, b.receipt(int(place)).Sender, b.receipt(int(place)).Events); err != nil {
			return nil, err
		} else if receipt := visible.Receipt(binding, b.receipt(int(place))); !hidden && filter.matchesEvents(receipt.Events) {
			n.Receipt = receipt
		}
		if n.Own != nil || n.Receipt != nil {
			items = append(items, Item{Cursor: n.Cursor, JSON: func() ([]byte, error) { return json.Marshal(n) }})
		}
	}
	return items, nil
}

// boundEvents returns the block-level events that the key sees and that match the filter, or nil if there are none.
func (b *Block) boundEvents(binding *apikey.Binding, filter *Filter) *wire.BlockEvents {
	var events []wire.Event
	for i := range b.Events {
		if !visible.Event(binding, &b.Events[i]) {
			continue
		}
		if e := visible.Redacted(wire.Event{Event: b.Events[i]}); filter.chooses(&e.Event, nil) {
			events = append(events, e)
		}
	}
	if events == nil {
		return nil
	}
	return &wire.BlockEvents{Height: uint64(b.Height), BlockHash: b.Hash, BlockTime: uint64(b.Time), Events: events}
}

// matchesEvents reports whether a receipt with these events meets the filter's asset and reference conditions.
func (f *Filter) matchesEvents(events []wire.Event) bool {
	meets := func(condition Filter) bool {
		return condition.everything() || slices.ContainsFunc(events, func(e wire.Event) bool { return condition.chooses(&e.Event, nil) })
	}
	return meets(Filter{Asset: f.Asset}) && meets(Filter{Reference: f.Reference})
}
