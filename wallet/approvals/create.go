package approvals

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/noncefile"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// maxOpen limits the drafts without a final outcome. Cancellations are possible even at the limit.
const maxOpen = 200

// holds reports whether the draft has a nonce. A draft frees its nonce only by failing without a receipt. A spent nonce stays
// taken, because a lagging node can report it as unspent.
func (d draft) holds(account crypto.Address, nonce ledger.Nonce) bool {
	keepsNonce := d.Outcome == "" || d.Transaction != nil
	return d.File.Body.Sender == account && d.File.Body.Nonce == nonce && keepsNonce
}

// canShareNonce reports whether the draft is open, but lets a file or a cancellation use its nonce.
func (d draft) canShareNonce() bool {
	return d.Outcome == "" && (d.Withdrawn || d.Cancels != nil)
}

// reserve returns a nonce that no draft holds, and that the service gives to nobody else for the lifetime of a draft.
// If a draft is imported with that nonce in the meantime, add refuses the second draft.
func (s *Service) reserve(ctx context.Context, account crypto.Address) (ledger.Nonce, error) {
	if !s.owns(account) {
		return 0, reject(http.StatusForbidden, "%s is not one of this service's accounts", account)
	}
	next, err := s.Node.NextNonce(ctx, account)
	if err != nil {
		return 0, err
	}
	for { // each round reserves another nonce, until none is left
		nonce, err := s.reservations(account).ReserveDraft(next, expiryAfter(s.ValidFor))
		if errors.Is(err, noncefile.ErrTooManyDrafts) {
			return 0, reject(http.StatusTooManyRequests, "%v or reserved nonces: send some, or wait until they expire", err)
		}
		if err != nil || !slices.ContainsFunc(s.store.list(), func(d draft) bool { return d.holds(account, nonce) }) {
			return nonce, err
		}
	}
}

func (s *Service) reservations(account crypto.Address) noncefile.File {
	return noncefile.In(filepath.Join(s.Dir, "nonces"), s.Node.Network(), account)
}

func expiryAfter(lifetime time.Duration) ledger.UnixTime {
	return ledger.UnixTime(time.Now().Add(lifetime).Unix())
}

// newDraft returns a draft that is not stored yet, for examining it.
func newDraft(f *txfile.File) draft {
	return draft{state: state{Created: time.Now()}, ID: f.Network.BodyHash(&f.Body), File: f}
}

// add stores a new draft. If a draft has the same body or matches the function `earlier`, add returns that draft instead.
// `earlier` is nil for a file or a cancellation. These can share the nonce of a withdrawn draft, and so replace it.
func (s *Service) add(ctx context.Context, d draft, earlier func(draft) bool) (draft, error) {
	return s.addWith(ctx, d, earlier, s.store.put)
}

// addWith is like add, but stores the draft with put, which it calls under the store's lock once nothing refuses the draft.
func (s *Service) addWith(ctx context.Context, d draft, earlier func(draft) bool, put func(draft) error) (draft, error) {
	body := &d.File.Body
	if err := checkOperation(ctx, body); err != nil {
		return d, err
	}
	d.ID = d.File.Network.BodyHash(body)
	d.Created = time.Now()
	d.CreatedBy = keyOf(ctx).Name
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	open, holder := 0, draft{}
	for _, other := range s.store.drafts {
		replaceable := earlier == nil && other.canShareNonce()
		if other.ID == d.ID || earlier != nil && earlier(other) {
			return other, nil
		} else if other.holds(body.Sender, body.Nonce) && !replaceable {
			holder = other
		} else if other.Outcome == "" {
			open++
		}
	}
	const unlessSame = "unless that is the same payment or an earlier version of it, "
	const otherNonce = unlessSame + "build the file again with a nonce from `tally approvals nonce`"
	switch {
	case d.Cancels != nil: // it shares a nonce by design
	case holder.File != nil && (earlier != nil || d.Upload != nil):
		return d, reject(http.StatusConflict, "the draft was not created, because draft %s has just taken its place; %ssubmit the form again", shortID(holder.ID), unlessSame)
	case holder.File != nil && holder.active():
		return d, reject(http.StatusConflict, "nonce %d is taken by the draft %s; "+
			"to replace that draft, withdraw it and submit this file again; %s", body.Nonce, holder.ID, otherNonce)
	case holder.File != nil:
		return d, reject(http.StatusConflict, "nonce %d is taken by the draft %s; %s", body.Nonce, holder.ID, otherNonce)
	case open >= maxOpen:
		return d, reject(http.StatusTooManyRequests, "the service already has %d open drafts: sign or cancel some, or wait until they expire", maxOpen)
	}
	return d, put(d)
}

