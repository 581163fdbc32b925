package client

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/internal/awake"
)

// node is the connection to one URL. It connects on first use, and reconnects
// after the connection is lost.
type node struct {
	url         string // for display; see withoutSecrets
	dialled     string // the URL to dial, including any password or token
	key         string // API key; "" if none
	authorities *x509.CertPool

	identified atomic.Bool // the node has confirmed that it belongs to the client's network
	maySubmit  atomic.Bool // CheckSubmitScope has found no objection from the node

	probe atomic.Pointer[statusProbe] // the latest; nil if there has been none
	pacer pacer

	mu        sync.Mutex // guards the fields below
	conn      *rpc.Client
	transport *http.Transport // used by conn; nil for an application's custom default transport
}

// newNode checks the address; it does not connect.
func newNode(address string, o Options) (*node, error) {
	address, key := SplitKey(address)
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return nil, &Error{Name: NameAddress, Message: fmt.Sprintf("node address %q is not a URL", withoutSecrets(address)), Hint: urlFormHint}
	}
	switch u.Scheme {
	case "http", "https", "ws", "wss":
		return &node{url: withoutSecrets(address), dialled: address, key: cmp.Or(key, o.APIKey), authorities: o.Authorities}, nil
	}
	return nil, &Error{Name: NameAddress, Hint: urlFormHint,
		Message: fmt.Sprintf("node address %q: the scheme %q is not http, https, ws or wss", withoutSecrets(address), u.Scheme)}
}

// CheckAddress returns an *Error if address is not a usable node URL. It does
// not connect.
func CheckAddress(address string) error {
	_, err := newNode(address, Options{})
	return err
}

// connect returns the connection. go-ethereum's client automatically reconnects
// a broken WebSocket on the next call.
func (n *node) connect(ctx context.Context) (*rpc.Client, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.conn == nil {
		conn, err := rpc.DialOptions(ctx, n.dialled, n.dialOptions()...)
		if err != nil {
			return nil, err
		}
		n.conn = conn
	}
	return n.conn, nil
}

// maxAnswerBytes is the maximum size of a WebSocket response. A receipt with
// 4096 legs has up to 8 MiB.
const maxAnswerBytes = 32 << 20

// attempt calls a method on this node and waits at most limit. A node that times
// out is reported as unreachable, unless ctx itself has ended.
func (n *node) attempt(ctx context.Context, limit time.Duration, result any, method string, args ...any) error {
	within, cancel := awake.WithTimeout(ctx, limit)
	defer cancel()
	err := n.call(within, result, method, args...)
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		return &Error{Name: NameUnreachable, Node: n.url, cause: err, Hint: "use another node, and notify this node's operator",
			Message: fmt.Sprintf("node %s did not respond within %s", n.url, limit)}
	}
	return err
}

// call calls a method on this node. The error is an *Error.
func (n *node) call(ctx context.Context, result any, method string, args ...any) error {
	conn, err := n.connect(ctx)
	if err != nil {
		e := cmp.Or(refusedKey(n.url, n.key != "", err), asError(ctx, n.url, err))
		e.unsent = true
		return e
	}
	if b, ok := result.(*batch); ok {
		if err := b.send(ctx, conn, method); err != nil {
			return cmp.Or(refusedKey(n.url, n.key != "", err), asError(ctx, n.url, err))
		}
		return nil
	}
	var raw json.RawMessage
	if err := conn.CallContext(ctx, &raw, method, args...); err != nil {
		return cmp.Or(refusedKey(n.url, n.key != "", err), asError(ctx, n.url, err))
	}
	if err := json.Unmarshal(raw, result); err != nil {
		return badAnswer(n.url, err)
	}
	return nil
}

func (n *node) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.conn != nil {
		n.conn.Close()
		n.conn = nil
	}
	if n.transport != nil { // go-ethereum's client leaves its connections open
		n.transport.CloseIdleConnections()
	}
}
