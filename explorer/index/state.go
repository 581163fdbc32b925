package index

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Cache sizes. Evicted rows are read from the database again.
const (
	cachedBalances = 100_000
	cachedRecords  = 20_000
)

// state is a lazily loaded cache of the tables, including the open transaction's changes. It must
// be discarded after an error.
type state struct {
	w *store.Writer

	balances map[balanceID]*balance
	records  map[recordID]*record

	prevHash crypto.Hash // hash of the last block
	prevTime int64       // time of the last block, in milliseconds
	set      validatorSet
	txCount  int64 // number of transactions in the chain so far

	prevProposer ledger.ConsensusAddress // proposer of the last block
	periods      *store.PeriodTracker

	changed map[*record]bool // since the last block
	touched map[*record]bool // in the open transaction
	moved   []*balance       // in the open transaction

	// The open transaction's additions to counters.
	counts                       map[string]int64
	assetHolders, assetMovements map[crypto.Address]int64 // every key of assetHolders is also in assetMovements
	buckets                      map[bucketID]bucket
}

type balanceID struct{ account, asset crypto.Address }

// balance is an account's balance of an asset.
type balance struct {
	balanceID
	ledger.Balance
	position store.Position // position of the last change
	moved    bool           // listed in state.moved
}

type recordID struct {
	kind store.RecordKind
	key  string
}

// record is a versioned object, such as an account or an asset.
type record struct {
	recordID
	value any  // pointer to a store record; nil if it does not exist
	fresh bool // created in the open transaction
}

func newState(w *store.Writer) *state {
	return &state{
		w: w, periods: new(store.PeriodTracker), balances: map[balanceID]*balance{}, records: map[recordID]*record{},
		changed: map[*record]bool{}, touched: map[*record]bool{},
		counts: map[string]int64{}, assetHolders: map[crypto.Address]int64{}, assetMovements: map[crypto.Address]int64{}, buckets: map[bucketID]bucket{},
	}
}

// emptyRecord returns an empty record of the given kind.
func emptyRecord(kind store.RecordKind) any {
	switch kind {
	case store.KindAccount:
		return new(store.AccountRecord)
	case store.KindAsset:
		return new(store.AssetRecord)
	case store.KindHolder:
		return new(store.HolderRecord)
	case store.KindHold:
		return new(store.HoldRecord)
	case store.KindMember:
		return new(store.MemberRecord)
	case store.KindProposal:
		return new(store.ProposalRecord)
	case store.KindParameters:
		return new(store.ParametersRecord)
	case store.KindAllowance:
		return new(store.AllowanceRecord)
	}
	panic(fmt.Sprintf("index: unknown record kind %d", kind))
}

// find returns a record. The record's value is nil if the object does not exist.
func (s *state) find(ctx context.Context, kind store.RecordKind, key []byte) (*record, error) {
	id := recordID{kind, string(key)}
	if r := s.records[id]; r != nil {
		return r, nil
	}
	value, err := newest(ctx, s.w, id)
	if err != nil {
		return nil, err
	}
	r := &record{recordID: id, value: value}
	s.records[id] = r
	return r, nil
}

// The `newest` function returns the latest version of a record, or nil if there is none.
func newest(ctx context.Context, w *store.Writer, id recordID) (any, error) {
	value := emptyRecord(id.kind)
	err := w.QueryRow(ctx, "SELECT record FROM versions WHERE kind = ? AND key = ? ORDER BY height DESC LIMIT 1", int64(id.kind), []byte(id.key)).Scan(store.Record(value))
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the record of kind %d, key %x: %w", id.kind, id.key, err)
	}
	return value, nil
}

// create adds a new record without checking whether it exists. The database rejects a duplicate on commit.
func (s *state) create(kind store.RecordKind, key []byte, value any) error {
	id := recordID{kind, string(key)}
	if r := s.records[id]; r != nil && r.value != nil {
		return fmt.Errorf("%w: a record of kind %d, key %x, is created twice", errInconsistent, kind, key)
	}
	r := &record{recordID: id, value: value, fresh: true}
	s.records[id] = r
	s.touch(r)
	return nil
}

// touch marks a record as changed.
func (s *state) touch(r *record) { s.changed[r], s.touched[r] = true, true }

