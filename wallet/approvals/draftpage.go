package approvals

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// details are the parts of a summary that only the draft's own page has.
type details struct {
	review
	Spender   *spender // nil unless the draft has failed and another transaction is known to have spent its nonce
	Unchecked string   // why it is unknown what spent the nonce of a failed draft

	Obstacle                     string // the error of the latest check or attempt, which decides nothing
	Statement, Fields, TypedData string
	Network                      string               // the parameter of wallet_addEthereumChain, in JSON; empty if the service has no URL for wallets
	Effects                      consequence.Findings // the warnings of package consequence that stop nothing
	Permanent                    []string             // what cannot be undone
	Conversion                   string               // qualifies the totals if a deposit asset is paid
	KeptChoices                  string               // the account's choices of a bank, once the draft has changed its keys
	DomainHash, MessageHash      crypto.Hash
	Signatures                   []signatureUse  // those that Progress does not list
	Resigned                     *crypto.Address // the key that has just signed a second time
	CanSign, CanSend, CanCancel  bool
	Pending                      bool   // the page waits for the outcome
	Exposure                     string // whether a withdrawn draft can still be paid
}

// showDraft shows a draft's current outcome. If anything about it cannot be read, the page offers no signing or sending.
func (s *Service) showDraft(w http.ResponseWriter, r *http.Request) error {
	d, err := s.draftOf(r)
	if err != nil {
		return err
	}
	ctx := r.Context()
	p := s.newPage(r, "draft", "Draft "+shortID(d.ID))
	body := &d.File.Body
	d, unknown := s.refresh(ctx, d)
	d.failure = cmp.Or(unknown, d.failure)
	var more details
	if d.Outcome == wire.OutcomeFailed {
		if d, more.Spender, err = p.explainFailure(d); err != nil {
			more.Unchecked = asRejection(err).message
		}
	}
	view, err := p.summarise(d, describe.MaxSentences)
	view.details = more
	invalid := p.describeForWallet(view)
	problem := cmp.Or(unknown, err, p.loadError, invalid)
	view.CanSign = problem == nil && d.active() && view.Closed == "" && !view.Progress.Complete
	view.CanSend = problem == nil && view.Held
	view.Pending = d.active() && view.Closed == "" && !view.CanSign && !view.CanSend
	var effects consequence.Findings
	if view.CanSign || view.CanSend {
		var simulated consequence.Transaction
		simulated, effects = p.assess(d, view.Progress)
		d.failure = simulated.Rejection()
		for i, effect := range effects {
			if view.CanSend && effect.Harm == signersOnly {
				effects[i].Harm = ""
			}
		}
		view.Effects = warningsOf(effects)
	} else if d.Outcome == "" && d.Withdrawn && unknown == nil && view.Closed == "" { // otherwise it may have been paid
		view.Exposure, view.CanCancel = exposureOf(d), p.Clerk && s.owns(body.Sender)
	}
	if d.failure != nil && unknown == nil && d.active() && view.Closed == "" {
		view.Obstacle = asRejection(d.failure).message
	}
	view.Signatures = p.signatureUses(view)
	if signer, err := crypto.ParseAddress(r.Form.Get("signed")); err == nil && d.File.SignedBy(signer) {
		view.Resigned = &signer
	}
	view.review, err = p.review(d)
	if problem = cmp.Or(problem, err, p.loadError); problem != nil { // the review can read more assets
		view.CanSign, view.CanSend = false, false
	}
	p.Draft, p.Choices = view, choicesOf(d, p.findings(d, view.compared, effects))
	return p.render(w, problem)
}

func warningsOf(effects consequence.Findings) consequence.Findings {
	return slices.DeleteFunc(slices.Clone(effects), func(f consequence.Finding) bool { return f.Harm != "" })
}

// RequestEnd returns the time at which the service stops sending the draft.
func (s *summary) RequestEnd() string {
	return describe.UTC(uint64(s.Request.At.Add(requestLifetime).Unix()))
}

// deadline is a labelled time of a proposal.
type deadline struct{ Label, Time string }

