package backend

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// View returns the state at a height. It reads from the store if the store still has that height, and
// otherwise from the receipt index, which has every retained height. Both sources give the same results.
func (b *Backend) View(height ledger.Height) (native.View, error) {
	if height > b.Height() {
		return nil, native.ErrUnknownHeight
	}
	if base := b.Index.Base(); height < base {
		return nil, &native.NotKeptError{From: base + 1}
	}
	past := &pastView{b.Index, height}
	if height == 0 {
		return past, nil
	}
	v, err := b.Store.At(height)
	if errors.Is(err, store.ErrUnknownHeight) {
		return past, nil
	}
	if err != nil {
		return nil, err
	}
	return &stateView{v, past, b.Failed}, nil
}

// stateView reads from the store, and falls back to the index if later commits have pruned the view's
// height.
type stateView struct {
	state  *store.View
	past   *pastView
	failed func(error)
}

// orIndex falls back to the `past` function if err means that the store has pruned the view's height. Any
// other error is a storage failure, which stops the node.
func orIndex[T any](s *stateView, v T, err error, past func() (T, error)) (T, error) {
	if errors.Is(err, store.ErrUnknownHeight) {
		return past()
	}
	if err != nil {
		s.failed(fmt.Errorf("committed state: %w", err))
	}
	return v, err
}

// readRecord returns the record at a state key, or the zero value and false if there is none.
func readRecord[T any](state ledger.Reader, key []byte, decode func([]byte) (T, error)) (record T, found bool, err error) {
	raw, err := state.Get(key)
	if err != nil || raw == nil {
		return record, false, err
	}
	record, err = decode(raw)
	return record, err == nil, err
}

func (v *stateView) Account(address crypto.Address) (*wire.AccountInfo, error) {
	record, found, err := readRecord(v.state, ledger.KeyAccount(address), ledger.DecodeAccount)
	if found {
		return newAccount(address, index.AccountInfo{NextNonce: record.Window.Next, Status: record.Status, Member: record.Member}), nil
	}
	return orIndex(v, nil, err, func() (*wire.AccountInfo, error) { return v.past.Account(address) })
}

func (v *stateView) Member(account crypto.Address) (crypto.Address, error) {
	record, _, err := readRecord(v.state, ledger.KeyAccount(account), ledger.DecodeAccount)
	return orIndex(v, record.Member, err, func() (crypto.Address, error) { return v.past.Member(account) })
}

func (v *stateView) Balances(account, after crypto.Address, limit int) (*wire.BalancePage, error) {
	held, err := v.held(account, after, limit)
	if err != nil {
		return orIndex(v, nil, err, func() (*wire.BalancePage, error) { return v.past.Balances(account, after, limit) })
	}
	return newBalancePage(held, limit, v.Asset)
}

// held lists up to limit + 1 of an account's balances, ascending by asset.
func (v *stateView) held(address, after crypto.Address, limit int) ([]index.HeldAsset, error) {
	var out []index.HeldAsset
	var decodeErr error
	prefix := ledger.KeyBalances(address)
	err := v.state.Scan(prefix, ledger.KeyBalance(address, after), func(key, value []byte) bool {
		var h index.HeldAsset
		copy(h.Asset[:], key[len(prefix):])
		h.Balance, decodeErr = ledger.DecodeBalance(value)
		out = append(out, h)
		return decodeErr == nil && len(out) <= limit
	})
	return out, errors.Join(err, decodeErr)
}

func (v *stateView) Balance(account, asset crypto.Address) (ledger.Balance, error) {
	b, _, err := readRecord(v.state, ledger.KeyBalance(account, asset), ledger.DecodeBalance)
	return orIndex(v, b, err, func() (ledger.Balance, error) { return v.past.Balance(account, asset) })
}

func (v *stateView) Asset(asset crypto.Address) (*wire.Asset, error) {
	record, found, err := readRecord(v.state, ledger.KeyAsset(asset), ledger.DecodeAsset)
	if found {
		return newAsset(asset, &record), nil
	}
	return orIndex(v, nil, err, func() (*wire.Asset, error) { return v.past.Asset(asset) })
}

// AssetBySymbol and Assets find assets in the index, but read them from the state, because only the state counts
// open holds.
func (v *stateView) AssetBySymbol(symbol string) (*wire.Asset, error) {
	indexed, err := v.past.AssetBySymbol(symbol)
	if err != nil || indexed == nil {
		return nil, err
	}
	return v.Asset(indexed.Asset)
}

