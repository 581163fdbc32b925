package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	neturl "net/url"
	"regexp"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Options configure how a client authenticates to nodes and how it verifies their TLS certificates. The zero
// value sends no API key and trusts the system's root certificates.
type Options struct {
	// APIKey is sent to every node whose URL does not contain a key. A URL
	// contains a key if its path is /key/KEY. A key from a URL is sent as a header
	// and never appears in errors.
	APIKey string
	// Authorities are the certificate authorities to trust for https and wss,
	// such as a consortium's private CA. If nil, the system's roots are used.
	Authorities *x509.CertPool
	// Network, if set, is the network that the nodes must belong to. DialWith
	// then succeeds even if no node is reachable, and each node's network is
	// checked on first use.
	Network *ledger.Network
}

// keyPath is the path prefix of a URL that contains an API key.
const keyPath = "/key/"

// SplitKey separates the API key from a node's URL. The key is "" if the URL
// contains none.
func SplitKey(address string) (without, key string) {
	u, err := neturl.Parse(address)
	if err != nil {
		return address, ""
	}
	key, found := strings.CutPrefix(u.Path, keyPath)
	if !found || key == "" {
		return address, ""
	}
	u.Path, u.RawPath = "/", ""
	return u.String(), key
}

// urlParts splits a URL, which may be malformed, into its scheme, its authority and the rest.
var urlParts = regexp.MustCompile(`(?s)^(\w+://)?([^/?#]*)(.*)$`)

// withoutSecrets redacts a URL, which may be malformed, for errors and logs. It keeps only the scheme, the host and
// the port, because a gateway can take a token in any other part.
func withoutSecrets(address string) string {
	parts := urlParts.FindStringSubmatch(address)
	scheme, host, rest := parts[1], parts[2], parts[3]
	if strings.Contains(rest, "@") { // the apparent host may be the start of a password that contains a slash
		return scheme + "…"
	}
	if _, server, hasUser := strings.CutLast(host, "@"); hasUser {
		host = "…@" + server
	}
	if len(rest) > 1 {
		rest = "/…"
	}
	return scheme + host + rest
}

// TLS returns the client's TLS configuration.
func (o Options) TLS() *tls.Config {
	return &tls.Config{RootCAs: o.Authorities, MinVersion: tls.VersionTLS12}
}

// Header returns the HTTP header that carries an API key. It is empty if key is
// "".
func Header(key string) http.Header {
	if key == "" {
		return http.Header{}
	}
	return http.Header{"Authorization": {"Bearer " + key}}
}

// idleConns is the number of idle connections kept per node, so that repeated
// bursts of concurrent calls do not reconnect.
const idleConns = maxPaymentsInFlight

// handshakeTimeout is the timeout for a WebSocket handshake. Tests shorten it.
var handshakeTimeout = requestTimeout

// dialOptions returns the options for go-ethereum's client. If the application has replaced
// http.DefaultTransport with a custom type, that transport is used, unless Options.Authorities is set.
func (n *node) dialOptions() []rpc.ClientOption {
	// Cancelling the context does not interrupt a WebSocket handshake.
	dialer := websocket.Dialer{Proxy: http.ProxyFromEnvironment, HandshakeTimeout: handshakeTimeout, TLSClientConfig: Options{Authorities: n.authorities}.TLS()}
	options := []rpc.ClientOption{rpc.WithWebsocketMessageSizeLimit(maxAnswerBytes), rpc.WithHeaders(Header(n.key)), rpc.WithWebsocketDialer(dialer)}
	transport, ok := http.DefaultTransport.(*http.Transport)
	switch {
	case ok:
		transport = transport.Clone()
	case n.authorities == nil:
		return append(options, withTransport(http.DefaultTransport))
	default:
		transport = &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
	}
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = idleConns, idleConns
	n.transport = transport
	if n.authorities != nil {
		transport.TLSClientConfig = Options{Authorities: n.authorities}.TLS()
	}
	return append(options, withTransport(transport))
}

func withTransport(transport http.RoundTripper) rpc.ClientOption {
	return rpc.WithHTTPClient(&http.Client{Transport: ExplainRedirects(transport)})
}

// refusedKey returns the error for a request whose API key the node rejected, or nil if err is any other error.
// The response body of a failed WebSocket handshake is not available, so in that case refusedKey builds the error
// from the HTTP status.
func refusedKey(url string, keyed bool, err error) *Error {
	if status, ok := errors.AsType[rpc.HTTPError](err); ok {
		var body struct{ Error *wire.NoticeError }
		if status.StatusCode != http.StatusUnauthorized || json.Unmarshal(status.Body, &body) != nil || body.Error == nil || body.Error.Data.Name == "" {
			return nil
		}
		e := body.Error
		return &Error{Code: e.Code, Name: e.Data.Name, Message: e.Message, Hint: e.Data.Hint, Node: url, cause: err}
	}
	if !strings.Contains(err.Error(), "bad handshake") || !strings.Contains(err.Error(), "HTTP status 401") {
		return nil
	}
	e := &Error{Code: wire.CodeInvalidInput, Name: "keyMissing", Node: url, cause: err, unsent: true,
		Message: fmt.Sprintf("node %s requires an API key", url), Hint: "ask the node's operator for a key"}
	if keyed {
		e.Name, e.Message = "keyUnknown", fmt.Sprintf("node %s does not know the API key", url)
		e.Hint = "compare it with the key that the node's operator gave you, or ask for a new one"
	}
	return e
}

// CheckSubmitScope returns the error scopeMissing if no node lets its API key submit transactions, and otherwise nil.
// It asks with a submission that contains no transaction. The same error in response to a real submission would leave
// the outcome unknown, because a gateway may have retried the request.
func (c *Client) CheckSubmitScope(ctx context.Context) error {
	var denial *Error
	for _, at := range c.order() {
		n := c.nodes[at]
		if n.key == "" || n.maySubmit.Load() {
			return nil
		}
		for round := 1; ; round++ {
			err := c.attempt(ctx, at, failoverWait, new(any), "ledger_sendRawTransaction")
			if denial, _ = errors.AsType[*Error](err); round > rateRounds || !waitRetryAfter(ctx, err) {
				break
			}
		}
		if denial == nil || denial.Name != "scopeMissing" {
			n.maySubmit.Store(denial == nil || !denial.Temporary()) // otherwise the next payment asks again
			return nil
		}
	}
	return denial
}

// maxRateWait is the longest Retry-After delay that the client honours, and
// rateRounds is the maximum number of times that it retries a rate-limited
// read.
const (
	maxRateWait = 5 * time.Second
	rateRounds  = 3
)

// waitRetryAfter waits for the delay that a rate-limiting node requested. It
// returns false if err is not a rate-limit error, if the delay exceeds
// maxRateWait, or if ctx would end first.
func waitRetryAfter(ctx context.Context, err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.RetryAfter <= 0 || e.RetryAfter > maxRateWait {
		return false
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < e.RetryAfter {
		return false
	}
	return awake.Sleep(ctx, e.RetryAfter)
}
