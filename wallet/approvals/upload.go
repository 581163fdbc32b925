package approvals

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// An upload is `tally pay --atomic --build`, with the journals in the service's directory. It has the duplicate check of every
// draft, which for an upload also compares invoice texts, and reads the journals of the uploads that the store has deleted.
//
// The journal is written after every check and before the draft, so a refused upload has none, and no draft can be paid
// without one. A crash between the two leaves a journal whose draft nobody has seen. The next upload of those rows takes over
// its nonce, which is safe even if that draft exists somewhere, because only one transaction with a nonce can be paid.

// upload is what a draft keeps of its payment file.
type upload struct {
	Name  string   `json:"name"`
	Notes []string `json:"notes,omitempty"` // what the approvers should read before signing
}

// origin is what the duplicate check needs to know about an upload, besides its transaction.
type origin struct {
	payrun.Texts
	// Related lists the drafts whose journals the duplicate check must read if they are deleted: those that matched the file,
	// and the uploads that were open at that time.
	Related []crypto.Hash `json:"related,omitempty"`
}

func (s *Service) journalDir() string { return filepath.Join(s.Dir, "journals") }

// journalsFor selects the journals with which a draft is compared, given the stored drafts. A new upload needs all that have no
// draft. A journal never changes, so later checks skip the old ones that the upload has ruled out. They need the recent ones
// for their invoice texts, which tell equal wages apart.
func (s *Service) journalsFor(d draft, drafts []draft) *payrun.Journals {
	if d.Upload == nil {
		return nil
	}
	stored := map[crypto.Hash]bool{}
	for _, other := range drafts {
		stored[other.ID] = true
	}
	const clockError = time.Hour
	recent := d.Created.Add(-clockError - duplicatePeriod - max(s.ValidFor, longestLifetime)) // an older draft cannot be paid in the period
	return &payrun.Journals{Dir: s.journalDir(), Reads: func(id crypto.Hash, written time.Time) bool {
		return !stored[id] && (!stored[d.ID] || written.After(recent) || slices.Contains(d.Origin.Related, id))
	}}
}

// hasFile reports whether the draft has the payments of a file. Like `tally pay`, it ignores invoice texts that only one
// of the two has.
func (d draft) hasFile(file *paymentFile, body ledger.Body) bool {
	drafted, uploaded := d.Origin.Invoices, file.texts.Invoices
	otherInvoices := drafted != nil && uploaded != nil && !slices.Equal(drafted, uploaded)
	return !otherInvoices && d.does(body.Sender, body.Op)
}

func (s *Service) uploadForm(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "upload", "Pay a file")
	return p.serveForm(w, p.loadAssetChoices, p.postUpload)
}

// Replaceable returns the withdrawn payments whose nonce an upload can take over.
func (p *page) Replaceable() []draft {
	drafts := p.store.list()
	return slices.DeleteFunc(slices.Clone(drafts), func(d draft) bool {
		taken := func(other draft) bool { return other.sharesNonce(d) && !other.canShareNonce() }
		return d.Outcome != "" || !d.Withdrawn || d.File.Body.Op.Kind() != ledger.KindTransfer || slices.ContainsFunc(drafts, taken)
	})
}

// CanReplace reports whether a draft is in Replaceable.
func (p *page) CanReplace(id string) bool {
	return slices.ContainsFunc(p.Replaceable(), func(d draft) bool { return d.ID.String() == id })
}

func (d draft) sharesNonce(other draft) bool {
	return d.holds(other.File.Body.Sender, other.File.Body.Nonce)
}

// Same returns the draft that the clerk has asked to repeat, or nil.
func (p *page) Same() *crypto.Hash {
	d, err := p.store.find(func(d draft) bool { return d.ID.String() == p.Request.Form.Get("same") })
	if err != nil {
		return nil
	}
	return &d.ID
}

