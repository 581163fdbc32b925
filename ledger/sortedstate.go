package ledger

import (
	"bytes"
	"slices"
	"sort"
)

// SortedState is an in-memory Reader for a complete state, such as the state at height 0. Its keys are strictly
// ascending, and no value is nil.
type SortedState []Change

// from returns the records whose keys are not below key.
func (s SortedState) from(key []byte) SortedState {
	return s[sort.Search(len(s), func(i int) bool { return bytes.Compare(s[i].Key, key) >= 0 }):]
}

// under returns the records whose keys have the prefix.
func (s SortedState) under(prefix []byte) SortedState {
	s = s.from(prefix)
	return s[:sort.Search(len(s), func(i int) bool { return !bytes.HasPrefix(s[i].Key, prefix) })]
}

// Get implements Reader.
func (s SortedState) Get(key []byte) ([]byte, error) {
	if s = s.from(key); len(s) > 0 && bytes.Equal(s[0].Key, key) {
		return s[0].Value, nil
	}
	return nil, nil
}

// Scan implements Reader.
func (s SortedState) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	s = s.under(prefix)
	if after != nil {
		s = s.from(slices.Concat(after, []byte{0}))
	}
	for _, record := range s {
		if !visit(record.Key, record.Value) {
			break
		}
	}
	return nil
}

// With returns a copy of the state after the changes, which must be strictly ascending by key.
func (s SortedState) With(changes []Change) SortedState {
	out := make(SortedState, 0, len(s)+len(changes))
	for _, c := range changes {
		rest := s.from(c.Key)
		out, s = append(out, s[:len(s)-len(rest)]...), rest
		if len(s) > 0 && bytes.Equal(s[0].Key, c.Key) {
			s = s[1:]
		}
		if c.Value != nil {
			out = append(out, c)
		}
	}
	return append(out, s...)
}

func sortChanges(changes []Change) {
	slices.SortFunc(changes, func(a, b Change) int { return bytes.Compare(a.Key, b.Key) })
}
