//go:build long

package leak

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/explorer/api"
)

// A call is a request to one RPC method or explorer route, which `entry` names.
type call struct {
	entry string
	text  string // a JSON-RPC request, or the explorer's path and query
	knowledge
}

// knowledge describes what a request entitles the caller to know. Such information does not count as a leak.
type knowledge struct {
	implied string // values that the caller can compute, such as its transaction's hash
	pays    bool   // the request pays an account, so the caller may learn whether that account can receive
	signed  bool   // the caller holds a fully signed transaction that involves the target account
}

func (c call) isRPC() bool  { return strings.HasPrefix(c.text, "{") }
func (c call) isPage() bool { return !c.isRPC() && !strings.HasPrefix(c.text, api.Prefix+"/") }

// An answer is everything that the caller received.
type answer struct {
	call
	status int
	header http.Header
	body   string // decompressed
}

func (a *answer) String() string {
	var text strings.Builder
	fmt.Fprintln(&text, a.status)
	a.header.Write(&text)
	return text.String() + "\n" + a.body
}

func (a *answer) succeeded() bool {
	if a.isRPC() {
		return strings.Contains(a.body, `"result":`)
	}
	return a.status < http.StatusBadRequest
}

// client calls the node and its explorer with one API key. It authenticates with a session cookie for HTML pages, and
// with a bearer token otherwise.
type client struct {
	*validator
	key  string
	http *http.Client
}

// workers is the number of calls that a client makes at a time.
const workers = 8

func (v *validator) signIn(key string) *client {
	c := &client{v, key, &http.Client{
		Jar:           must(cookiejar.New(nil)),
		Transport:     &http.Transport{MaxIdleConnsPerHost: workers}, // requests gzip, and decompresses it
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	v.t.Cleanup(c.http.CloseIdleConnections)
	await(v.t, "the explorer to accept a key", func() bool {
		response := must(c.http.PostForm("http://"+v.readers.ExplorerAddress()+"/sign-in", url.Values{"key": {key}}))
		defer response.Body.Close()
		return response.StatusCode == http.StatusSeeOther
	})
	return c
}

// awaitIndex waits until the explorer has indexed the latest block.
func (c *client) awaitIndex() {
	await(c.t, "the explorer's index", func() bool {
		return c.send(call{text: fmt.Sprint(api.Prefix, "/blocks/", c.Height())}).succeeded()
	})
}

var requests atomic.Uint32

// open sends the call over HTTP.
func (c *client) open(what call, body string) *http.Response {
	var r *http.Request
	if what.isRPC() {
		r = must(http.NewRequest(http.MethodPost, "http://"+c.RPCAddress(), strings.NewReader(body)))
		r.Header.Set("Content-Type", "application/json")
	} else {
		method, _, _ := strings.Cut(what.entry, "/")
		r = must(http.NewRequest(strings.TrimSpace(method), "http://"+c.readers.ExplorerAddress()+what.text, nil))
		n := requests.Add(1)
		r.Header.Set("X-Forwarded-For", fmt.Sprintf("10.%d.%d.%d", byte(n>>16), byte(n>>8), byte(n)))
	}
	if !what.isPage() {
		r.Header.Set("Authorization", "Bearer "+c.key)
	}
	return must(c.http.Do(r))
}

func (c *client) exchange(what call, body string) *answer {
	response := c.open(what, body)
	defer response.Body.Close()
	return &answer{what, response.StatusCode, response.Header, string(must(io.ReadAll(response.Body)))}
}

func (c *client) send(what call) *answer { return c.exchange(what, what.text) }

func (c *client) sendInBatch(what call) *answer {
	return c.exchange(what, "["+request("eth_chainId")+","+what.text+"]")
}

// socket is a WebSocket connection that passes its API key in the URL, as wallets do.
type socket struct {
	*websocket.Conn
	messages chan string // read in the background, which also answers the server's pings
}

func (c *client) dial() socket {
	conn, _, err := websocket.DefaultDialer.Dial("ws://"+c.RPCAddress()+"/key/"+c.key, nil)
	s := socket{must(conn, err), make(chan string, 1000)}
	c.t.Cleanup(func() { s.Close() })
	go func() {
		defer close(s.messages)
		for _, message, err := s.ReadMessage(); err == nil; _, message, err = s.ReadMessage() {
			s.messages <- string(message)
		}
	}()
	return s
}

func (s socket) read() string {
	message, open := <-s.messages
	if !open {
		panic("the node closed a WebSocket")
	}
	return message
}

// send returns the next message, which is the call's response if the socket has no subscription.
func (s socket) send(what call) *answer {
	if err := s.WriteMessage(websocket.TextMessage, []byte(what.text)); err != nil {
		panic(err)
	}
	return &answer{call: what, body: s.read()}
}

// sweep sends the calls concurrently, and returns their answers in order. Each worker calls `sender` once.
func sweep(calls []call, sender func() func(call) *answer) []*answer {
	answers := make([]*answer, len(calls))
	var next atomic.Int64
	var running sync.WaitGroup
	for range workers {
		send := sender()
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(calls); i = int(next.Add(1)) - 1 {
				answers[i] = send(calls[i])
			}
		})
	}
	running.Wait()
	return answers
}

func (c *client) sweep(calls []call) []*answer {
	return sweep(calls, func() func(call) *answer { return c.send })
}
