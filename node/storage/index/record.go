package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// formatVersion is the version of the keys and values below. rekey migrates format 2, and earlier
// formats are rebuilt from the blocks.
const (
	formatVersion = 3
	formatRekeyed = 2
)

// A key is a letter, which names its key space, followed by fixed-width parts, with numbers in big-endian
// order. The exceptions are symbols, which end their keys, and references, which end with a zero byte. Values
// are RLP unless a width is given. The cursor counts the keys of each space, so recounting them detects lost
// keys.
//
//	m                            cursor: [format, networkHash, height, [count…], unspent, base?]
//	b height8                    block: [hash, time, root]
//	B hash32                     height8 of the block with this hash
//	t hash32                     place of a transaction: height8 index4
//	n sender20 nonce8            place of the transaction that spent the nonce
//	r height8 index4             receipt
//	e height8                    block-level events: [event…]; absent if there are none
//	a account20 height8 order4   account history (empty value): order 0 is the block-level
//	                             events, and n is the transaction with index n - 1
//	h asset20 height8 order4     asset history (empty value)
//	f reference 00 height8 order4  reference history (empty value); the reference is in Unicode NFC
//	v account20 asset20 height8  balance from this height on: [available, held]
//	u account20 height8          account from this height on: [nextNonce, status, member]
//	s asset20 height8            asset from this height on
//	y symbol                     asset20
//
// Height 0 is the genesis. An index that starts later (see Start) has the state at its base and the history
// after it. The value after a block is the last entry at or below that block's height. Dishonest validators
// could include a transaction again if it did not spend its nonce. Its t key then points to the inclusion that
// spent the nonce or, if none did, to the first inclusion (but see Undo). testdata/format.golden shows a complete index.
// opening.go lists the additional keys of a successor network, and supplement.go those of payments and debits.
var keyMeta = []byte{'m'}

const (
	spaceBlock        = 'b'
	spaceBlockHash    = 'B'
	spaceTx           = 't'
	spaceNonce        = 'n'
	spaceReceipt      = 'r'
	spaceEvents       = 'e'
	spaceHistory      = 'a'
	spaceAssetHistory = 'h'
	spaceReference    = 'f'
	spaceBalance      = 'v'
	spaceAccount      = 'u'
	spaceAsset        = 's'
	spaceSymbol       = 'y'
)

// spaces lists the key spaces in the order of the cursor's counts.
var spaces = [...]struct {
	letter byte
	name   string
}{
	{spaceBlock, "blocks"},
	{spaceBlockHash, "blocks by hash"},
	{spaceTx, "transactions by hash"},
	{spaceNonce, "transactions by nonce"},
	{spaceReceipt, "receipts"},
	{spaceHistory, "history of accounts"},
	{spaceBalance, "balances"},
	{spaceAccount, "accounts"},
	{spaceAsset, "assets"},
	{spaceSymbol, "symbols"},
	{spaceEvents, "events of blocks"},
	{spaceAssetHistory, "history of assets"},
	{spaceReference, "history of references"},
}

// keyCounts holds the number of keys in each space, indexed by its letter.
type keyCounts [256]uint64

func (c *keyCounts) list() []uint64 {
	out := make([]uint64, len(spaces))
	for i, s := range spaces {
		out[i] = c[s.letter]
	}
	return out
}

// key builds a database key from a key space's letter and the given parts.
func key(space byte, parts ...[]byte) []byte {
	return appendKey(make([]byte, 0, 64), space, parts...)
}

// appendKey is like key, but appends to an existing buffer.
func appendKey(to []byte, space byte, parts ...[]byte) []byte {
	to = append(to, space)
	for _, p := range parts {
		to = append(to, p...)
	}
	return to
}

func be64(v uint64) []byte { return binary.BigEndian.AppendUint64(nil, v) }

func height8(h ledger.Height) []byte { return be64(uint64(h)) }

// metaRecord is the cursor. In all formats so far, it starts with the fields Format and Network.
type metaRecord struct {
	Format  uint64
	Network crypto.Hash
	Height  uint64
	Counts  []uint64 // number of keys in each of spaces
	Unspent uint64   // transactions so far that spent no nonce
	Base    uint64   `rlp:"optional"` // see Index.Base
}

// errNewer means that a newer release wrote the index.
var errNewer = errors.New("use the version that wrote the index, or delete the directory to rebuild the index from the blocks")

// olderError means that the index has an outdated format.
type olderError struct {
	format  uint64
	network crypto.Hash
}

func (e *olderError) Error() string {
	return fmt.Sprintf("it has the outdated format %d, and this release uses format %d", e.format, formatVersion)
}

