package ledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// maxDue is the maximum number of scheduled items processed in one block. The remainder
// is deferred to later blocks, except for proposals: see lateProposals.
const maxDue = 10_000

// dueKind is the type of a scheduled item. It is part of the item's state key.
type dueKind uint8

// dueID identifies a scheduled item, which is processed automatically once the block time reaches the scheduled
// time. Items are processed in key order: time, kind, id.
type dueID struct {
	time UnixTime
	kind dueKind
	id   string // the format depends on kind
}

// schedule adds an item to the schedule. Its time must be after the block time.
func (s *state) schedule(id dueID) { s.setDue(id, true) }

// unschedule removes an item from the schedule.
func (s *state) unschedule(id dueID) { s.setDue(id, false) }

func (s *state) setDue(id dueID, there bool) {
	c := s.dueTable.get(s, id)
	if c.present == there {
		s.fail(fmt.Errorf("state is corrupt: item %x, due at %d, is scheduled twice or is missing from the schedule", id.id, id.time))
	}
	if there {
		s.dueTable.set(c, mark)
	} else {
		s.dueTable.remove(c)
	}
}

// reached reports whether an item scheduled for the given time is due, whether or not
// it has been processed.
func (s *state) reached(at UnixTime) bool { return at <= s.time }

// processDue processes the items that are due at the block time, before the block's transactions. Due items
// cannot be refused. The cost is proportional to the number of due items, provided that the reader's Scan does
// not step over deleted schedule entries. Package store keeps the schedule in memory for that reason.
func (s *state) processDue() {
	from := s.dueFromTable.get(s, single{})
	var after []byte
	if from.present {
		after = keyDue(from.value)
	}
	var due []dueID
	var bad error
	err := s.reader.Scan([]byte(prefixDue), after, func(key, _ []byte) bool {
		var id dueID
		if id, bad = parseKeyDue(key); bad != nil || !s.reached(id.time) || len(due) == maxDue {
			return false
		}
		due = append(due, id)
		return true
	})
	s.fail(errors.Join(err, bad))
	for _, id := range slices.Concat(due, s.lateProposals(due)) {
		if s.err != nil {
			return
		}
		s.processItem(id)
		s.keep()
	}
	if len(due) > 0 {
		s.dueFromTable.set(from, due[len(due)-1])
	}
}

// lateProposals returns the due proposals that remain after the block has processed its limit of maxDue items.
// These proposals are processed anyway, in order, so that nobody can delay a proposal by creating many holds.
// This is safe because there are at most MaxOpenProposals proposals, and no proposal's effect depends on holds.
func (s *state) lateProposals(due []dueID) (late []dueID) {
	if len(due) < maxDue {
		return nil
	}
	last := keyDue(due[len(due)-1])
	list := s.proposalListTable.get(s, single{})
	for _, number := range list.value.open {
		c := s.proposalTable.get(s, number)
		id := c.value.dueID(number)
		if s.reached(id.time) && bytes.Compare(keyDue(id), last) > 0 {
			late = append(late, id)
		}
	}
	slices.SortStableFunc(late, func(a, b dueID) int { return cmp.Compare(a.time, b.time) })
	return late
}

// processItem removes one item from the schedule and processes it. It skips an item that an earlier item of the
// block has removed: a suspension cancels a recovery, and a completed recovery ends allowances.
func (s *state) processItem(id dueID) {
	if (id.kind == dueRecovery || id.kind == dueAllowance) && !s.dueTable.get(s, id).present {
		return
	}
	s.unschedule(id)
	switch id.kind {
	case dueHold:
		s.expireHold(id.id)
	case dueProposal:
		s.proposalDue(id.id)
	case dueAllowance:
		s.expireAllowance(id.id)
	case dueRecovery:
		s.checkRecovery(id.id)
	default:
		s.fail(fmt.Errorf("state is corrupt: due item of unknown kind %d", id.kind))
	}
}

func keyDue(id dueID) []byte { return appendDueID([]byte(prefixDue), id) }

func appendDueID(dst []byte, id dueID) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(id.time))
	return append(append(dst, byte(id.kind)), id.id...)
}

// parseKeyDue is the inverse of keyDue.
func parseKeyDue(key []byte) (id dueID, err error) {
	const head = len(prefixDue) + 8 + 1
	if len(key) < head || string(key[:len(prefixDue)]) != prefixDue {
		return id, fmt.Errorf("state key %q is not a schedule key", key)
	}
	id.time = UnixTime(binary.BigEndian.Uint64(key[len(prefixDue):]))
	id.kind, id.id = dueKind(key[head-1]), string(key[head:])
	return id, nil
}

// mark is the value of every record whose key contains all the information, such as a scheduled item.
const mark = 1

func writeMark(w *encoder, value *byte) { w.out = append(w.out, *value) }

func decodeMark(value []byte) (byte, error) {
	if len(value) != 1 || value[0] != mark {
		return 0, fmt.Errorf("record %x is not %d", value, mark)
	}
	return mark, nil
}

// writeDueFrom writes the record at KeyDueFrom, which is the key of the last item
// processed. No item remains at or below that key, because new items are always
// scheduled after the block time. Late proposals do not advance the record, because
// unprocessed items may precede them.
func writeDueFrom(w *encoder, id *dueID) { w.out = append(w.out, keyDue(*id)...) }
