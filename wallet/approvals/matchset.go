package approvals

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/wallet/payrun"
)

const (
	matchEntrySize = 8
	// maxAcceptedMatches bounds a stored matchSet. It fits 4,096 rows that are paid on every day of the period.
	maxAcceptedMatches = 1 << 16
)

// matchSet is what the acceptance of a repeat covers: a short hash of each row, and of each pair of a row and a match. It omits
// the matches from before the period. One of those stops a row, no more can be made, and which ones the check finds depends on
// the drafts that the store has deleted.
type matchSet []byte

// with adds a row to the set. An entry stays the same when the matching draft is paid, unless that draft was stalled: the user
// then probably expected it never to be paid.
func (set matchSet) with(r payrun.Resemblance, stalled map[crypto.Hash]bool) matchSet {
	entry := func(facts ...byte) []byte {
		sum := sha256.Sum256(append(binary.BigEndian.AppendUint32(nil, uint32(r.Leg)), facts...))
		return sum[:matchEntrySize]
	}
	entries := [][]byte{entry()}
	for _, m := range r.Matches {
		switch {
		case m.Old:
		case stalled[m.ID] && !m.Paid:
			entries = append(entries, entry(append(m.ID[:], 1)...))
		default:
			entries = append(entries, entry(m.ID[:]...))
		}
	}
	slices.SortFunc(entries, bytes.Compare) // the order of the matches changes when one is paid
	return append(set, slices.Concat(entries...)...)
}

// covers reports whether the set has every entry of another one.
func (set matchSet) covers(other matchSet) bool {
	has := map[string]bool{}
	for entry := range slices.Chunk(set, matchEntrySize) {
		has[string(entry)] = true
	}
	for entry := range slices.Chunk(other, matchEntrySize) {
		if !has[string(entry)] {
			return false
		}
	}
	return true
}

// matchesIn returns the matches of all the findings, because a row changes its finding if its closest match disappears. It
// returns nil if they are too many to store. An acceptance then covers only exactly its finding.
func matchesIn(findings []finding) (all matchSet) {
	for _, f := range findings {
		all = append(all, f.matches...)
	}
	if len(all) > maxAcceptedMatches*matchEntrySize {
		return nil
	}
	return all
}
