package index

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	dbm "github.com/cosmos/cosmos-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// maxCached limits the number of cached balances and accounts, each about 150 bytes. The cache is cleared when
// it exceeds this limit.
const maxCached = 200_000

type balanceID struct{ account, asset crypto.Address }

// currentState is a cache of the latest balances and accounts, backed by the database. One
// goroutine owns it.
type currentState struct {
	db       dbm.DB
	height   ledger.Height // the height to read at: newest, except during Undo
	balances map[balanceID]ledger.Balance
	accounts map[crypto.Address]accountRecord
	// kept has the heights of entries that are current at the base (see supersede). It has its own limit of maxCached.
	// If a pruning batch fails, the index stops, so a height that is too new is never read.
	kept map[stateID]ledger.Height
}

func newCurrentState(db dbm.DB) *currentState {
	return &currentState{
		db: db, height: newest, balances: map[balanceID]ledger.Balance{},
		accounts: map[crypto.Address]accountRecord{}, kept: map[stateID]ledger.Height{},
	}
}

// blockState overlays one block's changes on the current state.
type blockState struct {
	current  *currentState
	before   ledger.Reader // the ledger's state before the block; nil if it is not available
	balances map[balanceID]ledger.Balance
	accounts map[crypto.Address]accountRecord
	assets   map[crypto.Address]*ledger.Asset
}

func (c *currentState) begin(before ledger.Reader) *blockState {
	return &blockState{
		current: c, before: before, balances: map[balanceID]ledger.Balance{},
		accounts: map[crypto.Address]accountRecord{}, assets: map[crypto.Address]*ledger.Asset{},
	}
}

// updateCache copies the block's changes into the cache. If the batch then fails, the index stops,
// so unwritten changes are never read.
func (s *blockState) updateCache() {
	c := s.current
	if len(c.balances)+len(c.accounts) > maxCached {
		clear(c.balances)
		clear(c.accounts)
	}
	maps.Copy(c.balances, s.balances)
	maps.Copy(c.accounts, s.accounts)
}

// fromLedger reads a record from the ledger, which is in memory, whereas a search of the index reads every level
// of its database. ok is false if the ledger cannot answer, as when the index is too far behind.
func (s *blockState) fromLedger(key []byte) (value []byte, ok bool) {
	if s.before == nil {
		return nil, false
	}
	value, err := s.before.Get(key)
	return value, err == nil
}

func (s *blockState) balance(id balanceID) (ledger.Balance, error) {
	if b, ok := s.balances[id]; ok {
		return b, nil
	}
	if b, ok := s.current.balances[id]; ok {
		return b, nil
	}
	if raw, ok := s.fromLedger(ledger.KeyBalance(id.account, id.asset)); ok {
		return ledger.DecodeBalance(raw) // zero if there is no record
	}
	return balanceAt(s.current.db, id, s.current.height)
}

// account returns an account. ok is false if the account does not exist.
func (s *blockState) account(a crypto.Address) (record accountRecord, ok bool, err error) {
	if record, ok := s.accounts[a]; ok {
		return record, true, nil
	}
	if record, ok := s.current.accounts[a]; ok {
		return record, true, nil
	}
	if raw, ok := s.fromLedger(ledger.KeyAccount(a)); ok {
		if raw == nil {
			return accountRecord{}, false, nil
		}
		record, err := importAccount(raw)
		return record, true, err
	}
	found, err := accountAt(s.current.db, a, s.current.height)
	if err != nil || found == nil {
		return accountRecord{}, false, err
	}
	return *found, true, nil
}

func (s *blockState) asset(a crypto.Address) (*ledger.Asset, error) {
	if record, ok := s.assets[a]; ok {
		return record, nil
	}
	record, err := assetAt(s.current.db, a, s.current.height)
	if record != nil {
		s.assets[a] = record
	}
	return record, err
}

// `newest` is a sentinel that is greater than every real height.
const newest = ledger.Height(1<<63 - 1)

// scan opens an iterator from `start` to just before `end`, and yields it at each key. `open` is a database's Iterator
// or ReverseIterator method. If the database fails, the sequence ends and the error is stored in *err.
func scan(open func(start, end []byte) (dbm.Iterator, error), start, end []byte, err *error) iter.Seq[dbm.Iterator] {
	return func(yield func(dbm.Iterator) bool) {
		var it dbm.Iterator
		if it, *err = open(start, end); *err != nil {
			return
		}
		defer it.Close()
		for ; it.Valid(); it.Next() {
			if !yield(it) {
				return
			}
		}
		*err = it.Error()
	}
}

// lastAt returns the value of the last key that has the given prefix and a height of at most `height`. It returns nil
// if there is no such key.
func lastAt(db dbm.DB, prefix []byte, height ledger.Height) (value []byte, err error) {
	for it := range scan(db.ReverseIterator, prefix, slices.Concat(prefix, height8(height+1)), &err) {
		return append([]byte{}, it.Value()...), nil
	}
	return nil, err
}

func balanceAt(db dbm.DB, id balanceID, height ledger.Height) (ledger.Balance, error) {
	raw, err := lastAt(db, key(spaceBalance, id.account[:], id.asset[:]), height)
	if err != nil || raw == nil {
		return ledger.Balance{}, err
	}
	return decodeBalance(raw)
}

func accountAt(db dbm.DB, account crypto.Address, height ledger.Height) (*accountRecord, error) {
	raw, err := lastAt(db, key(spaceAccount, account[:]), height)
	if err != nil || raw == nil {
		return nil, err
	}
	var r accountRecord
	if err := rlp.DecodeBytes(raw, &r); err != nil {
		return nil, fmt.Errorf("account record %x: %w", raw, err)
	}
	return &r, nil
}

func assetAt(db dbm.DB, asset crypto.Address, height ledger.Height) (*ledger.Asset, error) {
	raw, err := lastAt(db, key(spaceAsset, asset[:]), height)
	if err != nil || raw == nil {
		return nil, err
	}
	return decodeAsset(raw)
}
