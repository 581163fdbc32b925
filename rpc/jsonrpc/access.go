package jsonrpc

import (
	"net/http"
	"net/netip"
	"net/url"
	"runtime"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// Access defines who may call a server, which methods they may call, and how often. The zero value allows every
// call without a key or rate limit, except calls from web pages.
type Access struct {
	// AllowedOrigins lists the origins (scheme://host[:port], or "*" for all)
	// whose scripts may call the node from a browser. It does not apply to
	// programs, which send no Origin, or to browser extensions such as wallets.
	AllowedOrigins []string
	// LocalPages allows calls from pages served by the user's own machine, on any
	// port.
	LocalPages bool
	// KeysRequired makes every call require one of Keys.
	KeysRequired bool
	Keys         []apikey.Key
	// Rate is the number of calls per second allowed per address, or 0 for no limit. Burst is the maximum
	// burst, and defaults to Rate. A key with its own rate is subject only to that rate, and a key with the
	// admin scope has no rate limit. An IPv6 /64 counts as one address.
	Rate, Burst int
	// TrustedProxies lists the networks whose X-Forwarded-For header is trusted.
	TrustedProxies []netip.Prefix
}

// access is an Access prepared for lookups. It is immutable, except for the
// state of its rate limiters.
type access struct {
	version   uint64 // differs after each SetAccess
	origins   origins
	keys      map[apikey.Hash]*keyHolder // nil: no key is required
	addresses *ratelimit.Limits          // nil: no limit
	proxies   []netip.Prefix
	now       func() time.Time
}

// keyHolder is an API key with its rate limiters.
type keyHolder struct {
	apikey.Key
	limit *rate.Limiter // nil: calls count against the address's limit
	legs  *rate.Limiter // nil: no leg rate

	running *keySlots // nil: no connection limit
}

// keySlots limits the calls of a key that has a connection limit.
type keySlots struct {
	started   Semaphore // the calls that may hold a slot of Server.RunningCalls
	active    Semaphore // those of them that may use a processor
	searching Semaphore // the calls that may hold a slot of Server.Searches
}

// minKeyCalls is the number of calls that a key can start concurrently, however low its connection limit is.
const minKeyCalls = 16

// activeKeyCalls returns the size of keySlots.active and keySlots.searching. More calls would not finish sooner, and
// each step of consensus would wait for a processor behind all of them.
func activeKeyCalls() int { return max(runtime.GOMAXPROCS(0), 2) }

// SetAccess replaces the access rules, starting with the next call. If a client has lost a permission or its
// key's accounts or operations have changed, its WebSockets are closed (status 1008) and its running calls return no result.
// Rate limiters whose settings are unchanged keep their state.
func (s *Server) SetAccess(a Access) {
	before := s.access.Load()
	after := &access{origins: newOrigins(a.AllowedOrigins, a.LocalPages), proxies: a.TrustedProxies, now: s.options.Now}
	after.version = s.accessVersion.Add(1)
	if a.KeysRequired {
		after.keys = make(map[apikey.Hash]*keyHolder, len(a.Keys))
		for _, k := range a.Keys {
			after.keys[k.Hash] = newHolder(k, before)
		}
	}
	if a.Rate > 0 {
		after.addresses = ratelimit.NewLimits(a.Rate, a.Burst)
		if before != nil && before.addresses.Same(after.addresses) {
			after.addresses = before.addresses
		}
	}
	if a.KeysRequired && (before == nil || before.keys == nil) {
		s.options.AccessLog.Start(serverName)
	}
	s.access.Store(after)
	for _, c := range s.connections() {
		c.review()
	}
}

func newHolder(k apikey.Key, before *access) *keyHolder {
	var was keyHolder
	if before != nil && before.keys[k.Hash] != nil {
		was = *before.keys[k.Hash]
	}
	h := &keyHolder{Key: k, limit: renewLimiter(was.limit, k.Rate, k.Burst), legs: renewLimiter(was.legs, k.LegRate, k.LegRate)}
	if k.MaxConnections == was.MaxConnections {
		h.running = was.running
	} else if k.MaxConnections > 0 {
		h.running = &keySlots{
			started: NewSemaphore(max(k.MaxConnections, minKeyCalls)),
			active:  NewSemaphore(activeKeyCalls()), searching: NewSemaphore(activeKeyCalls()),
		}
	}
	return h
}

// renewLimiter returns the old limiter if it has the given settings, and nil if perSecond is 0.
func renewLimiter(old *rate.Limiter, perSecond, burst int) *rate.Limiter {
	switch {
	case perSecond == 0:
		return nil
	case old != nil && old.Limit() == rate.Limit(perSecond) && old.Burst() == burst:
		return old
	}
	return rate.NewLimiter(rate.Limit(perSecond), burst)
}

// sender is the identity that a request presents.
type sender struct {
	hash    apikey.Hash // hash of the API key; zero if none
	given   bool        // the request has a key
	client  netip.Addr  // the client's full address; zero if unknown
	address netip.Addr  // the part of it that counts for rate limiting
	origin  string      // origin of the web page; empty if none
}

// caller is an authenticated sender with its permissions and rate limit.
type caller struct {
	grant
	limit  ratelimit.Choice
	now    func() time.Time
	socket bool // the call comes over a WebSocket
}

// noKey stands for the key of every caller if the server requires none.
var noKey = &apikey.Key{Scopes: apikey.All}

func (a *access) identify(r *http.Request) sender {
	client := ratelimit.FullAddressOf(r, a.proxies)
	id := sender{client: client, address: ratelimit.GroupOf(client), origin: r.Header.Get("Origin")}
	if secret := secretOf(r); secret != "" {
		id.hash, id.given = apikey.HashOf(secret), true
	}
	return id
}

// authenticate returns a sender's current permissions, or an error if its key is
// missing, unknown or expired.
//
// The lookup is not constant-time, but its timing depends only on the secret's hash. An attacker who times
// guesses can learn only about the hashes of those guesses, which does not help to find a secret.
func (a *access) authenticate(id sender) (caller, *Error) {
	who := caller{grant: grant{peer: id, key: noKey, version: a.version}, limit: ratelimit.ByAddress(a.addresses, id.address), now: a.now}
	if a.keys == nil {
		return who, nil
	}
	if !id.given {
		return caller{}, KindNoKey.Plain()
	}
	if len(a.keys) == 0 {
		e := KindUnknownKey.With("this node does not know the API key, because it has no keys loaded")
		e.Data.Hint = "ask the node's operator to check rpc.keys_file"
		return caller{}, e
	}
	h := a.keys[id.hash]
	if h == nil {
		return caller{}, KindUnknownKey.Plain()
	}
	if a.expired(&h.Key) {
		e := KindUnknownKey.With("the API key expired at %s", h.Expires.UTC().Format(time.RFC3339))
		e.Data.Hint = "ask the node's operator for a new key"
		return caller{}, e
	}
	who.key, who.running = &h.Key, h.running
	who.limit, who.legs = who.limit.ForKey(h.Scopes.Has(apikey.Admin), h.limit), h.legs
	return who, nil
}

// caller.may returns an error if the method is denied to the caller's binding, or needs a scope that the caller lacks.
func (c caller) may(m *Method) *Error {
	if m.handlerFor(c.key.Binding) == nil {
		return KindUnavailableToBound.With("%s is not available to an API key that is bound to accounts", m.Name)
	}
	if c.key.Scopes.Has(m.NeededScope()) {
		return nil
	}
	return KindScope.With("%s needs an API key with the scope %s; this key has %s", m.Name, m.NeededScope(), c.key.Scopes)
}

// charge counts a group of calls against the rate limit, and rejects the whole group if it exceeds the limit.
func (c caller) charge(calls int) *Error {
	if !c.limit.Limited() {
		return nil
	}
	now := c.now()
	limit, of := c.limit.Limiter(), "for this address"
	if c.limit.OfKey() {
		of = "for this API key"
	}
	wait := ratelimit.TakeAll(limit, calls, now)
	if wait == 0 {
		return nil
	}
	e := KindRate.With("rate limit exceeded %s: the limit is %g calls per second, with bursts of %d", of, float64(limit.Limit()), limit.Burst())
	e.Data.RetryAfterMs = uint64((wait + time.Millisecond - 1) / time.Millisecond)
	return e
}

// ChargeLegs counts a transaction's legs against the leg rate, which the caller's key must have.
func (req *Request) ChargeLegs(legs int) error {
	m := req.message
	wait := ratelimit.TakeAll(m.grant.legs, legs, req.server.options.Now())
	if wait == 0 {
		return nil
	}
	e := KindRate.With("rate limit exceeded for this API key: the limit is %d legs and holds per second", req.caller.LegRate)
	e.Data.RetryAfterMs = uint64((wait + time.Millisecond - 1) / time.Millisecond)
	m.rateLimited = !m.batch && IsEthereum(req.method.Name) // other calls of a batch may have succeeded
	return e.forMethod(req.method.Name)
}

// refuse rejects a message that is not a valid call. It still counts as one
// call, so that invalid messages cannot bypass the rate limit.
func (c caller) refuse(e *Error) *message {
	if rateErr := c.charge(1); rateErr != nil {
		e = rateErr
	}
	return refusal(e)
}

// forMethod sets the code of a rate limit error to the code that callers of the method expect.
func (e *Error) forMethod(method string) *Error {
	if IsEthereum(method) {
		e.Code = KindEthRate.Code
	}
	return e
}

// refuseKey responds to a request with a missing, unknown or expired key. It uses
// status 401, which no client retries.
func (s *Server) refuseKey(w http.ResponseWriter, r *http.Request, problem *Error) {
	w.Header().Set("WWW-Authenticate", "Bearer")
	s.refuseAndClose(w, r, http.StatusUnauthorized, problem)
}

// refuseAndClose responds with an error, and then closes the connection.
func (s *Server) refuseAndClose(w http.ResponseWriter, r *http.Request, status int, problem *Error) {
	w.Header().Set("Connection", "close")
	// Set a read deadline, because http.Server drains the unread body. This fails only for the ResponseWriters
	// that tests use.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(s.options.ReadTimeout))
	s.refuseHTTP(w, r, status, problem)
}

// keyPath is the path prefix for clients that cannot send headers, such as a
// wallet that accepts only a URL. The rest of the path is the key.
const keyPath = "/key/"

// served reports whether JSON-RPC is served on a path.
func served(path string) bool {
	key, is := strings.CutPrefix(path, keyPath)
	return path == "/" || path == "" || is && key != "" && !strings.Contains(key, "/")
}

// secretOf returns the request's API key, or "" if there is none. It checks the Authorization header first,
// then the path. A malformed key is treated as unknown.
func secretOf(r *http.Request) string {
	secret, inPath := strings.CutPrefix(r.URL.Path, keyPath)
	if !inPath {
		secret = ""
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") && strings.TrimSpace(token) != "" {
		secret = strings.TrimSpace(token)
	}
	return secret[:min(len(secret), apikey.MaxSecretBytes)]
}

// origins is the set of web origins whose scripts may call the server.
type origins struct {
	all     bool
	local   bool            // allow pages served by the user's own machine
	allowed map[string]bool // lower case
}

func newOrigins(list []string, local bool) origins {
	o := origins{local: local, allowed: map[string]bool{}}
	for _, origin := range list {
		o.all = o.all || origin == "*"
		o.allowed[strings.ToLower(strings.TrimSuffix(origin, "/"))] = true
	}
	return o
}

// checkOrigin rejects a request from a web page unless its origin is allowed, so that
// an untrusted page cannot use a visitor's network access to reach the node.
// Browser extensions (wallets) are allowed. Programs send no Origin.
func (o origins) checkOrigin(w http.ResponseWriter, r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" {
		return true
	}
	w.Header().Add("Vary", "Origin")
	if !o.allow(origin) {
		return false
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)
	w.Header().Set("Access-Control-Allow-Methods", allowedMethods)
	w.Header().Set("Access-Control-Allow-Headers", "content-type, authorization")
	w.Header().Set("Access-Control-Max-Age", "600")
	return true
}

// allow reports whether scripts from origin may call. An empty origin means
// that the request had none.
func (o origins) allow(origin string) bool {
	origin = strings.ToLower(origin)
	return origin == "" || o.all || o.allowed[origin] || isExtension(origin) || o.local && isLocal(origin)
}

// isLocal reports whether an origin is on the user's own machine.
func isLocal(origin string) bool {
	u, err := url.Parse(origin)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return false
	}
	address, err := netip.ParseAddr(u.Hostname())
	return err == nil && address.IsLoopback() || u.Hostname() == "localhost" || strings.HasSuffix(u.Hostname(), ".localhost")
}

func isExtension(origin string) bool {
	scheme, _, _ := strings.Cut(origin, "://")
	return strings.HasSuffix(scheme, "-extension")
}
