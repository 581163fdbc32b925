package approvals

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"

	"github.com/tallystick/tallystick/client/payrun"
)

// An invoice can be paid while its draft's page is open. The forms of Sign and Send therefore carry the result of the
// page's duplicate check, and the service repeats the check when one of them arrives, and after a failed attempt.

// digestDuplicates identifies the duplicates among found, including whether each is paid. It is empty if there are none.
func digestDuplicates(found []payrun.Resemblance) string {
	var text []byte
	for _, r := range found {
		other := r.Hash
		if other == nil {
			other = r.Draft
		}
		if r.Duplicate {
			text = fmt.Appendln(text, r.Leg, other, r.Reason)
		}
	}
	if text == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// shownCheck is the result of the duplicate check on a page.
type shownCheck struct {
	digest   string
	complete bool
}

func shownBy(r *http.Request) *shownCheck {
	return &shownCheck{r.PostForm.Get("duplicates"), r.PostForm.Get("checked") == "true"}
}

// recheck reports whether a draft has a duplicate that its page did not show. An incomplete check is an error only if
// the page's check was complete, because a pruned node would otherwise stop all payments.
func (s *Service) recheck(ctx context.Context, d draft, shown *shownCheck) (unseen bool, err error) {
	found, err := s.findDuplicates(ctx, d)
	if !shown.complete {
		err = nil
	}
	digest := digestDuplicates(found)
	return digest != "" && digest != shown.digest, err
}

// unseenWarning returns the reason why a form must not send its draft, or "".
func (s *Service) unseenWarning(r *http.Request, d draft) string {
	switch unseen, err := s.recheck(r.Context(), d, shownBy(r)); {
	case unseen:
		return "a duplicate payment has appeared or changed since you opened its page"
	case err != nil:
		return "the duplicate check could not be repeated: " + asRejection(err).message
	}
	return ""
}
