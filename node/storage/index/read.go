package index

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"sort"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// BlockInfo is the index's record of a block.
type BlockInfo struct {
	Height ledger.Height
	Hash   crypto.Hash
	Time   ledger.UnixTime
	Root   crypto.Hash // of the state after the block
}

// Block returns the block at height, or nil if it is not indexed.
func (x *Index) Block(height ledger.Height) (info *BlockInfo, err error) {
	defer x.watch(&err)
	if height > x.Height() {
		return nil, nil
	}
	return x.block(height)
}

// block is like Block, but does not report a failure to Options.Failed.
func (x *Index) block(height ledger.Height) (*BlockInfo, error) {
	raw, err := x.db.Get(key(spaceBlock, height8(height)))
	if err != nil || raw == nil {
		return nil, err
	}
	var r blockRecord
	if err := rlp.DecodeBytes(raw, &r); err != nil {
		return nil, fmt.Errorf("block record %d: %w", height, err)
	}
	return &BlockInfo{height, r.Hash, ledger.UnixTime(r.Time), r.Root}, nil
}

// HeightSince returns the first height whose block time is at least since, or the height after the last block. It returns
// 1 unless a retained block is older, because a pruned block may be the first.
func (x *Index) HeightSince(since ledger.UnixTime) (first ledger.Height, err error) {
	defer x.watch(&err)
	base := x.Base()
	older := sort.Search(int(max(x.Height(), base)-base), func(i int) bool {
		block, failure := x.block(base + 1 + ledger.Height(i))
		err = cmp.Or(err, failure)
		return block == nil || block.Time >= since
	})
	if err == nil && x.Base() != base { // some of those blocks may have been pruned during the search
		return x.HeightSince(since)
	}
	if older == 0 {
		return 1, err
	}
	return base + 1 + ledger.Height(older), err
}

// BlockEvents returns the block-level events at height.
func (x *Index) BlockEvents(height ledger.Height) (events []ledger.Event, err error) {
	defer x.watch(&err)
	if height > x.Height() {
		return nil, nil
	}
	raw, err := x.db.Get(key(spaceEvents, height8(height)))
	if err != nil || raw == nil {
		return nil, err
	}
	if err := x.mayDecode(len(raw)); err != nil {
		return nil, err
	}
	var records []eventRecord
	if err := rlp.DecodeBytes(raw, &records); err != nil {
		return nil, fmt.Errorf("events of block %d: %w", height, err)
	}
	for i := range records {
		e, err := records[i].event()
		if err != nil {
			return nil, fmt.Errorf("events of block %d: %w", height, err)
		}
		events = append(events, e)
	}
	return events, nil
}

// HeightOf finds the block with this hash; ok is false when there is none.
func (x *Index) HeightOf(block crypto.Hash) (height ledger.Height, ok bool, err error) {
	defer x.watch(&err)
	raw, err := x.db.Get(key(spaceBlockHash, block[:]))
	if err != nil || raw == nil {
		return 0, false, err
	}
	if len(raw) != 8 {
		return 0, false, fmt.Errorf("block hash record %x is damaged", raw)
	}
	height = ledger.Height(binary.BigEndian.Uint64(raw))
	return height, height <= x.Height(), nil
}

// Place returns a transaction's chain position. ok is false if the transaction is not indexed. Blocks that are
// written but not yet published are ignored, so that a receipt is never visible before its effects.
func (x *Index) Place(tx crypto.Hash) (at ledger.Place, ok bool, err error) {
	defer x.watch(&err)
	raw, err := x.db.Get(key(spaceTx, tx[:]))
	if err != nil || raw == nil {
		return ledger.Place{}, false, err
	}
	at, err = decodePlace(raw)
	return at, err == nil && at.Height <= x.Height(), err
}

// Receipt returns a transaction's receipt, or nil if it is not indexed.
func (x *Index) Receipt(tx crypto.Hash) (r *Receipt, err error) {
	defer x.watch(&err)
	at, ok, err := x.Place(tx)
	if err != nil || !ok {
		return nil, err
	}
	return x.receiptAt(at)
}

// ReceiptByNonce returns the receipt of the transaction that spent a nonce, or nil.
func (x *Index) ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (r *Receipt, err error) {
	defer x.watch(&err)
	raw, err := x.db.Get(key(spaceNonce, sender[:], be64(uint64(nonce))))
	if err != nil || raw == nil {
		return nil, err
	}
	p, err := decodePlace(raw)
	if err != nil || p.Height > x.Height() {
		return nil, err
	}
	return x.receiptAt(p)
}

// receiptAt returns the receipt at an indexed chain position, or nil if the receipt was pruned concurrently.
func (x *Index) receiptAt(p ledger.Place) (*Receipt, error) {
	r, err := x.readReceipt(p)
	if p.Height <= x.Base() {
		return nil, nil
	}
	return r, err
}

func (x *Index) readReceipt(p ledger.Place) (*Receipt, error) {
	raw, err := x.db.Get(key(spaceReceipt, placeBytes(p)))
	if err == nil {
		err = x.mayDecode(len(raw))
	}
	if err != nil {
		return nil, fmt.Errorf("receipt %d/%d: %w", p.Height, p.Index, err)
	}
	block, err := x.Block(p.Height)
	if err == nil && block == nil {
		err = errors.New("block record is missing")
	}
	if err != nil {
		return nil, fmt.Errorf("receipt %d/%d: %w", p.Height, p.Index, err)
	}
	return decodeReceipt(raw, p, block)
}

