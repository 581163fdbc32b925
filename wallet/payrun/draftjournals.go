package payrun

import (
	"context"
	"slices"
	"strings"
	"time"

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

// draftID returns the ID in the name of a draft's journal. It is zero for other journals.
func draftID(name string) (id crypto.Hash) {
	text, isDraft := strings.CutPrefix(strings.TrimSuffix(name, journalSuffix), draftPrefix)
	if !isDraft || id.UnmarshalText([]byte(text)) != nil {
		return crypto.Hash{}
	}
	return id
}

// recentDrafts returns the journaled drafts that resemble the rows, have not failed, and had not expired when the period began.
// It leaves the other journals that j selects to searchOld.
func (s *search) recentDrafts(ctx context.Context, j *Journals) (recent []draftPart, err error) {
	if j == nil || s.status == nil { // the search has already failed if it lacks the status
		return nil, nil
	}
	isRecent := func(x *journalIndex) bool { return x.latest >= s.review.Since.Unix() }
	resembles := func(e indexEntry) bool { return e.fingerprint != alwaysRead }
	for _, network := range append(wire.EarlierNetworks(s.status.Predecessor), s.node.Network()) {
		files, err := listJournals(journalDir(j.Dir, network, s.Payer), network)
		if err != nil {
			return recent, err
		}
		for _, file := range files {
			if id := draftID(file.Name()); id == (crypto.Hash{}) || !j.Reads(id, file.ModTime()) {
				continue
			}
			parts, _, err := s.readParts(ctx, file, false, func(x *journalIndex) bool { return isRecent(x) && slices.ContainsFunc(x.entries, resembles) })
			if recent = append(recent, parts...); err != nil {
				return recent, err
			} else if !isRecent(file.index) {
				s.journals = append(s.journals, file)
			}
		}
	}
	return recent, nil
}
