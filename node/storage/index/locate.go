package index

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// locate records the chain position of transaction i. A transaction that did not spend its nonce can be included
// again. In that case, locate records the inclusion that spent the nonce or, if none did, the first inclusion.
//
// A search for an earlier inclusion gets slower as the index grows, so a transaction that spends its nonce is always
// counted as a new key. The count can therefore be too high: see correctTxCount.
func (w *writer) locate(b *ledger.ExecutedBlock, i int, at []byte) {
	hash := b.Txs[i].Hash
	k := w.at(spaceTx, hash[:])
	if b.Results[i].Code.SpendsNonce() {
		w.set(k, at)
		return
	}
	w.unspent++
	if w.first == nil {
		w.first = make(map[crypto.Hash]int, len(b.Txs))
		for j, tx := range slices.Backward(b.Txs) {
			w.first[tx.Hash] = j
		}
	}
	if w.first[hash] < i {
		return
	}
	stored, err := w.db.Get(k)
	w.err = cmp.Or(w.err, err)
	if stored == nil || bytes.HasPrefix(stored, height8(b.Height)) { // Undo finds the place that this block wrote
		w.set(k, at)
	}
}

// correctTxCount replaces the cursor's count of transactions by hash with the number that the receipts require, if
// repeated inclusions could explain why fewer keys were found.
func (x *Index) correctTxCount(m *metaRecord, found uint64) (err error) {
	for i, counted := range m.Counts {
		if spaces[i].letter == spaceTx && found < counted && counted-found <= m.Unspent {
			m.Counts[i], err = x.distinctTxs()
		}
	}
	return err
}

// distinctTxs reads every receipt, and counts those that another inclusion has not superseded.
func (x *Index) distinctTxs() (n uint64, err error) {
	for it := range scan(x.db.Iterator, []byte{spaceReceipt}, []byte{spaceReceipt + 1}, &err) {
		var r receiptRecord
		if err := rlp.DecodeBytes(it.Value(), &r); err != nil {
			return 0, fmt.Errorf("receipt %x: %w", it.Key()[1:], err)
		}
		if !ledger.Code(r.Code).SpendsNonce() {
			place, err := x.db.Get(key(spaceTx, r.Hash[:]))
			if err != nil {
				return 0, err
			}
			if place != nil && !bytes.Equal(place, it.Key()[1:]) {
				continue
			}
		}
		n++
	}
	return n, err
}
