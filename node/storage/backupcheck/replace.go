package backupcheck

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/backup"
)

// newDirectory is advice that is safe to follow whenever a backup cannot be replaced.
const newDirectory = "keep this backup and back up to a new directory"

// Source is the data that is about to be backed up.
type Source struct {
	Chain       sm.BlockStore
	HasSnapshot bool        // the data includes a snapshot
	Keep        config.Keep // the node's storage.keep
	Archive     string      // the directory of its storage.archive; empty if it has none
}

// SameNode fails if the two manifests belong to different networks or nodes. `existing` may be nil.
func SameNode(existing, next *backup.Manifest) error {
	if existing == nil || existing.NetworkHash == next.NetworkHash && existing.NodeID == next.NodeID {
		return nil
	}
	return fmt.Errorf("the existing backup is of node %s in network %q, but this is node %s in network %q: use a separate directory for each node",
		existing.NodeID, existing.Network, next.NodeID, next.Network)
}

// MayReplace returns nil only if s continues the existing backup's history and has all of that backup's blocks,
// except those that the node is configured to prune. `existing` may be nil. The error says what the operator
// can do.
func (s Source) MayReplace(existing *backup.Manifest) error {
	if existing == nil {
		return nil
	}
	if top := s.Chain.Height(); top < int64(existing.Height) {
		return fmt.Errorf("the node is at block %d, behind the existing backup at block %d: if the node is catching up, try again later; "+
			"if it has lost data, stop it and recover it with `tally restore`", top, existing.Height)
	}
	switch hash := s.hashAt(int64(existing.Height)); {
	case hash == nil:
		return fmt.Errorf("the node's blocks start at %d and the existing backup ends at block %d, so their histories cannot be compared: %s",
			s.Chain.Base(), existing.Height, newDirectory)
	case !bytes.Equal(hash, existing.Hash[:]):
		return fmt.Errorf("the node has diverged from the existing backup: block %d is 0x%x on the node and %s in the backup; "+
			"compare that block with another member's, and if the node is right, %s", existing.Height, hash, existing.Hash, newDirectory)
	}
	if err := s.checkRetention(existing); err != nil {
		return err
	}
	if s.Chain.Base() > 1 && !s.HasSnapshot && snapshotHeight(existing) > 0 {
		return fmt.Errorf("the node has lost its snapshots, and the existing backup has one: run `tally snapshot create` first, or %s", newDirectory)
	}
	return nil
}

// hashAt returns the hash of a block, or nil if the source has neither that block nor the next.
func (s Source) hashAt(height int64) []byte {
	if meta := s.Chain.LoadBlockMeta(height); meta != nil {
		return meta.BlockID.Hash
	}
	if child := s.Chain.LoadBlockMeta(height + 1); child != nil {
		return child.Header.LastBlockID.Hash
	}
	return nil
}

// checkRetention fails if the source lacks blocks of the existing backup, unless storage.keep allows pruning
// them. If an archive is configured, it must contain those blocks. The archive must also contain the blocks of
// the previous generation, because the new backup deletes that generation.
func (s Source) checkRetention(existing *backup.Manifest) error {
	base, first := ledger.Height(s.Chain.Base()), firstBlock(existing)
	lacks := func() string {
		return fmt.Sprintf("the node lacks blocks %d to %d, which the existing backup has", first, base-1)
	}
	if base > first && !s.prunable(int64(base)-1) {
		return fmt.Errorf("%s, and storage.keep does not allow pruning them (this is expected after `tally join`): %s", lacks(), newDirectory)
	}
	if existing.Previous != nil {
		first = min(first, firstBlock(existing.Previous))
	}
	if base <= first || s.Archive == "" {
		return nil
	}
	if err := s.checkArchived(first, base-1); err != nil {
		return fmt.Errorf("%s, and those blocks are not confirmed to be in its archive: %w; mount or repair the archive, or %s", lacks(), err, newDirectory)
	}
	return nil
}

// prunable reports whether a block below the source's first block is outside the retention window.
func (s Source) prunable(height int64) bool {
	top := s.Chain.Height()
	if s.Keep.Blocks > 0 {
		return height <= top-int64(s.Keep.Blocks)
	}
	// The pruner keeps one block from before the retention window, so check the time of the block at height+1.
	first, last := s.Chain.LoadBlockMeta(height+1), s.Chain.LoadBlockMeta(top)
	return s.Keep.Period > 0 && first != nil && last != nil && last.Header.Time.Sub(first.Header.Time) >= s.Keep.Period
}

// checkArchived checks that the archive has intact copies of blocks `first` to `last`. Block `last` immediately
// precedes the source's first block.
func (s Source) checkArchived(first, last ledger.Height) error {
	a, err := archive.Open(s.Archive)
	if err != nil {
		return err
	}
	if first > 1 && a.First() == first+1 { // a node that joined starts its archive after the snapshot's block
		first++
	}
	for height := first; height <= last; {
		found, blocks, err := archive.Find([]*archive.Archive{a}, height)
		if err != nil {
			return err
		}
		if found == nil {
			return fmt.Errorf("%s lacks block %d", s.Archive, height)
		}
		if blocks.Last >= last && !bytes.Equal(s.hashAt(int64(blocks.Last)), blocks.Block[:]) {
			return fmt.Errorf("block %d in %s is not the node's block at that height", blocks.Last, s.Archive)
		}
		height = blocks.Last + 1
	}
	return nil
}

// firstBlock returns the height of a backup's first block. Backups from 0.2.0 omit this height; it equals their
// snapshot's height, or 1 if they have no snapshot.
func firstBlock(m *backup.Manifest) ledger.Height {
	if m.Base > 0 {
		return m.Base
	}
	return max(1, snapshotHeight(m))
}

// snapshotHeight returns the height of the first snapshot in a backup, or 0 if there is none.
func snapshotHeight(m *backup.Manifest) ledger.Height {
	for _, f := range m.Files {
		if rest, found := strings.CutPrefix(f.Path, "data/snapshots/"); found {
			name, _, _ := strings.Cut(rest, "/")
			if height, err := strconv.ParseUint(name, 10, 63); err == nil {
				return ledger.Height(height)
			}
		}
	}
	return 0
}
