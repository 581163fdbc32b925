package query

import (
	"context"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
)

// AssetFilter selects assets.
type AssetFilter struct {
	Issuer *crypto.Address
	Status string // not indexed, so pages can be short
}

// Asset is an asset's current state.
type Asset struct {
	Stamp
	AssetRef
	Name         string         `json:"name"`
	Issuer       crypto.Address `json:"issuer"`
	Cap          ledger.Amount  `json:"cap"` // "0" means no cap, other than the maximum of 2^128 - 1
	Supply       *ledger.Amount `json:"supply,omitempty" doc:"Omitted for a deposit asset if the API key is bound to accounts other than its issuer"`
	Flags        []string       `json:"flags"` // any of freezable, clawback, restricted and deposit
	Status       string         `json:"status"`
	URI          string         `json:"uri"`
	DocumentHash *crypto.Hash   `json:"documentHash"`
	Holders      uint64         `json:"holders"` // accounts with a non-zero balance
	Movements    uint64         `json:"movements"`
	Created      Place          `json:"created"`
	Settlement   bool           `json:"settlement"` // plain Ethereum value transfers move this asset
	Partial      bool           `json:"partial,omitempty" doc:"True if the API key is bound to accounts; 'holders' and 'movements' are then 0"`
	Deposit      *Deposit       `json:"deposit,omitempty" doc:"Only for a deposit asset"`

	deposit *store.DepositRecord // for addDeposit
}

// SupplyPoint is an asset's supply at a time.
type SupplyPoint struct {
	Time   uint64        `json:"time"`
	Supply ledger.Amount `json:"supply"`
}

// assetColumns selects from the assets table (alias d) and from the tables in assetJoins.
const (
	assetColumns = "d.asset, d.record, b.time_ms, c.holders, c.movements, p.settlement"
	assetJoins   = "JOIN blocks b ON b.height = (d.created >> 20) JOIN asset_counts c ON c.asset = d.asset JOIN progress p ON p.id = 1"
)

var assetStatuses = []ledger.AssetStatus{ledger.AssetActive, ledger.AssetPaused, ledger.AssetPausedByNetwork, ledger.AssetPausedByBoth,
	ledger.AssetRetired, ledger.AssetRetiredAndPaused}

func (q *reading) scanAsset(scan store.Scanner) (a Asset, err error) {
	var r store.AssetRecord
	var ms int64
	var settlement crypto.Address
	if err := scan(store.Bytes(a.Asset[:]), store.Record(&r), &ms, &a.Holders, &a.Movements, store.Bytes(settlement[:])); err != nil {
		return a, err
	}
	a.Symbol = r.Symbol
	a.Decimals = r.Decimals
	a.Name = r.Name
	a.Issuer = r.Issuer
	a.Cap = r.Cap
	if visible.Supply(q.binding(), r.Issuer, r.Flags) {
		a.Supply = new(r.Supply)
	}
	a.Status = r.Status.String()
	a.URI = r.URI
	a.deposit = r.Deposit
	a.Flags = describe.FlagNames(r.Flags)
	a.Settlement = settlement == a.Asset
	a.Created = placeOf(int64(r.Created), ms)
	if r.Hash != (crypto.Hash{}) {
		a.DocumentHash = &r.Hash
	}
	q.hideActivity(&a)
	return a, nil
}

// Assets lists assets, ascending by symbol.
func (r *Reader) Assets(ctx context.Context, f AssetFilter, p Page) (*List[Asset], error) {
	p.Ascending = true
	return view(ctx, r, func(q *reading) *List[Asset] {
		l := &list{letter: 'S', what: "assets", from: "assets", where: "1 = 1", texts: []string{"symbol"}, columns: assetColumns, joins: assetJoins}
		if f.Issuer != nil {
			l.where, l.args = "issuer = ?", []any{f.Issuer[:]}
		}
		if f.Status != "" {
			l.only("d.status = ?", int64(status(q, f.Status, assetStatuses)))
		}
		out := page(q, l, q.matchCursor(p, f), q.scanAsset)
		for i := range out.Items {
			q.addDeposit(&out.Items[i])
		}
		return out
	})
}

// Asset returns an asset by address.
func (r *Reader) Asset(ctx context.Context, asset crypto.Address) (*Asset, error) {
	return r.oneAsset(ctx, "d.asset = ?", asset[:])
}

// AssetRef returns an asset's symbol and decimals, which are cached.
func (r *Reader) AssetRef(ctx context.Context, asset crypto.Address) (AssetRef, error) {
	if ref, ok := r.assets.Get(asset); ok {
		return ref, nil
	}
	return peek(ctx, r, func(q *reading) AssetRef { return q.known(asset) })
}

// AssetBySymbol returns an asset by its case-insensitive symbol.
func (r *Reader) AssetBySymbol(ctx context.Context, symbol string) (*Asset, error) {
	if len(symbol) > ledger.MaxSymbolBytes {
		return nil, ErrNotFound
	}
	return r.oneAsset(ctx, "d.symbol = ?", []byte(strings.ToUpper(symbol)))
}

func (r *Reader) oneAsset(ctx context.Context, where string, arg any) (*Asset, error) {
	return peek(ctx, r, func(q *reading) *Asset {
		a := one(q, "asset", q.scanAsset, "SELECT "+assetColumns+" FROM assets d "+assetJoins+" WHERE "+where, arg)
		q.addDeposit(a)
		return a
	})
}
