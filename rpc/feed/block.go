package feed

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BlockResults holds the results of a block as the RPC presents them: a
// ledger.ExecutedBlock with receipts. It can have only some of them; see Source.Segment.
type BlockResults struct {
	Height   ledger.Height
	Hash     crypto.Hash
	Time     ledger.UnixTime
	Receipts []*wire.Receipt // of its transactions, in order
	Events   []ledger.Event  // block-level events, which precede the transactions
	Opening  Opening         // replaces Events in a successor network's block 0; nil in every other block

	Before, After int // the numbers of omitted receipts before and after Receipts
	StoredBytes   int // the size of the whole block; set only in the segment Head
}

// Block is a segment of a block, shared by many readers. Derived data is computed once, on
// demand. It is safe for concurrent use.
type Block struct {
	BlockResults
	source Source

	receipts []Fragment // JSON of each receipt's notice
	events   []Fragment // JSON of each block-level event
	own      Fragment   // JSON of the notice with all block-level events
	whole    Fragment   // JSON of the block's notice

	mentions func() *mentions
	members  func() (*members, error)

	mu    sync.Mutex     // guards memos, and is held while one is computed
	memos map[string]any // see Memo
}

// Memo returns the value cached in the block under name, calling the `make` argument to compute the value on
// first use. All values of one name must have the same type.
func Memo[T any](b *Block, name string, make func() (T, error)) (T, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if value, ok := b.memos[name]; ok {
		return value.(T), nil
	}
	value, err := make()
	if err == nil {
		b.memos[name] = value
	}
	return value, err
}

// Fragment is a piece of JSON that is rendered on first use. Concurrent callers may each render it, but they
// all produce the same bytes.
type Fragment struct{ text atomic.Pointer[[]byte] }

// Get returns the cached JSON, calling render if there is none.
func (f *Fragment) Get(render func() ([]byte, error)) ([]byte, error) {
	if text := f.text.Load(); text != nil {
		return *text, nil
	}
	text, err := render()
	if err == nil {
		f.text.Store(&text)
	}
	return text, err
}

func newBlock(source Source, done *BlockResults) *Block {
	b := &Block{
		BlockResults: *done,
		source:       source,
		receipts:     make([]Fragment, len(done.Receipts)),
		events:       make([]Fragment, len(done.Events)),
		memos:        map[string]any{},
	}
	b.mentions = sync.OnceValue(b.findMentions)
	b.members = sync.OnceValues(b.findMembers)
	return b
}

// weight estimates the block's memory use in bytes, including all JSON.
func (b *Block) weight() int {
	const (
		fixed   = 4 << 10
		receipt = 2 << 10
		event   = 2 << 10
		hash    = 70 // in the block's notice
	)
	total := fixed + event*len(b.Events) + hash*b.After
	for _, r := range b.Receipts {
		total += receipt + event*len(r.Events)
	}
	return total
}

// WorkBytes estimates the memory that a reader keeps alive or allocates while it selects and renders the segment's items.
func (b *Block) WorkBytes() int {
	if b.Height == 0 { // the node always has its events in memory, so a reader only lists their numbers
		return 8 * len(b.Events)
	}
	return b.weight() + 3*b.StoredBytes // a block's notice needs its transactions
}

// receipt returns the receipt with the given index in the whole block.
func (b *Block) receipt(index int) *wire.Receipt { return b.Receipts[index-b.Before] }

// End returns the cursor after everything in the whole block.
func (b *Block) End() wire.Cursor {
	if b.Opening != nil {
		return wire.Cursor{Index: partIndex((b.Opening.Len() - 1) / PartEvents)}
	}
	return wire.Cursor{Height: uint64(b.Height), Index: int64(b.Before+len(b.Receipts)+b.After) - 1}
}

// Item is one notice of a block. Its JSON is rendered on demand.
type Item struct {
	Cursor wire.Cursor
	JSON   func() ([]byte, error)
	Stream func(io.Writer) error // writes the same JSON; nil unless the notice can be too large to hold in memory
	Bytes  int                   // the memory that the item keeps if it outlives its segment; set only for Ethereum's logs
}

