package node

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/backup"
)

// backupsTimeout limits how long an unresponsive backup volume delays the start of a node.
const backupsTimeout = 5 * time.Second

// openIndex opens the receipt index, and records the blocks that it, a backup or a service has, but the chain lacks.
func (n *Node) openIndex() error {
	if err := n.data.OpenIndex(n.engine.Chain, n.Network()); err != nil {
		return err
	}
	if err := n.noteBackups(); err != nil || n.options.BlockReaders == nil {
		return err
	}
	return n.options.BlockReaders.NoteLostBlocks(n.data, n.engine.Chain)
}

// noteBackups records a loss if one of the node's backups is ahead of its chain, as with an old copy of the data directory.
func (n *Node) noteBackups() error {
	ctx, cancel := awake.WithTimeout(context.Background(), backupsTimeout)
	defer cancel()
	found := make(chan []*backup.Backup, 1)
	go func() { found <- backup.OpenKnown(string(n.home)) }() // a read from a network volume can block indefinitely
	select {
	case <-ctx.Done():
		n.log.Warn("cannot check the backups for blocks that this node has lost, because a backup volume does not respond")
	case backups := <-found:
		for _, b := range backups {
			if b.NetworkHash != n.Network().Hash {
				continue
			}
			// The manifest has no block time, but the backup was made after its last block.
			if err := n.data.NoteBlock(n.engine.Chain, "the backup in "+b.Dir, b.Height, ledger.UnixTime(b.Time.Unix())); err != nil {
				return err
			}
		}
	}
	return nil
}
