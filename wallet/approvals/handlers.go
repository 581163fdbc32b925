package approvals

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// The command line posts to these paths.
const (
	DraftsPath = api.Prefix + "/drafts"  // the request is a transaction file
	NoncesPath = api.Prefix + "/nonces/" // the path continues with an account
)

// Response is the response to the command line.
type Response struct {
	BodyHash *crypto.Hash  `json:"bodyHash,omitempty"` // of the submitted draft
	Nonce    *ledger.Nonce `json:"nonce,omitempty"`
	Warnings []string      `json:"warnings,omitempty"` // about the submitted draft
	Detail   string        `json:"detail,omitempty"`   // an error message
	// Unaccepted has the names of the findings that have stopped the request. Detail describes them.
	Unaccepted []string `json:"unaccepted,omitempty"`
}

// postFile imports a file. An approver's key can only add signatures to an existing draft.
func (s *Service) postFile(w http.ResponseWriter, r *http.Request) error {
	const clerksOnly = "only an API key that has the submit scope can create a draft"
	isClerk := keyOf(r.Context()).Scopes.Has(apikey.Submit)
	data, err := textfile.ReadFrom(r.Body, "the request", txfile.MaxBytes)
	f, invalid := txfile.Parse(textfile.Plain(data))
	if err = cmp.Or(err, invalid); err != nil && !isClerk {
		return reject(http.StatusForbidden, "%s, and this is not a valid copy of one: %v", clerksOnly, err)
	} else if err != nil {
		return reject(http.StatusBadRequest, "the transaction file is invalid: %v", err)
	}
	_, missing := s.store.get(f.Network.BodyHash(&f.Body))
	if missing != nil && !isClerk {
		return reject(http.StatusForbidden, "%s, and the service does not have this transaction yet", clerksOnly)
	}
	d, err := s.importFile(r, f)
	if err != nil {
		return err
	}
	s.record(r, d)
	return json.NewEncoder(w).Encode(Response{BodyHash: &d.ID, Nonce: &f.Body.Nonce, Warnings: s.newPage(r, "", "").fileWarnings(d, missing != nil)})
}

func (s *Service) postNonce(w http.ResponseWriter, r *http.Request) error {
	account, _ := crypto.ParseAddress(r.PathValue("account")) // the service does not own the zero address
	nonce, err := s.reserve(r.Context(), account)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(Response{Nonce: &nonce})
}

// record logs who created or changed a draft.
func (s *Service) record(r *http.Request, d draft) {
	s.Log.Info("approvals: "+r.Pattern, "draft", d.ID, "user", keyOf(r.Context()).Name, "signers", d.File.Signers(),
		"accept", acceptedIn(r))
}

// draftOf returns the draft that the request's path names.
func (s *Service) draftOf(r *http.Request) (draft, error) {
	return s.store.find(func(d draft) bool { return d.ID.String() == r.PathValue("id") })
}

// action returns the handler of a button. It passes the path's draft, if any, to act, and shows the resulting draft.
func (s *Service) action(act func(*http.Request, draft) (draft, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		d, err := s.draftOf(r)
		if err == nil || r.PathValue("id") == "" {
			d, err = act(r, d)
		}
		if err == nil {
			s.record(r, d)
			http.Redirect(w, r, "/drafts/"+d.ID.String(), http.StatusSeeOther)
		}
		return err
	}
}

// download serves the transaction file. It omits a withdrawn draft's signatures, which could still pay it.
func (s *Service) download(w http.ResponseWriter, r *http.Request) error {
	d, err := s.draftOf(r)
	if err != nil {
		return err
	}
	if d.Withdrawn {
		d.File = d.File.Without(d.File.Signers())
	}
	data, err := d.File.Marshal()
	w.Header().Set("Content-Type", "application/json")
	w.Write(data)
	return err
}

// sign adds a wallet's signature. The signer is recovered from the stored body, which the page cannot change.
func (s *Service) sign(r *http.Request, d draft) (draft, error) {
	var raw wire.Bytes
	notHex := raw.UnmarshalText([]byte(r.PostForm.Get("signature")))
	signature, invalid := crypto.ParseSignature(raw)
	signer, err := crypto.Recover(d.File.Network.TypedDataDigest(&d.File.Body), signature)
	if err = cmp.Or(notHex, invalid, err); err != nil {
		return d, reject(http.StatusBadRequest, "the signature is malformed: %v", err)
	}
	if d.active() && d.File.SignedBy(signer) {
		return d, nil
	}
	signed := &txfile.File{Network: d.File.Network, Body: d.File.Body}
	signed.Add(ledger.SchemeTypedData, signature, signer)
	return s.merge(r, d, signed, fromPage)
}

