package jsonrpc

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/budget"
)

// Subscription describes a stream of notifications to a client; see Request.Subscribe.
type Subscription struct {
	Kind   string // for metrics
	Method string // the method name in notifications

	// Run sends notifications until ctx ends or an error occurs. On an error the
	// connection is closed, unless ReportsError is set.
	Run          func(ctx context.Context, to *Subscriber) error
	ReportsError bool // Run reports errors to the peer itself

	Release func() // called when the subscription ends or fails to start; may be nil
}

// Subscriber is the receiving end of one subscription.
type Subscriber struct {
	what   Subscription
	id     string
	conn   *webSocket
	ctx    context.Context
	cancel context.CancelFunc
	begin  chan struct{} // closed when the id has been sent to the peer
	ended  chan struct{} // closed when nothing more will be sent
	memory budget.Reservation
}

// Memory returns the subscription's reservation, which is released when it ends.
func (s *Subscriber) Memory() *budget.Reservation { return &s.memory }

// NeedWebSocket returns an error if the call arrived over HTTP.
func (req *Request) NeedWebSocket() error {
	if req.message.conn == nil {
		return KindWebSocketOnly.Plain()
	}
	return nil
}

// Subscribe starts a subscription on the call's connection. Notifications
// follow the call's response.
func (req *Request) Subscribe(what Subscription) (id string, err error) {
	defer func() {
		if err != nil && what.Release != nil {
			what.Release()
		}
	}()
	if err := req.NeedWebSocket(); err != nil {
		return "", err
	}
	conn := req.message.conn
	s := conn.server
	full := fmt.Sprintf("the node has reached its limit of %d subscriptions", s.options.MaxSubscriptions)
	leave, e := acquireSlot(conn.ctx, s.Subscriptions, 0, s.subscriptionQuota, req.caller, req.caller.MaxSubscriptions, full)
	if e != nil {
		return "", KindSubscriptions.With("%s", e.Message)
	}
	sub := &Subscriber{what: what, id: NewID(), conn: conn, begin: make(chan struct{}), ended: make(chan struct{})}
	sub.memory = s.options.Memory.For(req.caller)
	conn.subscribersMu.Lock()
	defer conn.subscribersMu.Unlock()
	if len(conn.subscribers) >= s.options.MaxConnectionSubscriptions {
		leave()
		return "", KindSubscriptions.With("this WebSocket has reached its limit of %d subscriptions", s.options.MaxConnectionSubscriptions)
	}
	sub.ctx, sub.cancel = context.WithCancel(conn.ctx)
	conn.subscribers[sub.id] = sub
	req.message.subscribed = sub
	conn.running.Add(1)
	go sub.run(leave)
	return sub.id, nil
}

// NewID returns an id for a subscription or filter. It is random, so that one subscription's messages cannot
// be mistaken for another's. As in Ethereum, it is a hex quantity with no leading zeros.
func NewID() string {
	var id [16]byte
	rand.Read(id[:])
	id[0] = id[0]&0x7f | 0x10
	return "0x" + hex.EncodeToString(id[:])
}

// Unsubscribe ends a subscription. It returns false if the connection has no
// subscription with this id.
func (req *Request) Unsubscribe(id string) (bool, error) {
	if err := req.NeedWebSocket(); err != nil {
		return false, err
	}
	conn := req.message.conn
	conn.subscribersMu.Lock()
	sub := conn.subscribers[id]
	conn.subscribersMu.Unlock()
	if sub == nil {
		return false, nil
	}
	sub.cancel()
	req.message.unsubscribed = sub
	return true, nil
}

// run is the subscription's goroutine. It frees the slot before an unsubscribe call is answered, so that a client
// at its limit can subscribe again at once.
func (s *Subscriber) run(leave func()) {
	server := s.conn.server
	defer s.conn.running.Done()
	defer close(s.ended)
	defer leave()
	defer s.memory.Release()
	if s.what.Release != nil {
		defer s.what.Release()
	}
	defer func() {
		s.conn.subscribersMu.Lock()
		defer s.conn.subscribersMu.Unlock()
		delete(s.conn.subscribers, s.id)
	}()
	defer s.cancel()
	select {
	case <-s.begin:
	case <-s.ctx.Done():
		return
	}
	err := s.deliver()
	server.metrics.ended.WithLabelValues(endOf(err)).Inc()
}

