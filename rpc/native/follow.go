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

// A chain subscription is a goroutine with a cursor, which reads blocks from
// the feed at its peer's pace. Nothing is queued for it: it holds only the few
// messages that it is writing, and no block. A peer that does not read a
// message in time is disconnected. A subscription that had caught up and then
// falls too far behind is ended with its cursor. Neither happens merely because
// a subscription started far back.

// Follower runs subscriptions to the chain.
type Follower struct {
	Feed *feed.Feed
	// MaxBehind is how many blocks a subscription may fall behind once it has
	// caught up.
	MaxBehind uint64
	// Progress is how long a notice subscription stays silent before it sends a
	// notice with only a cursor.
	Progress time.Duration

	Stopping context.Context // ends when the server does
}

const (
	roundItems  = 64 // items after which a round reads no further block
	roundBlocks = 16
	roundBytes  = 64 << 10 // rendered bytes per round, unless a single message is larger
)

// chainSubscription is one subscription of a Follower.
type chainSubscription struct {
	*Follower
	reader  *feed.Reader
	to      *jsonrpc.Subscriber
	notices bool        // it sends wire.Notice values: the first immediately, and the last with the reason for ending
	told    wire.Cursor // everything up to here has been sent
	live    bool        // it has caught up with the latest block
}

// Items returns a Subscription.Run function that sends the items that pick
// selects from each block after a cursor.
func (f *Follower) Items(pick feed.Pick, behind wire.Cursor) func(context.Context, *jsonrpc.Subscriber) error {
	return func(ctx context.Context, to *jsonrpc.Subscriber) error {
		return (&chainSubscription{Follower: f, reader: f.Feed.Read(pick, behind), to: to, told: behind}).run(ctx)
	}
}

// Notices returns a Subscription.Run function that sends a wire.Notice for
// everything after a cursor that matches filter, or for whole blocks if filter
// is nil. The last notice gives the reason for ending.
func (f *Follower) Notices(filter *feed.Filter, behind wire.Cursor) func(context.Context, *jsonrpc.Subscriber) error {
	return func(ctx context.Context, to *jsonrpc.Subscriber) error {
		reader := f.Feed.Read((*feed.Block).Whole, behind)
		if filter != nil {
			reader = f.Feed.ReadNotices(filter, behind)
		}
		s := &chainSubscription{Follower: f, reader: reader, to: to, notices: true, told: behind}
		if err := to.Send(feed.Progress(behind), false); err != nil {
			return err
		}
		err := s.run(ctx)
		if ctx.Err() != nil {
			return err
		}
		return s.tellEnd(err)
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
		whole := true
		for len(items) > 0 {
			var texts [][]byte
			if texts, items, err = s.render(items); err != nil {
				return err
			}
			if len(items) > 0 && s.notices {
				// Reread the rest later, so that a slow peer does not pin a block in
				// memory.
				s.reader.Return(s.told)
				items, end, whole = nil, s.told, false
			}
			if err := s.send(texts, len(items) > 0); err != nil {
				return err
			}
			last = time.Now()
		}
		if s.notices && end != s.told && time.Since(last) >= s.Progress {
			if err := s.to.Send(feed.Progress(end), false); err != nil {
				return err
			}
			last = time.Now()
		}
		s.told = end // advance even if there was nothing to send
		if s.live && whole {
			s.rest(ctx)
		}
	}
}

// next reads the next items. Lagging subscriptions on one connection read one
// at a time, so that a peer with many cannot take most of the node's slots for
// lagging readers.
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
		next, upTo, err := s.reader.Next(ctx)
		if err != nil {
			return nil, end, PrunedError(err)
		}
		items, end = append(items, next...), upTo
	}
	return items, end, nil
}

// render encodes the first items, at least one and up to roundBytes, and
// returns the messages and the remaining items.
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
		texts, s.told, size = append(texts, text), items[0].Cursor, size+len(text)
	}
	return texts, items, nil
}

// send sends messages. Set more if others follow immediately.
func (s *chainSubscription) send(texts [][]byte, more bool) error {
	for i, text := range texts {
		if err := s.to.Send(text, more || i < len(texts)-1); err != nil {
			return err
		}
		texts[i] = nil
	}
	return nil
}

// rest pauses to leave CPU for other work when there are many subscriptions. A
// subscription that is more than roundBlocks behind does not pause.
func (s *chainSubscription) rest(ctx context.Context) {
	rest := s.to.Pause()
	if rest < time.Millisecond || s.reader.Behind() > roundBlocks {
		return
	}
	timer := time.NewTimer(rest)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-s.Stopping.Done():
	}
}

// tellEnd sends the reason why the subscription ends, and the cursor to resume
// from.
func (s *chainSubscription) tellEnd(err error) error {
	e := s.to.Explain(err)
	text, failed := json.Marshal(wire.Notice{Cursor: s.told, Error: &wire.NoticeError{Code: e.Code, Message: e.Message, Data: e.Data}})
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
	if _, told := errors.AsType[*NotKeptError](err); !told && errors.Is(err, feed.ErrNotKept) {
		return jsonrpc.KindNotKept.Plain()
	}
	return err
}
