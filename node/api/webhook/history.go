package webhook

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// errHistoryChanged means that a recovery has replaced blocks that the webhook had passed.
var errHistoryChanged = errors.New("the chain's history has changed")

// passedBlock is the last block that a cursor has entered. Its hash also covers all earlier blocks. The zero value
// means that the block is unknown.
type passedBlock struct {
	Height uint64      `json:"height"`
	Hash   crypto.Hash `json:"hash"`
}

func passedHeight(c wire.Cursor) uint64 {
	if c.Index == wire.IndexBlockBegin {
		return max(c.Height, 1) - 1
	}
	return c.Height
}

// blockOf returns a cursor's block on the current chain. The read is not cancelled, because an accepted delivery is
// recorded even during shutdown.
func (w *hookSender) blockOf(c wire.Cursor) (passedBlock, error) {
	height := ledger.Height(passedHeight(c))
	if height == 0 || height > w.options.Feed.Height() {
		return passedBlock{}, nil
	}
	block, err := w.options.Feed.Block(context.Background(), height)
	if errors.Is(err, feed.ErrNotKept) {
		return passedBlock{}, nil
	}
	if err != nil {
		return passedBlock{}, err
	}
	return passedBlock{uint64(height), block.Hash}, nil
}

// checkHistory waits for the stored cursor's block, and returns errHistoryChanged if it has another hash. Blocks are
// replaced only while the node is stopped, so one check is enough. If the cursor is new, was edited or comes from an
// earlier release, checkHistory records its block instead.
func (w *hookSender) checkHistory(ctx context.Context) error {
	height := passedHeight(w.acked)
	recorded := height > 0 && w.loaded.Height == height
	if top := w.options.Feed.Height(); recorded && uint64(top) < height {
		w.log.Info("the webhook's cursor is ahead of this node; if a recovery has lost blocks, rewind the cursor",
			"cursor", height, "height", top, "file", w.file.path)
	}
	if err := w.options.Feed.Wait(ctx, ledger.Height(height)); err != nil {
		return err
	}
	current, err := w.blockOf(w.acked)
	switch {
	case err != nil || current == (passedBlock{}):
		return err
	case !recorded:
		return w.file.write(w.acked, current)
	case current != w.loaded:
		return fmt.Errorf("%w: block %d had the hash %s, and now has %s", errHistoryChanged, height, w.loaded.Hash, current.Hash)
	}
	return nil
}