// postVote returns the draft of a member's vote. Directors who make the same choice get the same draft.
func (s *Service) postVote(r *http.Request, d draft) (draft, error) {
	member, noMember := crypto.ParseAddress(r.PostForm.Get("member"))
	proposal, err := strconv.ParseUint(r.PostForm.Get("proposal"), 10, 53)
	choice, ok := map[string]ledger.Choice{"yes": ledger.ChoiceYes, "no": ledger.ChoiceNo, "veto": ledger.ChoiceVeto}[r.PostForm.Get("choice")]
	if noMember != nil || err != nil || !ok {
		return d, reject(http.StatusBadRequest, "the member, the proposal or the choice is invalid")
	}
	op := &ledger.CastVote{Proposal: proposal, Choice: choice}
	return s.build(r, member, op, s.ValidFor, "", func(d draft) bool {
		return d.active() && d.File.Body.Sender == member && reflect.DeepEqual(d.File.Body.Op, op)
	})
}

// formTime is the layout of the time at which a form was opened, which starts its token. It sorts chronologically.
const formTime = "20060102150405.000000"

// paymentForm shows the form, or creates its draft. After an error it shows the form again, with the clerk's input.
// The form's token is in its URL, so that going back or reloading returns to the same form.
func (s *Service) paymentForm(w http.ResponseWriter, r *http.Request) error {
	token, fresh := r.Form.Get("form"), time.Now().UTC().Format(formTime)+rand.Text()
	if len(token) != len(fresh) {
		http.Redirect(w, r, "/new?form="+fresh, http.StatusSeeOther)
		return nil
	}
	p, finishedSince := s.newPage(r, "new", "New payment"), 0
	for _, d := range s.store.list() {
		if d.Form == token {
			p.Draft = &summary{draft: d}
		} else if d.Finished.UTC().Format(formTime) >= token[:len(formTime)] {
			finishedSince++
		}
	}
	p.loadAssetChoices()
	err := p.loadError
	if p.Draft == nil && finishedSince >= maxFinished { // its draft may have been paid and then deleted
		return reject(http.StatusConflict, "this form is too old, and may already have been paid; check in the explorer before you start a new payment")
	} else if err == nil && r.Method == http.MethodPost {
		if err = s.action(p.postPayment)(w, r); err == nil {
			return nil
		}
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		p.Choices = choicesOf(draft{}, refused.all)
		err = reject(http.StatusConflict, "the draft was not created, because it may repeat another payment; check the findings at the end of the form")
	}
	return p.render(w, err)
}

const day = 24 * time.Hour

// LongerDays returns the lifetimes that the payment form offers besides the default. Each covers a weekend.
func (s *Service) LongerDays() (choices []int) {
	for _, days := range []int{4, 7, 14} {
		if time.Duration(days)*day > s.ValidFor {
			choices = append(choices, days)
		}
	}
	return choices
}

// lifetime returns the lifetime that the payment form's choice selects. No choice selects the default.
func (s *Service) lifetime(choice string) (_ time.Duration, offered bool) {
	if choice == "" {
		return s.ValidFor, true
	}
	days, err := strconv.Atoi(choice)
	return time.Duration(days) * day, err == nil && slices.Contains(s.LongerDays(), days)
}

// postPayment creates the draft of a payment form. However often the form is submitted, it creates one draft.
func (p *page) postPayment(r *http.Request, d draft) (draft, error) {
	from, noPayer := crypto.ParseAddress(r.PostForm.Get("payer"))
	to, noPayee := crypto.ParseAddress(r.PostForm.Get("payee"))
	asset := p.findAsset(strings.TrimSpace(r.PostForm.Get("asset")))
	if p.loadError != nil {
		return d, p.loadError
	}
	if noPayer != nil || noPayee != nil || asset == nil || p.Account(to) == "" {
		return d, reject(http.StatusBadRequest, "choose a payer, an asset that exists, and a payee from the address book")
	}
	amount, err := client.ParseDecimal(strings.TrimSpace(r.PostForm.Get("amount")), asset.Decimals)
	leg := ledger.Leg{From: from, To: to, Asset: asset.Asset, Amount: amount, Reference: strings.TrimSpace(r.PostForm.Get("reference"))}
	lifetime, offered := p.lifetime(r.PostForm.Get("days"))
	switch {
	case err != nil:
		return d, reject(http.StatusBadRequest, "%v", err)
	case !offered:
		return d, reject(http.StatusBadRequest, "choose how long the draft is valid from the list")
	case amount.IsZero():
		return d, reject(http.StatusBadRequest, "the amount must be greater than 0")
	case len(leg.Reference) > ledger.MaxReferenceBytes:
		return d, reject(http.StatusBadRequest, "the reference has %d bytes, and the limit is %d", len(leg.Reference), ledger.MaxReferenceBytes)
	}
	op, form := &ledger.Transfer{Legs: []ledger.Leg{leg}}, r.Form.Get("form")
	d, err = p.build(r, from, op, lifetime, form, func(d draft) bool { return d.Form == form })
	if err == nil && !reflect.DeepEqual(d.File.Body.Op, op) {
		err = reject(http.StatusConflict, "your changes were ignored, because this form was already submitted with other details")
	}
	return d, err
}