// Notices returns, in order, the block-level events and receipts that match filter and have an index greater
// than `after`. The first call with a filter builds a lookup table for the block. From then on, a filter that
// matches nothing costs O(1).
func (b *Block) Notices(filter *Filter, after int64) ([]Item, error) {
	if b.Height == 0 {
		return b.genesisNotices(filter, after)
	}
	if filter.everything() {
		return b.everyNotice(after), nil
	}
	places, err := b.places(filter)
	if err != nil {
		return nil, err
	}
	var items []Item
	for _, p := range places {
		switch {
		case int64(p) <= after:
		case p != ownPlace:
			items = append(items, b.receiptItem(int(p)))
		default:
			chosen, err := b.chosen(filter)
			if err != nil {
				return nil, err
			}
			if len(chosen) > 0 {
				items = append(items, b.item(wire.IndexOwnEvents, func() ([]byte, error) { return b.ownNotice(chosen) }))
			}
		}
	}
	return items, nil
}

func (b *Block) everyNotice(after int64) []Item {
	var items []Item
	if after < wire.IndexOwnEvents && len(b.Events) > 0 {
		items = append(items, b.item(wire.IndexOwnEvents, func() ([]byte, error) {
			return b.own.Get(func() ([]byte, error) { return b.ownNotice(Numbers(0, len(b.Events))) })
		}))
	}
	for i := max(after+1, int64(b.Before)); i < int64(b.Before+len(b.Receipts)); i++ {
		items = append(items, b.receiptItem(int(i)))
	}
	return items
}

func (b *Block) item(index int64, render func() ([]byte, error)) Item {
	return Item{Cursor: wire.Cursor{Height: uint64(b.Height), Index: index}, JSON: render}
}

func (b *Block) receiptItem(i int) Item {
	return b.item(int64(i), func() ([]byte, error) {
		return b.receipts[i-b.Before].Get(func() ([]byte, error) { return b.receiptNotice(i) })
	})
}

// Whole returns the notice for the block itself. The genesis block has no such notice.
func (b *Block) Whole(after int64) ([]Item, error) {
	end := b.End()
	if b.Height == 0 || after >= end.Index {
		return nil, nil
	}
	return []Item{{Cursor: end, JSON: func() ([]byte, error) { return b.whole.Get(b.wholeNotice) }}}, nil
}

// header loads the block's header and transaction hashes.
func (b *Block) header() (*wire.Block, error) {
	block, err := b.source.Block(b.Height)
	if err == nil && block == nil {
		err = ErrNotKept
	}
	if err != nil {
		return nil, fmt.Errorf("block %d: %w", b.Height, err)
	}
	return block, nil
}

func (b *Block) wholeNotice() ([]byte, error) {
	block, err := b.header()
	if err != nil {
		return nil, err
	}
	n := wire.Notice{Cursor: b.End(), Block: block}
	if len(b.Events) > 0 {
		n.Own = new(b.ownEvents())
	}
	return json.Marshal(n)
}

func (b *Block) ownEvents() wire.BlockEvents {
	return wire.BlockEvents{Height: uint64(b.Height), BlockHash: b.Hash, BlockTime: uint64(b.Time), Events: WireEvents(b.Events)}
}

// WireEvents wraps events for JSON. The result is never nil.
func WireEvents(events []ledger.Event) []wire.Event {
	out := make([]wire.Event, len(events))
	for i := range events {
		out[i].Event = events[i]
	}
	return out
}

// receiptNotice encodes a wire.Notice exactly as encoding/json would, but
// faster.
func (b *Block) receiptNotice(i int) ([]byte, error) {
	out := appendCursor(make([]byte, 0, 1024), wire.Cursor{Height: uint64(b.Height), Index: int64(i)})
	out, err := b.receipt(i).AppendJSON(append(out, `,"receipt":`...))
	return append(out, '}'), err
}

// ownNotice encodes a notice of block-level events. `chosen` lists the indexes of the events to include.
func (b *Block) ownNotice(chosen []uint32) ([]byte, error) {
	out := b.appendOwnStart(nil)
	for i, at := range chosen {
		text, err := b.events[at].Get(wire.Event{Event: b.Events[at]}.MarshalJSON)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, text...)
	}
	return append(out, ownEnd...), nil
}

// appendOwnStart appends everything that precedes the events in a notice of block-level events. ownEnd follows them.
func (b *Block) appendOwnStart(out []byte) []byte {
	out = appendCursor(out, wire.Cursor{Height: uint64(b.Height), Index: wire.IndexOwnEvents})
	return fmt.Appendf(out, `,"own":{"height":%d,"blockHash":"%s","blockTime":%d,"events":[`, b.Height, b.Hash, b.Time)
}

const ownEnd = `]}}`

// appendCursor appends the start of a notice, up to and including its cursor.
func appendCursor(out []byte, c wire.Cursor) []byte {
	out = strconv.AppendUint(append(out, `{"cursor":{"height":`...), c.Height, 10)
	return append(strconv.AppendInt(append(out, `,"index":`...), c.Index, 10), '}')
}

