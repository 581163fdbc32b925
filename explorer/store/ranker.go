package store

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// RankLimits decide when a Ranker applies changes. They do not affect what readers see.
type RankLimits struct {
	// Changes and Batches bound the table rank_changes, which every page of holders searches. A transfer makes four
	// changes, and a commit makes one batch. The more changes are applied together, the more of them share a page.
	Changes, Batches int
	// Part is the number of changes that are applied at a time.
	Part int
}

// DefaultRankLimits keep rank_changes under about 10 MB.
var DefaultRankLimits = RankLimits{Changes: 400_000, Batches: 1000, Part: 4096}

// A Ranker maintains the tables that ranks.go describes, in its Writer's open transaction. When the batches reach a
// limit, it replaces them with their net effect, sorted and divided into parts. Each later commit applies and deletes
// some parts. Every step leaves the tables exact, so a crash needs no recovery. Discard a Ranker after an error.
type Ranker struct {
	w      *Writer
	limits RankLimits

	unwritten map[crypto.Address][]rankChange // by asset

	// The contents of rank_changes.
	batches int // numbered from 1
	batched int // the number of changes in the batches
	parts   int // numbered from -parts to -1
}

// NewRanker returns a Ranker for empty tables. If they may have rows, call Load.
func NewRanker(w *Writer, limits RankLimits) *Ranker {
	return &Ranker{w: w, limits: limits, unwritten: map[crypto.Address][]rankChange{}}
}

// Load reads how many changes are pending.
func (k *Ranker) Load(ctx context.Context) error {
	var first, last int
	err := k.w.QueryRow(ctx, "SELECT coalesce(min(batch), 0), coalesce(max(batch), 0), coalesce(sum(CASE WHEN batch > 0 THEN size END), 0) FROM rank_changes").
		Scan(&first, &last, &k.batched)
	if err != nil {
		return fmt.Errorf("count the changes to the ranking of holders: %w", err)
	}
	k.parts, k.batches = max(-first, 0), max(last, 0)
	return nil
}

// Move records that an account's total balance has changed. Write stores the change.
func (k *Ranker) Move(asset, account crypto.Address, from, to ledger.Amount) {
	if from == to {
		return
	}
	if !from.IsZero() {
		k.unwritten[asset] = append(k.unwritten[asset], rankChange{NewRank(from, account), -1})
	}
	if !to.IsZero() {
		k.unwritten[asset] = append(k.unwritten[asset], rankChange{NewRank(to, account), 1})
	}
}

// Write stores the recorded changes as a batch. If a limit has been reached, it also applies at least twice as many
// changes as it stored, so rank_changes always has fewer than RankLimits.Changes afterwards.
func (k *Ranker) Write(ctx context.Context) error {
	if len(k.unwritten) == 0 {
		return nil
	}
	k.batches++
	stored := 0
	for asset, changes := range k.unwritten {
		sortChanges(changes)
		k.addRows(k.batches, asset, changes)
		stored += len(changes)
	}
	k.batched += stored
	clear(k.unwritten)
	for applied := 0; applied < 2*stored && k.due(); {
		n, err := k.Step(ctx)
		if err != nil {
			return err
		}
		applied += n
	}
	return nil
}

func (k *Ranker) due() bool {
	return k.parts > 0 || k.batched >= k.limits.Changes || k.batches >= k.limits.Batches
}

// Pending reports whether rank_changes has rows.
func (k *Ranker) Pending() bool { return k.parts > 0 || k.batches > 0 }

// Step applies the next part, and returns the number of its changes. If there is no part, it sorts the batches first.
func (k *Ranker) Step(ctx context.Context) (applied int, err error) {
	if k.parts == 0 {
		err = k.sortBatches(ctx)
	}
	if err == nil && k.parts > 0 {
		applied, err = k.applyPart(ctx)
	}
	if err != nil {
		return 0, fmt.Errorf("update the ranking of holders: %w", err)
	}
	return applied, nil
}

// The number of changes in a row of rank_changes. The greatest ranks are read most often, so their rows are smallest.
const minPiece, maxPiece = 32, 512

// addRows divides sorted changes between rows, so that a page of holders reads only those near its range.
func (k *Ranker) addRows(batch int, asset crypto.Address, changes []rankChange) {
	var data []byte
	for number, size := 0, minPiece; len(changes) > 0; number, size = number+1, min(4*size, maxPiece) {
		start := max(0, len(changes)-size)
		piece := changes[start:]
		changes, data = changes[:start], data[:0]
		for _, c := range piece {
			data = c.appendTo(data)
		}
		k.w.Add(RankChanges, int64(batch), asset[:], int64(number), int64(len(piece)), piece[len(piece)-1].rank[:], piece[0].rank[:], data)
	}
}

// take deletes the rows of rank_changes in an inclusive range of numbers, and returns their changes by asset.
func (k *Ranker) take(ctx context.Context, first, last int) (map[crypto.Address][]rankChange, error) {
	if err := k.w.Flush(ctx); err != nil {
		return nil, err
	}
	const rows = "FROM rank_changes WHERE batch BETWEEN ? AND ?"
	taken := map[crypto.Address][]rankChange{}
	err := Each(ctx, k.w, func(scan Scanner) error {
		var asset crypto.Address
		var data sql.RawBytes
		if err := scan(Bytes(asset[:]), &data); err != nil {
			return err
		}
		changes := taken[asset]
		err := eachRankChange(data, func(c rankChange) { changes = append(changes, c) })
		taken[asset] = changes
		return err
	}, "SELECT asset, changes "+rows, first, last)
	if err != nil {
		return nil, err
	}
	return taken, k.w.Exec(ctx, "DELETE "+rows, first, last)
}

// sortBatches replaces the batches with parts. No earlier part may remain, because a batch can remove a rank that
// such a part adds.
func (k *Ranker) sortBatches(ctx context.Context) error {
	taken, err := k.take(ctx, 1, k.batches)
	if err != nil {
		return err
	}
	k.batches, k.batched = 0, 0
	space := 0 // in the current part
	for _, asset := range slices.SortedFunc(maps.Keys(taken), crypto.Address.Compare) {
		changes, err := netChanges(taken[asset])
		if err != nil {
			return err
		}
		for len(changes) > 0 {
			if space == 0 {
				k.parts, space = k.parts+1, k.limits.Part
			}
			n := min(space, len(changes))
			k.addRows(-k.parts, asset, changes[:n])
			changes, space = changes[n:], space-n
			if err := k.w.FlushIfLarge(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// ranksPerDeletion is the number of keys in a DELETE statement.
const ranksPerDeletion = 64

var deleteRanks = "DELETE FROM ranks WHERE key IN (" + Marks(ranksPerDeletion) + ")"

func (k *Ranker) applyPart(ctx context.Context) (applied int, err error) {
	taken, err := k.take(ctx, -k.parts, -k.parts)
	if err != nil {
		return 0, err
	}
	k.parts--
	var removed []any
	for asset, changes := range taken {
		for _, c := range changes {
			if key := slices.Concat(asset[:], c.rank[:]); c.delta > 0 {
				k.w.Add(Ranks, key)
			} else {
				removed = append(removed, key)
			}
		}
		applied += len(changes)
	}
	for len(removed)%ranksPerDeletion != 0 {
		removed = append(removed, removed[len(removed)-1])
	}
	// Deleting first frees space in the pages, so that fewer insertions split one.
	for keys := range slices.Chunk(removed, ranksPerDeletion) {
		if err := k.w.execShort(ctx, deleteRanks, keys); err != nil {
			return 0, err
		}
	}
	return applied, k.w.Flush(ctx)
}
