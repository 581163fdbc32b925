package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// startError means that a webhook has no cursor, and that its `from` is missing or would skip blocks.
type startError struct{ cause, remedy string }

func (e *startError) Error() string { return e.cause }

// loadCursor sets the webhook's position from its file, or else from From.
func (w *hookSender) loadCursor() error {
	stored, ok, err := w.file.read()
	if err != nil {
		return err
	}
	w.isNew, w.rejected = !ok || stored.isForeign(w.options.NodeID), stored.Rejected
	if !w.isNew {
		w.acked, w.loaded = stored.Cursor, stored.Block
	} else if w.From != nil {
		w.acked = wire.Cursor{Height: uint64(*w.From), Index: wire.IndexBlockBegin}
	}
	w.height.Store(w.acked.Height)
	return nil
}

// storeStart stores a new webhook's first cursor, or returns a *startError.
func (w *hookSender) storeStart(ctx context.Context) error {
	if w.From == nil {
		return w.missingStart(fmt.Sprintf("from = %d skips all existing blocks", w.options.Feed.Height()+1))
	}
	if w.rejected == nil || w.rejected.From != *w.From {
		var err error
		if w.rejected, err = w.checkFrom(ctx); err != nil {
			return err
		}
	}
	if w.rejected == nil {
		return w.storeFrom(ctx)
	}
	return cmp.Or[error](w.file.reject(w.rejected), w.rejected.explain())
}

func (r *rejectedFrom) explain() *startError {
	return &startError{
		fmt.Sprintf("from = %d was beyond the next block when the webhook first started", r.From),
		fmt.Sprintf("set from = %d, or an earlier block if the receiver needs it, such as 1 on a successor network", r.NextBlock),
	}
}

// storeFrom stores From as the cursor, unless the node lacks that block. A stored cursor would override a corrected From.
func (w *hookSender) storeFrom(ctx context.Context) error {
	if first := max(*w.From, 1); first <= w.options.Feed.Height() {
		_, err := w.options.Feed.Block(ctx, first)
		if errors.Is(err, feed.ErrNotKept) {
			return &startError{fmt.Sprintf("this node does not retain block %d, which from = %d needs", first, *w.From),
				"fetch any missed notices from another node, and set `from` to the `earliestHeight` of `tally status --json` or a later block"}
		}
		if err != nil {
			return err
		}
	}
	return w.advance(w.acked)
}

// checkFrom returns a rejection if From is beyond the network's next block. A node that is behind cannot tell, so
// checkFrom waits until the node has caught up or has reached From.
func (w *hookSender) checkFrom(ctx context.Context) (*rejectedFrom, error) {
	for *w.From > w.options.Feed.Height()+1 {
		behind := w.options.CatchingUp() // before the height, which could otherwise be outdated
		if next := w.options.Feed.Height() + 1; !behind && *w.From > next {
			return &rejectedFrom{From: *w.From, NextBlock: next}, nil
		}
		if !awake.Sleep(ctx, w.timing.minRetry) {
			return nil, ctx.Err()
		}
	}
	return nil, nil
}

// missingStart names the heights at which a webhook without `from` could start: those of any unused cursors, and then example.
func (w *hookSender) missingStart(example string) *startError {
	var advice []string
	entries, _ := os.ReadDir(w.options.Dir) // the last advice is enough
	for _, e := range entries {
		name, isCursor := strings.CutSuffix(e.Name(), cursorExtension)
		inUse := slices.ContainsFunc(w.hooks, func(h *hookSender) bool { return h.Name == name })
		if !isCursor || inUse || len(advice) == maxHooks {
			continue
		}
		if old, ok, _ := w.cursorFile(name).read(); ok && !old.isForeign(w.options.NodeID) {
			advice = append(advice, fmt.Sprintf("if it replaces the webhook %s, which stopped at block %d, rename %s to %s",
				name, old.Height, e.Name(), w.Name+cursorExtension))
		}
	}
	general := fmt.Sprintf("set `from` to the first block that the receiver needs (%s)", example)
	return &startError{"it has neither a cursor nor `from`", strings.Join(append(advice, general), "; otherwise, ")}
}
