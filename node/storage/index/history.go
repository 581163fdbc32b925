package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// placeBytes encodes a chain position as an 8-byte height and a 4-byte transaction index. Receipt keys and
// transaction lookups use this form.
func placeBytes(p ledger.Place) []byte { return heightAnd(p.Height, p.Index) }

// position encodes a chain position as an 8-byte height and a 4-byte order within the block, so that history
// keys sort in chain order.
func position(p ledger.Place) []byte { return heightAnd(p.Height, p.Order()) }

func heightAnd(h ledger.Height, n uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(make([]byte, 0, positionSize), uint64(h)), n)
}

const positionSize = 12

// placeAt is the inverse of position. raw must have positionSize bytes.
func placeAt(raw []byte) ledger.Place {
	return ledger.PlaceAt(ledger.Height(binary.BigEndian.Uint64(raw)), binary.BigEndian.Uint32(raw[8:]))
}

// referencePrefix returns the key prefix of a reference's history. The prefix contains the full normalised
// text, so references cannot collide. Similar references, such as invoice numbers, get adjacent keys.
// References never contain a zero byte.
func referencePrefix(reference string) []byte {
	return key(spaceReference, []byte(norm.NFC.String(reference)), []byte{0})
}

// Query selects the history of one account, asset or reference, between From and To inclusive.
type Query struct {
	// Set exactly one of these, except for DebitPlaces. Account may also be the address of a member or a hold.
	Account, Asset *crypto.Address
	Reference      string

	From, To   ledger.Place
	Descending bool
	Limit      int
}

func (q *Query) prefix() []byte {
	switch {
	case q.Account != nil:
		return key(spaceHistory, q.Account[:])
	case q.Asset != nil:
		return key(spaceAssetHistory, q.Asset[:])
	}
	return referencePrefix(q.Reference)
}

// Places returns the chain positions that match q, up to the indexed height.
func (x *Index) Places(q Query) ([]ledger.Place, error) {
	places, err := x.storedPlaces(q)
	if err != nil {
		return nil, err
	}
	return x.withOpening(q, places)
}

// storedPlaces returns the positions that have a history key.
func (x *Index) storedPlaces(q Query) (places []ledger.Place, err error) {
	defer x.watch(&err)
	if strings.IndexByte(q.Reference, 0) >= 0 { // a zero byte terminates the reference in a key
		return nil, nil
	}
	return x.placesUnder(q.prefix(), q)
}

// retained limits a query's range to the blocks that the index serves.
func (x *Index) retained(q Query) Query {
	top := ledger.LastPlace(x.Height()) // later blocks are not published yet
	if top.Compare(q.To) < 0 {
		q.To = top
	}
	if base := x.Base(); base > 0 && q.From.Height <= base { // the iterator would step over every pruned key
		q.From = ledger.FirstPlace(base + 1)
	}
	return q
}

// placesUnder returns the positions in the query's range that follow a prefix in a key.
func (x *Index) placesUnder(prefix []byte, q Query) (places []ledger.Place, err error) {
	q = x.retained(q)
	start, end := slices.Concat(prefix, position(q.From)), slices.Concat(prefix, position(q.To), []byte{0})
	if bytes.Compare(start, end) >= 0 {
		return nil, nil
	}
	iterate := x.db.Iterator
	if q.Descending {
		iterate = x.db.ReverseIterator
	}
	for it := range scan(iterate, start, end, &err) {
		if len(places) >= q.Limit {
			break
		}
		k := it.Key()
		if len(k) != len(prefix)+positionSize {
			return nil, errors.New("a history key is damaged")
		}
		places = append(places, placeAt(k[len(prefix):]))
	}
	return places, err
}

// filteredPrefix returns the length of the part of a key that the database's Bloom filters record: the account of a
// history key, and otherwise only the key space. Stored filters depend on it, so it must never change.
func filteredPrefix(key []byte) int {
	if len(key) > 0 && key[0] == spaceHistory {
		return min(len(key), 1+crypto.AddressSize)
	}
	return min(len(key), 1)
}

// HaveHistory reports for each address whether a retained block involves it. For many addresses, it is much faster
// than Places. Unlike Places, it ignores a successor's opening events.
func (x *Index) HaveHistory(addresses []crypto.Address) (have []bool, err error) {
	defer x.watch(&err)
	prefixes := make([][]byte, len(addresses))
	for i := range addresses {
		prefixes[i] = key(spaceHistory, addresses[i][:])
	}
	return x.db.(*pebbledb.DB).HasPrefixes(prefixes)
}

// ReceiptAt returns the receipt at a chain position, or nil if the index has no receipt there.
func (x *Index) ReceiptAt(at ledger.Place) (r *Receipt, err error) {
	defer x.watch(&err)
	if at.Height > x.Height() {
		return nil, nil
	}
	if has, err := x.db.Has(key(spaceReceipt, placeBytes(at))); err != nil || !has {
		return nil, err
	}
	return x.receiptAt(at)
}

// subjects collects the accounts, assets and references involved in one transaction, or in a block's events
// that belong to no transaction.
type subjects struct {
	accounts, assets []crypto.Address
	references       []string
	key              []byte // buffer for the current key
}

func (s *subjects) add(e *ledger.Event) {
	parties := e.Parties()
	s.accounts = append(s.accounts, parties[:]...)
	s.assets = append(s.assets, e.Asset)
	if reference := e.SenderReference(); reference != "" {
		s.references = append(s.references, norm.NFC.String(reference))
	}
}

// The `history` method indexes a chain position under each collected account, asset and reference, and then clears
// the collection.
func (w *writer) history(at ledger.Place) {
	w.subjects.histories(position(at), func(key []byte) { w.set(key, nil) })
}

// The `histories` method builds the history key of every collected account, asset and reference at an encoded chain
// position, and passes each key to the callback. It then clears the collection. A key is valid only during the
// callback. If the position is nil, each key is only the prefix of its history.
func (s *subjects) histories(position []byte, each func(key []byte)) {
	emit := func(space byte, parts ...[]byte) {
		s.key = appendKey(s.key[:0], space, parts...)
		each(s.key)
	}
	for _, a := range distinct(s.accounts, crypto.Address.Compare) {
		if !a.IsZero() {
			emit(spaceHistory, a[:], position)
		}
	}
	for _, a := range distinct(s.assets, crypto.Address.Compare) {
		if !a.IsZero() {
			emit(spaceAssetHistory, a[:], position)
		}
	}
	for _, reference := range distinct(s.references, cmp.Compare[string]) {
		emit(spaceReference, []byte(reference), []byte{0}, position)
	}
	s.accounts = s.accounts[:0]
	s.assets = s.assets[:0]
	s.references = s.references[:0]
}

// distinct sorts a list in place and removes duplicates.
func distinct[T comparable](list []T, compare func(T, T) int) []T {
	slices.SortFunc(list, compare)
	return slices.Compact(list)
}
