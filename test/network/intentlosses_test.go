//go:build long

package network

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// storeLosses simulates lost idempotency stores, by deleting them or rolling them back. docs/reference/retries.md promises no
// double payment after such a loss under two conditions, which the test meets: senders use one up-to-date node that has
// every block, and calls with the same idempotency key never overlap.
type storeLosses struct {
	network  *ledger.Network
	node     *client.Client
	machines []*machine // the senders' machines, whose faulty gateway forwards only to `node`

	deleted, rolledBack atomic.Int64
}

// strike simulates a lost or rolled-back idempotency store, by deleting some or all of the newest records for the
// intent's key. One time in three, it does nothing.
func (l *storeLosses) strike(ctx context.Context, in *intent) error {
	data, latest, err := in.store.Load(ctx, in.idempotencyKey())
	if err != nil || latest == 0 || in.random.IntN(3) == 0 {
		return err
	}
	var record struct{ Raw wire.Bytes }
	if err := json.Unmarshal(data, &record); err != nil {
		return err
	}
	if err := l.deliver(ctx, record.Raw); err != nil {
		return err
	}
	kept := in.random.IntN(latest)
	if kept == 0 {
		l.deleted.Add(1)
		return os.RemoveAll(string(in.store))
	}
	l.rolledBack.Add(1)
	for version := latest; version > kept; version-- {
		if err := os.Remove(filepath.Join(in.store.KeyDir(in.idempotencyKey()), fmt.Sprint(version, ".json"))); err != nil {
			return err
		}
	}
	return nil
}

// deliver resubmits a transaction until the node accepts it or it becomes permanently invalid. Otherwise, a copy delayed
// in the gateway could arrive after the client has lost its idempotency store and paid again.
func (l *storeLosses) deliver(ctx context.Context, raw []byte) error {
	tx, code := ledger.Decode(l.network, raw)
	if code != ledger.Applied {
		return fmt.Errorf("the stored transaction is invalid: %s", code)
	}
	for ; ctx.Err() == nil; time.Sleep(10 * pollInterval) {
		if _, err := l.node.Submit(ctx, raw); err == nil {
			return nil
		}
		if s, err := l.node.Simulate(ctx, tx.Body); err == nil && neverPayable(ledger.Code(s.Code)) {
			return nil
		}
	}
	return ctx.Err()
}
