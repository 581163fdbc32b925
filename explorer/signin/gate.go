// Package signin puts a web site behind API keys. The explorer and the approvals service use it.
//
// A request presents its key as a bearer token, or through a session that the sign-in form has started. The package only
// authenticates and limits the rate of requests: it puts the key into the request's context, and the site decides what
// the key can see.
package signin

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/respond"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// denial is the answer to a request without a usable key.
type denial struct {
	status int
	name   string // for the access log
	reason string // a sentence for the user
}

var (
	deniedNoKey = &denial{http.StatusUnauthorized, "keyMissing",
		"This server requires an API key. Send it as a bearer token in the Authorization header, or sign in with a browser."}
	deniedUnknown = &denial{http.StatusUnauthorized, "keyUnknown",
		"This key is not valid. It may be incomplete or revoked. Check it, or ask its issuer for a new one."}
	deniedExpired = &denial{http.StatusUnauthorized, "keyUnknown", "This key has expired. Ask its issuer for a new one."}
	deniedScope   = &denial{http.StatusForbidden, "scopeMissing", "This key cannot read the ledger. Ask its issuer for a key with the read scope."}
	deniedKeyFile = &denial{http.StatusServiceUnavailable, "keyFileInvalid",
		"The server cannot check keys at the moment, and has logged the cause. Try again later."}
)

// caller is a client. If it is denied, only its grant can be set.
type caller struct {
	grant   *grant          // nil if the key is missing or unknown
	valid   context.Context // ends when the grant or the session ends
	session *session        // nil for a bearer token
}

// Options configure a Gate.
type Options struct {
	Site      string // starts each log message, and names the server in the access log
	NetworkID string // shown on the sign-in page
	BasePath  string // the path under which a proxy publishes the site; requests arrive without it
	// KeysFile is the path of the API key file. While the path is empty, or the file is missing or invalid, the gate
	// rejects every request.
	KeysFile string
	// AddressLimit returns the rate limit of a request's address. If it is nil, only keys' own rates apply.
	AddressLimit func(*http.Request) ratelimit.Choice
	Log          *slog.Logger

	// AccessLog records every request, except those for static files. It is optional.
	AccessLog *accesslog.Log
	// Routes has the site's patterns, which the access log records instead of paths. Its handlers are not used.
	Routes *http.ServeMux
	// TrustedProxies returns the networks whose X-Forwarded-For header names the client. It is optional.
	TrustedProxies func() []netip.Prefix
}

// Gate puts a site behind API keys. It is safe for concurrent use.
type Gate struct {
	keys         *keyFile
	sessions     *sessions
	pages        *web.SignIn
	addressLimit func(*http.Request) ratelimit.Choice
	recorder     recorder
}

// New loads the key file. Call Watch to follow its changes.
func New(o Options) *Gate {
	keys := &keyFile{site: o.Site, path: o.KeysFile, watcher: apikey.NewWatcher(o.KeysFile), log: o.Log}
	keys.reload()
	open := &sessions{keys: keys, path: o.BasePath, byID: map[apikey.Hash]*session{}, byKey: map[*grant][]*session{}}
	o.AccessLog.Start(o.Site)
	return &Gate{keys, open, web.NewSignIn(open, o.BasePath, o.NetworkID), o.AddressLimit, recorder{o.AccessLog, o.Site, o.Routes, o.TrustedProxies}}
}

// Watch follows the key file until ctx ends. Only one goroutine may call it.
func (g *Gate) Watch(ctx context.Context) {
	for awake.Sleep(ctx, apikey.PollInterval) {
		g.keys.reload()
	}
}

