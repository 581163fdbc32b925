package index

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// cachedRecords is the size of the cache. Evicted records are read from the database again.
const cachedRecords = 20_000

// rankLimits is a variable so that tests can reach the limits with short chains.
var rankLimits = store.DefaultRankLimits

// state is a lazily loaded cache of the tables, including the open transaction's changes. It must
// be discarded after an error.
type state struct {
	w      *store.Writer
	ranker *store.Ranker

	records map[recordID]*record

	prevHash crypto.Hash // hash of the last block
	prevTime int64       // time of the last block, in milliseconds
	set      validatorSet
	txCount  int64 // number of transactions indexed since the state was loaded

	hashSegments, movementSegments store.Segmenter

	prevProposer ledger.ConsensusAddress // proposer of the last block
	periods      *store.PeriodTracker

	changed  map[*record]bool // since the last block
	touched  map[*record]bool // in the open transaction
	postings []posting        // in the open transaction

	// The open transaction's additions to counters.
	counts                       map[string]int64
	assetHolders, assetMovements map[crypto.Address]int64 // every key of assetHolders is also in assetMovements
	buckets                      map[bucketID]bucket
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
		w: w, ranker: store.NewRanker(w, rankLimits), periods: new(store.PeriodTracker), records: map[recordID]*record{},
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
	case store.KindChoice:
		return new(store.ChoiceRecord)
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
	err := w.QueryRow(ctx, "SELECT record FROM versions WHERE kind = ? AND key = ? ORDER BY height DESC LIMIT 1",
		int64(id.kind), []byte(id.key)).Scan(store.Record(value))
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

// resetPending clears the pending changes after they are written, and empties the cache if it is too large.
func (s *state) resetPending() {
	for r := range s.touched {
		r.fresh = false
	}
	clear(s.touched)
	clear(s.counts)
	clear(s.assetHolders)
	clear(s.assetMovements)
	clear(s.buckets)
	if len(s.records) > cachedRecords {
		clear(s.records)
	}
}
