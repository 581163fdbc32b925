package jsonrpc

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// webSocket is one WebSocket connection. Its messages are read in order and
// answered as they complete.
//
// Calls run concurrently up to the server's limits. Once a limit is reached, the connection is not read until
// responses have been sent.
type webSocket struct {
	server *Server
	socket *websocket.Conn
	buffer *writeBuffer    // what socket writes to
	ctx    context.Context // ends when either side disconnects
	cancel context.CancelFunc

	grant      grant       // the peer's identity and permissions when it connected
	nextReview *time.Timer // calls review

	unanswered Semaphore      // one slot per unanswered message
	running    sync.WaitGroup // messages that are being answered, and subscriptions
	suspended  suspendedCalls

	readMu    sync.Mutex // guards finished and the read deadline
	finished  bool
	outbox    outbox
	writers   atomic.Int32 // goroutines waiting to write a message
	writeMu   sync.Mutex   // held while a message is written
	exclusive Semaphore    // taken by the subscription that runs Subscriber.Exclusive

	subscribersMu sync.Mutex // guards subscribers
	subscribers   map[string]*Subscriber
}

func (s *Server) serveWebSocket(w http.ResponseWriter, r *http.Request, who caller) {
	if rateErr := who.charge(1); rateErr != nil {
		w.Header().Set("Retry-After", strconv.FormatUint((rateErr.Data.RetryAfterMs+999)/1000, 10))
		s.refuseHTTP(w, r, http.StatusTooManyRequests, rateErr)
		return
	}
	if ratelimit.InHeadroom(r.Context()) {
		s.refuseHTTP(w, r, http.StatusServiceUnavailable, KindBusy.With("the node has too many open connections"))
		return
	}
	if !s.WebSockets.TryAcquire() {
		s.refuseHTTP(w, r, http.StatusServiceUnavailable, KindBusy.With("the node has too many open WebSockets"))
		return
	}
	defer s.WebSockets.Release()
	if !s.opened.begin() {
		s.refuseHTTP(w, r, http.StatusServiceUnavailable, KindShuttingDown.Plain())
		return
	}
	defer s.opened.end()
	h := &bufferedWriter{ResponseWriter: w}
	socket, err := s.upgrader.Upgrade(h, r, nil)
	if err != nil {
		return // Upgrade has sent the error response
	}
	c := s.newConn(socket, h.conn, who.grant)
	defer c.close()
	c.review()                   // the access rules may have changed in the meantime
	if s.stopping.Err() != nil { // Shutdown may have listed the connections before this one was added
		c.finish()
	}
	c.serve()
}

