package payrun

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A busy payer's journals are too long to parse for every check. The first search of a journal therefore caches an index of its
// payments, and later searches parse only the entries that resemble their rows.

// journalFile is the journal of a run or a draft, of any age.
type journalFile struct {
	os.FileInfo
	path    string
	network *ledger.Network
	index   *journalIndex // the part that concerns the rows of a search; nil until it is needed
}

// listJournals returns the journals in a payer's directory, sorted by name.
func listJournals(dir string, network *ledger.Network) (journals []*journalFile, err error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, file := range files {
		if !strings.HasSuffix(file.Name(), journalSuffix) {
			continue
		}
		info, err := file.Info()
		if err != nil {
			return nil, err
		}
		journals = append(journals, &journalFile{FileInfo: info, path: filepath.Join(dir, file.Name()), network: network})
	}
	return journals, nil
}

// fingerprint is a digest of a payment's payee, and of its amount or one form of its reference. It omits the asset.
type fingerprint uint64

// alwaysRead marks a journal's last paid transaction and its unresolved ones, which every duplicate check needs.
const alwaysRead fingerprint = 0

func fingerprintOf(leg ledger.Leg, text string) fingerprint {
	sum := sha256.Sum256(append(leg.To[:], text...))
	return fingerprint(binary.LittleEndian.Uint64(sum[:]))
}

// referenceFingerprints are shared by the payments of one invoice, whatever their amounts.
func referenceFingerprints(leg ledger.Leg) []fingerprint {
	short := compact(leg.Reference)
	if short == "" {
		return nil
	}
	return []fingerprint{fingerprintOf(leg, words(leg.Reference)), fingerprintOf(leg, short)}
}

// equalFingerprint is shared by equal payments, even if their references differ outside ASCII. No form of a reference has
// punctuation, so it differs from referenceFingerprints.
func equalFingerprint(leg ledger.Leg) fingerprint {
	const removed = -1
	return fingerprintOf(leg, leg.Amount.String()+"="+compact(masked(leg, removed).Reference))
}

// amountFingerprint is shared by the payments of one amount, whatever their references.
func amountFingerprint(leg ledger.Leg) fingerprint {
	return fingerprintOf(leg, leg.Amount.String()+"=")
}

// skippedFingerprint is shared by equal payments without a reference, if a run has skipped them.
func skippedFingerprint(leg ledger.Leg) fingerprint {
	return fingerprintOf(leg, leg.Amount.String()+"!")
}

// allFingerprints returns the fingerprints under which a leg is indexed. A payment that resembles a row shares one with it.
func allFingerprints(leg ledger.Leg, skipped bool) []fingerprint {
	amount := amountFingerprint(leg)
	if list := referenceFingerprints(leg); list != nil {
		return append(list, amount, equalFingerprint(leg))
	} else if skipped {
		return []fingerprint{amount, skippedFingerprint(leg)}
	}
	return []fingerprint{amount}
}

func (p Plan) fingerprintsOf(rows []int) map[fingerprint]bool {
	set := make(map[fingerprint]bool, 4*len(rows))
	set[alwaysRead] = true
	for _, row := range rows {
		for _, f := range allFingerprints(p.leg(row), true) {
			set[f] = true
		}
	}
	return set
}

// journalIndex locates the payments of a journal that have not failed.
type journalIndex struct {
	earliest, latest int64 // Unix times that enclose every time at which a payment can have been made or skipped
	entries          []indexEntry
}

// indexEntry has the offsets of the lines that sign and end a payment. They are equal if there is only one such line.
type indexEntry struct {
	fingerprint   fingerprint
	signed, ended uint32
}

// add adds the legs of a transaction that was paid at a Unix time, or that can be paid until then.
func (x *journalIndex) add(signed, ended, at int64, skipped bool, legs ...ledger.Leg) {
	x.earliest, x.latest = min(x.earliest, at), max(x.latest, at)
	for _, leg := range legs {
		for _, f := range allFingerprints(leg, skipped) {
			x.entries = append(x.entries, indexEntry{f, uint32(signed), uint32(ended)})
		}
	}
}

// readIndexed is like readJournal, but may omit the entries that resemble no row. It sets the file's index, and returns nil if
// that is not relevant. It may have called visit even then.
func (s *search) readIndexed(file *journalFile, relevant func(*journalIndex) bool, visit entryVisitor) (*contents, error) {
	if file.index == nil {
		file.index = file.loadIndex(s.fingerprints())
	}
	if file.index == nil {
		s.options.Progress("Checking for duplicates; indexing an earlier run.")
		read, x, err := indexJournal(file, visit)
		if err != nil {
			return nil, err
		}
		file.storeIndex(x)
		x.entries = slices.Clone(slices.DeleteFunc(x.entries, func(e indexEntry) bool { return !s.fingerprints()[e.fingerprint] }))
		if file.index = x; !relevant(x) {
			return nil, nil
		}
		return read, nil
	}
	if !relevant(file.index) {
		return nil, nil
	}
	s.options.Progress("Checking for duplicates in earlier runs.")
	offsets := map[int64]bool{}
	for _, e := range file.index.entries {
		offsets[int64(e.signed)], offsets[int64(e.ended)] = true, true
	}
	return readJournalEntries(file.path, file.network, offsets, visit)
}

// indexJournal is readJournal, and also returns the whole index.
func indexJournal(file *journalFile, visit entryVisitor) (*contents, *journalIndex, error) {
	x, signedAt := &journalIndex{earliest: never}, map[crypto.Hash]int64{}
	var lastPaid indexEntry
	read, err := readJournal(file.path, file.network, func(c *contents, e *entry, a *attempt) error {
		switch {
		case e.Status == Unknown:
			signedAt[e.Hash] = c.size
		case e.Status == Paid:
			x.add(signedAt[e.Hash], c.size, int64(e.Time), false, legsOf(&a.tx.Body)...)
			lastPaid = indexEntry{alwaysRead, uint32(signedAt[e.Hash]), uint32(c.size)}
		case e.Status == Skipped && e.Leg != nil:
			x.add(c.size, c.size, int64(e.Time), true, *e.Leg)
			x.latest = max(x.latest, c.Started.Unix())
		}
		return visit(c, e, a)
	})
	if err != nil {
		return nil, nil, err
	}
	x.earliest, x.entries = min(x.earliest, read.Started.Unix()), append(x.entries, lastPaid)
	for _, a := range read.withDraft() {
		offset := signedAt[a.tx.Hash] // 0 for a draft, which is in the header
		x.add(offset, offset, cmp.Or(int64(a.tx.ValidUntil), never), false, legsOf(&a.tx.Body)...)
		x.entries = append(x.entries, indexEntry{alwaysRead, uint32(offset), uint32(offset)})
	}
	return read, x, nil
}