// Deadline returns the time that limits a vote. It returns nil unless summarise has read the vote's proposal.
func (p *page) Deadline(f *txfile.File) *deadline {
	vote, ok := f.Body.Op.(*ledger.CastVote)
	if !ok || p.proposals[vote.Proposal] == nil {
		return nil
	}
	proposal := p.proposals[vote.Proposal]
	due := clearsign.ExpiryText(ledger.UnixTime(proposal.Due), time.Now())
	switch waiting := proposal.Status == ledger.ProposalWaiting.String(); {
	case proposal.Status == ledger.ProposalOpen.String():
		return &deadline{"Voting closes by", due}
	case waiting && vote.Choice == ledger.ChoiceVeto:
		return &deadline{"Veto period ends", due}
	case waiting:
		return &deadline{"Proposal takes effect", due}
	}
	return &deadline{"Proposal ended", describe.UTC(proposal.Due)}
}

// Predecessor returns the latest withdrawn draft whose nonce a draft has taken over. It returns nil if there is none, or
// if the draft is a cancellation.
func (p *page) Predecessor(f *txfile.File, created time.Time) *crypto.Hash {
	body := &f.Body
	old, err := p.store.find(func(d draft) bool {
		wasOpen := d.Created.Before(created) && (d.Outcome == "" || d.Finished.After(created))
		return d.Withdrawn && wasOpen && d.File.Body.Sender == body.Sender && d.File.Body.Nonce == body.Nonce
	})
	if err != nil || isCancellation(body) {
		return nil
	}
	return &old.ID
}

// shortID returns the start of a draft's ID, by which the pages name it.
func shortID(id crypto.Hash) string { return id.String()[2:10] }

// describeForWallet sets what a wallet signs and shows.
func (p *page) describeForWallet(view *summary) error {
	network, body := view.File.Network, &view.File.Body
	typed := network.TypedData(body)
	view.Fields = fieldsText(typed.Types, typed.PrimaryType, typed.Message, "")
	describer := clearsign.Online(p.Request.Context(), p.Node)
	view.Statement, view.Permanent = describer.Statement(network, body, time.Now()), describer.Permanent(body.Op)
	if describer.PaysDeposits(body.Op) {
		view.Conversion = clearsign.ConversionNote
	}
	if body.Op.Kind() == ledger.KindSetKeys && (view.Outcome == wire.OutcomePaid || view.Replaced == samePayment) {
		view.KeptChoices = consequence.KeptChoices(describer, body.Sender)
	}
	view.DomainHash, view.MessageHash = network.TypedDataHashes(body)
	data, err := json.Marshal(typed)
	if view.TypedData = string(data); err != nil || p.WalletRPC == "" {
		return err
	}
	settlement, _ := p.Asset(p.Node.Network().Settlement)
	view.Network = web.WalletNetwork(network, settlement.Symbol, p.WalletRPC)
	return nil
}

// exposureOf says whether a withdrawn draft can still be paid.
func exposureOf(d draft) string {
	switch {
	case d.Sent:
		return "It can still be paid. It was sent before it was withdrawn, and any node that received it can include it."
	case len(d.File.Signatures) > 0:
		return "It can still be paid. Its signatures stay valid, so anyone who has a copy can add any missing ones and send it."
	}
	return "Nobody signed it here. It can be paid only if enough keys sign a copy elsewhere."
}

// fieldsText lists the fields of a typed-data struct in the order in which a wallet shows them.
func fieldsText(types map[string][]ledger.TypedField, name string, values map[string]any, indent string) string {
	var t strings.Builder
	for _, field := range types[name] {
		itemType, value := strings.TrimSuffix(field.Type, "[]"), values[field.Name]
		if items, isList := value.([]any); isList && types[itemType] != nil {
			for i, item := range items {
				fmt.Fprintf(&t, "%s%s[%d]:\n%s", indent, field.Name, i, fieldsText(types, itemType, item.(map[string]any), indent+"  "))
			}
			continue
		}
		if field.Type == "string" {
			value = safetext.Quote(fmt.Sprint(value))
		}
		fmt.Fprintf(&t, "%s%s: %v\n", indent, field.Name, value)
	}
	return t.String()
}
