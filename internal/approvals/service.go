// Package approvals is a web service that collects the signatures of one organisation's transactions, and sends each
// transaction when it has enough. It holds no signing key. docs/APPROVALS.md describes its use.
//
// A draft is one transaction body, identified by its body hash. The body never changes, and the service cannot sign
// another, so resending a draft after any crash pays it at most once. Only a node decides that a draft is paid or has
// failed. Until then the draft is open and keeps its nonce, even if it is withdrawn.
package approvals

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/client/txfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// A draft is checked at once after each change, and then at intervals that grow from firstPause to lastPause.
	firstPause, lastPause = 200 * time.Millisecond, 30 * time.Second
	nodeTimeout           = 20 * time.Second // for all the calls of one check or one request
)

// Service is the approvals service of one directory. Set its fields, and call Run.
type Service struct {
	Dir         string // created if it is missing
	Node        *client.Client
	Accounts    []crypto.Address // the organisation's accounts; one of them must authorise each draft
	AddressBook string           // the path of the payees and names; optional
	KeysFile    string           // the path of the API key file; if empty, only loopback clients are served
	Explorer    string           // the URL of an explorer, without a final slash; optional
	ValidFor    time.Duration    // the lifetime of built drafts and of reserved nonces
	Log         *slog.Logger
	Warnings    func(context.Context, *ledger.Body) string // a transaction's side effects, as text for its signers

	store *store
}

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
	return s.store.update(d, func(d *draft) error {
		d.Outcome, d.Message, d.Finished = o.Outcome, o.Message, time.Now()
		if o.Receipt != nil {
			d.Transaction = &o.Receipt.Hash
		}
		return nil
	})
}

// checkSigners checks that each new signer of f is a key of an account that must authorise it. A signature of anything
// other than f's own digest recovers to an unrelated address, and is therefore rejected too.
func (s *Service) checkSigners(ctx context.Context, f *txfile.File) error {
	id := f.Network.BodyHash(&f.Body)
	if d, err := s.store.find(func(d draft) bool { return d.ID == id }); err == nil {
		f = f.Without(d.File.Signers()) // these were accepted, though their keys may since have been removed
	}
	progress, err := f.Progress(ctx, s.Node.Authority)
	if err == nil && slices.ContainsFunc(f.Signers(), func(key crypto.Address) bool { return !progress.Lists(key) }) {
		err = reject(http.StatusForbidden, "the signature was not accepted: either its key cannot sign for this account, or it signs something other than this draft")
	}
	return err
}

// merge adds the signatures of a copy of a draft. It ignores keys that have already signed.
func (s *Service) merge(ctx context.Context, d draft, signed *txfile.File) (draft, error) {
	d, err := s.refresh(ctx, d)
	if err = cmp.Or(err, s.checkSigners(ctx, signed)); err != nil {
		return d, err
	}
	return s.store.update(d, func(d *draft) error {
		switch added := signed.Without(d.File.Signers()).Signers(); {
		case d.Withdrawn:
			return reject(http.StatusConflict, "this draft was withdrawn, so it accepts no signatures")
		case len(added) > 0 && d.Outcome != "":
			return reject(http.StatusConflict, "this draft needs no more signatures: %s", d.Message)
		case len(added) > 0:
			d.File, d.due, d.pause = d.File.Without(nil), time.Time{}, 0 // a copy, because readers share the stored file
			d.File.Merge(signed)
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
		d.Withdrawn = true
		return nil
	})
}

// send advances the open drafts until ctx ends. After a restart, every open draft is due.
func (s *Service) send(ctx context.Context) {
	for awake.Sleep(ctx, firstPause) {
		for _, d := range s.store.list() {
			if d.Outcome != "" || time.Now().Before(d.due) {
				continue
			}
			failure := s.advance(ctx, d)
			if failure != nil && d.failure == nil && ctx.Err() == nil {
				s.Log.Warn("approvals: cannot advance a draft; retrying", "draft", d.ID, "err", failure)
			}
			_, _ = s.store.update(d, func(current *draft) error { // writes nothing
				if current.File == d.File { // otherwise a new signature has made the draft due again
					current.pause = min(max(2*d.pause, firstPause), lastPause)
					current.due, current.failure = time.Now().Add(current.pause), failure
				}
				return nil
			})
		}
	}
}

// advance follows the retry rule for one draft: it sends the same body until a node reports a final outcome. A
// rejection is not final, because any node that has the bytes can still include them.
func (s *Service) advance(ctx context.Context, d draft) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	d, err := s.refresh(ctx, d)
	if err != nil || !d.active() {
		return err
	}
	progress, err := d.File.Progress(ctx, s.Node.Authority)
	if err != nil || !progress.Complete {
		return err
	}
	raw, err := d.File.Without(progress.Superfluous).Raw(s.Node.Network())
	if err != nil {
		return err
	}
	// This update orders the attempt against a withdrawal: either the withdrawal sees Sent, or nothing is sent.
	d, err = s.store.update(d, func(d *draft) error {
		d.Sent = d.Sent || !d.Withdrawn
		return nil
	})
	if err == nil && !d.Withdrawn {
		_, err = s.Node.Submit(ctx, raw)
	}
	return err
}
