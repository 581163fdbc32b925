package web

import (
	"bytes"
	_ "embed"
	"html/template"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/rpc/apikey"
)

//go:embed signin.html
var signInTemplate string

// maxSignInForm limits the size of the form, which contains the URL to return to.
const maxSignInForm = 64 << 10

// Sessions starts and ends browser sessions.
type Sessions interface {
	// Open starts a session for a key's secret, sets its cookie and returns status 200. If the key is not
	// usable, Open returns another status and a sentence for the user.
	Open(w http.ResponseWriter, r *http.Request, secret string) (status int, reason string)
	// Close ends the request's session, if there is one, and removes its cookie.
	Close(w http.ResponseWriter, r *http.Request)
}

// SignIn serves everything that a visitor without a key can see: the sign-in and sign-out forms and the static
// files. It has no access to the index, so it cannot show ledger data.
type SignIn struct {
	http.Handler
	sessions Sessions
	root     string // the base path
	page     *template.Template
}

// IsPublic reports whether SignIn serves the path.
func IsPublic(path string) bool {
	return path == "/sign-in" || path == "/sign-out" || path == "/favicon.ico" || strings.HasPrefix(path, "/static/")
}

// NewSignIn returns the handler for the paths that IsPublic accepts. Its pages show networkID to everyone, so that
// users can tell a test network from production before they enter a key.
func NewSignIn(sessions Sessions, basePath, networkID string) *SignIn {
	files, mux := loadFiles(basePath), http.NewServeMux()
	functions := template.FuncMap{"file": files.path, "root": func() string { return basePath }, "networkID": func() string { return networkID }}
	s := &SignIn{mux, sessions, basePath, template.Must(template.New("").Funcs(functions).Parse(signInTemplate))}
	mux.HandleFunc("GET /sign-in", s.show)
	mux.HandleFunc("POST /sign-in", s.sameOrigin(s.signIn))
	mux.HandleFunc("POST /sign-out", s.sameOrigin(s.signOut))
	mux.Handle("GET /sign-out", http.RedirectHandler(basePath+"/sign-in", http.StatusSeeOther))
	mux.HandleFunc("GET /static/{name}", files.serve)
	mux.Handle("GET /favicon.ico", http.RedirectHandler(files.path("icon.svg"), http.StatusFound))
	return s
}

// signInView is the data of the template.
type signInView struct {
	Form    bool
	Next    string // the page that the form returns to
	Name    string // the name of the key with which the user is already signed in
	Notice  string
	Problem string
	Theme   string
}

// signInNotices are the messages that the notice parameter of /sign-in selects.
var signInNotices = map[string]string{
	"signed-out": "You have signed out.",
	"key-in-url": "The address or the search contained an API key, so the explorer ignored the request. " +
		"Enter your key only in the sign-in form. If you have shared that address, ask for a new key.",
}

// show serves the sign-in page.
func (s *SignIn) show(w http.ResponseWriter, r *http.Request) {
	notice := r.URL.Query().Get("notice")
	v := signInView{Form: true, Next: "/", Notice: signInNotices[notice]}
	if key := apikey.FromContext(r.Context()); key != nil {
		v.Form, v.Name = false, key.Name
		if notice == "signed-out" { // a proxy supplies the key
			v.Notice = "To sign out, use your organisation’s single sign-on service."
		}
	}
	s.write(w, r, http.StatusOK, v)
}

// Prompt answers a request for a page with the sign-in form, which returns to that page. problem is optional.
func (s *SignIn) Prompt(w http.ResponseWriter, r *http.Request, status int, problem string) {
	next := "/"
	if r.Method == http.MethodGet {
		next = r.URL.RequestURI()
	}
	s.write(w, r, status, signInView{Form: true, Next: next, Problem: problem})
}

// Reject answers with a problem that the form cannot solve.
func (s *SignIn) Reject(w http.ResponseWriter, r *http.Request, status int, problem string) {
	s.write(w, r, status, signInView{Problem: problem})
}

// RejectKeyInURL redirects to an explanation, which also removes the key from the browser's address bar.
func (s *SignIn) RejectKeyInURL(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, s.root+"/sign-in?notice=key-in-url", http.StatusSeeOther)
}

// sameOrigin rejects a form that was submitted from another site.
func (s *SignIn) sameOrigin(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if origins.Check(r) != nil {
			s.Reject(w, r, http.StatusForbidden, crossOriginReason(r))
			return
		}
		next(w, r)
	}
}

func (s *SignIn) signIn(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxSignInForm)
	if r.ParseForm() != nil {
		s.Prompt(w, r, http.StatusBadRequest, "The form is malformed. Enter your key again.")
		return
	}
	next := localPath(r.PostForm.Get("next"))
	if ContainsKey(next) {
		next = "/"
	}
	status, problem := s.sessions.Open(w, r, strings.TrimSpace(r.PostForm.Get("key")))
	if status != http.StatusOK {
		s.write(w, r, status, signInView{Form: true, Next: next, Problem: problem})
		return
	}
	http.Redirect(w, r, s.root+next, http.StatusSeeOther)
}

func (s *SignIn) signOut(w http.ResponseWriter, r *http.Request) {
	s.sessions.Close(w, r)
	http.Redirect(w, r, s.root+"/sign-in?notice=signed-out", http.StatusSeeOther)
}

func (s *SignIn) write(w http.ResponseWriter, r *http.Request, status int, v signInView) {
	v.Theme = themeOf(r)
	var page bytes.Buffer
	if err := s.page.Execute(&page, v); err != nil {
		panic("web: " + err.Error()) // the template is embedded, and its data is only text
	}
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(page.Bytes())
}

var (
	// keyPattern also matches a secret that lacks its last few characters, which would be easy to guess.
	keyPattern    = regexp.MustCompile(apikey.Prefix + `[\w-]{40}`)
	escapePattern = regexp.MustCompile(`%[[:xdigit:]]{2}`)
)

// ContainsKey reports whether a URL contains the secret of an API key. The URL may be malformed.
func ContainsKey(target string) bool {
	return keyPattern.MatchString(escapePattern.ReplaceAllStringFunc(target, func(escape string) string {
		decoded, _ := url.PathUnescape(escape) // the pattern matches only valid escapes
		return decoded
	}))
}
