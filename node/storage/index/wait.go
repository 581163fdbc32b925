package index

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// WaitHeight blocks until height is indexed or ctx ends.
func (x *Index) WaitHeight(ctx context.Context, height ledger.Height) error {
	return x.wait(ctx, func() bool { return x.Height() >= height })
}

// wait blocks until `done` returns true or ctx ends. It calls `done` again after each added or pruned block.
func (x *Index) wait(ctx context.Context, done func() bool) error {
	for {
		x.mu.Lock()
		advanced := x.advanced
		x.mu.Unlock()
		if done() {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-advanced:
		}
	}
}

// WaitReceipt blocks until the receipt of hash exists or ctx ends. See WatchReceipt for `pending`.
func (x *Index) WaitReceipt(ctx context.Context, hash crypto.Hash, pending func() bool) (*Receipt, error) {
	ready := make(chan *Receipt, 1)
	stop, err := x.WatchReceipt(hash, pending, func(r *Receipt) {
		select {
		case ready <- r:
		default: // the caller gets the first receipt
		}
	})
	if err != nil {
		return nil, err
	}
	defer stop()
	if len(ready) > 0 { // an existing receipt is returned even if ctx has ended
		return <-ready, nil
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case r := <-ready:
		return r, nil
	}
}

// watcher identifies one call of WatchReceipt.
type watcher struct{ found func(*Receipt) }

// WatchReceipt calls found as soon as the receipt of hash exists. If it already exists, WatchReceipt calls found
// before it returns. found must not block or use the index. It can be called more than once, but not after stop
// has returned.
//
// If the optional `pending` callback returns true, WatchReceipt skips the database lookup and waits for a later
// block. The callback must therefore return false for every transaction in a block that Source.Block has returned.
func (x *Index) WatchReceipt(hash crypto.Hash, pending func() bool, found func(*Receipt)) (stop func(), err error) {
	w := &watcher{found}
	x.mu.Lock()
	x.waiting[hash] = append(x.waiting[hash], w)
	x.mu.Unlock()
	if pending == nil || !pending() {
		r, err := x.Receipt(hash)
		if err != nil {
			x.removeWatcher(hash, w)
			return nil, err
		}
		if r != nil {
			found(r)
		}
	}
	return func() { x.removeWatcher(hash, w) }, nil
}

func (x *Index) removeWatcher(hash crypto.Hash, w *watcher) {
	x.mu.Lock()
	defer x.mu.Unlock()
	left := slices.DeleteFunc(x.waiting[hash], func(other *watcher) bool { return other == w })
	if len(left) == 0 {
		delete(x.waiting, hash)
		return
	}
	x.waiting[hash] = left
}

// wake makes every goroutine that is blocked in Index.wait recheck its condition. The caller must hold mu.
func (x *Index) wake() {
	close(x.advanced)
	x.advanced = make(chan struct{})
}

// publish makes block b visible to queries, and wakes the goroutines that are waiting for it.
func (x *Index) publish(b *ledger.ExecutedBlock) error {
	x.height.Store(uint64(b.Height))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.wake()
	for i, tx := range b.Txs {
		watchers := x.waiting[tx.Hash]
		if len(watchers) == 0 {
			continue
		}
		r, err := newReceipt(recordOf(tx, &b.Results[i]), ledger.Place{Height: b.Height, Index: uint32(i)}, b.Hash, b.Time)
		if err != nil {
			return err
		}
		for _, w := range watchers {
			w.found(r)
		}
	}
	return nil
}
