package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Places returns NotKeptError if the search reaches pruned blocks, because a partial result would look
// complete.
func (b *Backend) Places(q native.PlaceQuery) ([]ledger.Place, error) {
	find := b.Index.Places
	if q.Account != nil && q.Asset != nil {
		find = b.Index.DebitPlaces
	}
	places, err := find(index.Query(q))
	if base := b.Index.Base(); base > 0 && q.From.Height <= base && (!q.Descending || len(places) < q.Limit) {
		return nil, errors.Join(err, &native.NotKeptError{From: base + 1})
	}
	return places, err
}

func (b *Backend) HeightSince(since ledger.UnixTime) (ledger.Height, error) {
	return b.Index.HeightSince(since)
}

func (b *Backend) ScanDebits(account crypto.Address, places []ledger.Place, visit native.DebitVisitor) error {
	var gone error
	err := b.Index.ScanDebits(account, places, func(at ledger.Place, sender crypto.Address, events []ledger.Event) bool {
		gone = b.checkRetained(at.Height)
		return gone == nil && visit(at, sender, events)
	})
	return cmp.Or(err, gone)
}

func (b *Backend) ResultsAt(at ledger.Place) (*feed.BlockResults, error) {
	if at.Index == ledger.OwnEvents {
		return b.ownEvents(at.Height)
	}
	receipt, err := b.Index.ReceiptAt(at)
	if err != nil || receipt == nil {
		return nil, cmp.Or(err, b.checkRetained(at.Height))
	}
	return &feed.BlockResults{
		Height: at.Height, Hash: receipt.BlockHash, Time: receipt.BlockTime,
		Receipts: []*wire.Receipt{wireReceipt(receipt)}, Events: []ledger.Event{},
	}, nil
}

// ownEvents returns a block's events that belong to no transaction, or nil if it has none.
func (b *Backend) ownEvents(height ledger.Height) (*feed.BlockResults, error) {
	if height == 0 {
		return b.Genesis, nil
	}
	events, err := b.Index.BlockEvents(height)
	if err != nil || len(events) == 0 {
		return nil, cmp.Or(err, b.checkRetained(height))
	}
	block, err := b.Index.Block(height)
	if err != nil || block == nil {
		return nil, cmp.Or(err, b.checkRetained(height))
	}
	return &feed.BlockResults{Height: height, Hash: block.Hash, Time: block.Time, Receipts: []*wire.Receipt{}, Events: events}, nil
}

// noBlocksAfter is how long a transaction must be pending without any new block before the API gives
// wire.PendingNoBlocks as the reason. The delay allows for slow blocks while validators are missing.
const noBlocksAfter = 10 * time.Second

// waitReasons maps each app.WaitReason to the value that the API reports.
var waitReasons = map[app.WaitReason]string{
	app.WaitsForNextBlock: wire.PendingNext, app.WaitsInQueue: wire.PendingQueued, app.WaitsForShortBlocks: wire.PendingPaced,
	app.WaitsNew: wire.PendingNew, app.WaitsForRecheck: wire.PendingDoubted,
}

func (b *Backend) Admitted(after uint64, limit int) ([]crypto.Hash, uint64) {
	return b.App.Admitted(after, limit)
}

func (b *Backend) AwaitAdmission(ctx context.Context, after uint64) error {
	return b.App.AwaitAdmission(ctx, after)
}

func (b *Backend) Pending(q native.PendingQuery) (*native.Pending, error) {
	list, total, err := b.App.PendingTxs(q.Sender, q.After, q.Limit)
	if err != nil {
		return nil, fmt.Errorf("list pending transactions: %w", err)
	}
	out := &native.Pending{Total: total, Items: make([]native.PendingTx, len(list))}
	catchingUp := b.Behind()
	halted := b.halted() != ""
	now := time.Now()
	quiet := now.Sub(b.Committed())
	for i, o := range list {
		reason := pendingReason(o.Reason, catchingUp, min(quiet, now.Sub(o.Since)))
		if halted {
			reason = wire.PendingHalted
		}
		out.Items[i] = native.PendingTx{Tx: o.Tx, Seq: o.Seq, Since: o.Since, Reason: reason}
	}
	return out, nil
}

// pendingReason returns the API's reason why a transaction is pending. `waits` is the application's reason,
// and `quiet` is how long the transaction has been pending without a new block.
func pendingReason(waits app.WaitReason, catchingUp bool, quiet time.Duration) string {
	switch {
	case catchingUp:
		return wire.PendingCatchingUp
	case quiet > noBlocksAfter:
		return wire.PendingNoBlocks
	}
	return waitReasons[waits]
}