// RequireKey calls serve for a request that is within its rate limit and has a key with the read scope. That request's context
// carries the key, and ends when the caller loses access. Other requests reach only the sign-in pages and static files.
// If isAPI is set, a refusal is in JSON.
func (g *Gate) RequireKey(w http.ResponseWriter, r *http.Request, isAPI bool, serve func(http.ResponseWriter, *http.Request, *apikey.Key)) {
	w = protect(w, r)
	who, denied := g.authenticate(r)
	if who.session != nil && !isBackground(r.URL.Path) {
		who.session.idle.Reset(sessionIdle)
	}
	r, line := g.recorder.begin(r)
	line.identify(who.grant, denied)
	defer g.recorder.end(w, line) // also if a handler aborts its response with a panic
	public := web.IsPublic(r.URL.Path)
	var limit ratelimit.Choice
	if g.addressLimit != nil {
		limit = g.addressLimit(r)
	}
	if denied == nil && !public {
		limit = limit.ForKey(who.grant.key.Scopes.Has(apikey.Admin), who.grant.limit)
	}
	if respond.OverLimit(w, isAPI, limit) {
		return
	}
	if denied == nil {
		ctx, cancel := who.context(r.Context())
		defer cancel()
		r = r.WithContext(ctx)
	}
	exposed := web.ContainsKey(r.URL.RequestURI()) // handlers would repeat the key in pages and logs
	if exposed {
		line.Result = "keyInURL"
	}
	switch {
	case exposed && isAPI:
		api.Problem(w, http.StatusBadRequest, "the URL contains an API key; send keys only in the Authorization header")
	case exposed:
		g.pages.RejectKeyInURL(w, r)
	case public:
		respond.Buffered(w, r, g.pages)
	case denied != nil:
		line.Result = denied.name
		g.deny(w, r, isAPI, denied)
	default:
		line.Refused = false
		serve(w, r, &who.grant.key)
	}
}

// RecordRefusal adds a request that the site has refused without calling RequireKey to the access log.
func (g *Gate) RecordRefusal(r *http.Request, result string) {
	who, denied := g.authenticate(r)
	_, line := g.recorder.begin(r)
	line.identify(who.grant, denied)
	line.Result = result
	g.recorder.end(nil, line)
}

// authenticate identifies the caller by the bearer token, or by the session cookie if there is no token.
func (g *Gate) authenticate(r *http.Request) (caller, *denial) {
	if secret := bearerOf(r); secret != "" {
		found, denied := g.keys.find(secret)
		if denied != nil {
			return caller{grant: found}, denied
		}
		return caller{grant: found, valid: found.valid}, nil
	}
	current := g.sessions.of(r)
	switch {
	case current == nil && g.keys.current.Load() == nil:
		return caller{}, deniedKeyFile
	case current == nil:
		return caller{}, deniedNoKey
	case current.grant.key.Expired(time.Now()):
		return caller{grant: current.grant}, deniedExpired
	}
	return caller{current.grant, current.valid, current}, nil
}

// bearerOf returns the request's bearer token, or "". It ignores other schemes, which are meant for a proxy.
func bearerOf(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// isBackground reports whether an open page requests the path automatically, which does not count as activity.
func isBackground(path string) bool {
	return strings.HasSuffix(path, "/overview") || path == api.Prefix+"/events" || strings.HasSuffix(path, "/status")
}

// caller.context returns the context for a request. It carries the key, and ends when the caller loses access,
// which stops live streams and exports.
func (c caller) context(parent context.Context) (context.Context, context.CancelFunc) {
	var cancel context.CancelFunc
	ctx := apikey.NewContext(parent, &c.grant.key)
	if expires := c.grant.key.Expires; expires.IsZero() {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithDeadline(ctx, expires)
	}
	stop := context.AfterFunc(c.valid, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// deny answers a request that has no usable key. A page gets the sign-in form at its own URL rather than a
// redirect, so that a program cannot mistake the form for the page.
func (g *Gate) deny(w http.ResponseWriter, r *http.Request, isAPI bool, d *denial) {
	if d.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	switch {
	case isAPI:
		api.Problem(w, d.status, d.reason)
	case bearerOf(r) != "": // the form would not help, because a token takes precedence over a session
		g.pages.Reject(w, r, d.status, d.reason)
	case d == deniedNoKey:
		g.pages.Prompt(w, r, d.status, "")
	default:
		g.pages.Prompt(w, r, d.status, d.reason)
	}
}
