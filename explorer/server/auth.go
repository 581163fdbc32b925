package server

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// denial is the answer to a request without a usable key.
type denial struct {
	status int
	reason string // a sentence for the user
}

var (
	deniedNoKey = &denial{http.StatusUnauthorized,
		"This server requires an API key. Send it as a bearer token in the Authorization header, or sign in with a browser."}
	deniedUnknown = &denial{http.StatusUnauthorized,
		"This key is not valid. It may be incomplete or revoked. Check it, or ask its issuer for a new one."}
	deniedExpired = &denial{http.StatusUnauthorized, "This key has expired. Ask its issuer for a new one."}
	deniedScope   = &denial{http.StatusForbidden, "This key cannot read the ledger. Ask its issuer for a key with the read scope."}
	deniedKeyFile = &denial{http.StatusServiceUnavailable,
		"The server cannot check keys at the moment, and has logged the cause. Try again later."}
)

// caller is an authenticated client.
type caller struct {
	grant *grant
	valid context.Context // ends when the grant or the session ends
}

// enableSignIn loads the key file and starts accepting sessions.
func (s *Server) enableSignIn(site, keysFile string) {
	s.keys = &keyFile{site: site, path: keysFile, watcher: apikey.NewWatcher(keysFile), log: s.o.Log}
	s.keys.reload()
	s.sessions = &sessions{keys: s.keys, path: s.o.BasePath, byID: map[apikey.Hash]*session{}, byKey: map[*grant][]*session{}}
	s.signIn = web.NewSignIn(s.sessions, s.o.BasePath, s.o.NetworkID)
}

// requireKeys enables sign-in and the keys' quotas.
func (s *Server) requireKeys() {
	s.enableSignIn("explorer", s.o.KeysFile)
	s.connectionQuota = apikey.NewQuota("connections", s.o.Limits.Connections)
	s.streamQuota = apikey.NewQuota("live streams", s.o.Limits.Streams)
	s.exportQuota = apikey.NewQuota("exports", s.o.Limits.Exports)
}

// RequireKeys puts another site behind the explorer's sign-in. Its requests reach next only with a key that has the
// read scope, which is then in their context. The handler follows keysFile until ctx ends, and its log messages
// start with site. The sign-in page shows networkID.
func RequireKeys(ctx context.Context, site, networkID, keysFile string, log *slog.Logger, next http.Handler) http.Handler {
	s := &Server{o: Options{NetworkID: networkID, Log: log}}
	s.enableSignIn(site, keysFile)
	go watch(ctx, keysInterval, s.keys.reload)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.admit(w, r, strings.HasPrefix(r.URL.Path, api.Prefix+"/"), func(w http.ResponseWriter, r *http.Request, _ bool, _ *apikey.Key) {
			ratelimit.Pin(r.Context())
			defer ratelimit.Unpin(r.Context())
			next.ServeHTTP(w, r)
		})
	})
}

// admit passes a request with a usable key to serve. Other requests reach only s.signIn, which cannot read the index.
func (s *Server) admit(w http.ResponseWriter, r *http.Request, isAPI bool, serve func(http.ResponseWriter, *http.Request, bool, *apikey.Key)) {
	w = protect(w, r)
	who, denied := s.authenticate(r)
	public := web.IsPublic(r.URL.Path)
	charged := who.grant // nil if the request is denied
	if public {
		charged = nil
	}
	if s.overLimit(w, r, isAPI, charged) {
		return
	}
	if denied == nil {
		ctx, cancel := who.context(r.Context())
		defer cancel()
		r = r.WithContext(ctx)
	}
	switch exposed := web.ContainsKey(r.URL.RequestURI()); { // handlers would repeat the key in pages and logs
	case exposed && isAPI:
		api.Problem(w, http.StatusBadRequest, "the URL contains an API key; send keys only in the Authorization header")
	case exposed:
		s.signIn.RejectKeyInURL(w, r)
	case public:
		respond(w, r, s.signIn)
	case denied != nil:
		s.deny(w, r, isAPI, denied)
	default:
		serve(w, r, isAPI, &who.grant.key)
	}
}

// serveWithinQuotas counts a request against the key's connections, and against its streams or exports.
func (s *Server) serveWithinQuotas(w http.ResponseWriter, r *http.Request, isAPI bool, key *apikey.Key) {
	limits := map[*apikey.Quota]int{s.connectionQuota: key.MaxConnections}
	if path := r.URL.Path; path == eventsPath {
		limits[s.streamQuota] = key.MaxSubscriptions
	} else if isAPI && isDownload(path) || web.IsExport(r) {
		limits[s.exportQuota] = min(key.MaxConnections, s.o.Limits.AddressExports)
	}
	for quota, limit := range limits {
		release, err := quota.Acquire(key, limit)
		if err != nil {
			w.Header().Set("Connection", "close")
			refuse(w, isAPI, time.Second, err.Error()+"; try again shortly")
			return
		}
		defer release()
	}
	ratelimit.Pin(r.Context())
	if !key.Staff() {
		defer ratelimit.Unpin(r.Context())
	}
	s.route(w, r, isAPI)
}

// authenticate identifies the caller by the bearer token, or by the session cookie if there is no token.
func (s *Server) authenticate(r *http.Request) (caller, *denial) {
	if secret := bearerOf(r); secret != "" {
		g, denied := s.keys.find(secret)
		if denied != nil {
			return caller{}, denied
		}
		return caller{g, g.valid}, nil
	}
	current := s.sessions.of(r)
	switch {
	case current == nil && s.keys.current.Load() == nil:
		return caller{}, deniedKeyFile
	case current == nil:
		return caller{}, deniedNoKey
	case current.grant.key.Expired(time.Now()):
		return caller{}, deniedExpired
	}
	if !isBackground(r.URL.Path) {
		current.idle.Reset(sessionIdle)
	}
	return caller{current.grant, current.valid}, nil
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
	return strings.HasSuffix(path, "/overview") || path == eventsPath || strings.HasSuffix(path, "/status")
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
func (s *Server) deny(w http.ResponseWriter, r *http.Request, isAPI bool, d *denial) {
	if d.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	switch {
	case isAPI:
		api.Problem(w, d.status, d.reason)
	case bearerOf(r) != "": // the form would not help, because a token takes precedence over a session
		s.signIn.Reject(w, r, d.status, d.reason)
	case d == deniedNoKey:
		s.signIn.Prompt(w, r, d.status, "")
	default:
		s.signIn.Prompt(w, r, d.status, d.reason)
	}
}