// Receipts returns a block's receipts in order, or nil if the block is not indexed.
func (x *Index) Receipts(height ledger.Height) (out []*Receipt, err error) {
	defer x.watch(&err)
	block, err := x.Block(height)
	if err != nil || block == nil {
		return nil, err
	}
	prefix, stored := key(spaceReceipt, height8(height)), 0
	for it := range scan(x.db.Iterator, prefix, nextPrefix(prefix), &err) {
		at, err := decodePlace(it.Key()[1:])
		if err != nil {
			return nil, err
		}
		raw := it.Value()
		stored += len(raw)
		if err := x.mayDecode(stored); err != nil {
			return nil, err
		}
		r, err := decodeReceipt(raw, at, block)
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, err
}

// watch reports a failed read to Options.Failed.
func (x *Index) watch(err *error) {
	if _, refused := errors.AsType[refusal](*err); *err != nil && !refused && x.failed != nil {
		x.failed(fmt.Errorf("receipt index in %s: %w: delete that directory and restart the node to rebuild the index from the blocks", x.dir, *err))
	}
}

// AccountInfo is the index's record of an account, without its balances.
type AccountInfo struct {
	NextNonce ledger.Nonce
	Status    ledger.AccountStatus
	Member    crypto.Address // zero for none
}

// AccountAt returns an account as it was after the block at height. ok is false if the account did not exist.
func (x *Index) AccountAt(account crypto.Address, height ledger.Height) (info AccountInfo, ok bool, err error) {
	defer x.watch(&err)
	r, err := accountAt(x.db, account, height)
	if err != nil || r == nil {
		return AccountInfo{}, false, err
	}
	return AccountInfo{ledger.Nonce(r.NextNonce), ledger.AccountStatus(r.Status), r.Member}, true, nil
}

// BalanceAt returns a balance after the block at height.
func (x *Index) BalanceAt(account, asset crypto.Address, height ledger.Height) (b ledger.Balance, err error) {
	defer x.watch(&err)
	return balanceAt(x.db, balanceID{account, asset}, height)
}

// HeldAsset is an account's balance of one asset.
type HeldAsset struct {
	Asset   crypto.Address
	Balance ledger.Balance
}

// AssetAt returns an asset as it was after the block at height, or nil if the asset did not exist. The Holds
// field is always 0, because counting holds would require tracking each hold's remaining amount. No API exposes
// that field, and the ledger reads it from the state.
func (x *Index) AssetAt(asset crypto.Address, height ledger.Height) (record *ledger.Asset, err error) {
	defer x.watch(&err)
	return assetAt(x.db, asset, height)
}

// AssetBySymbol finds an asset's address, regardless of the height at which the asset was created.
func (x *Index) AssetBySymbol(symbol string) (asset crypto.Address, ok bool, err error) {
	defer x.watch(&err)
	raw, err := x.db.Get(key(spaceSymbol, []byte(symbol)))
	if err != nil || len(raw) != len(asset) {
		return asset, false, err
	}
	copy(asset[:], raw)
	return asset, true, nil
}

// AssetsAt calls visit for each asset that existed after the block at height, until visit returns false. Assets
// are visited in address order, starting above the address `after`. Their values are as in AssetAt.
func (x *Index) AssetsAt(after crypto.Address, height ledger.Height, visit func(crypto.Address, *ledger.Asset) bool) (err error) {
	defer x.watch(&err)
	return x.eachSuffix([]byte{spaceAsset}, after, func(asset crypto.Address) (bool, error) {
		a, err := x.AssetAt(asset, height)
		if err != nil || a == nil {
			return true, err
		}
		return visit(asset, a), nil
	})
}

// eachSuffix visits each distinct address that follows prefix in a key and is greater than `after`.
func (x *Index) eachSuffix(prefix []byte, after crypto.Address, visit func(crypto.Address) (bool, error)) error {
	end := nextPrefix(prefix)
	start := append(append([]byte{}, prefix...), after[:]...)
	if !after.IsZero() {
		start = nextPrefix(start)
	}
	for start != nil {
		address, found, err := x.firstSuffix(start, end, len(prefix))
		if err != nil || !found {
			return err
		}
		more, err := visit(address)
		if err != nil || !more {
			return err
		}
		start = nextPrefix(append(append([]byte{}, prefix...), address[:]...))
	}
	return nil
}

func (x *Index) firstSuffix(start, end []byte, skip int) (address crypto.Address, found bool, err error) {
	for it := range scan(x.db.Iterator, start, end, &err) {
		copy(address[:], it.Key()[skip:])
		return address, true, nil
	}
	return address, false, err
}

// nextPrefix returns the smallest key above every key that starts with p, or nil.
func nextPrefix(p []byte) []byte {
	out := append([]byte{}, p...)
	for i := len(out) - 1; i >= 0; i-- {
		if out[i]++; out[i] != 0 {
			return out[:i+1]
		}
	}
	return nil
}

// Results returns the transaction results of an indexed block that has the given number of transactions.
func (x *Index) Results(height ledger.Height, txs int) ([]ledger.TxResult, error) {
	receipts, err := x.Receipts(height)
	if err != nil {
		return nil, err
	}
	if len(receipts) != txs {
		return nil, fmt.Errorf("block %d has %d transactions, but the receipt index has %d", height, txs, len(receipts))
	}
	out := make([]ledger.TxResult, txs)
	for i, r := range receipts {
		out[i] = r.TxResult
	}
	return out, nil
}
