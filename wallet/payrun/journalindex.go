package payrun

import (
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A busy payer's journals of the period are too long to parse for every run. The first search of a closed journal therefore
// caches an index of its payments, and later searches parse only the entries that can matter to their rows.

// journalIndex is a list of pairs: a fingerprint of a payment, and the offsets of its two entries in the same number of
// bytes. The zero fingerprint marks the last paid transaction, which every search needs.
type journalIndex []fingerprint

func (x *journalIndex) add(signed, ended int64, fingerprints ...fingerprint) {
	var offsets fingerprint
	binary.BigEndian.PutUint64(offsets[:], uint64(signed)<<32|uint64(ended))
	for _, f := range fingerprints {
		*x = append(*x, f, offsets)
	}
}

// offsets returns the offsets of the entries of the payments that have a wanted fingerprint.
func (x journalIndex) offsets(wanted map[fingerprint]bool) map[int64]bool {
	found := map[int64]bool{}
	for pair := range slices.Chunk(x, 2) {
		if wanted[pair[0]] || pair[0] == (fingerprint{}) {
			found[int64(binary.BigEndian.Uint32(pair[1][:4]))] = true
			found[int64(binary.BigEndian.Uint32(pair[1][4:]))] = true
		}
	}
	return found
}

// resemblanceFingerprints returns the fingerprints of some legs' amounts and references. A payment that resembles a row
// shares one with it.
func resemblanceFingerprints(legs ...ledger.Leg) (list []fingerprint) {
	for _, leg := range legs {
		if list = appendFingerprints(list, payment{Leg: leg}.withReference("")); hasReference(leg) {
			list = appendFingerprints(list, leg)
		}
	}
	return list
}

func (p Plan) fingerprintsOf(rows []int) map[fingerprint]bool {
	set := make(map[fingerprint]bool, 3*len(rows))
	for _, row := range rows {
		for _, f := range resemblanceFingerprints(p.leg(row)) {
			set[f] = true
		}
	}
	return set
}

// readResembling is like readJournal, but may omit the entries of a closed journal that resemble no row.
func (s *search) readResembling(run *otherRun, visit entryVisitor) (*contents, error) {
	if closedAt(run.path).IsZero() { // it can still change, and its header's digests need the assets of all its entries
		return readJournal(run.path, run.network, visit)
	}
	key, err := s.indexes.key(run.path)
	if err != nil {
		return nil, err
	}
	if index, cached := s.indexes.load(key); cached {
		return readJournalEntries(run.path, run.network, journalIndex(index).offsets(s.fingerprints()), visit)
	}
	read, index, err := indexJournal(run, visit)
	if err == nil && len(read.unresolved) == 0 {
		s.indexes.store(key, index)
	}
	return read, err
}

// indexJournal is readJournal, and also returns the index of the paid and skipped rows.
func indexJournal(run *otherRun, visit entryVisitor) (read *contents, index journalIndex, err error) {
	signedAt := map[crypto.Hash]int64{}
	var lastPaid journalIndex
	read, err = readJournal(run.path, run.network, func(c *contents, e *entry, a *attempt) error {
		switch {
		case e.Status == Unknown:
			signedAt[e.Hash] = c.size
		case e.Status == Paid:
			index.add(signedAt[e.Hash], c.size, resemblanceFingerprints(legsOf(&a.tx.Body)...)...)
			lastPaid = lastPaid[:0]
			lastPaid.add(signedAt[e.Hash], c.size, fingerprint{})
		case e.Status == Skipped && e.Leg != nil:
			index.add(c.size, c.size, resemblanceFingerprints(*e.Leg)...)
		}
		return visit(c, e, a)
	})
	return read, append(index, lastPaid...), err
}
