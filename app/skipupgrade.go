package app

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// A network can halt at an upgrade height because no release supports the new protocol
// version. Its operators can then add that height to Options.SkipUpgrades, and the
// block at that height is executed without the upgrade.
//
// The decision is recorded in the block, not in any node's settings: the block contains
// SkipMark and nothing else. Validators that are configured to skip propose this block
// and vote only for it, and other validators vote against it. Skipping therefore needs
// more than two thirds of the voting power, and the chain cannot fork while only some
// validators are configured. Any node that replays the block later gets the same
// result, regardless of its settings and release.

// SkipMark is the only content of a block that skips the upgrade at its height. It has no special
// meaning in any other block. In every block, its result is that of an invalid transaction.
var SkipMark = []byte("tallystick: this block is run without the upgrade")

// due returns the upgrade scheduled for the block after c, or nil.
func (c *committed) due() *ledger.Upgrade {
	if c.upgrade == nil || c.upgrade.Height != c.height+1 {
		return nil
	}
	return c.upgrade
}

// skipped reports whether the block after c, which contains txs, skips the upgrade at
// its height.
func (c *committed) skipped(txs [][]byte) bool {
	return c.due() != nil && len(txs) == 1 && bytes.Equal(txs[0], SkipMark)
}

// skips reports whether this node is configured to skip an upgrade that is scheduled
// for the block after c.
func (a *Application) skips(c *committed) bool {
	u := c.due()
	return u != nil && slices.Contains(a.options.SkipUpgrades, u.Height)
}

// checkSkip returns an objection if the block after c skips an upgrade that this node is not configured to
// skip, or does not skip an upgrade that this node is configured to skip.
func (a *Application) checkSkip(c *committed, txs [][]byte) *objection {
	reason := ""
	switch skipped := c.skipped(txs); {
	case skipped && !a.skips(c):
		reason = "the block skips the upgrade to protocol version %d, but this node is not configured to skip it"
	case !skipped && a.skips(c):
		reason = "the block applies the upgrade to protocol version %d, but this node is configured to skip it"
	default:
		return nil
	}
	return &objection{index: -1, reason: fmt.Sprintf(reason, c.upgrade.Version)}
}

// logPendingSkip logs that the node is waiting for enough validators to skip the
// upgrade. It logs nothing unless this node is configured to skip that upgrade.
func (a *Application) logPendingSkip(c *committed) {
	if a.skips(c) {
		a.log.Warn("waiting to skip the upgrade: validators with more than two thirds of the voting power must set consensus.skip_upgrades",
			"height", c.upgrade.Height, "protocol", c.upgrade.Version, "release", c.upgrade.Name)
	}
}
