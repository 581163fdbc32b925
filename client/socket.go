package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"
)

// socket is a WebSocket that is read only as fast as the caller consumes
// messages. go-ethereum's client has no such backpressure: it keeps reading
// into a queue.
type socket struct {
	conn *websocket.Conn
	node string // the node's URL
	id   int    // ID of the last call
}

// idleTimeout is the read timeout of an idle connection. Nodes ping every 30 s.
const idleTimeout = 75 * time.Second

// socketRequest returns the URL and the header of a WebSocket handshake. A WebSocket URL cannot contain a password, so
// the header carries it, unless there is an API key.
func (n *node) socketRequest() (address string, header http.Header) {
	u, _ := url.Parse(n.dialled) // newNode has checked it
	request := http.Request{Header: Header(n.key)}
	if u.User != nil && n.key == "" {
		password, _ := u.User.Password()
		request.SetBasicAuth(u.User.Username(), password)
	}
	u.Scheme, u.User = strings.Replace(u.Scheme, "http", "ws", 1), nil
	return u.String(), request.Header
}

// openSocket opens a dedicated WebSocket to the node. This also works for http
// URLs, because nodes serve both protocols on one address.
func (n *node) openSocket(ctx context.Context) (*socket, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	address, header := n.socketRequest()
	dialer := websocket.Dialer{
		Proxy: http.ProxyFromEnvironment, HandshakeTimeout: requestTimeout, TLSClientConfig: Options{Authorities: n.authorities}.TLS(),
	}
	conn, response, err := dialer.DialContext(ctx, address, header)
	if errors.Is(err, websocket.ErrBadHandshake) {
		body, _ := io.ReadAll(response.Body) // already buffered by the dialer, possibly truncated
		if refused := refusedKey(n.url, n.key != "", rpc.HTTPError{StatusCode: response.StatusCode, Status: response.Status, Body: body}); refused != nil {
			return nil, refused
		}
		if isRedirect(response.StatusCode) {
			return nil, &redirectError{text: describeRedirect(response) + ", which a WebSocket does not follow"}
		}
		if response.StatusCode < 500 && response.StatusCode != http.StatusTooManyRequests {
			return nil, &Error{Name: NameAnswer,
				Message: fmt.Sprintf("node %s: WebSocket handshake failed: HTTP status %s", n.url, response.Status),
				Node:    n.url,
				Hint:    statusHint(body), cause: err}
		}
	}
	if err != nil {
		return nil, err
	}
	conn.SetReadLimit(maxAnswerBytes)
	s := &socket{conn: conn, node: n.url}
	answer := conn.PingHandler()
	conn.SetPingHandler(func(data string) error {
		if err := s.expectMore(idleTimeout); err != nil {
			return err
		}
		return answer(data)
	})
	return s, nil
}

// Close closes the connection, interrupting any read.
func (s *socket) Close() {
	_ = s.conn.Close() // a failure to close cannot be handled
}

// message is a response or a notification from a node.
type message struct {
	ID     json.RawMessage `json:"id"`
	Method string          `json:"method"`
	Params struct {
		Result json.RawMessage `json:"result"`
	} `json:"params"`
	Result json.RawMessage `json:"result"`
	Error  *callFailure    `json:"error"`
}

// callFailure is an error response from a node. It implements rpc.DataError.
type callFailure struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Data    any    `json:"data"`
}

func (e *callFailure) Error() string  { return e.Message }
func (e *callFailure) ErrorCode() int { return e.Code }
func (e *callFailure) ErrorData() any { return e.Data }

func (s *socket) expectMore(within time.Duration) error {
	return s.conn.SetReadDeadline(time.Now().Add(within))
}

func (s *socket) read(limit time.Duration) (*message, error) {
	if err := s.expectMore(limit); err != nil {
		return nil, err
	}
	_, raw, err := s.conn.ReadMessage()
	if errors.Is(err, websocket.ErrReadLimit) { // retrying would hit the same limit
		return nil, badAnswer(s.node, fmt.Errorf("a message exceeds %d bytes", maxAnswerBytes))
	}
	if err != nil {
		return nil, err
	}
	m := new(message)
	if err := json.Unmarshal(raw, m); err != nil {
		return nil, err
	}
	return m, nil
}

// call calls a method and reads its response, which precedes any notification
// that the call causes.
func (s *socket) call(result any, method string, params ...any) error {
	s.id++
	if params == nil {
		params = []any{}
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	if err := s.conn.WriteJSON(map[string]any{"jsonrpc": "2.0", "id": s.id, "method": method, "params": params}); err != nil {
		return err
	}
	for {
		m, err := s.read(requestTimeout)
		if err != nil {
			return err
		}
		if string(m.ID) != fmt.Sprint(s.id) {
			continue
		}
		if m.Error != nil {
			return m.Error
		}
		return json.Unmarshal(m.Result, result)
	}
}
