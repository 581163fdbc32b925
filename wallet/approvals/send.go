package approvals

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/consequence"
)

const (
	// A draft is checked at once after each request, and then at intervals that grow from firstPause to lastPause.
	firstPause, lastPause = 200 * time.Millisecond, 30 * time.Second
	// requestLifetime covers a restart of the service or its node.
	requestLifetime = 10 * time.Minute
	// signersOnly is only a warning beside the Send button, because the holder whose balance is to be frozen can cause it.
	signersOnly = consequence.SurvivingHolds
)

// sendRequest records that someone has asked to send a draft, by completing its signatures or pressing Send. Enough
// signatures alone never send a draft, because a key change or a restored backup can supply them.
//
// A request ends after requestLifetime, or when the draft is withdrawn, is declined or lacks signatures. It survives a
// restart only if no node has rejected the draft, and the directory is not a copy (see marker.go).
type sendRequest struct {
	At     time.Time `json:"at"`
	Marker time.Time `json:"marker"` // when the marker file last changed; zero until it is written
	// Unchecked reports that this request has accepted a failed duplicate check.
	Unchecked bool `json:"unchecked,omitempty"`
}

// request starts a request to send the draft, and makes the draft due.
func (d *draft) request(now time.Time) {
	d.rechecked = false
	d.Request, d.Rejection = sendRequest{At: now}, ""
	d.due = time.Time{}
	d.pause = 0
	d.failure = nil
}

// ask requests to send a draft, unless a finding stops that. It never refuses while an earlier request is being carried
// out, because the user would conclude that the draft is not being sent.
func (s *Service) ask(d *draft, decided decision) error {
	err := decided.admit(d, sending)
	if err == nil {
		d.request(s.now())
		d.Request.Unchecked = slices.ContainsFunc(decided.findings, func(f finding) bool { return f.Name == checkFailed })
	} else if s.requested(*d) {
		return nil
	}
	return err
}

// requested reports whether the service may send the draft now.
func (s *Service) requested(d draft) bool {
	return d.active() && !d.Request.At.IsZero() && s.now().Sub(d.Request.At).Abs() < requestLifetime
}

// requestSend is the Send button. Its form has the number of declines that the page showed.
func (s *Service) requestSend(r *http.Request, d draft) (draft, error) {
	d, err := s.refresh(r.Context(), d)
	if err != nil {
		return d, err
	}
	keys, err := d.File.Progress(r.Context(), s.Node.Authority)
	if err != nil {
		return d, err
	}
	decided, err := s.decide(r, d, keys)
	if err != nil {
		return d, err
	}
	decided.findings = slices.DeleteFunc(decided.findings, func(f finding) bool { return f.Name == string(signersOnly) })
	return s.store.update(d, func(d *draft) error {
		switch {
		case d.Outcome == wire.OutcomePaid: // the button was pressed twice
		case d.Outcome != "":
			return reject(http.StatusConflict, "this draft can no longer be sent: %s", d.Message)
		case d.Withdrawn:
			return reject(http.StatusConflict, "this draft was withdrawn, so the service does not send it")
		case !keys.Sufficient(d.File.Signers()):
			return reject(http.StatusConflict, "this draft was not sent, because it needs more signatures")
		case r.PostForm.Has("declines") && r.PostForm.Get("declines") != strconv.Itoa(len(d.Declines)):
			return reject(http.StatusConflict, "your request to send the draft was not carried out, because someone has declined it since you opened its page")
		default:
			return s.ask(d, decided)
		}
		return nil
	})
}

