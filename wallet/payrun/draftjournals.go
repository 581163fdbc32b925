package payrun

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A caller of Compare cannot keep every draft. The journals of drafts let Compare find those that the caller has deleted.

const draftPrefix = "draft-"

// Journals says which journals of drafts Compare reads.
type Journals struct {
	Dir string // as for Open
	// Reads reports whether to read the journal of a draft, given the time at which the journal was written. It must be false
	// for the drafts that the caller has.
	Reads func(id crypto.Hash, written time.Time) bool
}

// RecordDraft writes the journal of a draft that has all the rows of a plan, and that Compare has checked.
func RecordDraft(node Node, dir string, plan Plan, body ledger.Body) error {
	r, err := Open(node, dir, plan)
	if err != nil {
		return err
	}
	defer r.Close()
	r.reset()
	r.covered = r.opened.Unix() // the journal vouches for no earlier time
	return r.RecordDraft(body)
}

// draftJournal is the journal of a draft.
type draftJournal struct {
	journalFile
	id crypto.Hash
}

// draftSearch reads the journals of drafts, newest first. Payments from before the period narrow or end the search for a row, as
// in olderSearch. A draft that has not expired before the period can be a duplicate, so it is compared with every row.
type draftSearch struct {
	*search
	body    *ledger.Body
	waiting []int                // the rows whose search continues
	exact   map[int]bool         // those for which only an equal payment is still wanted
	wanted  map[fingerprint]bool // their fingerprints
	// firstPaid is zero in the first search. The second one is for the rows of needsOldFile, and reads only expired drafts.
	firstPaid time.Time
}

// journaledDrafts returns the payer's journaled drafts that resemble the rows of body, and have not failed.
func (s *search) journaledDrafts(ctx context.Context, j *Journals, body *ledger.Body, firstPaid time.Time) (parts []draftPart, err error) {
	d := &draftSearch{search: s, body: body, exact: map[int]bool{}, firstPaid: firstPaid}
	d.waitFor(slices.DeleteFunc(s.AllRows(), func(row int) bool {
		if firstPaid.IsZero() {
			return s.lacksReference(row)
		}
		return !needsOldFile(s.leg(row))
	}))
	journals, err := s.draftJournals(j)
	if err != nil {
		return nil, err
	}
	for _, journal := range journals {
		if !firstPaid.IsZero() && len(d.waiting) == 0 {
			break
		}
		part, err := d.read(ctx, journal)
		if err != nil {
			return parts, err
		} else if part != nil {
			parts = append(parts, *part)
			d.endSearches(part)
		}
	}
	return parts, nil
}

func (s *draftSearch) waitFor(rows []int) {
	s.waiting, s.wanted = rows, map[fingerprint]bool{}
	for _, row := range rows {
		list := appendExactFingerprints(nil, s.leg(row))
		if !s.exact[row] {
			list = appendFingerprints(list, s.leg(row))
		}
		if !s.firstPaid.IsZero() {
			list = appendGarbledFingerprint(list, s.leg(row))
		}
		for _, f := range list {
			s.wanted[f] = true
		}
	}
}

// endSearches narrows or ends the search for the rows that a draft matches, if the draft is from before the period.
func (s *draftSearch) endSearches(part *draftPart) {
	if !part.origin.before(s.review.Since) {
		return
	}
	references, byAmount, equal := referenceIndex{}, amountIndex{}, map[ledger.Leg]bool{}
	for _, p := range part.payments {
		p.Leg = s.assets.canonical(p.Leg)
		references.add(&candidate{payment: p})
		byAmount.add(&candidate{payment: p})
		equal[exactKey(p.Leg)] = hasReference(p.Leg) || part.origin.countsAsOld(s.firstPaid)
	}
	narrowed := len(s.exact)
	waiting := slices.DeleteFunc(s.waiting, func(index int) bool {
		row := s.payment(index)
		if references.find(row, anyAmount) != nil {
			s.exact[index] = true
		}
		return equal[exactKey(row.Leg)] || byAmount.find(row) != nil
	})
	if len(waiting) < len(s.waiting) || len(s.exact) > narrowed {
		s.waitFor(waiting)
	}
}

