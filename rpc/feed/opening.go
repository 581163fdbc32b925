package feed

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Opening reads the events of a successor network's block 0, which may be too many to hold in memory. An event's
// number is its position among them, from 0. The methods are safe for concurrent use.
type Opening interface {
	Len() int
	// Find returns the numbers of up to limit events that involve the subject, in ascending order, starting at the
	// number `from`.
	Find(s Subject, from uint32, limit int) ([]uint32, error)
	// Read returns the events with the given numbers, which must be strictly ascending and below Len.
	Read(numbers []uint32) ([]ledger.Event, error)
}

// Subject is an account (or member, or hold), an asset or a reference. Exactly one field is set.
type Subject struct {
	Account, Asset *crypto.Address
	Reference      string
}

// subjectKey is a Subject that is compared by value.
type subjectKey struct {
	account, asset crypto.Address
	reference      string
}

func (s Subject) key() subjectKey {
	switch {
	case s.Account != nil:
		return subjectKey{account: *s.Account}
	case s.Asset != nil:
		return subjectKey{asset: *s.Asset}
	}
	return subjectKey{reference: s.Reference}
}

// Numbers returns the event numbers from `from` up to, but not including, `to`.
func Numbers(from, to int) []uint32 {
	numbers := make([]uint32, max(to-from, 0))
	for i := range numbers {
		numbers[i] = uint32(from + i)
	}
	return numbers
}

// FindAny returns the numbers of all events that involve at least one of the subjects, in ascending order. It
// skips repeated subjects. An event has only a few subjects, so the memory use is at most a small multiple of o.Len().
func FindAny(o Opening, subjects []Subject) (numbers []uint32, err error) {
	seen := make(map[subjectKey]bool, len(subjects))
	for _, s := range subjects {
		if seen[s.key()] {
			continue
		}
		seen[s.key()] = true
		found, err := o.Find(s, 0, math.MaxInt)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, found...)
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), nil
}

// AccountSubjects returns a Subject for each account.
func AccountSubjects(accounts []crypto.Address) []Subject {
	subjects := make([]Subject, len(accounts))
	for i := range accounts {
		subjects[i].Account = &accounts[i]
	}
	return subjects
}

// PartEvents is the number of opening events in one part of block 0. Each part is a separate notice. The first has
// the cursor index wire.IndexOwnEvents, and the others count up from there, which is unambiguous because block 0 has
// no receipts. Stored cursors depend on this value, so it must never change.
const PartEvents = 250

func partIndex(part int) int64 { return int64(part) + wire.IndexOwnEvents }

// partFinder returns the first part from `from` on that may be of interest to a reader, with the numbers of the
// events to read. numbers is empty if there is no such part.
type partFinder func(o Opening, from int) (part int, numbers []uint32, err error)

// eventFilter returns the events of a part that a reader may see.
type eventFilter func([]wire.Event) ([]wire.Event, error)

// findPart is the partFinder of an unbound reader.
func (f *Filter) findPart(o Opening, from int) (int, []uint32, error) {
	subject, ok := f.Subject()
	if !ok {
		return from, Numbers(from*PartEvents, min((from+1)*PartEvents, o.Len())), nil
	}
	numbers, err := o.Find(subject, uint32(from*PartEvents), PartEvents)
	if len(numbers) == 0 {
		return 0, nil, err
	}
	part := int(numbers[0] / PartEvents)
	end, _ := slices.BinarySearch(numbers, uint32((part+1)*PartEvents))
	return part, numbers[:end], nil
}

// boundParts returns the partFinder of a bound key. Its parts count only the events that name its accounts, so that
// a cursor does not reveal how many other accounts exist.
func boundParts(binding *apikey.Binding) partFinder {
	var own []uint32 // kept until the reader has passed the last part
	return func(o Opening, from int) (_ int, numbers []uint32, err error) {
		if own == nil {
			if own, err = FindAny(o, AccountSubjects(binding.Accounts())); err != nil {
				return 0, nil, err
			}
		}
		if from*PartEvents >= len(own) {
			own = nil
			return from, nil, nil
		}
		return from, own[from*PartEvents : min((from+1)*PartEvents, len(own))], nil
	}
}

// nextPart returns the reader's next part of a successor's block 0, and the cursor after it. items is empty if no
// event of that part matches the filter. ok is false if no parts remain.
func (r *Reader) nextPart(b *Block) (items []Item, end wire.Cursor, ok bool, err error) {
	if b.Opening == nil || r.parts == nil || r.after >= b.End().Index {
		return nil, end, false, nil
	}
	r.feed.reading <- struct{}{}
	defer func() { <-r.feed.reading }()
	part, numbers, err := r.parts(b.Opening, int(r.after+1-partIndex(0)))
	if err != nil || len(numbers) == 0 {
		return nil, end, false, err
	}
	own := b.ownEvents()
	if own.Events, err = b.readMatching(numbers, r.filter); err == nil && r.shown != nil {
		own.Events, err = r.shown(own.Events)
	}
	if err != nil {
		return nil, end, false, err
	}
	end = wire.Cursor{Index: partIndex(part)}
	if len(own.Events) > 0 {
		items = []Item{{Cursor: end, JSON: func() ([]byte, error) { return json.Marshal(wire.Notice{Cursor: end, Own: &own}) }}}
	}
	return items, end, true, nil
}

// readMatching reads opening events, and returns those that match the filter.
func (b *Block) readMatching(numbers []uint32, f *Filter) (matching []wire.Event, err error) {
	events, err := b.Opening.Read(numbers)
	if err != nil {
		return nil, err
	}
	m := &members{of: map[crypto.Address]crypto.Address{}}
	for i := range events {
		if f.Member != nil {
			partiesOf(&events[i], func(a crypto.Address) {
				if _, known := m.of[a]; !known && err == nil {
					m.of[a], err = b.source.Member(0, a)
				}
			})
		}
		if f.chooses(&events[i], m) {
			matching = append(matching, wire.Event{Event: events[i]})
		}
	}
	return matching, err
}
