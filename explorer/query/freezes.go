package query

import (
	"context"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/rpc/visible"
)

// FrozenAssets returns the assets whose issuers had frozen an account at a moment, whatever its balance, by symbol.
// Freezes are not indexed by account, so it checks only the first `limit` assets that the account has ever held, and the
// first `limit` assets of the network. A bound key gets only those whose freezes it could see then.
func (r *Reader) FrozenAssets(ctx context.Context, account crypto.Address, at Moment, limit int) ([]AssetRef, error) {
	return view(ctx, r, func(q *reading) (frozen []AssetRef) {
		q.requireOwn(account)
		end := q.before(at)
		assets := q.freezeCandidates(account, limit)
		holders := recordsAt[store.HolderRecord](q, uint64(store.Position(end-1).Height()), store.KindHolder, assets,
			func(asset crypto.Address) []byte { return slices.Concat(asset[:], account[:]) })
		for i, asset := range assets {
			if !holders[i].Frozen || !visible.Freezes(q.binding(), q.holdingBefore(asset, account, end)) {
				continue
			}
			if record := recordBefore[store.AssetRecord](q, store.KindAsset, asset[:], end); freezesApply(record) {
				frozen = append(frozen, AssetRef{asset, record.Symbol, record.Decimals})
			}
		}
		slices.SortFunc(frozen, func(a, b AssetRef) int { return strings.Compare(a.Symbol, b.Symbol) })
		return frozen
	})
}

// freezeCandidates returns the assets that FrozenAssets checks, each once.
func (q *reading) freezeCandidates(account crypto.Address, limit int) []crypto.Address {
	scanAsset := func(scan store.Scanner) (asset crypto.Address, err error) {
		err = scan(store.Bytes(asset[:]))
		return asset, err
	}
	assets := page(q, holdingsOf(account, "d.asset"), Page{Limit: limit, Ascending: true}, scanAsset).Items
	for _, asset := range all(q, "assets", scanAsset, "SELECT asset FROM assets ORDER BY symbol LIMIT ?", limit) {
		if !slices.Contains(assets, asset) {
			assets = append(assets, asset)
		}
	}
	return assets
}
