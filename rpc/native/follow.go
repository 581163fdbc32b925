package native

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A chain subscription is a goroutine with a cursor, which reads blocks from the feed at its client's pace. A
// subscription has no queue: it reserves one segment of a block while it renders it, and then holds only the few
// messages that it is writing. If there is no memory, it waits. A client that
// does not read a message in time is disconnected. The node ends a subscription that falls too far behind after
// having caught up; the last notice has the cursor to resume from. A subscription that is still catching up
// from an old cursor is never ended for lagging.

// Follower runs subscriptions to the chain.
type Follower struct {
	Feed *feed.Feed
	// MaxBehind is how many blocks a subscription may fall behind once it has
	// caught up.
	MaxBehind uint64
	// Progress is how long a ledger_subscribe subscription stays silent before it sends a notice with only a
	// cursor.
	Progress time.Duration

	Stopping context.Context // ends when the server does
}

const (
	roundBlocks = 16
	roundBytes  = 64 << 10 // rendered bytes per round, unless a single message is larger
)

// chainSubscription is one subscription of a Follower.
type chainSubscription struct {
	*Follower
	reader  *feed.Reader
	to      *jsonrpc.Subscriber
	notices bool        // it sends wire.Notice values: one immediately, and a last one that says why it ended
	sent    wire.Cursor // everything up to here has been sent
	live    bool        // it has caught up with the latest block
}

// Items returns a Subscription.Run function that sends the items of a reader. `read` gets the subscription's reservation,
// for items that read more than their segment.
func (f *Follower) Items(read func(*budget.Reservation) *feed.Reader) func(context.Context, *jsonrpc.Subscriber) error {
	return func(ctx context.Context, to *jsonrpc.Subscriber) error {
		return (&chainSubscription{Follower: f, reader: read(to.Memory()), to: to}).run(ctx)
	}
}

// notices returns a Subscription.Run function that sends the wire.Notice values of a reader, which starts after the
// cursor. The last notice says why the subscription ended.
func (f *Follower) notices(reader *feed.Reader, behind wire.Cursor) func(context.Context, *jsonrpc.Subscriber) error {
	return func(ctx context.Context, to *jsonrpc.Subscriber) error {
		s := &chainSubscription{Follower: f, reader: reader, to: to, notices: true, sent: behind}
		if err := to.Send(feed.Progress(behind), false); err != nil {
			return err
		}
		err := s.run(ctx)
		if ctx.Err() != nil {
			return err
		}
		return s.sendEnd(err)
	}
}

// round is what a subscription sends at once.
type round struct {
	texts [][]byte
	bytes int         // of texts
	rest  []feed.Item // follow texts, and are not rendered yet
	last  wire.Cursor // of the last item that is sent
	end   wire.Cursor // everything up to here has been read
}

// run sends the chain's items until the subscription ends.
func (s *chainSubscription) run(ctx context.Context) error {
	s.reader.Memory = s.to.Memory()
	last := time.Now()
	for {
		r, err := s.next(ctx)
		if err != nil {
			return err
		}
		s.live = s.live || s.reader.Behind() == 0
		if len(r.texts)+len(r.rest) > 0 {
			if err := s.sendRound(&r); err != nil {
				return err
			}
			s.sent, last = r.last, time.Now()
		}
		s.to.Memory().Release()
		if s.notices && r.end != s.sent && time.Since(last) >= s.Progress {
			if err := s.to.Send(feed.Progress(r.end), false); err != nil {
				return err
			}
			last = time.Now()
		}
		s.sent = r.end // advance even if there was nothing to send
		if s.live && !s.reader.InBlock() {
			s.rest(ctx)
		}
	}
}

// next reads the next round, once there is memory for it. On each connection, only one lagging subscription may read at a
// time, so that a client with many subscriptions cannot take most of the node's slots for lagging readers.
func (s *chainSubscription) next(ctx context.Context) (r round, err error) {
	read := func() error {
		return s.to.Memory().Do(ctx, 0, func() (err error) {
			start := *s.reader
			if r, err = s.read(ctx); err != nil {
				*s.reader, r = start, round{}
			}
			return err
		})
	}
	if s.reader.FarBehind() {
		err = s.to.Exclusive(ctx, read)
	} else {
		err = read()
	}
	return r, err
}