func (s *Server) newConn(socket *websocket.Conn, under *writeBuffer, g grant) *webSocket {
	c := &webSocket{
		server: s, socket: socket, buffer: under, grant: g,
		unanswered: NewSemaphore(s.backlogOf(g.key)), exclusive: NewSemaphore(1), subscribers: map[string]*Subscriber{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.suspended.parked = map[*suspendedCall]struct{}{}
	c.nextReview = time.AfterFunc(math.MaxInt64, c.review) // review sets the actual time
	// A moderately oversized message gets an error response; a much larger one
	// closes the connection (status 1009).
	socket.SetReadLimit(DrainFactor * int64(s.options.MaxBodyBytes))
	socket.SetPongHandler(func(string) error { return c.expectMore() })
	s.mu.Lock()
	s.conns[c] = true
	s.mu.Unlock()
	go c.ping()
	return c
}

// serve handles messages until the connection or the server ends, and then
// waits for running calls and subscriptions.
func (c *webSocket) serve() {
	defer context.AfterFunc(c.ctx, c.cancelSuspended)()
	defer context.AfterFunc(c.server.stopping, c.cancelSuspended)()
	for {
		raw, in, err := c.next()
		if err != nil {
			break
		}
		c.take(raw, in)
	}
	if !c.ending() { // the peer is gone, so cancel its running calls
		c.cancel()
	}
	c.running.Wait()
}

// take dispatches a message. It blocks until a
// slot is free, which stops further reads from the client.
func (c *webSocket) take(raw []byte, in *receiver) {
	if !c.unanswered.Acquire(c.ctx) {
		in.release()
		return
	}
	s := c.server
	var m *message
	who, problem := s.access.Load().authenticate(c.grant.peer)
	who.socket = true
	switch {
	case problem != nil:
		in.release()
		m = refusal(problem)
		m.trail = s.access.Load().trailOf(c.grant.peer)
	case in.tooLarge():
		m = who.refuse(KindTooLarge.With("the message exceeds this node's limit of %d bytes", s.options.MaxBodyBytes))
		m.trail = who.trail()
	default:
		m = s.parse(raw, who, &in.reservation)
	}
	m.conn = c
	if m.submits() {
		if m.admitting = s.Admissions.Acquire(c.ctx); !m.admitting {
			m.release()
			c.unanswered.Release()
			return
		}
	}
	c.running.Add(1)
	if in.refused != nil { // no limit covers this response, so send it before reading more
		c.answer(m)
		return
	}
	s.workers.run(func() { c.answer(m) })
}

// answer runs a message, and sends the response unless the call is suspended.
func (c *webSocket) answer(m *message) {
	if !m.admitting { // never wait while holding an admission slot
		c.outbox.wait(c.ctx)
	}
	answer := c.server.answer(c.ctx, m)
	if m.admitting { // the call was rejected before it reached admission
		c.server.Admissions.Release()
	}
	if m.suspended != nil {
		c.park(m.suspended)
		return
	}
	c.outbox.add(len(answer))
	c.respond(m, answer, false)
}

// respond sends a response that has been added to the outbox, and releases its message. A subscription's
// notifications start after the response to its subscribe call, and stop before the response to its unsubscribe call.
func (c *webSocket) respond(m *message, answer []byte, more bool) {
	if m.unsubscribed != nil {
		<-m.unsubscribed.ended // wait outside the call, so that its slot is free for others
	}
	switch timeout := c.server.options.Timeouts.Write; { // a failure to send closes the connection
	case m.stream != nil:
		_ = c.sendStream(m.stream, timeout)
	case len(answer) > 0:
		_ = c.send(answer, more, timeout)
	}
	if m.subscribed != nil {
		close(m.subscribed.begin)
	}
	c.outbox.add(-len(answer))
	m.release()
	c.unanswered.Release()
	c.running.Done()
}

// next reads a message, and discards an oversized one.
func (c *webSocket) next() ([]byte, *receiver, error) {
	if err := c.expectMore(); err != nil {
		return nil, nil, err
	}
	_, reader, err := c.socket.NextReader()
	if err != nil {
		return nil, nil, err
	}
	key := cmp.Or(c.grant.current(c.server.access.Load()), c.grant.key) // a reload may have changed its limits
	in := c.server.newReceiver(key, reader)
	raw, err := in.receive()
	if err == nil && in.tooLarge() {
		_, err = io.Copy(io.Discard, reader)
	}
	return raw, in, err
}

var errEnding = errors.New("the connection is ending")

// webSocket.ending reports whether webSocket.finish was called.
func (c *webSocket) ending() bool {
	c.readMu.Lock()
	defer c.readMu.Unlock()
	return c.finished
}

// Backlog returns, across all WebSockets, the number of unanswered messages and
// the number of goroutines waiting to write a message.
func (s *Server) Backlog() (unanswered, unsent int) {
	for _, c := range s.connections() {
		unanswered += c.unanswered.InUse()
		unsent += int(c.writers.Load())
	}
	return unanswered, unsent
}

// expectMore extends the deadline for the client's next message or pong.
func (c *webSocket) expectMore() error {
	c.readMu.Lock()
	defer c.readMu.Unlock()
	if c.finished {
		return errEnding
	}
	return c.socket.SetReadDeadline(time.Now().Add(c.server.options.Timeouts.Silence))
}

// finish stops reading. Outstanding responses are still sent.
func (c *webSocket) finish() {
	c.readMu.Lock()
	defer c.readMu.Unlock()
	c.finished = true
	_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is already closed
}

// sendClose closes the connection with a status and a reason. The client may have disconnected or stopped
// reading.
func (c *webSocket) sendClose(status int, why string) {
	_ = c.socket.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(status, why), time.Now().Add(c.server.options.Timeouts.Goodbye))
	c.cut()
}

func (c *webSocket) cut() {
	c.cancel()
	_ = c.socket.Close() // a failure to close cannot be handled
}

// send sends a message. A client that does not read it in time is disconnected. If `more` is set, another
// message follows immediately, and the two may be written together.
func (c *webSocket) send(message []byte, more bool, timeout time.Duration) error {
	return c.write(more, func() error {
		if err := c.socket.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		return c.socket.WriteMessage(websocket.TextMessage, message)
	})
}

// write calls writeMessage while no other message is being written, and closes the connection if that fails.
func (c *webSocket) write(more bool, writeMessage func() error) error {
	c.writers.Add(1)
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	// If another writer is waiting for writeMu, that writer flushes both messages together.
	more = c.writers.Add(-1) > 0 || more
	if c.server.ended(&c.grant) { // a message can be ready before the next review
		c.dismiss()
		return errEnding
	}
	c.buffer.hold(more)
	err := writeMessage()
	if err != nil {
		c.cut()
	}
	return err
}

// ping pings the client periodically.
func (c *webSocket) ping() {
	ticker := time.NewTicker(c.server.options.Timeouts.Ping)
	defer ticker.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-ticker.C:
			if err := c.socket.WriteControl(websocket.PingMessage, nil, time.Now().Add(c.server.options.Timeouts.Write)); err != nil {
				c.cut()
				return
			}
		}
	}
}

// close sends a close message and unregisters the connection.
func (c *webSocket) close() {
	status := websocket.CloseNormalClosure
	if c.server.stopping.Err() != nil {
		status = websocket.CloseGoingAway
	}
	c.sendClose(status, "")
	c.nextReview.Stop()
	c.server.mu.Lock()
	delete(c.server.conns, c)
	c.server.mu.Unlock()
}
