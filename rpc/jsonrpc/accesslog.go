package jsonrpc

import (
	"cmp"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/accesslog"
)

// serverName names this server in the access log.
const serverName = "rpc"

// trail is what the access log records about a message. Its calls run one at a time, so they share it.
type trail struct {
	keyed  bool // the server requires keys; otherwise nothing is recorded
	caller accesslog.Caller

	// These fields describe the running call.
	about       accesslog.Subjects
	transaction crypto.Hash
	added       bool // it has added the transaction to the mempool
	null        bool // its result is null
}

// trail returns the trail of a message from an authenticated sender.
func (g *grant) trail() trail {
	return trail{keyed: g.key != noKey, caller: accesslog.Caller{Client: g.peer.client, Key: g.key, Authenticated: true}}
}

// trailOf returns the trail of a request that was refused before it was parsed, whether or not its key is valid.
func (a *access) trailOf(id sender) trail {
	t := trail{keyed: a.keys != nil, caller: accesslog.Caller{Client: id.client}}
	if h := a.keys[id.hash]; h != nil && id.given {
		t.caller.Key, t.caller.Authenticated = &h.Key, !a.expired(&h.Key)
	}
	return t
}

// logCall adds a finished or refused call to the access log. e is nil if the call succeeded.
func (s *Server) logCall(m *message, c *call, began time.Time, e *Error) {
	t := &m.trail
	if s.options.AccessLog == nil || !t.keyed {
		return
	}
	refused := c.method == nil || c.refused != nil || e != nil && e.Data.Name == KindRate.Name // a handler charges the leg rate
	line := accesslog.Call{
		Began: began, Server: serverName, Caller: t.caller,
		About: t.about, Transaction: t.transaction, Added: t.added, Refused: refused, Result: accesslog.OK,
	}
	if e != nil || t.null {
		line.About.RemoveHashes()
	}
	if c.method != nil { // an unknown name could be anything
		line.Method = c.method.Name
	}
	if e != nil {
		line.Result = cmp.Or(e.Data.Name, "error")
	}
	s.options.AccessLog.Record(&line)
	*t = trail{keyed: t.keyed, caller: t.caller}
}

// About notes addresses that the call is about, for the access log. AddressOf and HashOf note their own results, so only
// the parsers of other parameters need to call it. Accounts should precede assets, because a line has few subjects.
func (req *Request) About(addresses ...crypto.Address) {
	for _, a := range addresses {
		req.message.trail.about.AddAddress(a)
	}
}

// AboutOptional is like About, and skips nil.
func (req *Request) AboutOptional(addresses ...*crypto.Address) {
	for _, a := range addresses {
		if a != nil {
			req.About(*a)
		}
	}
}

// AboutHash is like About, for the hash of a transaction or a block. The line omits it if the call fails or returns null.
func (req *Request) AboutHash(h crypto.Hash) { req.message.trail.about.AddHash(h) }

// Offered notes the transaction that the call submits, whether or not the node accepts it.
func (req *Request) Offered(hash crypto.Hash) { req.message.trail.transaction = hash }

// Added notes that the call has added its transaction to the mempool, which exempts its line from the limit.
func (req *Request) Added() { req.message.trail.added = true }