// Progress returns a notice that contains only a cursor.
func Progress(c wire.Cursor) []byte { return append(appendCursor(nil, c), '}') }

// ownPlace represents the block-level events in a list of receipt indexes.
const ownPlace = wire.IndexOwnEvents

// places is a list of receipt indexes in block order, without duplicates.
type places []int32

func (p places) with(place int32) places {
	if len(p) > 0 && p[len(p)-1] == place {
		return p
	}
	return append(p, place)
}

// The mentions type indexes the block's receipts by party, asset and reference.
type mentions struct {
	parties, assets map[crypto.Address]places
	references      map[string]places
}

func (b *Block) findMentions() *mentions {
	t := &mentions{parties: map[crypto.Address]places{}, assets: map[crypto.Address]places{}, references: map[string]places{}}
	for i := range b.Events {
		t.event(ownPlace, &b.Events[i])
	}
	for i, r := range b.Receipts {
		place := int32(b.Before + i)
		t.parties[r.Sender] = t.parties[r.Sender].with(place)
		for j := range r.Events {
			t.event(place, &r.Events[j].Event)
		}
	}
	return t
}

func (t *mentions) event(place int32, e *ledger.Event) {
	partiesOf(e, func(a crypto.Address) { t.parties[a] = t.parties[a].with(place) })
	if !e.Asset.IsZero() {
		t.assets[e.Asset] = t.assets[e.Asset].with(place)
	}
	if r := e.SenderReference(); r != "" {
		t.references[r] = t.references[r].with(place)
	}
}

// The members type indexes the block's accounts by sponsoring member.
type members struct {
	of map[crypto.Address]crypto.Address // the member of each account that has one
	at map[crypto.Address]places         // the receipts that involve each member
}

func (b *Block) findMembers() (*members, error) {
	t := b.mentions()
	m := &members{of: map[crypto.Address]crypto.Address{}, at: map[crypto.Address]places{}}
	for party, at := range t.parties {
		m.at[party] = append(m.at[party], at...) // the party may itself be a member
		member, err := b.source.Member(b.Height, party)
		if err != nil {
			return nil, fmt.Errorf("look up the member of account %s at height %d: %w", party, b.Height, err)
		}
		if !member.IsZero() && member != party {
			m.of[party] = member
			m.at[member] = append(m.at[member], at...)
		}
	}
	for member, at := range m.at {
		slices.Sort(at)
		m.at[member] = slices.Compact(at)
	}
	return m, nil
}

// places returns the indexes of the receipts that meet all of the filter's conditions. If each condition is
// met by at least one block-level event, the list also includes ownPlace, the index that represents those
// events.
func (b *Block) places(f *Filter) (places, error) {
	var lists []places
	t := b.mentions()
	if f.Account != nil {
		lists = append(lists, t.parties[*f.Account])
	}
	if f.Asset != nil {
		lists = append(lists, t.assets[*f.Asset])
	}
	if f.Reference != nil {
		lists = append(lists, t.references[*f.Reference])
	}
	for _, list := range lists {
		if len(list) == 0 {
			return nil, nil // return before loading members, which needs state reads
		}
	}
	if f.Member != nil {
		m, err := b.members()
		if err != nil {
			return nil, err
		}
		lists = append(lists, m.at[*f.Member])
	}
	common := lists[0]
	for _, list := range lists[1:] {
		common = Intersection(common, list)
	}
	return common, nil
}

// Intersection returns, in a new list, the numbers that two ascending lists have in common.
func Intersection[T cmp.Ordered](a, b []T) (both []T) {
	if len(a) > len(b) {
		a, b = b, a
	}
	for _, n := range a {
		if len(b) > 0 && b[0] < n {
			skip, _ := slices.BinarySearch(b, n)
			b = b[skip:]
		}
		if len(b) > 0 && b[0] == n {
			both, b = append(both, n), b[1:]
		}
	}
	return both
}

// Block.chosen returns the indexes of the block-level events that meet all of the filter's conditions.
func (b *Block) chosen(f *Filter) (out []uint32, err error) {
	var m *members
	if f.Member != nil {
		if m, err = b.members(); err != nil {
			return nil, err
		}
	}
	for i := range b.Events {
		if f.chooses(&b.Events[i], m) {
			out = append(out, uint32(i))
		}
	}
	return out, nil
}

// ErrNotKept means that the node has pruned the block.
var ErrNotKept = errors.New("the node has pruned this block")