// read renders the next segment, and any following ones that are already available, up to the limits of a round.
func (s *chainSubscription) read(ctx context.Context) (r round, err error) {
	switch err := s.addSegment(ctx, &r); {
	case s.Stopping.Err() != nil:
		return r, jsonrpc.KindShuttingDown.Plain()
	case err != nil:
		return r, PrunedError(err)
	case s.live && s.reader.Behind() > s.MaxBehind:
		return r, jsonrpc.KindLagging.With("the subscription fell %d blocks behind", s.reader.Behind())
	}
	for n := 1; n < roundBlocks && r.bytes < roundBytes && len(r.rest) == 0 && s.reader.Behind() > 0; n++ {
		reader, before := *s.reader, r
		if s.addSegment(ctx, &r) != nil { // the next round reports the error
			*s.reader, r = reader, before
			break
		}
	}
	kept := 2 * r.bytes // Send copies each text
	for i := range r.rest {
		kept += r.rest[i].Bytes
	}
	if kept <= budget.SmallBytes {
		kept = 0
	}
	return r, s.to.Memory().Keep(kept)
}

// addSegment adds the items of the next segment to a round.
func (s *chainSubscription) addSegment(ctx context.Context, r *round) (err error) {
	if r.rest, r.end, err = s.reader.Next(ctx); err != nil {
		return err
	}
	items := len(r.rest)
	if err := r.render(); err != nil {
		return err
	}
	if s.notices && 0 < len(r.rest) && len(r.rest) < items {
		// Reread the other items later, so that a slow client does not pin a segment in memory.
		r.rest, r.end = nil, r.last
		s.reader.Return(r.end)
	}
	return nil
}

// render moves items from rest to texts, until those have roundBytes. It stops at a stream.
func (r *round) render() error {
	for ; len(r.rest) > 0 && r.rest[0].Stream == nil && r.bytes < roundBytes; r.rest = r.rest[1:] {
		text, err := r.rest[0].JSON()
		if err != nil {
			return err
		}
		r.texts, r.bytes, r.last = append(r.texts, text), r.bytes+len(text), r.rest[0].Cursor
	}
	if len(r.rest) == 0 {
		r.rest = nil // the array refers to the segment
	}
	return nil
}

// sendRound sends all of a round's items.
func (s *chainSubscription) sendRound(r *round) error {
	for {
		for i, text := range r.texts {
			if err := s.to.Send(text, len(r.rest) > 0 || i < len(r.texts)-1); err != nil {
				return err
			}
		}
		if r.texts, r.bytes = nil, 0; len(r.rest) == 0 {
			return nil
		}
		if stream := r.rest[0].Stream; stream != nil { // the only notice of block 0
			r.last = r.rest[0].Cursor
			return s.to.SendStream(stream)
		}
		if err := r.render(); err != nil {
			return err
		}
	}
}

// chainSubscription.rest pauses to leave CPU for other work when there are many subscriptions. A subscription
// that is more than roundBlocks behind does not pause.
func (s *chainSubscription) rest(ctx context.Context) {
	rest := s.to.Pause()
	if rest < time.Millisecond || s.reader.Behind() > roundBlocks {
		return
	}
	select {
	case <-time.After(rest):
	case <-ctx.Done():
	case <-s.Stopping.Done():
	}
}

// sendEnd sends the reason why the subscription ends, and the cursor to resume
// from.
func (s *chainSubscription) sendEnd(err error) error {
	e := s.to.Explain(err)
	text, failed := json.Marshal(wire.Notice{Cursor: s.sent, Error: &wire.NoticeError{Code: e.Code, Message: e.Message, Data: e.Data}})
	if failed == nil {
		failed = s.to.Send(text, false)
	}
	if failed != nil {
		return failed
	}
	return e
}

// PrunedError converts the error for a pruned block to the one that clients
// receive.
func PrunedError(err error) error {
	if _, detailed := errors.AsType[*NotKeptError](err); !detailed && errors.Is(err, feed.ErrNotKept) {
		return jsonrpc.KindNotKept.Plain()
	}
	return err
}