// decodeMeta decodes the cursor. Any error except errNewer or an olderError means that the cursor is damaged.
func decodeMeta(raw []byte) (m metaRecord, err error) {
	var head struct {
		Format uint64
		Rest   []rlp.RawValue `rlp:"tail"`
	}
	if err := rlp.DecodeBytes(raw, &head); err != nil {
		return m, err
	}
	switch {
	case head.Format > formatVersion:
		return m, fmt.Errorf("it has format %d, and this version reads formats up to %d: %w", head.Format, formatVersion, errNewer)
	case head.Format == 0:
		return m, errors.New("it has no format")
	case head.Format < formatRekeyed && len(head.Rest) > 0: // the network is second in every older format
		older := &olderError{format: head.Format}
		if err := rlp.DecodeBytes(head.Rest[0], &older.network); err != nil {
			return m, err
		}
		return m, older
	}
	if err := rlp.DecodeBytes(raw, &m); err != nil {
		return m, err
	}
	if len(m.Counts) != len(spaces) {
		return m, fmt.Errorf("it counts %d key spaces, expected %d", len(m.Counts), len(spaces))
	}
	return m, nil
}

type blockRecord struct {
	Hash crypto.Hash
	Time uint64
	Root crypto.Hash
}

func decodePlace(raw []byte) (ledger.Place, error) {
	if len(raw) != 12 {
		return ledger.Place{}, fmt.Errorf("place record %x is damaged", raw)
	}
	return ledger.Place{Height: ledger.Height(binary.BigEndian.Uint64(raw)), Index: binary.BigEndian.Uint32(raw[8:])}, nil
}

// receiptRecord is a receipt without the fields that come from its chain position and block.
type receiptRecord struct {
	Hash     crypto.Hash
	BodyHash crypto.Hash
	Sender   crypto.Address
	Nonce    uint64
	Kind     uint8
	Code     uint32
	Events   []eventRecord
}

// eventRecord is a stored event. Zero addresses and hashes are stored empty. Some event fields (see
// docs/reference/formats.md) share a slot:
//
//	Account    issuer, arbiter
//	From       owner
//	To         spender
//	Amount     cap
//	Reference  validator, actions, text
//	Symbol     cause (of an allowance's or recovery's end)
//	Name       uri, status, action, purpose
//	Decimals   choice, monthly
//	Flags      roles, delay, code, period
//	Other      hold, member
//	Number     reason, cause (1 released, 2 expired), threshold, power, proposal, value, version, numerator, renews
//	Until      expiry, failedAction, effect, height, denominator
//	Keys       key, payees
type eventRecord struct {
	Type                     uint8
	Account, From, To, Asset []byte
	Amount                   []byte
	Reference                string
	Symbol                   string `rlp:"optional"`
	Name                     string `rlp:"optional"`
	Decimals                 uint8  `rlp:"optional"`
	Flags                    uint32 `rlp:"optional"`
	Other                    []byte `rlp:"optional"`
	Number                   uint64 `rlp:"optional"`
	Until                    uint64 `rlp:"optional"`
	Keys                     string `rlp:"optional"`
	Nodes                    string `rlp:"optional"`
	Hash                     []byte `rlp:"optional"`
	Spent, Remaining         []byte `rlp:"optional"`
}

func recordOf(tx *ledger.Tx, result *ledger.TxResult) *receiptRecord {
	r := &receiptRecord{
		Hash: tx.Hash, BodyHash: result.BodyHash, Sender: tx.Sender, Nonce: uint64(tx.Nonce), Code: uint32(result.Code),
		Events: recordsOf(result.Events),
	}
	if tx.Op != nil {
		r.Kind = uint8(tx.Op.Kind())
	}
	return r
}

// recordsOf converts events to records, which alias the events' memory.
func recordsOf(events []ledger.Event) []eventRecord {
	out := make([]eventRecord, len(events))
	for i := range events {
		e := &events[i]
		out[i] = eventRecord{
			Type: uint8(e.Type), Account: unlessZero(&e.Account), From: unlessZero(&e.From), To: unlessZero(&e.To),
			Asset: unlessZero(&e.Asset), Amount: e.Amount.Bytes(), Reference: e.Reference,
			Symbol: e.Symbol, Name: e.Name, Decimals: e.Decimals, Flags: e.Flags,
			Other: unlessZero(&e.Other), Number: e.Number, Until: uint64(e.Until), Keys: e.Keys, Nodes: e.Nodes,
		}
		if e.Hash != (crypto.Hash{}) {
			out[i].Hash = e.Hash[:]
		}
		if !e.Spent.IsZero() || !e.Remaining.IsZero() { // RLP omits an optional slice only if it is nil
			out[i].Spent, out[i].Remaining = e.Spent.Bytes(), e.Remaining.Bytes()
		}
	}
	return out
}

// unlessZero returns the address as a slice, or nil if the address is zero.
func unlessZero(a *crypto.Address) []byte {
	if a.IsZero() {
		return nil
	}
	return a[:]
}