// draftJournals returns the payer's journals that j selects, newest first.
func (s *search) draftJournals(j *Journals) (journals []draftJournal, err error) {
	if j == nil || s.status == nil { // the search has already failed if it lacks the status
		return nil, nil
	}
	for _, network := range append(wire.EarlierNetworks(s.status.Predecessor), s.node.Network()) {
		dir := journalDir(j.Dir, network, s.Payer)
		files, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for _, file := range files {
			var id crypto.Hash
			name, isDraft := strings.CutPrefix(strings.TrimSuffix(file.Name(), journalSuffix), draftPrefix)
			if !isDraft || id.UnmarshalText([]byte(name)) != nil {
				continue
			}
			info, err := file.Info()
			if err != nil {
				return nil, err
			}
			if j.Reads(id, info.ModTime()) {
				journals = append(journals, draftJournal{journalFile{info, filepath.Join(dir, file.Name()), network}, id})
			}
		}
	}
	slices.SortFunc(journals, func(a, b draftJournal) int {
		return cmp.Or(b.ModTime().Compare(a.ModTime()), cmp.Compare(a.path, b.path))
	})
	return journals, nil
}

// read returns the payments of a draft's journal that resemble the rows. It returns nil if there are none, or if they cannot be
// paid as well as the rows.
func (s *draftSearch) read(ctx context.Context, file draftJournal) (*draftPart, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	h, err := s.readHeader(file.path)
	if h == nil {
		return nil, err
	}
	id, body := file.id, s.body
	part := &draftPart{source: source{id: id, slot: slotOf(h.Draft)}, origin: origin{validUntil: h.Draft.ValidUntil}}
	if s.isEarlier(file.network) {
		part.slot, part.origin.network = slot{id: id}, file.network.ID
	}
	if err := s.assets.resolve(ctx, s.node, legsOf(h.Draft)...); err != nil {
		return nil, err
	}
	expired := s.expiredBeforePeriod(h.Draft.ValidUntil)
	part.payments = slices.DeleteFunc(h.payments(nil, legsOf(h.Draft)...), func(p payment) bool {
		p.Leg = s.assets.canonical(p.Leg)
		searched := !s.firstPaid.IsZero() && s.references().find(p, anyAmount) != nil // by the first search
		return searched || !s.canMatch(p.Leg, expired) || expired && !s.wantsAny(appendAllFingerprints(nil, p.Leg))
	})
	if len(part.payments) == 0 || part.slot == slotOf(body) {
		return nil, nil
	}
	switch o, err := s.outcomeOf(ctx, file.network, &ledger.Tx{Body: *h.Draft}); {
	case err != nil && !pruned(err) && !client.IsNotPermitted(err):
		return nil, err
	case err == nil && o.Outcome == wire.OutcomeFailed:
		return nil, nil
	case err == nil && o.Outcome == wire.OutcomePaid:
		part.origin = origin{hash: &o.Receipt.Hash, time: o.Receipt.BlockTime, started: h.Started}
	case expired:
		part.origin = origin{undated: true, started: h.Started}
	case err == nil && o.Reason == wire.ReasonOpen && h.Draft.Sender == body.Sender:
		part.origin.nonce = &h.Draft.Nonce
	}
	return part, nil
}

func (s *search) expiredBeforePeriod(validUntil ledger.UnixTime) bool {
	return validUntil != 0 && int64(validUntil) < s.review.Since.Unix()
}

func (s *draftSearch) wantsAny(list []fingerprint) bool {
	return slices.ContainsFunc(list, func(f fingerprint) bool { return s.wanted[f] })
}

// skips reports whether a draft with the given expiry and fingerprints is irrelevant to the search.
func (s *draftSearch) skips(validUntil ledger.UnixTime, fingerprints []fingerprint) bool {
	if !s.expiredBeforePeriod(validUntil) {
		return !s.firstPaid.IsZero()
	}
	return int64(validUntil) < s.firstPaid.Unix() || !s.wantsAny(fingerprints)
}

// readHeader returns nil if the search skips the draft. It then parses the journal only to fill the cache, because the journals
// of many years would use up the time of a check. The cache has the expiry, and then the fingerprints.
func (s *draftSearch) readHeader(path string) (*header, error) {
	cache := newJournalCache(filepath.Dir(path), draftSuffix)
	key, err := cache.key(path)
	if err != nil {
		return nil, err
	}
	list, cached := cache.load(key)
	if cached && s.skips(ledger.UnixTime(binary.BigEndian.Uint64(list[0][:])), list[1:]) {
		return nil, nil
	}
	h, err := readJournalHeader(path)
	if err != nil {
		return nil, err
	} else if h.Draft == nil {
		return nil, &JournalError{path, errors.New("the draft is missing")}
	}
	if !cached {
		expiry := fingerprint(binary.BigEndian.AppendUint64(nil, uint64(h.Draft.ValidUntil)))
		list = appendAllFingerprints([]fingerprint{expiry}, legsOf(h.Draft)...)
		if cache.store(key, list); s.skips(h.Draft.ValidUntil, list[1:]) {
			return nil, nil
		}
	}
	return h, nil
}
