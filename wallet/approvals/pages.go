package approvals

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/txfile"
)

var (
	//go:embed templates assets
	embedded                    embed.FS
	explorerPath, explorerFiles = web.StaticFiles()

	templates = template.Must(template.New("").Funcs(template.FuncMap{
		"file":     explorerPath,
		"visible":  safetext.Escape,
		"plain":    plainError,
		"prose":    prose,
		"utc":      describe.UTC,
		"short":    shortID,
		"duration": clearsign.RoundDuration,
	}).ParseFS(embedded, "templates/*.html"))
)

// handovers warns of the operations that give someone else lasting control.
var handovers = map[ledger.Kind]string{
	ledger.KindSetKeys:            "This replaces the account's keys. Whoever holds the new keys controls the account and all its funds.",
	ledger.KindGrantAllowance:     "This grants an allowance. Within its terms, the spender can act for the account without any further approval.",
	ledger.KindApprove:            "This sets an allowance. Up to its amount, the spender can pay anyone from the account without any further approval.",
	ledger.KindChangeIssuer:       "This hands over an asset. The new issuer can issue it and use all its controls.",
	ledger.KindCreateDeposit:      "This makes the sender a bank. Its customers' payments to other banks spend its reserve without any further approval.",
	ledger.KindChooseDeposit:      "This chooses the account's bank. Payments from other banks then arrive as that bank's deposit asset.",
	ledger.KindCloseAccount:       "This closes an account permanently.",
	ledger.KindRotateValidatorKey: "This replaces the validator's key. Whoever holds the new key votes on blocks for the member.",
	ledger.KindSetNodes:           "This replaces the member's nodes. Each listed node can read the whole ledger.",
	ledger.KindProposeRecovery:    "This supports replacing a member's admin keys. Whoever holds the new keys controls that member's funds, assets and vote.",
}

// page is the data of a template. It implements describe.Names.
type page struct {
	*Service
	Request           *http.Request
	Name, Title, User string
	Clerk             bool   // the user may create and withdraw drafts
	Problem           string // why the page is incomplete, or the request was not completed
	Cause             string // the technical details of Problem, for the service's operator; can be empty
	LostForm          string // the key in lostForms of a form that was posted after the sign-in had lapsed
	Book              *addressbook.Book
	Assets            []wire.Asset           // the choices of the payment form; nil if the clerk must type the asset
	loadError         error                  // from reading Book or any asset so far
	assets            map[string]*wire.Asset // by symbol or address; nil for one that does not exist
	assetsFailed      bool                   // the node has failed, so the page requests no more assets
	authorities       map[crypto.Address]*wire.Authority
	holds             map[crypto.Address]*wire.OpenHold
	proposals         map[uint64]*wire.Proposal
	members           func() ([]wire.Member, error) // reads them at most once

	Choices   []choice // the findings of the page's form, or those that stopped the request
	Draft     *summary
	List      *listing
	Keys      *keyForm
	Problems  []string      // of an uploaded file
	Corrects  []crypto.Hash // the open drafts that the uploaded file overlaps, and could replace
	Proposals []wire.Proposal
}

// newPage reads the address book each time, so that a removed payee cannot be chosen.
func (s *Service) newPage(r *http.Request, name, title string) *page {
	key := keyOf(r.Context())
	p := &page{
		Service:     s,
		Request:     r,
		Name:        name,
		Title:       title,
		User:        key.Name,
		Clerk:       key.Scopes.Has(apikey.Submit),
		authorities: map[crypto.Address]*wire.Authority{},
		holds:       map[crypto.Address]*wire.OpenHold{},
		proposals:   map[uint64]*wire.Proposal{},
		members:     sync.OnceValues(func() ([]wire.Member, error) { return s.Node.AllMembers(r.Context()) }),
	}
	p.assets = map[string]*wire.Asset{}
	if r.Method == http.MethodGet {
		p.LostForm = r.URL.Query().Get("lost")
	}
	if s.AddressBook != "" {
		p.Book, p.loadError = addressbook.LoadPayees(s.AddressBook, csvfile.Mapping{})
	}
	return p
}

// render writes the page, with a problem if it is not nil. It always returns nil, for handlers to return.
func (p *page) render(w http.ResponseWriter, problem error) error {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if problem != nil {
		p.Problem, p.Cause = problemOf(problem)
		w.WriteHeader(asRejection(problem).status)
	}
	if err := templates.ExecuteTemplate(w, p.Name+".html", p); err != nil && p.Request.Context().Err() == nil {
		p.Log.Error("approvals: cannot write a page", "page", p.Name, "err", err)
	}
	return nil
}

// Account implements describe.Names. Names come only from the organisation's own address book.
func (p *page) Account(address crypto.Address) string {
	name, _ := p.Book.Name(address)
	return name
}

// Party returns an account as a part of a sentence.
func (p *page) Party(address crypto.Address) describe.Part {
	return describe.Part{Kind: describe.Account, Text: cmp.Or(p.Account(address), address.String()), ID: address.String()}
}

// Hold implements describe.Names.
func (p *page) Hold(id crypto.Address) (asset crypto.Address, ok bool) {
	hold := p.findHold(id)
	return cmp.Or(hold, &wire.OpenHold{}).Asset, hold != nil
}

