package approvals

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"

	"github.com/tallystick/tallystick/wallet/payrun"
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

// coverage says how much a duplicate check has read.
type coverage int

const (
	checkFailed  coverage = iota
	checkLimited          // it has read all that the node offers, such as a pruned history
	checkComplete
)

func coverageOf(failure error) coverage {
	switch {
	case failure == nil:
		return checkComplete
	case payrun.IsLimit(failure):
		return checkLimited
	}
	return checkFailed
}

// shownCheck is the result of the duplicate check on a page.
type shownCheck struct {
	digest   string
	coverage coverage
}

func shownBy(r *http.Request) *shownCheck {
	checked, _ := strconv.Atoi(r.PostForm.Get("checked")) // the forms of earlier releases have no such field
	return &shownCheck{r.PostForm.Get("duplicates"), coverage(checked)}
}

// recheck reports whether a draft has a duplicate that its page did not show. An incomplete check is an error only if
// the page's check read more, because a pruned node would otherwise stop all payments.
func (s *Service) recheck(ctx context.Context, d draft, shown *shownCheck) (unseen bool, err error) {
	found, err := s.findDuplicates(ctx, d)
	if coverageOf(err) >= shown.coverage {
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
