package node

import (
	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
)

// openLedger opens the committed state, whose lock also keeps a second process
// out of the home, and the application over it.
func (n *Node) openLedger() error {
	if err := n.openStore(); err != nil {
		return err
	}
	o := n.options.Application
	o.Logger, o.Metrics, o.Version = n.log.With("module", "app"), n.registry, n.options.Version
	o.Workers, o.SignerCacheBytes = n.config.Admission.Workers, n.config.Admission.SignerCacheBytes
	pool := &n.config.Mempool
	o.PendingTxs, o.PendingBytes, o.MaxTxBytes = pool.MaxTxs, pool.MaxBytes, pool.MaxTxBytes
	o.AccountTxs, o.AccountBytes, o.MemberTxs, o.MemberBytes = pool.AccountTxs, pool.AccountBytes, pool.MemberTxs, pool.MemberBytes
	o.Pace = pool.Pace
	o.Linger = min(proposalLinger, n.config.Consensus.TimeoutPropose/4) // the others wait for so long
	o.MaxBlockTimeAge = n.config.Consensus.HeartbeatInterval + n.config.Consensus.TimeoutCommit + blockTimeMargin
	o.HoldHistory = func(addresses []crypto.Address) int { return native.HoldHistory(n.backend)(addresses) }
	o.SkipUpgrades = skipUpgrades(n.config)
	o.Committed, o.MembersChanged = n.committed, n.membersChanged
	o.Snapshots, o.SnapshotChunk = n.listSnapshots, n.snapshotChunk
	o.CatchingUp = func() bool { return n.env != nil && n.syncing() }
	n.settled.Store(uint64(n.store.Height()))
	var err error
	n.app, err = app.New(n.store, o)
	return err
}

func skipUpgrades(c config.Config) (heights []ledger.Height) {
	for _, height := range c.Consensus.SkipUpgrades {
		heights = append(heights, ledger.Height(height))
	}
	return heights
}
