package payrun

import (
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

// journaledDrafts returns the payer's journaled drafts that resemble the rows of body, and have not failed.
func (s *search) journaledDrafts(ctx context.Context, j *Journals, body *ledger.Body) (parts []draftPart, err error) {
	if j == nil || s.status == nil { // the search has already failed if it lacks the status
		return nil, nil
	}
	for _, network := range append(wire.EarlierNetworks(s.status.Predecessor), s.node.Network()) {
		dir := journalDir(j.Dir, network, s.Payer)
		files, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return parts, err
		}
		for _, file := range files {
			var id crypto.Hash
			name, isDraft := strings.CutPrefix(strings.TrimSuffix(file.Name(), journalSuffix), draftPrefix)
			if !isDraft || id.UnmarshalText([]byte(name)) != nil {
				continue
			}
			info, err := file.Info()
			if err != nil {
				return parts, err
			}
			if !j.Reads(id, info.ModTime()) {
				continue
			}
			part, err := s.readDraft(ctx, journalFile{info, filepath.Join(dir, file.Name()), network}, id, body)
			if err != nil {
				return parts, err
			} else if part != nil {
				parts = append(parts, *part)
			}
		}
	}
	return parts, nil
}

// readDraft returns the payments of a draft's journal that resemble the rows of body. It returns nil if there are none, or if
// they cannot be paid as well as body.
func (s *search) readDraft(ctx context.Context, file journalFile, id crypto.Hash, body *ledger.Body) (*draftPart, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	h, err := s.readDraftHeader(file.path)
	if h == nil {
		return nil, err
	}
	part := &draftPart{source: source{id: id, slot: slotOf(h.Draft)}, origin: origin{validUntil: h.Draft.ValidUntil}}
	if s.isEarlier(file.network) {
		part.slot, part.origin.network = slot{id: id}, file.network.ID
	}
	if err := s.assets.resolve(ctx, s.node, legsOf(h.Draft)...); err != nil {
		return nil, err
	}
	expired := s.expiredBeforePeriod(h.Draft.ValidUntil)
	part.payments = slices.DeleteFunc(h.payments(nil, legsOf(h.Draft)...), func(p payment) bool {
		return !s.canMatch(s.assets.canonical(p.Leg), expired)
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
		part.origin = origin{hash: &o.Receipt.Hash, time: o.Receipt.BlockTime}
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

// readDraftHeader returns nil if the draft has expired before the period, and the cache shows that it can match no row. The
// journals of many years would otherwise use up the time of a check. The cache has the expiry, and then the fingerprints.
func (s *search) readDraftHeader(path string) (*header, error) {
	cache := newJournalCache(filepath.Dir(path), draftSuffix)
	key, err := cache.key(path)
	if err != nil {
		return nil, err
	}
	list, cached := cache.load(key)
	if cached && s.expiredBeforePeriod(ledger.UnixTime(binary.BigEndian.Uint64(list[0][:]))) {
		wanted := s.fingerprints()
		if !slices.ContainsFunc(list[1:], func(f fingerprint) bool { return wanted[f] }) {
			return nil, nil
		}
	}
	h, err := readJournalHeader(path)
	if err != nil {
		return nil, err
	} else if h.Draft == nil {
		return nil, &JournalError{path, errors.New("the draft is missing")}
	}
	if !cached {
		expiry := fingerprint(binary.BigEndian.AppendUint64(nil, uint64(h.Draft.ValidUntil)))
		cache.store(key, appendFingerprints([]fingerprint{expiry}, legsOf(h.Draft)...))
	}
	return h, nil
}
