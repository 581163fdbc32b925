package index

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// EachBalanceAt calls visit for each asset above the address `after` that an account has held at any retained height,
// in address order, until visit returns false. The balance is the one after the block at height, and can be zero.
func (x *Index) EachBalanceAt(account, after crypto.Address, height ledger.Height, visit func(HeldAsset) bool) (err error) {
	defer x.watch(&err)
	return x.eachSuffix(key(spaceBalance, account[:]), after, func(asset crypto.Address) (bool, error) {
		b, err := x.BalanceAt(account, asset, height)
		return err == nil && visit(HeldAsset{asset, b}), err
	})
}

// BalancePlaces returns the positions in the history of q.Account, newest first, within the blocks that moved q.Asset
// to or from that account. Each such block has a balance record, even if its movements cancel out, so the account's
// other blocks cost nothing.
func (x *Index) BalancePlaces(q Query) (places []ledger.Place, err error) {
	defer x.watch(&err)
	if q.From.Height > q.To.Height {
		return nil, nil
	}
	prefix := key(spaceBalance, q.Account[:], q.Asset[:])
	start, end := slices.Concat(prefix, height8(q.From.Height)), slices.Concat(prefix, height8(q.To.Height), []byte{0})
	for it := range scan(x.db.ReverseIterator, start, end, &err) {
		if len(it.Key()) != len(start) {
			return nil, errors.New("a balance key is damaged")
		}
		height := ledger.Height(binary.BigEndian.Uint64(it.Key()[len(prefix):]))
		block := Query{Account: q.Account, From: q.From, To: q.To, Descending: true, Limit: q.Limit - len(places)}
		if height > q.From.Height {
			block.From = ledger.FirstPlace(height)
		}
		if height < q.To.Height {
			block.To = ledger.LastPlace(height)
		}
		found, err := x.storedPlaces(block)
		if err != nil {
			return nil, err
		}
		if places = append(places, found...); len(places) >= q.Limit {
			break
		}
	}
	return places, err
}