// build creates a draft with a free nonce, unless a draft matches the function `earlier`. It then returns that draft.
// It refuses an operation that the ledger would not apply now, or that has findings.
func (s *Service) build(
	r *http.Request, sender crypto.Address, op ledger.Operation,
	validFor time.Duration, form string, earlier func(draft) bool,
) (d draft, err error) {
	if d, err := s.store.find(earlier); err == nil { // before the simulation, which can fail once that draft is paid
		return d, nil
	}
	ctx := r.Context()
	f := &txfile.File{Network: s.Node.Network(), Body: ledger.Body{Sender: sender, Op: op, ValidUntil: expiryAfter(validFor)}}
	if f.Body.Nonce, err = s.reserve(ctx, sender); err != nil {
		return d, err
	}
	d = newDraft(f)
	d.Form = form
	if err = s.Node.Check(ctx, f.Body); err == nil {
		err = decisionIn(r, s.formFindings(ctx, d)).admit(&d, creating)
	}
	if err == nil {
		d, err = s.add(ctx, d, earlier)
	} else if first, missing := s.store.find(earlier); missing == nil { // a concurrent submission of the form caused the error
		d, err = first, nil
	}
	if err != nil || d.File != f {
		s.reservations(sender).Shared().Release(sender, f.Body.Nonce)
	}
	return d, err
}

// cancel returns the draft that spends a withdrawn draft's nonce. Its body depends only on the withdrawn draft, so
// there is at most one.
func (s *Service) cancel(r *http.Request, d draft) (draft, error) {
	body, network := d.File.Body, s.Node.Network()
	if !d.Withdrawn || d.Outcome != "" || !s.owns(body.Sender) {
		return d, reject(http.StatusConflict,
			"only a withdrawn draft from one of this service's accounts can be cancelled, and only until it is paid or has failed")
	}
	body.Memo = "Cancels " + d.ID.String()
	body.Op = &ledger.Transfer{Legs: []ledger.Leg{{From: body.Sender, To: body.Sender, Asset: network.Settlement}}}
	return s.add(r.Context(), draft{state: state{Cancels: &d.ID}, File: &txfile.File{Network: network, Body: body}}, nil)
}

// importFile makes a transaction file a draft. If the draft exists, it adds the file's signatures.
func (s *Service) importFile(r *http.Request, f *txfile.File) (d draft, err error) {
	ctx := r.Context()
	switch {
	case f.IsRecord:
		return d, reject(http.StatusBadRequest, "this is a payment record, which is already signed: finish it with `tally tx send`")
	case !slices.ContainsFunc(f.Body.Authorisers(), s.owns):
		return d, reject(http.StatusForbidden, "none of this service's accounts has to sign this transaction")
	}
	if err := checkNetwork(f, s.Node.Network()); err != nil {
		return d, err
	}
	o, err := s.Node.OutcomeOn(ctx, f.Network, f.Body)
	if err != nil {
		return d, err
	}
	keys, err := s.checkSigners(ctx, f)
	if err != nil {
		return d, err
	}
	if o.Reason != wire.ReasonOpen {
		return d, reject(http.StatusConflict, "this transaction can no longer be sent; its outcome is %s: %s%s",
			o.Outcome, o.Message, s.spenderAdvice(ctx, f, o))
	}
	if err := checkOperation(ctx, &f.Body); err != nil {
		return d, err
	}
	d, missing := s.store.get(f.Network.BodyHash(&f.Body))
	if missing != nil {
		if d, err = s.addFile(r, f, keys); err != nil || d.File == f {
			return d, err
		}
	}
	return s.merge(r, d, f, fromFile)
}

// addFile stores a file as a new draft, and requests to send it if it is fully signed. If a concurrent request has
// stored the same transaction, it returns that draft.
func (s *Service) addFile(r *http.Request, f *txfile.File, keys *txfile.Progress) (draft, error) {
	d := newDraft(f)
	decided, err := s.decide(r, d, keys)
	switch {
	case err != nil:
	case keys.Sufficient(f.Signers()):
		err = s.ask(&d, decided)
	case len(f.Signatures) > 0:
		err = decided.admit(&d, signing)
	default:
		err = decided.admit(&d, creating)
	}
	if err != nil {
		return d, err
	}
	return s.add(r.Context(), d, nil)
}
