package jsonrpc

import (
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// grant records the permissions with which a call or a WebSocket started. Both can outlast those permissions,
// because keys expire and the access rules can be replaced. A grant has no pointer to the rules, so that
// long-lived WebSockets do not retain the keys of every earlier reload.
type grant struct {
	peer    sender
	key     *apikey.Key   // noKey if the server requires none
	legs    *rate.Limiter // nil if the key has no leg rate
	running *keySlots     // the key's ordinary calls; nil if the key has no connection limit
	version uint64        // of the rules that admitted peer
}

// current returns the peer's key under the rules in effect. It returns nil if the key was revoked, has expired or
// has lost a scope, or if the origin is no longer allowed. It also returns nil if the key's accounts or operations
// have changed in any way, because work that started under the old ones would allow too much or too little.
func (g *grant) current(a *access) *apikey.Key {
	if a.version == g.version && !a.expired(g.key) {
		return g.key
	}
	who, problem := a.authenticate(g.peer)
	if problem != nil || !who.key.Scopes.Has(g.key.Scopes) || !who.key.Binding.Equal(g.key.Binding) ||
		who.key.Operations != g.key.Operations || !a.origins.allow(g.peer.origin) {
		return nil
	}
	return who.key
}

// expired reports whether a key has expired. It reads the clock only if the key has an expiry.
func (a *access) expired(k *apikey.Key) bool { return !k.Expires.IsZero() && k.Expired(a.now()) }

// ended reports whether a grant is no longer valid.
func (s *Server) ended(g *grant) bool { return g.current(s.access.Load()) == nil }

// grantEnded returns the error for a call whose grant ended before its response was ready. It is not a key error,
// from which a client could wrongly conclude that its transaction was never submitted.
func grantEnded() *Error {
	return KindCancelled.With("your permissions on this node changed or expired during the call; " +
		"a transaction that it submitted may still be committed")
}

// maxReviewDelay limits the time between two reviews of a connection whose key has an expiry. Timers do not
// follow changes of the wall clock, so one long timer could be late.
const maxReviewDelay = time.Second

// review disconnects the client if its grant has ended. If the key has an expiry, it schedules the next review.
func (c *webSocket) review() {
	if c.ctx.Err() != nil {
		return
	}
	switch key := c.grant.current(c.server.access.Load()); {
	case key == nil:
		c.server.workers.run(c.dismiss)
	case !key.Expires.IsZero():
		c.nextReview.Reset(min(key.Expires.Sub(c.server.options.Now()), maxReviewDelay))
	}
}

// dismiss disconnects a client whose grant has ended, so that work started under that grant does not continue.
func (c *webSocket) dismiss() {
	c.cancel()
	why := "your permissions on this node have changed"
	a := c.server.access.Load()
	if h := a.keys[c.grant.peer.hash]; h != nil && a.expired(&h.Key) {
		why = "your API key has expired"
	}
	c.closeWith(websocket.ClosePolicyViolation, why)
}