// findHold asks the node for a hold once for each page. It returns nil if the hold has ended, or cannot be read.
func (p *page) findHold(id crypto.Address) *wire.OpenHold {
	if _, asked := p.holds[id]; !asked {
		p.holds[id], _ = p.Node.Hold(p.Request.Context(), id)
	}
	return p.holds[id]
}

// Lost says what was not done because the sign-in had lapsed, if anything.
func (p *page) Lost() string { return lostForms[p.LostForm] }

// ReturnPath returns the page on which the request's form was.
func (p *page) ReturnPath() string {
	page, _ := formPage(p.Request)
	return page.String()
}

// authority asks the node for an account's keys once for each page.
func (p *page) authority(ctx context.Context, account crypto.Address) (_ *wire.Authority, err error) {
	if p.authorities[account] == nil {
		p.authorities[account], err = p.Node.Authority(ctx, account)
	}
	return p.authorities[account], err
}

// summary describes a draft.
type summary struct {
	draft
	Status, Expiry, Warning string
	Sentences               []describe.Sentence
	More                    int              // the number of omitted sentences
	Progress                *txfile.Progress // nil if the draft is finished, or the node has failed

	Closed    string     // why a vote can no longer be cast; empty if it can
	KeyChange *keyChange // nil unless the draft changes keys

	Held    bool // it has enough signatures, and waits for the Send button
	Sending bool // someone has just asked to send it
	details
}

// summarise describes a draft in at most limit sentences. If the node fails, it returns an incomplete summary and the error.
func (p *page) summarise(d draft, limit int) (s *summary, err error) {
	ctx, body := p.Request.Context(), &d.File.Body
	s = p.brief(d, limit)
	s.Expiry = "it is applied or cancelled, with no expiry"
	if body.ValidUntil != 0 {
		s.Expiry = clearsign.ExpiryText(body.ValidUntil, time.Now())
	}
	if d.Outcome != "" {
		s.KeyChange = changeOf(body, d.OldKeys)
		return s, nil
	}
	s.Warning = handovers[body.Op.Kind()]
	if vote, ok := body.Op.(*ledger.CastVote); ok {
		proposal, err := p.proposal(vote.Proposal)
		if err != nil {
			return s, err
		}
		s.Sentences = append(s.Sentences, p.Actions(proposal.Actions)...)
		if vote.Choice == ledger.ChoiceYes && slices.ContainsFunc(proposal.Actions, func(a ledger.Action) bool {
			return a.ActionKind() == ledger.ActionRecoverAdmin
		}) {
			s.Warning = handovers[ledger.KindProposeRecovery]
		}
	}
	s.Progress, err = d.File.Progress(ctx, p.authority)
	s.Sending = p.requested(d)
	if err != nil {
		s.KeyChange = changeOf(body, nil)
		return s, err
	}
	s.KeyChange = changeOf(body, keysOf(s.Progress.Accounts[0]))
	var alreadyVoted bool
	if !s.Sending { // otherwise the draft itself may just have been cast
		s.Closed, alreadyVoted, err = p.closedVote(d)
	}
	if s.Closed != "" {
		s.Status = "voting closed"
		if alreadyVoted {
			s.Status = "already voted"
		}
		return s, nil
	}
	s.Held = d.active() && s.Progress.Complete && !s.Sending
	if s.Held && s.Status == statusAwaiting {
		s.Status = "ready to send"
	}
	return s, err
}

// brief describes a draft in at most limit sentences, without its signatures.
func (p *page) brief(d draft, limit int) *summary {
	body := &d.File.Body
	s, sender := &summary{draft: d, Status: statusOf(d)}, p.Party(body.Sender)
	switch kind := body.Op.Kind(); {
	case d.Cancels != nil:
		s.Sentences = []describe.Sentence{{sender, {Text: " cancels draft " + shortID(*d.Cancels) + ", and pays nothing"}}}
	case isCancellation(body):
		s.Sentences = []describe.Sentence{{sender, {Text: fmt.Sprintf(" cancels any other transaction with its sequence number, %d, and pays nothing", body.Nonce)}}}
	case kind == ledger.KindSetKeys:
		s.Sentences = []describe.Sentence{{sender, {Text: " changes its keys"}}}
	default:
		var names describe.Names = p
		if kind == ledger.KindCastVote || kind == ledger.KindPropose || kind == ledger.KindWithdrawProposal {
			names = memberNames{p}
		}
		sentences, more := describe.Describer{Names: names}.Operation(body.Sender, body.Op)
		shown := min(limit, len(sentences))
		s.Sentences, s.More = sentences[:shown], more+len(sentences)-shown
	}
	return s
}

const statusAwaiting = "awaiting signatures"

func statusOf(d draft) string {
	switch {
	case d.Replaced == samePayment:
		return "done by another transaction"
	case d.Replaced == cancelled:
		return "cancelled"
	case d.Replaced == tooLate:
		return "too late"
	case d.Replaced != "":
		return "replaced"
	case d.Outcome == wire.OutcomePaid && (d.File.Body.Op.Kind() != ledger.KindTransfer || d.Cancels != nil):
		return "applied"
	case d.Outcome != "":
		return d.Outcome
	case errors.Is(d.failure, errUnknown):
		return "outcome unknown"
	case d.Withdrawn:
		return "withdrawn, not cancelled"
	case d.Sent:
		return "sent, outcome unknown"
	}
	return statusAwaiting
}
