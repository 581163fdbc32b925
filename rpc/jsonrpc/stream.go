package jsonrpc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// A result that lists the genesis or a large block's logs can take hundreds of megabytes, so it is encoded while it is
// sent, one piece at a time. Streams queue for a slot before each piece, which limits the processor time that they
// use together. They hold no slot while they write, so a slow client delays nobody else. Each piece has its own
// deadline, so a slow client still gets the whole result.

// Stream is a result that encodes itself. It writes compact, valid JSON to w in small parts, and stops at the first
// error. An error closes the connection, so a handler does everything that can fail before it returns a Stream.
// The handler also does any searching, because a piece that takes long to encode delays the other streams.
type Stream func(w io.Writer) error

// pieceBytes is the size of a stream's buffer.
const pieceBytes = 64 << 10

// Between returns a stream that writes before, the content of s, and after.
func (s Stream) Between(before, after []byte) Stream {
	return func(w io.Writer) error {
		if _, err := w.Write(before); err != nil {
			return err
		}
		if err := s(w); err != nil {
			return err
		}
		_, err := w.Write(after)
		return err
	}
}

// AcceptStream returns a stream that keeps memory which no other reader shares. Those bytes stay reserved until it has
// been sent.
func (req *Request) AcceptStream(unsharedBytes int, stream Stream) (any, error) {
	if req.message.batch { // the whole result will be counted
		return stream, nil
	}
	if e := req.message.keepResult(unsharedBytes); e != nil {
		return nil, e
	}
	return stream, nil
}

// streamSender sends the pieces of one stream.
type streamSender struct {
	server *Server
	ctx    context.Context
	grant  *grant

	conn        net.Conn // under out; nil if it is unknown
	out         io.Writer
	setDeadline func(time.Time) error // of writes to out
	timeout     time.Duration         // of each write

	hasSlot bool
}

// send encodes a stream and writes it.
func (s *streamSender) send(stream Stream) (err error) {
	defer ratelimit.LimitSendQueue(s.conn, pieceBytes)()
	defer func() {
		s.releaseSlot()
		if crash := recover(); crash != nil {
			s.server.options.Logger.Error("rpc stream crashed", "panic", crash, "stack", string(debug.Stack()))
			err = KindInternal.Plain()
		}
	}()
	if err := s.acquireSlot(); err != nil {
		return err
	}
	pieces := bufio.NewWriterSize(s, pieceBytes)
	if err := stream(pieces); err != nil {
		return err
	}
	if err := pieces.Flush(); err != nil {
		return err
	}
	return s.setDeadline(time.Now().Add(s.timeout)) // the transport still has to end the message
}

// Write writes one piece, and then queues for the slot in which the next piece is encoded.
func (s *streamSender) Write(piece []byte) (int, error) {
	s.releaseSlot()
	if err := s.setDeadline(time.Now().Add(s.timeout)); err != nil {
		return 0, err
	}
	if n, err := s.out.Write(piece); err != nil {
		return n, err
	}
	if err := s.setDeadline(time.Time{}); err != nil { // an HTTP/2 deadline expires even between writes
		return len(piece), err
	}
	if len(piece) < pieceBytes { // the last piece
		return len(piece), nil
	}
	if s.server.ended(s.grant) {
		return len(piece), grantEnded()
	}
	return len(piece), s.acquireSlot()
}

func (s *streamSender) acquireSlot() error {
	if s.hasSlot = s.server.Streams.Acquire(s.ctx); !s.hasSlot {
		return KindCancelled.Plain()
	}
	return nil
}

func (s *streamSender) releaseSlot() {
	if s.hasSlot {
		s.server.Streams.Release()
		s.hasSlot = false
	}
}

// respondWithStream sends the response of a message over HTTP.
func (s *Server) respondWithStream(ctx context.Context, w http.ResponseWriter, m *message) {
	setJSONHeaders(w.Header())
	control := http.NewResponseController(w)
	sender := streamSender{
		// A client that has only closed its side of the connection is still reading. Any other one fails the next write.
		server: s, ctx: context.WithoutCancel(ctx), grant: &m.grant, conn: ratelimit.ConnOf(ctx), out: w, timeout: s.options.Timeouts.Write,
		setDeadline: func(t time.Time) error {
			_ = control.SetWriteDeadline(t) // see readBody
			return nil
		},
	}
	if sender.send(m.stream) != nil {
		panic(http.ErrAbortHandler) // the client must not see a normal end of the response
	}
}

// sendStream is like send, for a message that is a stream.
func (c *webSocket) sendStream(stream Stream, timeout time.Duration) error {
	return c.write(false, func() error {
		w, err := c.socket.NextWriter(websocket.TextMessage)
		if err != nil {
			return err
		}
		sender := streamSender{
			server: c.server, ctx: c.ctx, grant: &c.grant, conn: c.buffer.Conn, out: w, setDeadline: c.socket.SetWriteDeadline, timeout: timeout,
		}
		if err = sender.send(stream); err == nil {
			return w.Close()
		}
		if c.server.ended(&c.grant) {
			c.dismiss()
		}
		return err
	})
}

// collect encodes a stream in memory, as a result of a batch, whose size is limited. That is a heavy call.
func (req *Request) collect(ctx context.Context, stream Stream) (RawResult, error) {
	if !req.method.Heavy {
		leave, err := req.AcquireSearch(ctx)
		if err != nil {
			return nil, err
		}
		defer leave()
	}
	m := req.message
	result := limitedBuffer{limit: m.bytesLeft, memory: &m.memory}
	if err := stream(&result); err != nil {
		if _, full := errors.AsType[*budget.FullError](err); !full {
			m.bytesLeft = -1
		}
		return nil, err
	}
	return result.bytes, nil
}

// limitedBuffer collects up to limit bytes.
type limitedBuffer struct {
	bytes  []byte
	limit  int64
	memory *budget.Reservation
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if int64(len(b.bytes)+len(p)) > b.limit {
		return 0, KindResponse.Plain()
	}
	b.memory.Add(2 * len(p)) // a buffer is copied when it grows
	if err := b.memory.Fit(0); err != nil {
		return 0, err
	}
	b.bytes = append(b.bytes, p...)
	return len(p), nil
}
