package approvals

import (
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// formTime is the layout of the time at which a form was opened, which starts its token. It sorts chronologically.
const formTime = "20060102150405.000000"

// serveForm shows a form, or creates its draft with post. After an error it shows the form again, with the clerk's input.
// The form's token is in its URL, so that going back or reloading returns to the same form. load reads the form's choices.
func (p *page) serveForm(w http.ResponseWriter, load func(), post func(*http.Request, draft) (draft, error)) error {
	r := p.Request
	token, fresh := r.Form.Get("form"), time.Now().UTC().Format(formTime)+rand.Text()
	if len(token) != len(fresh) {
		query := formQuery(r)
		query.Set("form", fresh)
		http.Redirect(w, r, r.URL.Path+"?"+query.Encode(), http.StatusSeeOther)
		return nil
	}
	finishedSince := 0
	for _, d := range p.store.list() {
		if d.Form == token {
			p.Draft = &summary{draft: d}
		} else if d.Finished.UTC().Format(formTime) >= token[:len(formTime)] {
			finishedSince++
		}
	}
	load()
	err := p.loadError
	if p.Draft == nil && finishedSince >= maxFinished { // its draft may have been paid and then deleted
		return reject(http.StatusConflict, "this form is too old, and may already have been paid; check in the explorer before you start a new payment")
	} else if err == nil && r.Method == http.MethodPost {
		if err = p.action(post)(w, r); err == nil {
			return nil
		}
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		p.Choices = choicesOf(draft{}, refused.all)
		cause := "it may repeat another payment"
		if p.Keys != nil {
			cause = "the old keys may leave something in force"
		}
		err = reject(http.StatusConflict, "the draft was not created, because %s; check the findings at the end of the form", cause)
	}
	return p.render(w, err)
}

// formQuery returns the parameters that identify a request's form. It omits all others, so that a link cannot accept a finding.
func formQuery(r *http.Request) url.Values {
	query := r.URL.Query()
	maps.DeleteFunc(query, func(name string, _ []string) bool {
		return !slices.Contains([]string{"form", "account", "same", "replaces"}, name)
	})
	return query
}

// FormPath returns the address to which the page's form is posted.
func (p *page) FormPath() string { return p.Request.URL.Path + "?" + formQuery(p.Request).Encode() }

var errFormUsed = reject(http.StatusConflict, "your changes were ignored, because this form was already submitted with other details")

// buildForm creates the draft of a form. However often the form is submitted, it creates one draft.
func (p *page) buildForm(sender crypto.Address, op ledger.Operation, lifetime time.Duration) (draft, error) {
	form := p.Request.Form.Get("form")
	d, err := p.build(p.Request, sender, op, lifetime, form, func(d draft) bool { return d.Form == form })
	if err == nil && !d.does(sender, op) {
		err = errFormUsed
	}
	return d, err
}

// does reports whether the draft has the given sender and operation.
func (d draft) does(sender crypto.Address, op ledger.Operation) bool {
	body := &d.File.Body
	switch op := op.(type) {
	case *ledger.Transfer: // reflection is slow on thousands of legs
		drafted, ok := body.Op.(*ledger.Transfer)
		return ok && body.Sender == sender && slices.Equal(drafted.Legs, op.Legs)
	case *ledger.SetKeys: // a stored empty list need not be nil
		drafted, ok := body.Op.(*ledger.SetKeys)
		return ok && body.Sender == sender && drafted.Threshold == op.Threshold && slices.Equal(drafted.Keys, op.Keys)
	}
	return body.Sender == sender && reflect.DeepEqual(body.Op, op)
}

const (
	day = 24 * time.Hour
	// longestLifetime is the last of LongerDays.
	longestLifetime = 14 * day
)

// LongerDays returns the lifetimes that a form offers besides the default. Each covers a weekend.
func (s *Service) LongerDays() (choices []int) {
	for _, days := range []int{4, 7, int(longestLifetime / day)} {
		if time.Duration(days)*day > s.ValidFor {
			choices = append(choices, days)
		}
	}
	return choices
}

// lifetime returns the lifetime that a form selects. No choice selects the default.
func (p *page) lifetime() (time.Duration, error) {
	choice := p.field("days")
	if choice == "" {
		return p.ValidFor, nil
	}
	days, err := strconv.Atoi(choice)
	if err != nil || !slices.Contains(p.LongerDays(), days) {
		return 0, reject(http.StatusBadRequest, "choose how long the draft is valid from the list")
	}
	return time.Duration(days) * day, nil
}

// field returns a field of the posted form, without surrounding spaces.
func (p *page) field(name string) string { return strings.TrimSpace(p.Request.PostForm.Get(name)) }

func (s *Service) paymentForm(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "new", "New payment")
	return p.serveForm(w, p.loadAssetChoices, p.postPayment)
}

func (p *page) postPayment(_ *http.Request, d draft) (draft, error) {
	from, noPayer := crypto.ParseAddress(p.field("payer"))
	to, noPayee := crypto.ParseAddress(p.field("payee"))
	asset := p.findAsset(p.field("asset"))
	if p.loadError != nil {
		return d, p.loadError
	}
	if noPayer != nil || noPayee != nil || asset == nil || p.Account(to) == "" {
		return d, reject(http.StatusBadRequest, "choose a payer, an asset that exists, and a payee from the address book")
	}
	amount, err := parseAmount(p.field("amount"), asset.Decimals)
	leg := ledger.Leg{From: from, To: to, Asset: asset.Asset, Amount: amount, Reference: p.field("reference")}
	lifetime, notOffered := p.lifetime()
	switch {
	case err != nil:
		return d, reject(http.StatusBadRequest, "%v", err)
	case notOffered != nil:
		return d, notOffered
	case amount.IsZero():
		return d, reject(http.StatusBadRequest, "the amount must be greater than 0")
	case len(leg.Reference) > ledger.MaxReferenceBytes:
		return d, reject(http.StatusBadRequest,
			"the reference is too long: the limit is %d characters, and accented or non-Latin characters count as two or more", ledger.MaxReferenceBytes)
	}
	return p.buildForm(from, &ledger.Transfer{Legs: []ledger.Leg{leg}}, lifetime)
}