// event is the inverse of recordsOf for one event.
func (r *eventRecord) event() (ledger.Event, error) {
	e := ledger.Event{
		Type: ledger.EventType(r.Type), Reference: r.Reference,
		Symbol: r.Symbol, Name: r.Name, Decimals: r.Decimals, Flags: r.Flags,
		Number: r.Number, Until: ledger.UnixTime(r.Until), Keys: r.Keys, Nodes: r.Nodes,
	}
	ok := e.Type.Name() != "unknown" && (len(r.Hash) == 0 || len(r.Hash) == len(e.Hash))
	copy(e.Hash[:], r.Hash)
	for _, part := range []struct {
		to   *crypto.Address
		from []byte
	}{{&e.Account, r.Account}, {&e.From, r.From}, {&e.To, r.To}, {&e.Asset, r.Asset}, {&e.Other, r.Other}} {
		ok = ok && (len(part.from) == 0 || len(part.from) == len(part.to))
		copy(part.to[:], part.from)
	}
	var inRange [3]bool
	e.Amount, inRange[0] = ledger.AmountFromBytes(r.Amount)
	e.Spent, inRange[1] = ledger.AmountFromBytes(r.Spent)
	e.Remaining, inRange[2] = ledger.AmountFromBytes(r.Remaining)
	if !ok || inRange != [3]bool{true, true, true} {
		return ledger.Event{}, fmt.Errorf("event record %+v is damaged", *r)
	}
	return e, nil
}

// Receipt is a committed transaction's result and its position in the chain.
type Receipt struct {
	ledger.Place
	ledger.TxResult
	Hash, BlockHash crypto.Hash
	BlockTime       ledger.UnixTime
	Sender          crypto.Address
	Nonce           ledger.Nonce
	Kind            ledger.Kind
	// Converted is for the caller. The watchers of a transaction get the same Receipt, and can share one conversion.
	Converted atomic.Value
}

// newReceipt decodes a stored receipt.
func newReceipt(r *receiptRecord, at ledger.Place, block crypto.Hash, time ledger.UnixTime) (*Receipt, error) {
	out := &Receipt{
		Place: at, TxResult: ledger.TxResult{Code: ledger.Code(r.Code), BodyHash: r.BodyHash, Events: slices.Grow([]ledger.Event(nil), len(r.Events))},
		Hash: r.Hash, BlockHash: block, BlockTime: time, Sender: r.Sender, Nonce: ledger.Nonce(r.Nonce), Kind: ledger.Kind(r.Kind),
	}
	for i := range r.Events {
		event, err := r.Events[i].event()
		if err != nil {
			return nil, fmt.Errorf("receipt of %s: %w", r.Hash, err)
		}
		out.Events = append(out.Events, event)
	}
	return out, nil
}

type balanceRecord struct{ Available, Held []byte }

func decodeBalance(raw []byte) (ledger.Balance, error) {
	var r balanceRecord
	if err := rlp.DecodeBytes(raw, &r); err != nil {
		return ledger.Balance{}, fmt.Errorf("balance record %x: %w", raw, err)
	}
	available, ok1 := ledger.AmountFromBytes(r.Available)
	held, ok2 := ledger.AmountFromBytes(r.Held)
	if !ok1 || !ok2 {
		return ledger.Balance{}, fmt.Errorf("balance record %x is damaged", raw)
	}
	return ledger.Balance{Available: available, Held: held}, nil
}

type accountRecord struct {
	NextNonce uint64
	Status    uint8
	Member    crypto.Address // zero for none
}

type assetRecord struct {
	Symbol, Name string
	Decimals     uint8
	Issuer       crypto.Address
	Cap, Supply  []byte
	Flags        uint32
	Status       uint8
}

func recordOfAsset(a *ledger.Asset) *assetRecord {
	return &assetRecord{a.Symbol, a.Name, a.Decimals, a.Issuer, a.Cap.Bytes(), a.Supply.Bytes(), a.Flags, uint8(a.Status)}
}

func decodeAsset(raw []byte) (*ledger.Asset, error) {
	var r assetRecord
	if err := rlp.DecodeBytes(raw, &r); err != nil {
		return nil, fmt.Errorf("asset record %x: %w", raw, err)
	}
	supplyCap, ok1 := ledger.AmountFromBytes(r.Cap)
	supply, ok2 := ledger.AmountFromBytes(r.Supply)
	if !ok1 || !ok2 {
		return nil, fmt.Errorf("asset record %x is damaged", raw)
	}
	return &ledger.Asset{
		Symbol: r.Symbol, Name: r.Name, Decimals: r.Decimals, Issuer: r.Issuer,
		Cap: supplyCap, Supply: supply, Flags: r.Flags, Status: ledger.AssetStatus(r.Status),
	}, nil
}
