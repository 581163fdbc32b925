package approvals

import (
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// lostForms says what was not done, by the last element of a form's path. An earlier submission may have succeeded, so
// no text says that a payment was not made.
var lostForms = map[string]string{
	"sign":     "Your signature was not added",
	"send":     "Your request to send the draft was not carried out",
	"decline":  "The draft was not declined",
	"withdraw": "The draft was not withdrawn",
	"cancel":   "The cancellation was not prepared",
	"new":      "This submission of the form was not carried out",
	"upload":   "This upload was not carried out",
	"keys":     "This submission of the form was not carried out",
	"bank":     "This submission of the form was not carried out",
	"votes":    "The vote was not started",
}

// formPage returns the page that contains the form of a request, and the form's key in lostForms. The page is the list
// of drafts if there is no other.
func formPage(r *http.Request) (page url.URL, form string) {
	var id crypto.Hash
	switch form = path.Base(r.URL.Path); {
	case r.Method != http.MethodPost || lostForms[form] == "":
		return url.URL{Path: "/"}, ""
	case slices.Contains([]string{"new", "upload", "keys", "bank"}, form):
		return url.URL{Path: "/" + form, RawQuery: formQuery(r).Encode()}, form
	case form == "votes":
		return url.URL{Path: "/proposals"}, form
	case id.UnmarshalText([]byte(path.Base(path.Dir(r.URL.Path)))) == nil:
		return url.URL{Path: "/drafts/" + id.String()}, form
	}
	return url.URL{Path: "/"}, form
}

// reportLostForms replaces the sign-in page that answers a form. The replacement says that the form was not carried
// out, and leads back to the form's page, which says so again. The form is not replayed, because the draft may change
// before the user has signed in. forms.js restores its fields.
func reportLostForms(networkID string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page, form := formPage(r)
		hasToken := strings.HasPrefix(strings.ToLower(r.Header.Get("Authorization")), "bearer ") // then signing in would not help
		if form == "" || hasToken {
			next.ServeHTTP(w, r)
			return
		}
		denial := &denialWriter{ResponseWriter: w}
		if next.ServeHTTP(denial, r); denial.status == 0 {
			return
		}
		query := page.Query()
		query.Set("lost", form)
		page.RawQuery = query.Encode()
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(denial.status)
		view := struct{ Network, Lost, Next string }{networkID, lostForms[form], page.String()}
		_ = templates.ExecuteTemplate(w, "lapsed.html", view) // fails only if the client has left
	})
}

// denialWriter discards a response that asks the user to sign in. The service's own handlers use neither status.
type denialWriter struct {
	http.ResponseWriter
	status int // of the discarded response; 0 if there is none
}

func (w *denialWriter) WriteHeader(status int) {
	if status == http.StatusUnauthorized || status == http.StatusServiceUnavailable {
		w.status = status
		return
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *denialWriter) Write(p []byte) (int, error) {
	if w.status != 0 {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}
