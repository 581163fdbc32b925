package index

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

// appendPaymentKey appends the key of an applied transaction, if it has an idempotency tag.
func appendPaymentKey(keys [][]byte, net *ledger.Network, body *ledger.Body, at ledger.Place) [][]byte {
	if !contenthash.HasTag(body.Memo) {
		return keys
	}
	content := contenthash.Of(net, body)
	return append(keys, key(spacePayment, body.Sender[:], content[:], position(at)))
}

// Payment returns the receipt of the sender's earliest retained, applied transaction that has an idempotency tag and
// the content hash, or nil. If complete is false, some blocks have yet to be backfilled, and nil proves nothing.
func (x *Index) Payment(sender crypto.Address, content crypto.Hash) (r *Receipt, complete bool, err error) {
	defer x.watch(&err)
	complete = x.backfilled.Load()
	for r == nil { // repeats if the block is pruned meanwhile
		places, err := x.placesUnder(key(spacePayment, sender[:], content[:]), Query{To: ledger.LastPlace(newest), Limit: 1})
		if err != nil || len(places) == 0 {
			return nil, complete, err
		}
		if r, err = x.receiptAt(places[0]); err != nil {
			return nil, complete, err
		}
	}
	return r, complete, nil
}