func (v *stateView) Assets(after crypto.Address, limit int) ([]wire.Asset, error) {
	assets, err := v.past.Assets(after, limit)
	for i := 0; err == nil && i < len(assets); i++ {
		var current *wire.Asset
		if current, err = v.Asset(assets[i].Asset); current != nil {
			assets[i] = *current
		}
	}
	return assets, err
}

// pastView reads the receipt index.
type pastView struct {
	index  *index.Index
	height ledger.Height
}

// ifRetained returns the result of a read, or NotKeptError if the index has started to prune the view's
// height.
func ifRetained[T any](v *pastView, result T, err error) (T, error) {
	if base := v.index.Base(); v.height < base {
		var none T
		return none, &native.NotKeptError{From: base + 1}
	}
	return result, err
}

func (v *pastView) Account(address crypto.Address) (*wire.AccountInfo, error) {
	info, ok, err := v.index.AccountAt(address, v.height)
	if err != nil || !ok {
		return ifRetained[*wire.AccountInfo](v, nil, err)
	}
	return ifRetained(v, newAccount(address, info), nil)
}

func (v *pastView) Balances(account, after crypto.Address, limit int) (*wire.BalancePage, error) {
	var held []index.HeldAsset
	err := v.index.EachBalanceAt(account, after, v.height, func(h index.HeldAsset) bool {
		held = append(held, h)
		return len(held) <= limit
	})
	if held, err = ifRetained(v, held, err); err != nil {
		return nil, err
	}
	return newBalancePage(held, limit, v.Asset)
}

func (v *pastView) Member(account crypto.Address) (crypto.Address, error) {
	info, _, err := v.index.AccountAt(account, v.height)
	return ifRetained(v, info.Member, err)
}

func (v *pastView) Balance(account, asset crypto.Address) (ledger.Balance, error) {
	balance, err := v.index.BalanceAt(account, asset, v.height)
	return ifRetained(v, balance, err)
}

func (v *pastView) Asset(asset crypto.Address) (*wire.Asset, error) {
	record, err := v.index.AssetAt(asset, v.height)
	if err != nil || record == nil {
		return ifRetained[*wire.Asset](v, nil, err)
	}
	return ifRetained(v, newAsset(asset, record), nil)
}

func (v *pastView) AssetBySymbol(symbol string) (*wire.Asset, error) {
	asset, ok, err := v.index.AssetBySymbol(symbol)
	if err != nil || !ok {
		return nil, err
	}
	return v.Asset(asset)
}

func (v *pastView) Assets(after crypto.Address, limit int) ([]wire.Asset, error) {
	out := make([]wire.Asset, 0, min(limit, 100))
	err := v.index.AssetsAt(after, v.height, func(asset crypto.Address, record *ledger.Asset) bool {
		out = append(out, *newAsset(asset, record))
		return len(out) < limit
	})
	return ifRetained(v, out, err)
}

func newAccount(address crypto.Address, info index.AccountInfo) *wire.AccountInfo {
	out := &wire.AccountInfo{Address: address, Status: info.Status.String(), NextNonce: uint64(info.NextNonce)}
	if !info.Member.IsZero() {
		out.Member = &info.Member
	}
	return out
}

// newBalancePage converts the nonzero balances among the first limit, and adds each asset's symbol.
func newBalancePage(held []index.HeldAsset, limit int, find func(crypto.Address) (*wire.Asset, error)) (*wire.BalancePage, error) {
	out := &wire.BalancePage{Items: make([]wire.AssetBalance, 0, len(held))}
	if len(held) > limit {
		held, out.Next = held[:limit], new(held[limit-1].Asset.String())
	}
	for _, h := range held {
		if h.Balance.IsZero() {
			continue
		}
		asset, err := find(h.Asset)
		if err != nil {
			return nil, err
		}
		line := wire.AssetBalance{Asset: h.Asset, Available: h.Balance.Available, Held: h.Balance.Held}
		if asset != nil {
			line.Symbol = asset.Symbol
		}
		out.Items = append(out.Items, line)
	}
	return out, nil
}

func newAsset(address crypto.Address, a *ledger.Asset) *wire.Asset {
	return &wire.Asset{
		Asset: address, Symbol: a.Symbol, Name: a.Name, Decimals: a.Decimals, Issuer: a.Issuer,
		Cap: a.Cap, Supply: a.Supply, Holds: a.Holds, Flags: a.Flags, Status: a.Status.String(),
	}
}
