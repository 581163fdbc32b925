// Package approvals is a web service that collects the signatures of one organisation's transactions, and sends each
// transaction when it has enough. It holds no signing key. docs/payments/approvals.md describes its use.
//
// A draft is one transaction body, identified by its body hash. The body never changes, and the service cannot sign
// another, so resending a draft after any crash pays it at most once. Only a node decides that a draft is paid or has
// failed. Until then the draft is open and keeps its nonce, even if it is withdrawn.
//
// Four rules protect the people who use it:
//
//  1. An approver sees what matters above the Sign button (review.go).
//  2. Money moves only because someone has just asked for it (send.go).
//  3. A page never invites a second payment (spender.go, lapsed.go, lostblocks.go).
//  4. A repeated payment or foreseen harm is refused until someone accepts it (findings.go, accept.go).
package approvals

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

const nodeTimeout = 20 * time.Second // for all the calls of one check or one request

// Service is the approvals service of one directory. Set its fields, and call Run.
type Service struct {
	Dir         string // created if it is missing
	Node        *client.Client
	Accounts    []crypto.Address // the organisation's accounts; one of them must authorise each draft
	AddressBook string           // the path of the payees and names; optional
	KeysFile    string           // the path of the API key file; if empty, only loopback clients are served
	Explorer    string           // the URL of an explorer, without a final slash; optional
	WalletRPC   string           // the node URL with which wallets add the network; optional
	ValidFor    time.Duration    // the default lifetime of built drafts, and that of reserved nonces
	Log         *slog.Logger
	AccessLog   *accesslog.Log // records the requests if keys are required; optional

	TrustedProxies []netip.Prefix // the TLS proxies in front of the service, whose X-Forwarded-For header is trusted

	store       *store
	clockOffset time.Duration // lets tests age a request to send
}

// now returns the wall-clock time, which also advances while the machine is suspended.
func (s *Service) now() time.Time { return time.Now().Add(s.clockOffset).Round(0) }

func (s *Service) owns(account crypto.Address) bool { return slices.Contains(s.Accounts, account) }

// keyOf returns the request's API key. If the service requires no keys, it returns a nameless key for everything.
func keyOf(ctx context.Context) *apikey.Key {
	return cmp.Or(apikey.FromContext(ctx), &apikey.Key{Scopes: apikey.All})
}

// refresh asks the node for the outcome of an open draft, and stores it if it is final. It returns the current draft.
// The error is nil if the draft is finished or a later block can include it.
func (s *Service) refresh(ctx context.Context, d draft) (draft, error) {
	if d.Outcome != "" {
		return d, nil
	}
	o, err := s.Node.OutcomeOn(ctx, d.File.Network, d.File.Body)
	switch {
	case err != nil || o.Reason == wire.ReasonOpen:
		return d, err
	case o.Outcome == wire.OutcomeUnknown:
		return d, fmt.Errorf("%w: %s", errUnknown, o.Message)
	}
	s.Log.Info("approvals: finished", "draft", d.ID, "outcome", o.Outcome, "reason", o.Reason)
	var replaced replacement
	if o.Reason == wire.ReasonNonceSpent {
		if spender, err := s.readSpender(ctx, d, o.Receipt); err == nil { // otherwise the draft's page tries again
			replaced = spender.replaced
		}
	}
	return s.store.update(d, func(d *draft) error {
		d.Outcome = o.Outcome
		d.Message = o.Message
		d.Finished = time.Now()
		d.Request = sendRequest{}
		d.Rejection = ""
		d.Replaced = cmp.Or(replaced, d.Replaced)
		if o.Receipt != nil {
			d.Transaction = &o.Receipt.Hash
			if committed := time.Unix(int64(o.Receipt.BlockTime), 0); committed.After(d.Finished) {
				d.Finished = committed // with a slow clock, compareOutcome could otherwise trust a node that is behind
			}
		}
		return nil
	})
}

// checkSigners checks that each new signer of f is a key of an account that must authorise it. A signature of anything
// other than f's own digest recovers to an unrelated address, and is therefore rejected too. The result has the
// accounts' current keys.
func (s *Service) checkSigners(ctx context.Context, f *txfile.File) (*txfile.Progress, error) {
	if d, err := s.store.get(f.Network.BodyHash(&f.Body)); err == nil {
		f = f.Without(d.File.Signers()) // these were accepted, though their keys may since have been removed
	}
	keys, err := f.Progress(ctx, s.Node.Authority)
	if err == nil && slices.ContainsFunc(f.Signers(), func(key crypto.Address) bool { return !keys.Lists(key) }) {
		err = reject(http.StatusForbidden, "the signature was not accepted: "+
			"either its key cannot sign for this account, or it signs something other than this draft")
	}
	return keys, err
}

// source is where signatures come from, which decides whether they are a request to send their draft.
type source int

const (
	// A file asks if it completes the draft. A fully signed file also asks if it adds a signature, or if the draft has been
	// sent before, which lets a program retry.
	fromFile source = iota
	fromPage        // asks only if it completes the draft
)

// merge adds the signatures of a copy of a draft, and may request to send the draft unless it was declined. It ignores
// keys that have already signed.
func (s *Service) merge(r *http.Request, d draft, signed *txfile.File, from source) (draft, error) {
	ctx := r.Context()
	d, err := s.refresh(ctx, d)
	if err != nil {
		return d, err
	}
	keys, err := s.checkSigners(ctx, signed)
	if err != nil {
		return d, err
	}
	decided, err := s.decide(r, d, keys)
	if err != nil {
		return d, err
	}
	return s.store.update(d, func(d *draft) error {
		fullySigned := from == fromFile && keys.Sufficient(signed.Signers())
		asks, wasComplete := d.Sent && fullySigned, keys.Sufficient(d.File.Signers())
		added := signed.Without(d.File.Signers()).Signers()
		switch {
		case d.Withdrawn:
			return reject(http.StatusConflict, "this draft was withdrawn, so it accepts no signatures")
		case len(added) > 0 && d.Outcome != "":
			return reject(http.StatusConflict, "this draft needs no more signatures: %s", d.Message)
		case len(added) > 0:
			d.File = d.File.Without(nil) // a copy, because readers share the stored file
			d.File.Merge(signed)
			asks = fullySigned || !wasComplete && keys.Sufficient(d.File.Signers())
		}
		switch {
		case asks && d.active() && len(d.Declines) == 0:
			return s.ask(d, decided)
		case len(added) > 0:
			return decided.admit(d, signing)
		}
		return nil
	})
}

// withdraw stops the service from collecting signatures for a draft and from sending it. It needs no node.
func (s *Service) withdraw(_ *http.Request, d draft) (draft, error) {
	return s.store.update(d, func(d *draft) error {
		if d.Outcome != "" || d.Cancels != nil {
			return reject(http.StatusConflict, "this draft cannot be withdrawn, because %s", cmp.Or(d.Message, "it is a cancellation"))
		}
		d.Withdrawn, d.Request = true, sendRequest{}
		return nil
	})
}

// permitted wraps a button that only a key for the draft's operation may press.
func permitted(act func(*http.Request, draft) (draft, error)) func(*http.Request, draft) (draft, error) {
	return func(r *http.Request, d draft) (draft, error) {
		if err := checkOperation(r.Context(), &d.File.Body); err != nil {
			return d, err
		}
		return act(r, d)
	}
}

func checkOperation(ctx context.Context, body *ledger.Body) error {
	if !keyOf(ctx).Operations.Allows(body.Op.Kind()) {
		return reject(http.StatusForbidden, "your API key does not allow the operation %s", body.Op.Kind())
	}
	return nil
}
