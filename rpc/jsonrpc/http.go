package jsonrpc

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/ratelimit"
)

const greeting = `Tallystick JSON-RPC 2.0.

POST a request here, or open a WebSocket. For example:

  curl -H 'content-type: application/json' \
    -d '{"jsonrpc":"2.0","id":1,"method":"ledger_status","params":[]}' THIS-URL

The method rpc.discover returns the description of every method (OpenRPC).
`

// ServeHTTP serves one request. POST carries JSON-RPC, a WebSocket handshake
// opens a connection, and GET returns a short usage text.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if ratelimit.InHeadroom(r.Context()) {
		w.Header().Set("Connection", "close")
	}
	if !served(r.URL.Path) {
		s.refuseHTTP(w, r, http.StatusNotFound, KindRequest.With("JSON-RPC is served only on the path /, or /key/KEY with an API key"))
		return
	}
	access := s.access.Load()
	if access.keys != nil { // responses depend on the key, which may be part of the URL
		w.Header().Set("Cache-Control", "private, no-store")
	}
	if !access.origins.checkOrigin(w, r) {
		s.refuseHTTP(w, r, http.StatusBadRequest,
			KindRequest.With("the origin %s is not allowed: ask the node's operator to add it to rpc.allowed_origins",
				Quote(r.Header.Get("Origin"))))
		return
	}
	switch {
	case websocket.IsWebSocketUpgrade(r):
		s.serveCaller(w, r, access, http.StatusServiceUnavailable, s.serveWebSocket)
	case r.Method == http.MethodPost:
		s.serveCaller(w, r, access, http.StatusOK, s.servePost)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		io.WriteString(w, greeting)
	case r.Method == http.MethodOptions:
		w.Header().Set("Allow", allowedMethods)
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Allow", allowedMethods)
		s.refuseHTTP(w, r, http.StatusMethodNotAllowed, KindRequest.With("HTTP method %s is not supported: POST a JSON-RPC request", Quote(r.Method)))
	}
}

const allowedMethods = "POST, GET, HEAD, OPTIONS"

// serveCaller authenticates a request, and counts its connection against the key while `serve` runs. An idle
// connection belongs to no key, because a proxy reuses it for other clients.
func (s *Server) serveCaller(w http.ResponseWriter, r *http.Request, access *access, busyStatus int, serve func(http.ResponseWriter, *http.Request, caller)) {
	who, problem := access.authenticate(access.identify(r))
	if problem != nil {
		s.refuseKey(w, r, problem)
		return
	}
	release, err := s.connectionQuota.Acquire(who.key, who.key.MaxConnections)
	if err != nil {
		s.refuseAndClose(w, r, busyStatus, KindBusy.With("%s", err))
		return
	}
	defer release()
	ratelimit.Pin(r.Context())
	if !who.key.Staff() {
		defer ratelimit.Unpin(r.Context())
	}
	serve(w, r, who)
}

func (s *Server) servePost(w http.ResponseWriter, r *http.Request, who caller) {
	if problem := checkMediaType(r.Header); problem != nil {
		s.refuseHTTP(w, r, http.StatusUnsupportedMediaType, problem)
		return
	}
	release, err := s.requestQuota.Acquire(who.key, 0)
	if err != nil {
		s.refuseAndClose(w, r, http.StatusOK, KindBusy.With("%s", err))
		return
	}
	defer release()
	if !s.requests.TryAcquire() {
		s.refuseHTTP(w, r, http.StatusOK, KindBusy.Plain())
		return
	}
	defer s.requests.Release()
	in := s.newReceiver(who.key, r.Body)
	body, problem := s.readBody(w, r, in)
	if problem != nil {
		w.Header().Set("Connection", "close")
		s.refuseHTTP(w, r, http.StatusOK, problem)
		return
	}
	// The sender may have lost permissions while the body was being read.
	who, problem = s.access.Load().authenticate(who.peer)
	if problem != nil {
		in.release()
		s.refuseKey(w, r, problem)
		return
	}
	m := s.parse(body, who, &in.reservation)
	defer m.release()
	answer := s.answer(r.Context(), m)
	if m.stream != nil {
		s.respondWithStream(r.Context(), w, m)
		return
	}
	status := http.StatusOK
	if m.rateLimited && len(answer) > 0 {
		// Retry-After is omitted, because ethers 6 misreads the header's value as milliseconds instead of
		// seconds, and gives up too early.
		status = http.StatusTooManyRequests
	}
	s.respond(w, status, answer)
}

// checkMediaType requires a JSON content type. Browsers send a cross-origin request with that type only after a
// CORS preflight, which keeps untrusted web pages out.
func checkMediaType(h http.Header) *Error {
	if encoding := h.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return KindRequest.With("content-encoding %s is not supported: send the body uncompressed", Quote(encoding))
	}
	given := h.Get("Content-Type")
	media, _, err := mime.ParseMediaType(given)
	if err == nil && (media == "application/json" || media == "application/json-rpc" || media == "application/jsonrequest") {
		return nil
	}
	return KindRequest.With("the content-type is %s: send content-type: application/json", Quote(given))
}

// readBody reads the body within its size limit and deadline. It discards the
// rest of an oversized body, up to a bound, so that the client has finished
// writing when the response arrives.
func (s *Server) readBody(w http.ResponseWriter, r *http.Request, in *receiver) ([]byte, *Error) {
	limit := int64(s.options.MaxBodyBytes)
	tooLarge := func() *Error { return KindTooLarge.With("the body exceeds this node's limit of %d bytes", limit) }
	if r.ContentLength > DrainFactor*limit {
		return nil, tooLarge()
	}
	control := http.NewResponseController(w)
	// The ResponseWriter of a test or proxy may not support deadlines. The body is then read without a
	// deadline.
	_ = control.SetReadDeadline(time.Now().Add(s.options.ReadTimeout))
	body, err := in.receive()
	if err == nil && in.tooLarge() {
		_, err = io.CopyN(io.Discard, r.Body, DrainFactor*limit)
		if err == nil || errors.Is(err, io.EOF) {
			return nil, tooLarge()
		}
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, KindBodyTimeout.With("the body did not arrive within %s", s.options.ReadTimeout)
	case err != nil:
		return nil, KindRequest.With("the body was cut off after %d bytes", limit+1-in.source.N)
	}
	// Clear the deadline only on success. If the body was not fully read, http.Server drains it after sending
	// the response, and still needs the deadline.
	_ = control.SetReadDeadline(time.Time{})
	return body, nil
}

func (s *Server) refuseHTTP(w http.ResponseWriter, r *http.Request, status int, problem *Error) {
	m, access := refusal(problem), s.access.Load()
	m.trail = access.trailOf(access.identify(r))
	s.respond(w, status, s.answer(r.Context(), m))
}

func (s *Server) respond(w http.ResponseWriter, status int, body []byte) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(s.options.Timeouts.Write)) // see readBody
	setJSONHeaders(w.Header())
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // a disconnected client needs no response
}

func setJSONHeaders(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Type", "application/json")
}
