package live

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/urlquery"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	// keepAliveInterval is how often a stream sends a keep-alive comment.
	keepAliveInterval = 15 * time.Second
	// writeTimeout is how long a client may take to read a message.
	writeTimeout = 10 * time.Second
	// Writes to clients are staggered only if the pause between broadcasts is at least minStagger.
	minStagger = 20 * time.Millisecond
	// A client is disconnected if the next message to send to it is older than maxBehind.
	maxBehind = 30 * time.Second
)

// parameters are the query parameters of a stream. `after` is empty for a client that has not seen an event yet.
// EventSource polyfills, which browsers need to send an API key, reconnect with `lastEventId` instead of the header.
var parameters = map[string]urlquery.Rule{
	"after": urlquery.MayBeEmpty, "lastEventId": urlquery.MayBeEmpty, "account": urlquery.Single, "notify": urlquery.Single,
}

// stream is one client's connection.
type stream struct {
	ctx        context.Context // the request's context, which ends when its key is revoked or expires
	w          http.ResponseWriter
	control    *http.ResponseController
	reads      *limit.Limit // limits the work that is done for this client alone
	notifyOnly bool         // block events are Notifications
}

// ServeHTTP sends events until the client disconnects or the hub stops.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	values, err := urlquery.Parse(r.URL.RawQuery, func(name string) urlquery.Rule { return parameters[name] })
	if err != nil {
		h.o.Refuse(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	after, resumes, ok := lastSeen(r, cmp.Or(values.Get("lastEventId"), values.Get("after")))
	if !ok {
		h.o.Refuse(w, http.StatusUnprocessableEntity,
			"the Last-Event-ID header or the `after` parameter must be a height: send the ID of the last event, or omit it")
		return
	}
	s := stream{ctx: r.Context(), w: w, control: http.NewResponseController(w), reads: h.unboundReads}
	if apikey.BindingOf(r.Context()) != nil { // the client's key, which filterByAccount replaces
		s.reads = h.boundReads
	}
	if r, ok = h.filterByAccount(w, r, values.Get("account")); !ok {
		return
	}
	if s.notifyOnly, ok = h.parseNotify(w, r, values.Get("notify")); !ok {
		return
	}
	leave, ok := h.streams.TryAcquire(h.o.Address(r))
	if !ok {
		w.Header().Set("Retry-After", "30")
		h.o.Refuse(w, http.StatusTooManyRequests, "too many live streams are open, from this address or in total: close some, or try again later")
		return
	}
	defer leave()
	h.viewers.Add(1)
	defer h.viewers.Add(-1)
	if apikey.BindingOf(r.Context()) != nil {
		h.boundViewers.Add(1)
		defer h.boundViewers.Add(-1)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // stops nginx from buffering events
	// Mark the end of the stream by closing the connection, instead of using chunked encoding. With chunks,
	// each message would take three system calls and wake its reader three times.
	w.Header().Set("Transfer-Encoding", "identity")
	if r.Method == http.MethodHead {
		return
	}
	at := h.tail.Load()
	if !resumes {
		after = at.block
	}
	if s.write([]byte("retry: 2000\n\n")) && h.replay(r.Context(), s, after, at.block) {
		h.follow(r.Context(), s, at, max(after, at.block))
	}
}

// lastSeen returns the client's last block, from Last-Event-ID or the `after` parameter.
func lastSeen(r *http.Request, after string) (height uint64, resumes, ok bool) {
	text := cmp.Or(r.Header.Get("Last-Event-ID"), after)
	if text == "" {
		return 0, false, true
	}
	const bits = 53
	height, err := strconv.ParseUint(text, 10, bits)
	return height, true, err == nil
}

// replay sends the blocks with heights above `after` up to and including `to`, or a reset event if there are
// too many. It gives up after maxBehind, because a replaying client keeps all later broadcasts in memory.
func (h *Hub) replay(ctx context.Context, s stream, after, to uint64) bool {
	if s.notifyOnly {
		return after >= to || s.notify(to, true)
	}
	if to > after && to-after > maxReplay {
		if !s.write(encode("reset", 0, Reset{after, to})) {
			return false
		}
		after = to - 1
	}
	ctx, cancel := context.WithTimeout(ctx, maxBehind)
	defer cancel()
	if apikey.BindingOf(ctx) != nil {
		return after >= to || h.replayBound(ctx, s, after, to)
	}
	for next := after + 1; next <= to; next++ {
		text, err := limited(ctx, s, func() ([]byte, error) {
			text, _, err := h.message(ctx, next, maxTransactions)
			return text, err
		})
		if err != nil || !s.write(text) {
			return false // the client will reconnect
		}
	}
	return true
}

// The `limited` function reads the database for one client. It limits concurrent reads, because all clients could
// resume at once, and each client could request a thousand blocks.
func limited[T any](ctx context.Context, s stream, read func() (T, error)) (result T, err error) {
	release, ok := s.reads.Acquire(ctx, limit.KeyOf(s.ctx))
	if !ok {
		return result, ctx.Err()
	}
	defer release()
	return read()
}

// follow sends every broadcast that follows `at`. `seen` is the height of the last block that the client has
// received.
func (h *Hub) follow(ctx context.Context, s stream, at *broadcast, seen uint64) {
	alive := time.NewTicker(keepAliveInterval)
	defer alive.Stop()
	for {
		select {
		case <-at.ready:
			if !h.stagger(ctx) {
				return
			}
			at = at.next
			if time.Since(at.created) > maxBehind || !h.pass(ctx, s, at, seen) {
				return
			}
			seen = max(seen, at.block)
		case <-alive.C:
			if !s.write([]byte(": alive\n\n")) {
				return
			}
		case <-ctx.Done():
			return
		case <-h.ended:
			return
		}
	}
}

// stagger waits for a random part of the hub's pause, so that writes to many clients do not
// saturate the CPU at the same moment. It returns false if the stream has ended.
func (h *Hub) stagger(ctx context.Context) bool {
	wait := h.pause()
	if wait < minStagger {
		return true
	}
	select {
	case <-time.After(rand.N(wait)):
		return true
	case <-ctx.Done():
	case <-h.ended:
	}
	return false
}

// Hub.pass sends the part of a broadcast that the client has not received.
func (h *Hub) pass(ctx context.Context, s stream, at *broadcast, seen uint64) bool {
	switch {
	case apikey.BindingOf(ctx) != nil:
		return h.passBound(ctx, s, at, seen)
	case at.text == nil: // the hub had no clients when it added this broadcast
		return h.replay(ctx, s, seen, at.block)
	case at.hasBlocks && at.block <= seen:
		return true
	case at.hasBlocks && at.after < seen: // the client already has some of these blocks
		return h.replay(ctx, s, seen, at.block)
	}
	return s.write(at.text)
}

// write sends text and flushes it. It returns false if the client is gone or too slow, or the request has ended.
func (s stream) write(text []byte) bool {
	if s.ctx.Err() != nil {
		return false
	}
	s.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every writer supports deadlines
	if _, err := s.w.Write(text); err != nil {
		return false
	}
	return s.control.Flush() == nil
}
