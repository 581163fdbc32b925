// Package upgrade checks a proposed protocol upgrade before it is signed. A network halts
// at the upgrade height unless its nodes support the new version, so operators need time
// to install the release. This is client policy: the ledger accepts much shorter notice.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// sampleBlocks is the number of recent blocks over which the block interval is averaged.
const sampleBlocks = 1000

// The extremes of the time between blocks, with the default settings.
const (
	busyBlocksPerSecond = 35
	idleInterval        = 10 * time.Second
)

// Chain is a node's view of the chain.
type Chain struct {
	Height    uint64
	Interval  time.Duration // average time between blocks
	Protocols []uint64      // versions that the node supports
}

// ReadChain reads the chain's height and block interval from a node.
func ReadChain(ctx context.Context, node *client.Client) (Chain, error) {
	status, err := node.Status(ctx)
	if err != nil {
		return Chain{}, err
	}
	block, err := firstSampled(ctx, node, status.Height)
	if err != nil {
		return Chain{}, err
	}
	seconds := max(status.BlockTime, block.Time+1) - block.Time // at least 1
	interval := time.Duration(seconds) * time.Second / time.Duration(max(status.Height-block.Height, 1))
	return Chain{Height: status.Height, Interval: interval, Protocols: status.Protocols}, nil
}

// firstSampled returns the first block of the sample that ends at a height. It halves the sample while the node lacks that
// block, as after joining from a snapshot. The status is no guide to that, because pruning continues.
func firstSampled(ctx context.Context, node *client.Client, height uint64) (*wire.Block, error) {
	for size := min(sampleBlocks, max(height, 1)-1); ; size /= 2 {
		block, err := node.BlockAt(ctx, ledger.Height(max(height-size, 1)))
		if e, is := errors.AsType[*client.Error](err); !is || e.Name != "notKept" || size == 0 {
			return block, err
		}
	}
}

// CheckNotice rejects an upgrade height that is too soon. The approval argument is the longest time that
// approving the proposal can take, and the notice argument is the time that operators need after approval. If
// notice is 0, only the ledger's own minimum applies.
func (c Chain) CheckNotice(height uint64, notice, approval time.Duration) error {
	lowest, reason := uint64(ledger.LeastUpgradeHeight(ledger.Height(c.Height+1))), "the ledger rejects lower heights"
	if notice > 0 {
		lowest = max(lowest, c.Height+uint64(math.Ceil(float64(approval+notice)/float64(c.Interval))))
		reason = fmt.Sprintf("operators need %s after approval to install the release", clearsign.RoundDuration(notice))
		if approval > 0 {
			reason += ", and approval can take " + clearsign.RoundDuration(approval)
		}
	}
	if height >= lowest {
		return nil
	}
	return fmt.Errorf("upgrade height %d is too soon: the chain is at height %d with a block every %s, so the minimum is %d: %s; %s",
		height, c.Height, c.Interval.Round(time.Millisecond), lowest, reason, c.extremes(lowest))
}

// extremes says when a busy and an idle chain would reach a height. The range includes the chain's current rate.
func (c Chain) extremes(height uint64) string {
	busy, idle := min(c.Interval, time.Second/busyBlocksPerSecond), max(c.Interval, idleInterval)
	return fmt.Sprintf("height %d could arrive in %s under load (a block every %s), or in %s if idle (every %s)",
		height, c.timeUntil(height, busy), busy.Round(time.Millisecond), c.timeUntil(height, idle), idle.Round(time.Second))
}

// timeUntil describes the time that the chain needs to reach a height, with the given interval between blocks.
func (c Chain) timeUntil(height uint64, interval time.Duration) string {
	left := float64(height-min(c.Height, height)) * float64(interval)
	if left > math.MaxInt64/2 { // too long for a Duration
		return fmt.Sprintf("%.0f days", left/float64(24*time.Hour))
	}
	return clearsign.RoundDuration(time.Duration(left))
}

// Arrival estimates, in two lines, when the chain will reach a height.
func (c Chain) Arrival(height uint64) string {
	return fmt.Sprintf("height %d will be reached in about %s at one block every %s, or sooner if blocks speed up\n%s",
		height, c.timeUntil(height, c.Interval), c.Interval.Round(time.Millisecond), c.extremes(height))
}

// Supports reports whether the node supports a protocol version.
func (c Chain) Supports(version uint64) bool { return slices.Contains(c.Protocols, version) }