// postUpload returns the draft that has the payments of the uploaded file, and creates it if there is none.
func (p *page) postUpload(r *http.Request, d draft) (draft, error) {
	lifetime, err := p.lifetime()
	if err != nil {
		return d, err
	}
	p.store.uploads.Lock() // already now, because parsing needs much more memory than the file
	defer p.store.uploads.Unlock()
	file, err := p.readUpload()
	if err != nil {
		return d, err
	}
	body := ledger.Body{Sender: file.plan.Payer, Op: file.plan.Transfer(file.plan.AllRows()), ValidUntil: expiryAfter(lifetime)}
	if err := checkOperation(r.Context(), &body); err != nil {
		return d, err
	}
	if d, err := p.store.find(func(d draft) bool { return d.Form == r.Form.Get("form") }); err == nil {
		if !d.hasFile(file, body) {
			err = errFormUsed
		}
		return d, err
	}
	old, noOld := p.store.find(func(d draft) bool { return d.ID.String() == p.field("replaces") })
	same, missing := p.store.find(func(d draft) bool {
		payable := d.Outcome != wire.OutcomeFailed || d.Replaced == samePayment
		replaced := noOld == nil && d.canShareNonce() && d.sharesNonce(old)
		return payable && d.hasFile(file, body) && !replaced
	})
	switch {
	case missing != nil:
		return p.draftUpload(file, body, nil)
	case p.field("repeats") == same.ID.String(): // the newest such draft, so the consent is spent once it has created a newer one
		return p.draftUpload(file, body, &same)
	}
	same.notice = url.Values{"uploaded": {"before"}}
	if noOld == nil { // a repeat must still replace that draft, or the upload would return it
		same.notice.Set("replaces", old.ID.String())
	}
	return same, nil
}

// draftUpload checks a file against earlier payments, and stores its journal and its draft. body lacks its nonce.
// repeated is the draft that the clerk has agreed to repeat, or nil.
func (p *page) draftUpload(file *paymentFile, body ledger.Body, repeated *draft) (d draft, err error) {
	ctx := p.Request.Context()
	shared, err := p.replacedNonce(body.Sender)
	if err != nil {
		return d, err
	}
	if err := p.checkRows(file); err != nil {
		return d, err
	}
	var compared comparison
	compareWith := func(nonce ledger.Nonce) {
		body.Nonce = nonce
		d = newDraft(&txfile.File{Network: p.Node.Network(), Body: body})
		d.Form = p.Request.Form.Get("form")
		d.Upload, d.Origin.Texts = &file.upload, file.texts
		compared = p.compare(ctx, d)
	}
	journaled := false
	if shared != nil {
		compareWith(*shared)
	} else {
		free, err := p.reserve(ctx, body.Sender)
		if err != nil {
			return d, err
		}
		defer func() {
			if !journaled || body.Nonce != free {
				p.reservations(body.Sender).Shared().Release(body.Sender, free)
			}
		}()
		compareWith(free)
		if lost := p.lostNonce(body.Sender, compared); lost != nil {
			compareWith(*lost)
		}
	}
	if err := p.admitUpload(&d, file, compared, repeated); err != nil {
		return d, err
	}
	d.Origin.Related = p.related(compared)
	return p.addWith(ctx, d, nil, func(d draft) error {
		journaled = true
		if err := payrun.RecordDraft(p.Node, p.journalDir(), file.plan, body); err != nil {
			return err
		}
		return p.store.put(d)
	})
}

// checkRows refuses a file that has rows which the ledger would reject, and completes its notes.
func (p *page) checkRows(file *paymentFile) error {
	checked, err := payrun.CheckRows(p.Request.Context(), p.Node, file.plan, file.plan.AllRows(), func(string) {})
	if err != nil {
		return incomplete(err)
	}
	if len(checked.BadRows) > 0 {
		var problems []csvfile.Problem
		for row, cause := range checked.BadRows {
			problems = append(problems, csvfile.Problem{Line: file.plan.Rows[row].Line, Cause: cause})
		}
		return p.rejectFile(problems)
	}
	if count := uint64(checked.NewAccounts); count > 0 {
		file.Notes = slices.Insert(file.Notes, 0,
			"The payments create "+describe.Count(count, "new account", "new accounts")+". Funds sent to a mistyped address are lost.")
	}
	file.Notes = forClerks(file.Notes)
	return nil
}

