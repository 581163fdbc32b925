package native

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A chain subscription is a goroutine with a cursor, which reads blocks from the feed at its client's pace. A
// subscription has no queue: it holds only the few messages that it is writing, and no block. A client that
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
	roundItems  = 64 // a round stops reading blocks once it has this many items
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

// Items returns a Subscription.Run function that reads the blocks after a cursor, and sends the items that
// `pick` selects from each block.
func (f *Follower) Items(pick feed.Pick, behind wire.Cursor) func(context.Context, *jsonrpc.Subscriber) error {
	return func(ctx context.Context, to *jsonrpc.Subscriber) error {
		return (&chainSubscription{Follower: f, reader: f.Feed.Read(pick, behind), to: to, sent: behind}).run(ctx)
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

// run sends the chain's items until the subscription ends.
func (s *chainSubscription) run(ctx context.Context) error {
	last := time.Now()
	for {
		items, end, err := s.next(ctx)
		if err != nil {
			return err
		}
		s.live = s.live || s.reader.Behind() == 0
		if len(items) > 0 && items[0].Stream != nil { // only the first notice of the chain is a stream
			if err := s.to.SendStream(items[0].Stream); err != nil {
				return err
			}
			s.sent, items, last = items[0].Cursor, items[1:], time.Now()
		}
		whole := true
		for len(items) > 0 {
			var texts [][]byte
			if texts, items, err = s.render(items); err != nil {
				return err
			}
			if len(items) > 0 && s.notices {
				// Reread the unsent items later, so that a slow client does not pin a block in memory.
				s.reader.Return(s.sent)
				items = nil
				end = s.sent
				whole = false
			}
			if err := s.send(texts, len(items) > 0); err != nil {
				return err
			}
			last = time.Now()
		}
		if s.notices && end != s.sent && time.Since(last) >= s.Progress {
			if err := s.to.Send(feed.Progress(end), false); err != nil {
				return err
			}
			last = time.Now()
		}
		s.sent = end // advance even if there was nothing to send
		if s.live && whole {
			s.rest(ctx)
		}
	}
}

// next reads the next items. On each connection, only one lagging subscription may read at a time, so that a
// client with many subscriptions cannot take most of the node's slots for lagging readers.
func (s *chainSubscription) next(ctx context.Context) (items []feed.Item, end wire.Cursor, err error) {
	if !s.reader.FarBehind() {
		return s.read(ctx)
	}
	err = s.to.Exclusive(ctx, func() (err error) {
		items, end, err = s.read(ctx)
		return err
	})
	return items, end, err
}

// read returns the items of the next block, and of any following blocks that
// are already available, up to the limits of a round.
func (s *chainSubscription) read(ctx context.Context) ([]feed.Item, wire.Cursor, error) {
	items, end, err := s.reader.Next(ctx)
	switch {
	case s.Stopping.Err() != nil:
		return nil, end, jsonrpc.KindShuttingDown.Plain()
	case err != nil:
		return nil, end, PrunedError(err)
	case s.live && s.reader.Behind() > s.MaxBehind:
		return nil, end, jsonrpc.KindLagging.With("the subscription fell %d blocks behind", s.reader.Behind())
	}
	for blocks := 1; blocks < roundBlocks && len(items) < roundItems && s.reader.Behind() > 0; blocks++ {
		if end.Height == 0 && len(items) > 0 {
			break // one notice of block 0 can fill a round, and a second one would be discarded
		}
		next, upTo, err := s.reader.Next(ctx)
		if err != nil {
			return nil, end, PrunedError(err)
		}
		items, end = append(items, next...), upTo
	}
	return items, end, nil
}

// render encodes items until their size reaches roundBytes, and always encodes at least one. It returns the
// encoded messages and the remaining items.
func (s *chainSubscription) render(items []feed.Item) ([][]byte, []feed.Item, error) {
	var texts [][]byte
	for size := 0; len(items) > 0 && size < roundBytes; items = items[1:] {
		text, err := items[0].JSON()
		if err != nil && len(texts) == 0 {
			return nil, nil, PrunedError(err)
		}
		if err != nil {
			break // the next round reports the error
		}
		texts = append(texts, text)
		s.sent = items[0].Cursor
		size = size + len(text)
	}
	return texts, items, nil
}

// send sends messages. Set `more` if further messages follow immediately.
func (s *chainSubscription) send(texts [][]byte, more bool) error {
	for i, text := range texts {
		if err := s.to.Send(text, more || i < len(texts)-1); err != nil {
			return err
		}
		texts[i] = nil
	}
	return nil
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
