package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	sessionCookie = "explorer_session"
	// Browsers accept a cookie whose name has hostPrefix only from the same host, over HTTPS and for the path "/".
	// Another host of the domain therefore cannot sign the user in with an attacker's session.
	hostPrefix = "__Host-"
	// A session ends sessionIdle after the user's last request, and sessionLifetime after sign-in at the latest.
	sessionIdle     = 30 * time.Minute
	sessionLifetime = 12 * time.Hour
	// sessionsPerKey bounds the memory for sessions. A further sign-in ends the same key's oldest session. There
	// is no overall limit, because it would let one key end the sessions of others.
	sessionsPerKey = 32
)

// session is a browser's sign-in.
type session struct {
	grant *grant
	valid context.Context // ends with the session
	end   context.CancelFunc
	idle  *time.Timer // calls end
}

// sessions holds the sessions in memory, so a restart ends them. It implements web.Sessions.
type sessions struct {
	keys *keyFile
	path string // the site's base path

	mu    sync.Mutex               // guards the fields below
	byID  map[apikey.Hash]*session // by the hash of the cookie's value, so that the timing of lookups reveals no ID
	byKey map[*grant][]*session    // oldest first
}

// Open implements web.Sessions. The ID is always new, so nobody can choose it for the user in advance.
func (s *sessions) Open(w http.ResponseWriter, r *http.Request, secret string) (status int, reason string) {
	g, denied := s.keys.find(secret)
	line := lineOf(r.Context())
	line.identify(g, denied)
	if denied != nil {
		line.Result = denied.name
		return denied.status, denied.reason
	}
	if previous := s.of(r); previous != nil {
		previous.end()
	}
	id := rand.Text()
	s.add(apikey.HashOf(id), g)
	http.SetCookie(w, s.cookie(r, id))
	s.keys.log.Info(s.keys.site+": signed in", "key", g.key.Name)
	return http.StatusOK, ""
}

// Close implements web.Sessions.
func (s *sessions) Close(w http.ResponseWriter, r *http.Request) {
	if current := s.of(r); current != nil {
		current.end()
	}
	expired := s.cookie(r, "")
	expired.MaxAge = -1
	http.SetCookie(w, expired)
}

func (s *sessions) add(id apikey.Hash, g *grant) {
	added := &session{grant: g}
	added.valid, added.end = context.WithTimeout(g.valid, sessionLifetime)
	added.idle = time.AfterFunc(sessionIdle, added.end)

	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.byKey[g]
	if len(list) == sessionsPerKey {
		list[0].end()
		list = slices.Delete(list, 0, 1)
	}
	s.byID[id], s.byKey[g] = added, append(list, added)
	context.AfterFunc(added.valid, func() { s.forget(id, added) })
}

// forget frees a session that has ended.
func (s *sessions) forget(id apikey.Hash, ended *session) {
	ended.idle.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byID, id)
	g := ended.grant
	if s.byKey[g] = slices.DeleteFunc(s.byKey[g], func(x *session) bool { return x == ended }); len(s.byKey[g]) == 0 {
		delete(s.byKey, g)
	}
}

// sessions.of returns the request's session, or nil if it has none or the session has ended. A request can have
// several cookies if one host publishes several explorers.
func (s *sessions) of(r *http.Request) *session {
	name := s.cookieName(r)
	// If the proxy adds no X-Forwarded-Proto, only the sign-in request is known to have used HTTPS.
	for _, c := range append(r.CookiesNamed(hostPrefix+name), r.CookiesNamed(name)...) {
		id := apikey.HashOf(c.Value)
		s.mu.Lock()
		found := s.byID[id]
		s.mu.Unlock()
		if found != nil && found.valid.Err() == nil {
			return found
		}
	}
	return nil
}

// cookie returns the session cookie. It is Lax rather than Strict, so that a link from a wallet or an email opens
// without another sign-in.
func (s *sessions) cookie(r *http.Request, id string) *http.Cookie {
	return &http.Cookie{
		Name: s.cookieName(r), Value: id, Path: cmp.Or(s.path, "/"),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: overHTTPS(r),
	}
}

// cookieName returns the name of the session cookie. It includes the port, because browsers share cookies between
// the ports of a host, so two explorers would otherwise overwrite each other's cookie.
func (s *sessions) cookieName(r *http.Request) string {
	name := sessionCookie + (&url.URL{Host: r.Host}).Port()
	if s.path == "" && overHTTPS(r) {
		return hostPrefix + name
	}
	return name
}

// overHTTPS reports whether the browser is known to use HTTPS. The headers need not come from a trusted proxy,
// because a false one only restricts the sender's own cookie. A form's Origin covers proxies that add no header.
func overHTTPS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://") ||
		strings.HasPrefix(strings.ToLower(r.Header.Get("X-Forwarded-Proto")), "https")
}