// lostNonce returns the nonce of a matching journal whose draft was never stored, or nil if there is none.
func (s *Service) lostNonce(payer crypto.Address, compared comparison) *ledger.Nonce {
	drafts := s.store.list()
	for _, r := range compared.found {
		for _, m := range r.Matches {
			if m.LostNonce != nil && !slices.ContainsFunc(drafts, func(d draft) bool { return d.holds(payer, *m.LostNonce) }) {
				return m.LostNonce
			}
		}
	}
	return nil
}

// related returns origin.Related.
func (s *Service) related(compared comparison) []crypto.Hash {
	ids := map[crypto.Hash]bool{}
	for _, r := range compared.found {
		for _, m := range r.Matches {
			ids[m.ID] = true
		}
	}
	for _, d := range s.store.list() {
		if d.Upload != nil && d.Outcome == "" {
			ids[d.ID] = true
		}
	}
	return slices.Collect(maps.Keys(ids))
}

// replacedNonce returns the nonce of the withdrawn draft that the form replaces, or nil if it replaces none.
func (p *page) replacedNonce(payer crypto.Address) (*ledger.Nonce, error) {
	if p.field("replaces") == "" {
		return nil, nil
	}
	for _, d := range p.Replaceable() {
		if d.ID.String() == p.field("replaces") && d.File.Body.Sender == payer {
			return new(d.File.Body.Nonce), nil
		}
	}
	return nil, reject(http.StatusConflict, "only a withdrawn draft of the same payer can be replaced, "+
		"and only until it is paid, has failed or has an open replacement; look for it in the list of drafts")
}

// is reports whether a match is this draft. d can be nil.
func (d *draft) is(m payrun.Match) bool {
	return d != nil && (m.ID == d.ID || m.Hash != nil && d.Transaction != nil && *m.Hash == *d.Transaction)
}

// canCorrect reports whether a payer's upload can replace a draft once that draft is withdrawn.
func (s *Service) canCorrect(id crypto.Hash, payer crypto.Address) bool {
	d, err := s.store.get(id)
	return err == nil && d.Outcome == "" && d.File.Body.Sender == payer && d.File.Body.Op.Kind() == ledger.KindTransfer
}

func incomplete(cause error) error {
	return reject(asRejection(cause).status, "the draft was not created, because the file could not be checked, so upload it again later: %s",
		asRejection(cause).message)
}

// admitUpload refuses a draft that has findings which the clerk has not accepted.
func (p *page) admitUpload(d *draft, file *paymentFile, compared comparison, repeated *draft) error {
	if compared.unchecked != nil && !payrun.IsLimit(compared.unchecked) {
		return incomplete(compared.unchecked)
	}
	// The consent to a repeat accepts a finding only if that draft is the only match of each of its rows.
	consented := map[string]bool{duplicates: true, reusedReference: true, repeatedRows: file.confirmed}
	for _, r := range compared.found {
		for _, m := range r.Matches {
			if !repeated.is(m) {
				consented[findingOf(r.Matches)] = false
			}
			if m.Draft != nil && !m.Paid && !slices.Contains(p.Corrects, *m.Draft) && p.canCorrect(*m.Draft, file.plan.Payer) {
				p.Corrects = append(p.Corrects, *m.Draft)
			}
		}
	}
	decided := decisionIn(p.Request, compared.findings)
	for i, f := range decided.findings {
		if consented[f.Name] {
			decided.accepted = append(decided.accepted, f.Name)
		}
		// The clerk corrects the file, so the form names its lines. The draft's page numbers the rows.
		var lines []string
		for _, r := range compared.found {
			for _, reason := range reasonsFor(f.Name, r) {
				lines = append(lines, fmt.Sprintf("line %d: %s", file.plan.Rows[r.Leg].Line, reason))
			}
		}
		if lines != nil {
			decided.findings[i].Text = strings.Join(forClerks(lines), "\n")
		}
	}
	return decided.admit(d, creating)
}