// The `change` function calls `do` on an existing record and marks the record as changed. `do` returns false if
// the event is impossible for that record.
func change[T any](ctx context.Context, s *state, kind store.RecordKind, key []byte, e *ledger.Event, do func(*T) bool) error {
	r, err := s.find(ctx, kind, key)
	if err != nil {
		return err
	}
	value, ok := r.value.(*T)
	if !ok || !do(value) {
		return fmt.Errorf("%w: event %s cannot be applied to the record of kind %d, key %x", errInconsistent, e.Type.Name(), kind, key)
	}
	s.touch(r)
	return nil
}

// balance returns a balance, which is zero if it has no row.
func (s *state) balance(ctx context.Context, id balanceID) (*balance, error) {
	if b := s.balances[id]; b != nil {
		return b, nil
	}
	b := &balance{balanceID: id}
	s.balances[id] = b
	return b, s.fetchBalances(ctx, id.asset, []crypto.Address{id.account})
}

// fetchSize is the maximum number of balances read by one query.
const fetchSize = 256

// fetchBalances loads balances of one asset into the empty cache entries that the caller has added.
func (s *state) fetchBalances(ctx context.Context, asset crypto.Address, accounts []crypto.Address) error {
	for part := range slices.Chunk(accounts, fetchSize) {
		size := 1 // only two query sizes, so that both stay prepared
		if len(part) > 1 {
			size = fetchSize
		}
		args := make([]any, 0, size+1)
		for i := range size {
			args = append(args, part[min(i, len(part)-1)][:])
		}
		// The IS NULL clause stops PostgreSQL, which may have no statistics for the table yet, from
		// scanning all holders of the asset.
		query := "SELECT account, available, held, position FROM balances WHERE account IN (" + store.Marks(size) + ") AND (asset = ? OR asset IS NULL)"
		err := store.Each(ctx, s.w, func(scan store.Scanner) error {
			b := balance{balanceID: balanceID{asset: asset}}
			if err := scan(store.Bytes(b.account[:]), store.Amount(&b.Available), store.Amount(&b.Held), &b.position); err != nil {
				return err
			}
			*s.balances[b.balanceID] = b
			return nil
		}, query, append(args, asset[:])...)
		if err != nil {
			return fmt.Errorf("read balances: %w", err)
		}
	}
	return nil
}

// lastEntry returns the balance recorded by the last entry before a chain position. ok is false if there is no
// such entry.
func lastEntry(ctx context.Context, r store.Read, id balanceID, before store.Position) (b *balance, ok bool, err error) {
	b = &balance{balanceID: id}
	err = r.QueryRow(ctx, "SELECT available, held, position FROM entries WHERE account = ? AND asset = ? AND position < ? ORDER BY position DESC, n DESC, side DESC LIMIT 1",
		id.account[:], id.asset[:], int64(before)).Scan(store.Amount(&b.Available), store.Amount(&b.Held), &b.position)
	if errors.Is(err, sql.ErrNoRows) {
		return b, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read the balance of %s in %s: %w", id.account, id.asset, err)
	}
	return b, true, nil
}

// prefetch loads the balances that the events will change, in batches. An account that the events create has no
// balances to load.
func (s *state) prefetch(ctx context.Context, events [][]ledger.Event) error {
	wanted := map[crypto.Address][]crypto.Address{}
	created := map[crypto.Address]bool{}
	want := func(account, asset crypto.Address) {
		id := balanceID{account, asset}
		if !account.IsZero() && s.balances[id] == nil {
			s.balances[id] = &balance{balanceID: id}
			if !created[account] {
				wanted[asset] = append(wanted[asset], account)
			}
		}
	}
	for _, list := range events {
		for i := range list {
			if e := &list[i]; e.Type == ledger.EventAccountCreated {
				created[e.Account] = true
			} else if !e.Type.Movement().IsZero() {
				want(e.From, e.Asset)
				want(e.To, e.Asset)
			}
		}
	}
	for asset, accounts := range wanted {
		if err := s.fetchBalances(ctx, asset, accounts); err != nil {
			return err
		}
	}
	return nil
}

// resetPending clears the pending changes after they are written, and evicts any cache that is too large.
func (s *state) resetPending() {
	for r := range s.touched {
		r.fresh = false
	}
	clear(s.touched)
	for _, b := range s.moved {
		b.moved = false
	}
	s.moved = nil
	clear(s.counts)
	clear(s.assetHolders)
	clear(s.assetMovements)
	clear(s.buckets)
	if len(s.balances) > cachedBalances {
		clear(s.balances)
	}
	if len(s.records) > cachedRecords {
		clear(s.records)
	}
}
