package approvals

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"slices"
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
	LostForm          string // the key in lostForms of a form that was posted after the sign-in had lapsed
	Book              *addressbook.Book
	Assets            []wire.Asset           // the choices of the payment form; nil if the clerk must type the asset
	loadError         error                  // from reading Book or any asset so far
	assets            map[string]*wire.Asset // by symbol or address; nil for one that does not exist
	assetsFailed      bool                   // the node has failed, so the page requests no more assets
	authorities       map[crypto.Address]*wire.Authority
	holds             map[crypto.Address]*wire.OpenHold

	Choices   []choice // the findings of the page's form, or those that stopped the request
	Draft     *summary
	Drafts    []*summary
	Signer    *crypto.Address // if not nil, Drafts has only those that await this key
	Proposals []wire.Proposal
	members   []wire.Member // the organisation's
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
		p.Problem = asRejection(problem).message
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

// Actions describes a proposal.
func (p *page) Actions(actions ledger.ActionList) (sentences []describe.Sentence) {
	for _, action := range actions {
		sentences = append(sentences, describe.Describer{Names: p}.Action(action))
	}
	return sentences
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

	Held    bool // it has enough signatures, and waits for the Send button
	Sending bool // someone has just asked to send it
	details
}

// summarise describes a draft in at most limit sentences. If the node fails, it returns an incomplete summary and the error.
func (p *page) summarise(d draft, limit int) (s *summary, err error) {
	ctx, body := p.Request.Context(), &d.File.Body
	sentences, more := describe.Describer{Names: p}.Operation(body.Sender, body.Op)
	shown := min(limit, len(sentences))
	s = &summary{
		draft:     d,
		Status:    statusOf(d),
		Expiry:    clearsign.ExpiryText(body.ValidUntil, time.Now()),
		Sentences: sentences[:shown],
		More:      more + len(sentences) - shown,
	}
	if d.Outcome != "" {
		return s, nil
	}
	s.Warning = handovers[body.Op.Kind()]
	if vote, ok := body.Op.(*ledger.CastVote); ok {
		proposal, err := p.Node.Proposal(ctx, ledger.ProposalID(vote.Proposal))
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
	s.Held = err == nil && d.active() && s.Progress.Complete && !s.Sending
	if s.Held && s.Status == statusAwaiting {
		s.Status = "ready to send"
	}
	return s, err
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

// showList shows the open drafts and then the finished ones, or only the drafts that await the key in the query.
func (s *Service) showList(w http.ResponseWriter, r *http.Request) error {
	const listedSentences = 3
	p := s.newPage(r, "list", "Drafts")
	if signer, err := crypto.ParseAddress(r.Form.Get("signer")); err == nil {
		p.Signer = &signer
	}
	var problem error
	var finished []*summary
	for _, d := range s.store.list() {
		view, err := p.summarise(d, listedSentences)
		problem = cmp.Or(problem, err)
		if p.Signer == nil && d.Outcome != "" {
			finished = append(finished, view)
		} else if p.Signer == nil || d.active() && (err != nil || view.Progress.Needs(*p.Signer)) { // an unchecked draft may await the key
			p.Drafts = append(p.Drafts, view)
		}
	}
	p.Drafts = append(p.Drafts, finished...)
	if p.loadError != nil {
		problem = p.loadError
	}
	return p.render(w, problem)
}

// showProposals shows the proposals that can be voted on or vetoed.
func (s *Service) showProposals(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "proposals", "Proposals")
	members, noMembers := s.Node.AllMembers(r.Context())
	proposals, err := s.Node.OpenProposals(r.Context())
	p.members = slices.DeleteFunc(members, func(m wire.Member) bool { return !s.owns(m.Member) })
	p.Proposals = proposals
	for _, proposal := range proposals {
		p.Actions(proposal.Actions) // reads the assets now, so that the page can report a failure
	}
	return p.render(w, cmp.Or(noMembers, err, p.loadError))
}

// ballot is how one of the organisation's members has voted, and how it can vote.
type ballot struct {
	Member  crypto.Address
	Cast    string
	Choices []string
}

// Ballots applies the ledger's rule: a member votes once while a proposal is open, and can veto once after it passes.
func (p *page) Ballots(proposal wire.Proposal) (ballots []ballot) {
	for _, m := range p.members {
		b := ballot{Member: m.Member}
		for _, vote := range proposal.Votes {
			if vote.Member == m.Member {
				b.Cast = vote.Choice
			}
		}
		if open := proposal.Status == ledger.ProposalOpen.String(); open && b.Cast == "" {
			b.Choices = []string{"yes", "no"}
		} else if !open && b.Cast != "veto" {
			b.Choices = []string{"veto"}
		}
		ballots = append(ballots, b)
	}
	return ballots
}
