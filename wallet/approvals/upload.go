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
// The journal is written before the draft, so no draft can be paid without one. A crash between the two leaves a journal
// whose draft nobody has seen. The next upload of those rows takes over its nonce, which is safe even if that draft exists
// somewhere, because only one transaction with a nonce can be paid.

// earlierUpload is the finding for the rows that only the journals show to be repeats.
const earlierUpload = "earlierUpload"

// upload is what a draft keeps of its payment file.
type upload struct {
	Name  string   `json:"name"`
	Notes []string `json:"notes,omitempty"` // what the approvers should read before signing
}

func (s *Service) uploadForm(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "upload", "Pay a file")
	return p.serveForm(w, p.loadAssetChoices, p.postUpload)
}

// Replaceable returns the withdrawn payments whose nonce an upload can take over.
func (p *page) Replaceable() []draft {
	return slices.DeleteFunc(p.store.list(), func(d draft) bool {
		return d.Outcome != "" || !d.Withdrawn || d.File.Body.Op.Kind() != ledger.KindTransfer
	})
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
	file, err := p.readUpload()
	if err != nil {
		return d, err
	}
	body := ledger.Body{Sender: file.plan.Payer, Op: file.plan.Transfer(file.plan.AllRows()), ValidUntil: expiryAfter(lifetime)}
	if err := checkOperation(r.Context(), &body); err != nil {
		return d, err
	}
	p.store.uploads.Lock()
	defer p.store.uploads.Unlock()
	if d, err := p.store.find(func(d draft) bool { return d.Form == r.Form.Get("form") }); err == nil {
		if !d.does(body.Sender, body.Op) {
			err = errFormUsed
		}
		return d, err
	}
	var accepted []string
	if file.confirmed {
		accepted = append(accepted, repeatedRows)
	}
	same, missing := p.store.find(func(d draft) bool {
		payable := d.Outcome != wire.OutcomeFailed || d.Replaced == samePayment
		replaced := d.canShareNonce() && d.ID.String() == p.field("replaces")
		return payable && d.does(body.Sender, body.Op) && !replaced
	})
	if missing == nil {
		// The consent names the newest such draft, so it is spent once it has created a newer one.
		if p.field("repeats") != same.ID.String() {
			same.notice = url.Values{"uploaded": {"before"}}
			return same, nil
		}
		accepted = append(accepted, duplicates, reusedReference, earlierUpload)
	}
	return p.draftUpload(file, body, accepted)
}

// draftUpload checks a file against earlier payments, and stores its journal and its draft. body lacks its nonce.
func (p *page) draftUpload(file *paymentFile, body ledger.Body, accepted []string) (d draft, err error) {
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
	if err = p.admitUpload(&d, file, run, accepted); err != nil {
		if run.nonce == nil {
			p.reservations(body.Sender).Shared().Release(body.Sender, body.Nonce)
		}
		return d, err
	}
	if err := run.RecordDraft(body); err != nil {
		return d, err
	}
	return p.add(ctx, d, nil)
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
	return nil, reject(http.StatusConflict, "only a withdrawn draft of the same payer can be replaced, and only until it is paid or has failed")
}

// uploadRun is a reviewed run that is ready to record a draft of all its valid rows.
type uploadRun struct {
	*payrun.Run
	review  *payrun.Review
	nonce   *ledger.Nonce  // that the draft shares with an earlier one; nil if it needs a free one
	repeats map[int]string // by row, why it repeats another payment
}

// reviewUpload opens and reviews a run. The caller must close it.
func (s *Service) reviewUpload(ctx context.Context, plan payrun.Plan, shared *ledger.Nonce) (*uploadRun, error) {
	// The service's own check decides whether the history is too short.
	o := payrun.ReviewOptions{Period: duplicatePeriod, Replaces: shared, AcceptShortHistory: true, Progress: func(string) {}}
	repeats := map[int]string{}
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
					repeats[row] = result.Reason
				}
			}
		}
	}
}

func incomplete(cause error) error {
	return reject(asRejection(cause).status, "the draft was not created, because the file could not be checked, so upload it again later: %s",
		asRejection(cause).message)
}

// admitUpload refuses a draft that has findings which the clerk has not accepted, and adds the file's notes to it.
func (p *page) admitUpload(d *draft, file *paymentFile, run *uploadRun, accepted []string) error {
	compared := p.compare(p.Request.Context(), *d)
	if compared.unchecked != nil && !payrun.IsLimit(compared.unchecked) {
		return incomplete(compared.unchecked)
	}
	// The clerk corrects the file, so the form names its lines. The draft's page numbers the rows.
	atLine := func(row int, reason string) string { return fmt.Sprintf("line %d: %s", run.Rows[row].Line, reason) }
	reported, texts := map[int]string{}, map[string][]string{}
	for _, r := range compared.found {
		reported[r.Leg] = findingOf(r)
		texts[findingOf(r)] = append(texts[findingOf(r)], atLine(r.Leg, reasonOf(r)))
		if r.Also != nil {
			texts[findingOf(r)] = append(texts[findingOf(r)], atLine(r.Leg, reasonOf(*r.Also)))
		}
	}
	var rows []string
	for row := range run.Rows {
		if reason, repeats := run.repeats[row]; repeats && reported[row] != duplicates && reported[row] != reusedReference {
			rows = append(rows, fmt.Sprintf("row %d: %s", row+1, reason))
			texts[earlierUpload] = append(texts[earlierUpload], atLine(row, reason))
		}
	}
	decided, notes := decisionIn(p.Request, compared.findings), file.Notes
	if len(rows) > 0 {
		decided.findings = append(decided.findings,
			finding{Name: earlierUpload, digest: digestOf(rows), Consent: "I accept that rows of an earlier file can be paid again"})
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
	d.Upload = &upload{file.Name, forClerks(notes)}
	decided.accepted = append(decided.accepted, accepted...)
	return decided.admit(d, creating)
}
