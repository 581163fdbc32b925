package approvals

import (
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	maxDeclines         = 32
	maxReasonCharacters = 300
)

// decline is an approver's objection to a draft. It does not bind the ledger, which counts only signatures.
type decline struct {
	By     string    `json:"by"` // the name of an API key, if keys are required
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}

// decline records an objection. From then on, only the Send button sends the draft, so that nobody pays it without
// having seen the objection. It needs no node.
func (s *Service) decline(r *http.Request, d draft) (draft, error) {
	added := decline{keyOf(r.Context()).Name, strings.TrimSpace(r.PostForm.Get("reason")), time.Now()}
	if added.Reason == "" || !utf8.ValidString(added.Reason) || utf8.RuneCountInString(added.Reason) > maxReasonCharacters {
		return d, reject(http.StatusBadRequest, "the draft was not declined: give a reason of 1 to %d characters", maxReasonCharacters)
	}
	var full bool
	d, err := s.store.update(d, func(d *draft) error {
		switch {
		case d.Outcome != "":
			return reject(http.StatusConflict, "this draft cannot be declined, because %s", d.Message)
		case slices.ContainsFunc(d.Declines, func(e decline) bool { return e.By == added.By && e.Reason == added.Reason }):
		case len(d.Declines) >= maxDeclines:
			full = true
		default:
			d.Declines = append(slices.Clip(d.Declines), added)
		}
		d.Request = sendRequest{}
		return nil
	})
	if err == nil && full {
		err = reject(http.StatusConflict, "the draft is declined, but your reason was not added, because it already has %d", maxDeclines)
	}
	return d, err
}
