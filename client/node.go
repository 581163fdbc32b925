package client

import (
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

	"github.com/tallystick/tallystick/client/awake"
)

// node is the connection to one URL. It connects on first use, and reconnects
// after the connection is lost.
type node struct {
	url         string // for display: without API key or password
	dialled     string // the URL to dial, including any password
	key         string // API key; "" if none
	authorities *x509.CertPool

	identified atomic.Bool // the node has confirmed that it belongs to the client's network

	mu   sync.Mutex // guards the fields below
	conn *rpc.Client
	http *http.Client // used by conn; nil for the default client
}

// newNode checks the address; it does not connect.
func newNode(address string, o Options) (*node, error) {
	address, key := SplitKey(address)
	if key == "" {
		key = o.APIKey
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return nil, &Error{Name: NameAddress, Message: fmt.Sprintf("node address %q is no URL", withoutSecrets(address)),
			Hint: "write it as http://127.0.0.1:8545 or ws://127.0.0.1:8545"}
	}
	switch u.Scheme {
	case "http", "https", "ws", "wss":
		return &node{url: withoutSecrets(address), dialled: address, key: key, authorities: o.Authorities}, nil
	}
	return nil, &Error{Name: NameAddress, Message: fmt.Sprintf("node address %q: %q is none of http, https, ws, wss", withoutSecrets(address), u.Scheme),
		Hint: "write it as http://127.0.0.1:8545 or ws://127.0.0.1:8545"}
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
// 4096 legs is about 2 MiB.
const maxAnswerBytes = 32 << 20

// attempt calls a method on this node with the timeout limit. A node that times
// out is reported as unreachable, unless ctx itself has ended.
func (n *node) attempt(ctx context.Context, limit time.Duration, result any, method string, args ...any) error {
	within, cancel := awake.WithTimeout(ctx, limit)
	defer cancel()
	err := n.call(within, result, method, args...)
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		return &Error{Name: NameUnreachable, Node: n.url, cause: err, Hint: "ask another node, and tell this one's operator",
			Message: fmt.Sprintf("node %s took the call and did not answer within %s", n.url, limit)}
	}
	return err
}

// call calls a method on this node. The error is an *Error.
func (n *node) call(ctx context.Context, result any, method string, args ...any) error {
	conn, err := n.connect(ctx)
	if err != nil {
		if e := refusedKey(n.url, n.key != "", err); e != nil {
			return e
		}
		e := asError(ctx, n.url, err)
		e.unsent = true
		return e
	}
	var raw json.RawMessage
	if err := conn.CallContext(ctx, &raw, method, args...); err != nil {
		if e := refusedKey(n.url, n.key != "", err); e != nil {
			return e
		}
		return asError(ctx, n.url, err)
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
	if n.http != nil { // go-ethereum's client leaves its connections open
		n.http.CloseIdleConnections()
	}
}