// send advances the open drafts until ctx ends. After a restart, every open draft is due.
func (s *Service) send(ctx context.Context) {
	for awake.Sleep(ctx, firstPause) {
		for _, d := range slices.Backward(s.store.list()) { // an original before its accepted repeat
			if d.Outcome != "" || time.Now().Before(d.due) {
				continue
			}
			failure := s.advance(ctx, d)
			if failure != nil && d.failure == nil && ctx.Err() == nil {
				s.Log.Warn("approvals: cannot advance a draft", "draft", d.ID, "err", failure)
			}
			_, _ = s.store.update(d, func(current *draft) error { // writes nothing
				if current.Request.At.Equal(d.Request.At) { // otherwise the draft is due again
					current.pause = min(max(2*d.pause, firstPause), lastPause)
					current.due, current.failure = time.Now().Add(current.pause), failure
				}
				return nil
			})
		}
	}
}

// advance checks the outcome of one draft, and sends the draft while it is requested. A rejection is not an outcome,
// because any node that has the bytes can still include them.
func (s *Service) advance(ctx context.Context, d draft) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	d, err := s.refresh(ctx, d)
	if err != nil || !s.requested(d) {
		return err
	}
	progress, err := d.File.Progress(ctx, s.Node.Authority)
	if err != nil {
		return err
	}
	stopped := false
	if !d.rechecked || d.failure != nil {
		if stopped, err = s.repeatsUnaccepted(ctx, d); err == nil && !stopped {
			stopped, err = s.harmsUnaccepted(ctx, d)
		}
		if err != nil {
			return err
		}
	}
	if !progress.Complete || stopped {
		_, err := s.underRequest(d, func(d *draft) { d.Request = sendRequest{} })
		return err
	}
	raw, err := d.File.Without(progress.Superfluous).Raw(s.Node.Network())
	if err != nil {
		return err
	}
	var oldKeys *keySet
	if d.File.Body.Op.Kind() == ledger.KindSetKeys {
		// The keys are the old ones only if the draft is still open after they were read.
		if current, err := s.refresh(ctx, d); err != nil || current.Outcome != "" {
			return err
		}
		oldKeys = keysOf(progress.Accounts[0])
	}
	// This update orders the attempt against a withdrawal: either the withdrawal sees Sent, or nothing is sent.
	if current, err := s.underRequest(d, func(d *draft) { d.Sent, d.rechecked, d.OldKeys = true, true, oldKeys }); err != nil || !current {
		return err
	}
	_, failure := s.Node.Submit(ctx, raw)
	if e, ok := errors.AsType[*client.Error](failure); ok && e.Code == wire.CodeRejected {
		if _, err := s.underRequest(d, func(d *draft) { d.Rejection = e.Message }); err != nil {
			return err
		}
	}
	return failure
}

// repeatsUnaccepted repeats the duplicate check before an attempt. Two concurrent requests for one invoice do not see each
// other, but their attempts are made in turn. A failed attempt invites paying the invoice in another way.
func (s *Service) repeatsUnaccepted(ctx context.Context, d draft) (bool, error) {
	compared := s.compare(ctx, d)
	open := slices.DeleteFunc(compared.findings, func(f finding) bool { return d.settles(f) || f.Name == checkFailed && d.Request.Unchecked })
	if slices.ContainsFunc(open, func(f finding) bool { return f.Name == checkFailed }) {
		return false, compared.unchecked // the other findings are unreliable, so the sender tries again
	}
	return len(open) > 0, nil
}

// harmsUnaccepted is like repeatsUnaccepted, for two freezes of one holder's balance.
func (s *Service) harmsUnaccepted(ctx context.Context, d draft) (bool, error) {
	effects, err := consequence.BeforeSending(ctx, s.Node, &d.File.Body)
	if !slices.ContainsFunc(harmFindings(effects), func(f finding) bool { return d.acceptanceOf(f) == nil }) {
		return false, nil // the signers may have accepted that the check fails
	}
	return err == nil, err
}

// underRequest changes a draft if it still has the request of seen, and reports whether it has.
func (s *Service) underRequest(seen draft, change func(*draft)) (current bool, err error) {
	_, err = s.store.update(seen, func(d *draft) error {
		if current = s.requested(*d) && d.Request.At.Equal(seen.Request.At); current {
			change(d)
		}
		return nil
	})
	return current, err
}
