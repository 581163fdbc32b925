package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// appendDebitKeys appends a key for each leg from an account other than the sender. That account has co-signed or
// granted an allowance: clawbacks and movements of reserves are not legs, so nobody can add keys without its consent.
func appendDebitKeys(keys [][]byte, sender crypto.Address, events []ledger.Event, at ledger.Place) [][]byte {
	for i := range events {
		if leg, ok := events[i].Leg(); ok && leg.From != sender {
			keys = append(keys, key(spaceDebit, leg.From[:], leg.Asset[:], position(at)))
		}
	}
	return keys
}

// DebitPlaces returns the positions that may have transferred q.Asset from q.Account, newest first: the transactions
// that the account sent, and those of other senders that did so. The zero address stands for any asset. Until the
// backfill ends, it returns the account's whole history instead.
func (x *Index) DebitPlaces(q Query) (places []ledger.Place, err error) {
	if !x.backfilled.Load() {
		return x.storedPlaces(q)
	}
	defer x.watch(&err)
	q = x.retained(q)
	if places, err = x.sentPlaces(q); err != nil {
		return nil, err
	}
	debited, err := x.otherSendersPlaces(q)
	if err != nil {
		return nil, err
	}
	places = append(places, debited...)
	slices.SortFunc(places, func(a, b ledger.Place) int { return b.Compare(a) })
	places = slices.Compact(places) // a transaction can debit several assets
	return places[:min(len(places), q.Limit)], nil
}

// largeReceiptBytes is the size above which decoding a receipt costs more than looking for its debit keys.
const largeReceiptBytes = 4 << 10

// ScanDebits visits the sender and events of the transactions at some indexed positions, until visit returns false. The
// events are valid only during their visit. It omits those of a stranger's large transaction that has not debited the
// account, which a search of a payee's history can meet. A missing receipt is an error unless its block is pruned, so
// the caller must check Base afterwards.
func (x *Index) ScanDebits(account crypto.Address, places []ledger.Place, visit func(ledger.Place, crypto.Address, []ledger.Event) bool) (err error) {
	defer x.watch(&err)
	var r Receipt
	receiptKey := func(i int) ([]byte, bool) {
		at := places[i]
		return key(spaceReceipt, placeBytes(at)), i > 0 && places[i-1] == ledger.Place{Height: at.Height, Index: at.Index + 1}
	}
	failure := x.db.(*pebbledb.DB).GetEach(len(places), receiptKey, func(i int, raw []byte) bool {
		at := places[i]
		if raw == nil && at.Height <= x.Base() {
			return visit(at, crypto.Address{}, nil)
		}
		if err = x.decodeDebit(&r, account, at, raw); err != nil {
			err = fmt.Errorf("receipt %d/%d: %w", at.Height, at.Index, err)
		}
		return err == nil && visit(at, r.Sender, r.Events)
	})
	return cmp.Or(failure, err)
}

// decodeDebit decodes a receipt for ScanDebits.
func (x *Index) decodeDebit(r *Receipt, account crypto.Address, at ledger.Place, raw []byte) error {
	if len(raw) > largeReceiptBytes && x.backfilled.Load() && r.decodeHead(raw).err == nil && r.Sender != account {
		debited, err := x.otherSendersPlaces(Query{Account: &account, Asset: &crypto.Address{}, From: at, To: at, Limit: 1})
		if len(debited) == 0 {
			r.Events = r.Events[:0]
			return err
		}
	}
	if err := x.mayDecode(len(raw)); err != nil {
		return err
	}
	return r.decode(raw)
}

// otherSendersPlaces returns, in no order, up to q.Limit positions for each asset at which another sender debited it.
func (x *Index) otherSendersPlaces(q Query) (places []ledger.Place, err error) {
	assets := []crypto.Address{*q.Asset}
	if q.Asset.IsZero() {
		if assets, err = x.debitedAssets(*q.Account); err != nil {
			return nil, err
		}
	}
	for _, asset := range assets {
		debited, err := x.placesUnder(key(spaceDebit, q.Account[:], asset[:]), q)
		if err != nil {
			return nil, err
		}
		places = append(places, debited...)
	}
	return places, nil
}

// debitedAssets returns the assets that other senders have transferred from an account. It reads one key for each.
func (x *Index) debitedAssets(account crypto.Address) (assets []crypto.Address, err error) {
	const addressSize = len(account)
	prefix := key(spaceDebit, account[:])
	beyond := bytes.Repeat([]byte{0xff}, addressSize+positionSize+1) // sorts after the rest of any key
	for start := prefix; ; {
		var next []byte
		for it := range scan(x.db.Iterator, start, slices.Concat(prefix, beyond), &err) {
			next = slices.Clone(it.Key())
			break
		}
		if next == nil {
			return assets, err
		}
		if len(next) != len(prefix)+addressSize+positionSize {
			return nil, errors.New("a debit key is damaged")
		}
		asset := crypto.Address(next[len(prefix):])
		assets, start = append(assets, asset), slices.Concat(prefix, asset[:], beyond[addressSize:])
	}
}

// sentPlaces returns, in no order, at least the newest q.Limit positions at which q.Account spent a nonce. Nonces are
// spent almost in order: after one is spent, those more than ledger.WindowBelow below it never can be.
func (x *Index) sentPlaces(q Query) (places []ledger.Place, err error) {
	first, err := x.nextNonce(*q.Account, max(q.From.Height, 1)-1)
	if err != nil {
		return nil, err
	}
	first = windowStart(first)
	end, err := x.nextNonce(*q.Account, q.To.Height)
	if err != nil || first >= end {
		return nil, err
	}
	prefix := key(spaceNonce, q.Account[:])
	for it := range scan(x.db.ReverseIterator, slices.Concat(prefix, be64(first)), slices.Concat(prefix, be64(end)), &err) {
		k := it.Key()
		at, err := decodePlace(it.Value())
		if err != nil || len(k) != len(prefix)+8 {
			return nil, errors.New("a nonce record is damaged")
		}
		nonce := binary.BigEndian.Uint64(k[len(prefix):])
		if nonce < first {
			break
		}
		if at.Compare(q.From) < 0 || at.Compare(q.To) > 0 {
			continue
		}
		if places = append(places, at); len(places) == q.Limit {
			first = windowStart(nonce)
		}
	}
	return places, err
}

func windowStart(nonce uint64) uint64 { return nonce - min(nonce, uint64(ledger.WindowBelow)) }

// nextNonce returns an account's next nonce after a block, or 0 if the account did not exist.
func (x *Index) nextNonce(account crypto.Address, height ledger.Height) (uint64, error) {
	record, err := accountAt(x.db, account, height)
	if record == nil {
		return 0, err
	}
	return record.NextNonce, nil
}
