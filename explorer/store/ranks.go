package store

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// An index of holders by balance would rewrite four random pages for each transfer. A commit therefore only appends
// its changes to the table rank_changes, and a Ranker applies them to the table ranks later, in key order.
//
// In every snapshot, the two tables together are exact: count 1 for a rank's row in ranks, 1 for each change that adds
// the rank, and -1 for each change that removes it. The sum is 1 if the account has that total and the total is not
// zero, and otherwise 0. Readers compute this sum, so they never wait for the writer or cause it any work.

const amountSize = 16

// A Rank is a holder's total balance followed by its address. Ranks sort by balance, and then by address.
type Rank [amountSize + crypto.AddressSize]byte

// NewRank returns the rank of an account that has a total balance.
func NewRank(total ledger.Amount, account crypto.Address) (r Rank) {
	copy(r[:], AmountBytes(total))
	copy(r[amountSize:], account[:])
	return r
}

// Account returns the holder's address.
func (r Rank) Account() crypto.Address { return crypto.Address(r[amountSize:]) }

// A rankChange adds or removes a rank. Its encoding is one byte with the number of the rank's leading zero bytes,
// plus removalFlag for a removal, followed by the rank's other bytes.
type rankChange struct {
	rank  Rank
	delta int8 // 1 or -1
}

const removalFlag = 0x80

var errCorruptRanks = errors.New("the ranking of holders is corrupt: reindex with --from 0")

func (c rankChange) appendTo(data []byte) []byte {
	rest := bytes.TrimLeft(c.rank[:], "\x00")
	header := byte(len(c.rank) - len(rest))
	if c.delta < 0 {
		header |= removalFlag
	}
	return append(append(data, header), rest...)
}

// eachRankChange decodes a value of the column changes.
func eachRankChange(data []byte, visit func(rankChange)) error {
	for len(data) > 0 {
		c, zeros := rankChange{delta: 1}, int(data[0]&^removalFlag)
		if zeros >= amountSize || len(data) <= len(c.rank)-zeros {
			return errCorruptRanks
		}
		if data[0]&removalFlag != 0 {
			c.delta = -1
		}
		data = data[1+copy(c.rank[zeros:], data[1:]):]
		visit(c)
	}
	return nil
}

func sortChanges(changes []rankChange) {
	slices.SortFunc(changes, func(a, b rankChange) int { return bytes.Compare(a.rank[:], b.rank[:]) })
}

// netChanges sorts changes by rank, and drops those that cancel each other. It reuses the slice.
func netChanges(changes []rankChange) ([]rankChange, error) {
	sortChanges(changes)
	net := changes[:0]
	for i := 0; i < len(changes); {
		rank, sum := changes[i].rank, 0
		for ; i < len(changes) && changes[i].rank == rank; i++ {
			sum += int(changes[i].delta)
		}
		if sum < -1 || sum > 1 {
			return nil, errCorruptRanks
		}
		if sum != 0 {
			net = append(net, rankChange{rank, int8(sum)})
		}
	}
	return net, nil
}

// TopRanks returns an asset's n greatest ranks that sort before `below`, greatest first. A nil bound means no bound.
// It ignores the accounts in `except`. All queries of r must see the same snapshot.
func TopRanks(ctx context.Context, r Read, asset crypto.Address, below []byte, n int, except map[crypto.Address]bool) ([]Rank, error) {
	if below == nil {
		below = bytes.Repeat([]byte{0xff}, len(Rank{})+1)
	}
	var top []Rank
	// The changes and `except` remove some rows, so read enough to make another round unlikely.
	rows := 2*n + 64
	for pieces := rows / 8; len(top) < n && len(below) > 0; {
		floor, err := rankFloor(ctx, r, asset, below, pieces)
		if err != nil {
			return nil, fmt.Errorf("read the changes to the ranking of holders: %w", err)
		}
		ranks, lowest, err := rankRange(ctx, r, asset, floor, below, rows)
		if err != nil {
			return nil, fmt.Errorf("read the ranking of holders: %w", err)
		}
		top = append(top, slices.DeleteFunc(ranks, func(rank Rank) bool { return except[rank.Account()] })...)
		// Raise only the limit that ended the range: one busy account can fill many pieces with changes that cancel.
		if below = lowest; bytes.Equal(lowest, floor) {
			pieces *= 8
		} else {
			rows *= 8
		}
	}
	slices.SortFunc(top, greatestFirst)
	return top[:min(n, len(top))], nil
}

func greatestFirst(a, b Rank) int { return bytes.Compare(b[:], a[:]) }

// rankFloor returns the lower bound of a range that ends at `below`, and in which about the given number of rows of
// rank_changes start. The bound is empty if fewer rows remain.
func rankFloor(ctx context.Context, r Read, asset crypto.Address, below []byte, pieces int) (floor []byte, err error) {
	err = r.QueryRow(ctx,
		"SELECT high FROM rank_changes WHERE asset = ? AND high < ? ORDER BY high DESC LIMIT 1 OFFSET ?", asset[:],
		below, pieces).Scan(&floor)
	if errors.Is(err, sql.ErrNoRows) {
		return []byte{}, nil // nil would be NULL
	}
	return floor, err
}

// rankRange returns, in no order, the current ranks from `lowest` up to but excluding `below`. lowest is floor, unless
// the range would then have more than about the given number of ranks.
func rankRange(ctx context.Context, r Read, asset crypto.Address, floor, below []byte, rows int) (ranks []Rank, lowest []byte, err error) {
	set := rankSet{odd: map[Rank]bool{}, lowest: floor, below: below, keep: rows}
	key := make([]byte, len(asset)+len(Rank{}))
	err = Each(ctx, r, func(scan Scanner) error {
		err := scan(Bytes(key))
		set.toggle(Rank(key[len(asset):]))
		return err
	}, "SELECT key FROM ranks WHERE key >= ? AND key < ? ORDER BY key DESC LIMIT ?", slices.Concat(asset[:], floor), slices.Concat(asset[:], below), rows)
	if err != nil {
		return nil, nil, err
	}
	if len(set.odd) == rows {
		set.lowest = key[len(asset):]
	}
	err = Each(ctx, r, func(scan Scanner) error {
		var data sql.RawBytes
		if err := scan(&data); err != nil {
			return err
		}
		return eachRankChange(data, func(c rankChange) { set.toggle(c.rank) })
	}, "SELECT changes FROM rank_changes WHERE asset = ? AND high >= ? AND low < ? ORDER BY high DESC", asset[:], set.lowest, below)
	return slices.Collect(maps.Keys(set.odd)), set.lowest, err
}

// rankSet sums the rows and changes in a range. A rank is added and removed alternately, so its sum is 1 if it appears
// an odd number of times.
type rankSet struct {
	odd           map[Rank]bool
	lowest, below []byte
	keep          int // if the set grows to twice this size, the range shrinks to this many ranks
}

func (s *rankSet) toggle(rank Rank) {
	switch {
	case bytes.Compare(rank[:], s.lowest) < 0 || bytes.Compare(rank[:], s.below) >= 0:
	case s.odd[rank]:
		delete(s.odd, rank)
	default:
		s.odd[rank] = true
	}
	if len(s.odd) > 2*s.keep {
		sorted := slices.SortedFunc(maps.Keys(s.odd), greatestFirst)
		for _, dropped := range sorted[s.keep:] {
			delete(s.odd, dropped)
		}
		s.lowest = sorted[s.keep-1][:]
	}
}
