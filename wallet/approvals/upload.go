package approvals

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// An upload is `tally pay --atomic --build`, with the journals in the service's directory. They add to the service's
// duplicate check what the drafts lack: invoice texts, and the files whose drafts have been deleted.
//
// The journal is written after every check and before the draft, so a refused upload has none, and no draft can be paid
// without one. A crash between the two leaves a journal whose draft nobody has seen. The next upload of those rows takes over
// its nonce, which is safe even if that draft exists somewhere, because only one transaction with a nonce can be paid.

// earlierUpload is the finding for the rows that only the journals show to be repeats.
const earlierUpload = "earlierUpload"

// upload is what a draft keeps of its payment file.
type upload struct {
	Name  string   `json:"name"`
	Notes []string `json:"notes,omitempty"` // what the approvers should read before signing
	// Invoices is a digest of the rows' invoice texts, or empty if they have none.
	Invoices string `json:"invoices,omitempty"`
}

// hasFile reports whether the draft has the payments of a file. Like `tally pay`, it ignores invoice texts that only one
// of the two has.
func (d draft) hasFile(file *paymentFile, body ledger.Body) bool {
	otherInvoices := d.Upload != nil && d.Upload.Invoices != "" && file.Invoices != "" && d.Upload.Invoices != file.Invoices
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
	run, err := p.reviewUpload(ctx, file.plan, shared)
	if err != nil {
		return d, err
	}
	defer run.Close()
	if len(run.review.BadRows) > 0 {
		var problems []csvfile.Problem
		for row, cause := range run.review.BadRows {
			problems = append(problems, csvfile.Problem{Line: run.Rows[row].Line, Cause: cause})
		}
		return d, p.rejectFile(problems)
	}
	if run.nonce != nil {
		body.Nonce = *run.nonce
	} else if body.Nonce, err = p.reserve(ctx, body.Sender); err != nil {
		return d, err
	}
	d = newDraft(&txfile.File{Network: p.Node.Network(), Body: body})
	d.Form = p.Request.Form.Get("form")
	journaled := false
	if err = p.admitUpload(&d, file, run, repeated); err == nil {
		d, err = p.addWith(ctx, d, nil, func(d draft) error {
			journaled = true
			if err := run.RecordDraft(body); err != nil {
				return err
			}
			return p.store.put(d)
		})
	}
	if !journaled && run.nonce == nil {
		p.reservations(body.Sender).Shared().Release(body.Sender, body.Nonce)
	}
	return d, err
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

// uploadRun is a reviewed run that is ready to record a draft of all its valid rows.
type uploadRun struct {
	*payrun.Run
	review  *payrun.Review
	nonce   *ledger.Nonce  // that the draft shares with an earlier one; nil if it needs a free one
	repeats map[int]repeat // by row
}

// repeat is a row's match according to the journals.
type repeat struct {
	payrun.Result
	conflict bool // the reference and the invoice text disagree about whether it is the same payment
}

// reviewUpload opens and reviews a run. The caller must close it.
func (s *Service) reviewUpload(ctx context.Context, plan payrun.Plan, shared *ledger.Nonce) (*uploadRun, error) {
	// The service's own check decides whether the history is too short.
	o := payrun.ReviewOptions{Period: duplicatePeriod, Replaces: shared, AcceptShortHistory: true, Progress: func(string) {}}
	repeats := map[int]repeat{}
	for { // at most three rounds: each further one sets another option
		run, err := payrun.Open(s.Node, filepath.Join(s.Dir, "journals"), plan)
		if err != nil {
			return nil, err
		}
		review, err := run.Review(ctx, o)
		if err == nil && len(run.Remaining())+len(review.BadRows) == len(plan.Rows) {
			return &uploadRun{run, review, o.Replaces, repeats}, nil
		}
		run.Close()
		if err != nil {
			return nil, incomplete(err)
		}
		lost := slices.IndexFunc(review.Drafts, func(nonce ledger.Nonce) bool {
			return !slices.ContainsFunc(s.store.list(), func(d draft) bool { return d.holds(plan.Payer, nonce) })
		})
		switch {
		case o.OnDuplicate == payrun.Repeat:
			return nil, reject(http.StatusConflict, "the service's journals have an unfinished run of these rows: finish it with `tally pay`")
		case o.Replaces == nil && lost >= 0:
			o.Replaces = &review.Drafts[lost]
		default:
			o.OnDuplicate = payrun.Repeat // the findings stop the upload instead
			for row, result := range run.Results {
				if result.Status == payrun.Duplicate {
					repeats[row] = repeat{Result: result}
				}
			}
			for _, c := range review.Conflicts {
				repeats[c.Row] = repeat{run.Results[c.Row], true}
			}
		}
	}
}

// is reports whether a match, which has a draft or a transaction or both, is this draft. d can be nil.
func (d *draft) is(id, transaction *crypto.Hash) bool {
	return d != nil && (id != nil && *id == d.ID || transaction != nil && d.Transaction != nil && *transaction == *d.Transaction)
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

// admitUpload refuses a draft that has findings which the clerk has not accepted, and adds the file's notes to it.
func (p *page) admitUpload(d *draft, file *paymentFile, run *uploadRun, repeated *draft) error {
	compared := p.compare(p.Request.Context(), *d)
	if compared.unchecked != nil && !payrun.IsLimit(compared.unchecked) {
		return incomplete(compared.unchecked)
	}
	// The clerk corrects the file, so the form names its lines. The draft's page numbers the rows.
	atLine := func(row int, reason string) string { return fmt.Sprintf("line %d: %s", run.Rows[row].Line, reason) }
	reported, texts := map[int]string{}, map[string][]string{}
	// The consent to a repeat accepts a finding only if that draft is the only match of each of its rows.
	accepted := []string{duplicates, reusedReference, earlierUpload}
	report := func(name string, row int, consented bool, reasons ...string) {
		for _, reason := range reasons {
			texts[name] = append(texts[name], atLine(row, reason))
		}
		accepted = slices.DeleteFunc(accepted, func(other string) bool { return other == name && !consented })
	}
	for _, r := range compared.found {
		reported[r.Leg] = findingOf(r)
		reasons := reasonsOf(r)
		report(findingOf(r), r.Leg, len(reasons) == 1 && repeated.is(r.Draft, r.Hash), reasons...)
		for r := &r; r != nil; r = r.Also {
			if r.Draft != nil && (r.Duplicate || r.Reused) && !slices.Contains(p.Corrects, *r.Draft) && p.canCorrect(*r.Draft, file.plan.Payer) {
				p.Corrects = append(p.Corrects, *r.Draft)
			}
		}
	}
	var rows []string
	var legs []ledger.Leg
	for row := range run.Rows {
		r, repeats := run.repeats[row]
		if repeats && (r.conflict || reported[row] != duplicates && reported[row] != reusedReference) {
			rows = append(rows, fmt.Sprintf("row %d: %s", row+1, r.Reason))
			legs = append(legs, d.File.Body.Op.(*ledger.Transfer).Legs[row])
			report(earlierUpload, row, repeated.is(nil, r.Hash), r.Reason)
		}
	}
	if file.confirmed {
		accepted = append(accepted, repeatedRows)
	}
	decided, notes := decisionIn(p.Request, compared.findings), file.Notes
	if len(rows) > 0 {
		decided.findings = append(decided.findings,
			finding{Name: earlierUpload, digest: digestOf(rows, legs), Consent: "I accept that rows of an earlier file can be paid again"})
		notes = slices.Insert(notes, 0, "The clerk has accepted that these rows may repeat an earlier file:\n"+firstLines(rows))
	}
	for i, f := range decided.findings {
		if lines := texts[f.Name]; len(lines) > 0 {
			decided.findings[i].Text = strings.Join(forClerks(lines), "\n")
		}
	}
	for _, suspect := range run.review.Suspects {
		if _, shown := reported[suspect.Row]; !shown {
			notes = append(notes, fmt.Sprintf("row %d: %s.", suspect.Row+1, suspect.Reason))
		}
	}
	if count := uint64(run.review.NewAccounts); count > 0 {
		notes = slices.Insert(notes, 0, "The payments create "+describe.Count(count, "new account", "new accounts")+". Funds sent to a mistyped address are lost.")
	}
	d.Upload = &upload{file.Name, forClerks(notes), file.Invoices}
	decided.accepted = append(decided.accepted, accepted...)
	return decided.admit(d, creating)
}
