package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
)

// A successor network's height 0 can have millions of events. The index stores them, so that the node serves them
// without loading its initial state. An event's number is its position among them, from 0. The keys are in the
// space of block-level events, at height 0, and are never pruned:
//
//	e 0 n                      number of events: count8
//	e 0 e chunk4               events from number chunk * chunkEvents on: [event…]
//	e 0 a account20 chunk4     the chunk's events that involve the account: one byte each, the offset in the chunk
//	e 0 h asset20 chunk4       the same for an asset
//	e 0 f reference 00 chunk4  the same for a reference
//
// The last three replace the history keys of height 0.
const (
	chunkEvents    = 256 // an offset must fit in a byte
	chunksPerBatch = 64
)

var (
	openingPrefix   = key(spaceEvents, height8(0))
	keyOpeningCount = key(spaceEvents, height8(0), []byte{'n'})
)

func keyChunk(chunk uint32) []byte {
	return binary.BigEndian.AppendUint32(key(spaceEvents, height8(0), []byte{spaceEvents}), chunk)
}

// Successor loads a successor network's height 0. The index calls these functions only when it is created or rebuilt.
type Successor struct {
	State  func() (*ledger.GenesisState, error)
	Events func() (ledger.EventList, error)
}

// start returns the starting point of an index that covers the whole chain. The state is imported instead of being
// derived from the events, because nonces have no events.
func (s *Successor) start() (*Start, error) {
	initial, err := s.State()
	if err != nil {
		return nil, err
	}
	return &Start{State: func(set func(key, value []byte) error) error {
		for _, record := range initial.Changes {
			if err := set(record.Key, record.Value); err != nil {
				return err
			}
		}
		return nil
	}}, nil
}

// writeOpening writes the opening events in bounded batches. The caller writes the last batch, with the cursor.
func (x *Index) writeOpening(w *writer, s *Successor) error {
	list, err := s.Events()
	if err != nil {
		return err
	}
	x.log.Info("indexing the opening balances", "events", list.Len())
	events := make([]ledger.Event, 0, chunkEvents)
	for chunk := 0; chunk*chunkEvents < list.Len(); chunk++ {
		events = events[:0]
		for n := chunk * chunkEvents; n < min((chunk+1)*chunkEvents, list.Len()); n++ {
			events = append(events, list.At(n))
		}
		w.chunk(uint32(chunk), events)
		if (chunk+1)%chunksPerBatch == 0 {
			if err := errors.Join(w.err, x.writeOut()); err != nil {
				return err
			}
		}
	}
	w.set(keyOpeningCount, be64(uint64(list.Len())))
	return w.err
}

// chunk writes one chunk of opening events, and lists them under their accounts, assets and references.
func (w *writer) chunk(chunk uint32, events []ledger.Event) {
	w.put(keyChunk(chunk), recordsOf(events))
	offsets := make(map[string][]byte, len(events)) // by Query.prefix
	for i := range events {
		w.subjects.add(&events[i])
		w.subjects.histories(nil, func(subject []byte) { offsets[string(subject)] = append(offsets[string(subject)], byte(i)) })
	}
	for subject, list := range offsets {
		w.key = append(append(w.key[:0], openingPrefix...), subject...)
		w.set(binary.BigEndian.AppendUint32(w.key, chunk), list)
	}
}

// loadOpening reads the number of opening events.
func (x *Index) loadOpening() error {
	raw, err := x.db.Get(keyOpeningCount)
	if err != nil || len(raw) != 8 {
		return &damageError{"the opening events are missing or unreadable"}
	}
	x.openingLen = int(binary.BigEndian.Uint64(raw))
	return nil
}

// OpeningLen returns the number of events at a successor's height 0. It is 0 for other networks.
func (x *Index) OpeningLen() int { return x.openingLen }

// FindOpening returns the numbers of up to q.Limit opening events that involve the query's account, asset or
// reference, in ascending order, starting at the number `from`. It ignores the query's range and direction.
func (x *Index) FindOpening(q Query, from uint32) (numbers []uint32, err error) {
	defer x.watch(&err)
	if strings.IndexByte(q.Reference, 0) >= 0 { // a zero byte terminates the reference in a key
		return nil, nil
	}
	prefix := key(spaceEvents, height8(0), q.prefix())
	end := nextPrefix(prefix)
	for it := range scan(x.db.Iterator, binary.BigEndian.AppendUint32(prefix, from/chunkEvents), end, &err) {
		if len(numbers) >= q.Limit {
			break
		}
		k := it.Key()
		if len(k) != len(prefix)+4 {
			return nil, errors.New("a key of the opening events is damaged")
		}
		first := binary.BigEndian.Uint32(k[len(prefix):]) * chunkEvents
		for _, offset := range it.Value() {
			if n := first + uint32(offset); n >= from && len(numbers) < q.Limit {
				numbers = append(numbers, n)
			}
		}
	}
	return numbers, err
}

// ReadOpening returns the opening events with the given numbers, which must be strictly ascending and below
// OpeningLen.
func (x *Index) ReadOpening(numbers []uint32) (events []ledger.Event, err error) {
	defer x.watch(&err)
	events = make([]ledger.Event, len(numbers))
	for done := 0; done < len(numbers); {
		chunk, end := numbers[done]/chunkEvents, done+1
		for end < len(numbers) && numbers[end]/chunkEvents == chunk {
			end++
		}
		raw, err := x.db.Get(keyChunk(chunk))
		if err == nil {
			err = decodeChunk(raw, numbers[done:end], events[done:end])
		}
		if err != nil {
			return nil, fmt.Errorf("opening event %d: %w", numbers[done], err)
		}
		done = end
	}
	return events, nil
}

// decodeChunk decodes only the events with the given numbers from their chunk.
func decodeChunk(raw []byte, numbers []uint32, into []ledger.Event) error {
	records, _, err := rlp.SplitList(raw)
	if err != nil {
		return err
	}
	var r eventRecord
	for offset := uint32(0); len(numbers) > 0; offset++ {
		_, rest, err := rlp.SplitList(records)
		if err != nil {
			return err
		}
		if offset == numbers[0]%chunkEvents {
			if err := rlp.DecodeBytes(records[:len(records)-len(rest)], &r); err != nil {
				return err
			}
			if into[0], err = r.event(); err != nil {
				return err
			}
			numbers, into = numbers[1:], into[1:]
		}
		records = rest
	}
	return nil
}

// withOpening adds height 0 to the positions that match q, if an opening event matches q.
func (x *Index) withOpening(q Query, places []ledger.Place) ([]ledger.Place, error) {
	first := ledger.FirstPlace(0)
	if x.openingLen == 0 || x.Base() > 0 || q.From != first || q.Descending && len(places) == q.Limit {
		return places, nil
	}
	limit := q.Limit
	q.Limit = 1
	found, err := x.FindOpening(q, 0)
	switch {
	case len(found) == 0:
		return places, err
	case q.Descending:
		return append(places, first), nil
	}
	return append([]ledger.Place{first}, places...)[:min(len(places)+1, limit)], nil
}
