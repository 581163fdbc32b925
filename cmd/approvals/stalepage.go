package approvals

import (
	"crypto/sha256"
	"fmt"
	"net/http"

	"github.com/tallystick/tallystick/client/payrun"
)

// An invoice can be paid while its draft's page is open. The forms of Sign and Send therefore carry the result of the
// page's duplicate check, and the service repeats the check when one of them arrives.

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

// unseenWarning returns the reason why a form must not send its draft, or "". An incomplete check is a reason only if
// the page's check was complete, because a pruned node would otherwise stop all payments.
func (s *Service) unseenWarning(r *http.Request, d draft) string {
	found, err := s.findDuplicates(r.Context(), d)
	switch digest := digestDuplicates(found); {
	case digest != "" && digest != r.PostForm.Get("duplicates"):
		return "a duplicate payment has appeared or changed since you opened its page"
	case err != nil && r.PostForm.Get("checked") == "true":
		return "the duplicate check could not be repeated: " + asRejection(err).message
	}
	return ""
}
