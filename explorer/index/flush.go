package index

import (
	"context"
	"database/sql"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// commit writes the accumulated changes and commits the open transaction.
func (s *state) commit(ctx context.Context, height ledger.Height) error {
	if err := s.w.Flush(ctx); err != nil { // frees the buffers before writePending fills others
		return err
	}
	if err := s.writePending(ctx); err != nil {
		return err
	}
	if err := s.w.Commit(ctx, height); err != nil {
		return err
	}
	s.resetPending()
	return nil
}

// commitRanks applies one part of the pending changes to the ranking of holders, in a separate transaction.
func (s *state) commitRanks(ctx context.Context) error {
	if err := s.w.Begin(ctx); err != nil {
		return err
	}
	if _, err := s.ranker.Step(ctx); err != nil {
		return err
	}
	return s.w.CommitAside(ctx)
}

// writePending adds the accumulated changes to the open transaction. The caller must then call resetPending.
func (s *state) writePending(ctx context.Context) error {
	for r := range s.touched {
		if err := putRecord(s.w, r.kind, []byte(r.key), r.value, r.fresh); err != nil {
			return err
		}
		if err := s.w.FlushIfLarge(ctx); err != nil {
			return err
		}
	}
	if err := s.writePostings(ctx); err != nil {
		return err
	}
	for asset, movements := range s.assetMovements {
		s.w.Add(store.AssetCounts, asset[:], s.assetHolders[asset], movements)
	}
	for name, value := range s.counts {
		s.w.Add(store.Counts, name, value)
	}
	for id, b := range s.buckets {
		s.w.Add(store.Statistics, id.seconds, id.start, b.blocks, b.transactions, b.refused, b.transfers, b.size, b.maxSize, b.interval, b.maxInterval)
	}
	for _, row := range s.periods.Rows() {
		s.w.Add(store.ValidatorPeriods, row...)
	}
	return nil
}

// putRecord writes the latest version of a record to its query table. If `fresh` is true, the record must not
// exist in the table yet.
func putRecord(w *store.Writer, kind store.RecordKind, key []byte, value any, fresh bool) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("record of kind %d: %w", kind, err)
	}
	record := string(text)
	switch v := value.(type) {
	case *store.AccountRecord:
		table := store.Accounts
		if fresh {
			table = store.NewAccounts
		}
		w.Add(table, key, int64(v.Created), int64(v.Status), optional(v.Member), record)
	case *store.AssetRecord:
		w.Add(store.Assets, key, []byte(v.Symbol), int64(v.Created), v.Issuer[:], int64(v.Status), record)
	case *store.HolderRecord:
		w.Add(store.Holders, key[:20], key[20:], record)
	case *store.HoldRecord:
		table := store.Holds
		if fresh {
			table = store.NewHolds
		}
		w.Add(table, key, v.From[:], v.To[:], v.Asset[:], int64(v.Created), int64(v.Status), record)
	case *store.MemberRecord:
		w.Add(store.Members, key, v.Name, record)
	case *store.ProposalRecord:
		w.Add(store.Proposals, int64(binary.BigEndian.Uint64(key)), v.Proposer[:], int64(v.Status), record)
	case *store.AllowanceRecord:
		putAllowance(w, key, v, record)
	case *store.ParametersRecord, *store.ChoiceRecord, *ledger.Predecessor: // stored only in the versions table
	default:
		return fmt.Errorf("no table stores records of kind %d", kind)
	}
	return nil
}

// load reads the hash, time and validators of the last indexed block, and the state of the segments, the ranking
// and the validators' periods.
func (s *state) load(ctx context.Context, height ledger.Height) error {
	var proposer []byte // empty for genesis
	err := s.w.QueryRow(ctx, "SELECT hash, time_ms, proposer FROM blocks WHERE height = ?", int64(height)).
		Scan(store.Bytes(s.prevHash[:]), &s.prevTime, &proposer)
	if err != nil {
		return fmt.Errorf("read block %d: %w", height, err)
	}
	copy(s.prevProposer[:], proposer)
	err = s.w.QueryRow(ctx, "SELECT height, validators FROM validator_sets ORDER BY height DESC LIMIT 1").Scan(&s.set.height, &s.set.validators)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("read the latest validator set: %w", err)
	}
	if err := s.hashSegments.Load(ctx, s.w, store.Hashes); err != nil {
		return err
	}
	if err := s.movementSegments.Load(ctx, s.w, store.Movements); err != nil {
		return err
	}
	if err := s.ranker.Load(ctx); err != nil {
		return err
	}
	s.periods, err = store.ResumePeriods(ctx, s.w, height)
	return err
}