// deliver runs the subscription. A panic closes its connection but does not crash
// the node.
func (s *Subscriber) deliver() (err error) {
	server := s.conn.server
	defer func() {
		if crash := recover(); crash != nil {
			server.options.Logger.Error("subscription crashed", "kind", s.what.Kind, "panic", crash, "stack", string(debug.Stack()))
			s.conn.closeWith(websocket.CloseInternalServerErr, "the subscription failed inside the node")
			err = KindInternal.Plain()
		}
	}()
	err = s.what.Run(s.ctx, s)
	if s.ctx.Err() != nil || s.what.ReportsError || server.stopping.Err() != nil {
		return err
	}
	e := s.Explain(err)
	s.conn.closeWith(websocket.CloseTryAgainLater, e.Message)
	return e
}

// Explain converts an error to the one that the client receives.
func (s *Subscriber) Explain(err error) *Error { return s.conn.server.explain(s.what.Method, err) }

// endOf returns the metrics label for the reason that a subscription ended.
func endOf(err error) string {
	var e *Error
	var slow net.Error
	switch {
	case errors.As(err, &slow) && slow.Timeout():
		return "blocked"
	case errors.As(err, &e):
		return e.Data.Name
	}
	return "closed"
}

// Send sends a notification with a JSON result. A client that does not read it in time is disconnected. Set
// `more` if another result follows immediately.
func (s *Subscriber) Send(result []byte, more bool) error {
	message := append(append(s.appendStart(make([]byte, 0, 128+len(result))), result...), notificationEnd...)
	return s.notify(func(timeout time.Duration) error { return s.conn.send(message, more, timeout) })
}

// SendStream is like Send, for a result that is a stream.
func (s *Subscriber) SendStream(result Stream) error {
	message := result.Between(s.appendStart(nil), []byte(notificationEnd))
	return s.notify(func(timeout time.Duration) error { return s.conn.sendStream(message, timeout) })
}

// appendStart appends everything that precedes the result of a notification. notificationEnd follows the result.
func (s *Subscriber) appendStart(out []byte) []byte {
	out = append(append(append(out, `{"jsonrpc":"2.0","method":"`...), s.what.Method...), `","params":{"subscription":"`...)
	return append(append(out, s.id...), `","result":`...)
}

const notificationEnd = "}}"

// notify sends a notification and counts it, unless the subscription has ended.
func (s *Subscriber) notify(send func(timeout time.Duration) error) error {
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	if err := send(s.conn.server.options.Timeouts.Notice); err != nil {
		return err
	}
	s.conn.server.metrics.notices.WithLabelValues(s.what.Kind).Inc()
	return nil
}

// Pause returns how long a subscription should sleep after a round of messages,
// so that all subscriptions together use only a small part of one processor.
//
// A message costs the node about 12 µs, almost all of it in the system call, or twice that if the reader is on
// the same machine. The pause is 50 times the cost of a message, multiplied by the number of active
// subscriptions. Subscribers therefore slow consensus by less than 5%, however many there are
// (BenchmarkFollowers in test/network). The average delay is 3 ms with ten subscribers, and 0.3 s with a
// thousand. With such delays, subscribers receive several blocks at once.
func (s *Subscriber) Pause() time.Duration {
	server := s.conn.server
	return min(time.Duration(server.Subscriptions.InUse())*server.options.Timeouts.Rest, maxPause)
}

const maxPause = time.Second

// Exclusive runs f while holding a lock shared by all subscriptions of the
// connection.
func (s *Subscriber) Exclusive(ctx context.Context, f func() error) error {
	if !s.conn.exclusive.Acquire(ctx) {
		return ctx.Err()
	}
	defer s.conn.exclusive.Release()
	return f()
}

// closeWith closes the connection with a status and a reason.
func (c *webSocket) closeWith(status int, why string) {
	const limit = 120 // a control frame holds at most 125 bytes
	why = why[:min(len(why), limit)]
	c.buffer.hold(false) // stop buffering, even if a sender announced another message
	c.sendClose(status, why)
}
