package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// The ledger, the receipt index, the snapshots, the backups and the explorer receive only durable blocks, so no crash leaves them
// ahead of the block store. If one is ahead, the node has lost committed blocks. This file records that before the store
// is rebuilt or moved aside, and package validator signs nothing at the recorded heights.

// LostBlocksRemedy is the advice for a node that has lost committed blocks.
const LostBlocksRemedy = "fetch the blocks from a node in p2p.peers, or restore them from a backup or an archive; " +
	"only if no copy exists, give them up with `tally resume-votes --abandon-blocks`; see docs/recover/not-voting.md#lost-blocks"

// LostBlocks is the record of the highest committed block that a node has been found to lack. It has no effect once the
// node has reached that height.
type LostBlocks struct {
	Network crypto.Hash     `json:"network"`
	Height  ledger.Height   `json:"height"`
	Time    ledger.UnixTime `json:"time"`   // of the latest block that the source had
	Source  string          `json:"source"` // the store that showed the block, for messages
	// Abandoned means that the operator has chosen to continue without the blocks.
	Abandoned bool `json:"abandoned,omitempty"`
}

// lostBlocksFile matches priv_validator_*.json, which operators keep when they move damaged data aside.
func lostBlocksFile(home nodehome.Dir) string {
	return filepath.Join(home.DataDir(), "priv_validator_lost_blocks.json")
}

// ReadLostBlocks returns the record of a network, or the zero value if there is none.
func ReadLostBlocks(home nodehome.Dir, network crypto.Hash) (LostBlocks, error) {
	var l LostBlocks
	if err := nodehome.ReadJSON(lostBlocksFile(home), &l); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return LostBlocks{}, fmt.Errorf("read the record of lost blocks: %w; if the file is damaged, "+
			"make sure that this node or its peers have every committed block, and move the file aside", err)
	}
	if l.Network != network {
		return LostBlocks{}, nil
	}
	return l, nil
}

// Write durably replaces the record.
func (l LostBlocks) Write(home nodehome.Dir) error {
	return nodehome.WriteJSON(lostBlocksFile(home), 0o600, l)
}

// Problem describes the blocks that a node at a height still lacks, or returns "".
func (l LostBlocks) Problem(height ledger.Height) string {
	if l.Abandoned || l.Height <= height {
		return ""
	}
	return fmt.Sprintf("%s showed that block %d was committed, but this node's blocks ended at %d", l.Source, l.Height, height)
}

// NoteBlock records a loss if a store has the block at a height and a time, but the chain ends earlier. Block times never
// decrease, so a block that is older than the chain's last belongs to a history that the chain has already left.
func (d *Dir) NoteBlock(chain chaindb.Chain, source string, height ledger.Height, at ledger.UnixTime) error {
	if int64(height) <= chain.Height() {
		return nil
	}
	if last := chain.LoadBlockMeta(chain.Height()); last != nil && last.Header.Time.Unix() > int64(at) {
		return nil
	}
	return d.recordLoss(LostBlocks{Network: d.Genesis.Network.Hash, Height: height, Time: at, Source: source})
}

// recordLoss stores a loss, unless the record already covers it.
func (d *Dir) recordLoss(found LostBlocks) error {
	known, err := ReadLostBlocks(d.Home, found.Network)
	switch {
	case err != nil:
		return err
	case known.Abandoned && found.Time <= known.Time, !known.Abandoned && found.Height <= known.Height:
		return nil
	}
	found.Time = max(found.Time, known.Time)
	if err := found.Write(d.Home); err != nil {
		return err
	}
	d.Log.Warn("this node has lost committed blocks; a validator signs nothing until it has them again", "upTo", found.Height, "shownBy", found.Source)
	return nil
}

// noteLedger records a loss if the ledger, which belongs to the given network, is ahead of the blocks. Such a node does not
// start, but it would once its ledger has been moved aside.
func (d *Dir) noteLedger(network *ledger.Network) error {
	_, last, err := blockRange(d.Databases)
	if err != nil || network == nil || int64(d.Ledger.Height()) <= last {
		return nil // the caller reports an unreadable block store
	}
	return d.recordLoss(LostBlocks{Network: network.Hash, Height: d.Ledger.Height(), Time: d.Ledger.Time(), Source: "the ledger"})
}

// setAsideLostHistory moves the snapshots and validator set links of blocks that are not in the chain to ReplacedDir. Otherwise the
// node would offer them to peers, and rebuild its own stores from them.
func (d *Dir) setAsideLostHistory(chain chaindb.Chain) (err error) {
	defer pebbledb.Recover(&err, "compare the snapshots with the stored blocks")
	all, err := snapshot.List(d.Home.SnapshotsDir())
	if err != nil {
		return err
	}
	aside := newAsideDir(d.Home)
	for _, s := range all {
		if s.NetworkHash != d.Genesis.Network.Hash || !contradicts(chain, s) {
			continue
		}
		if int64(s.Height) > chain.Height() {
			// A snapshot's proof needs the two blocks after it.
			if err := d.NoteBlock(chain, "a snapshot", s.Height+2, s.Time); err != nil {
				return err
			}
		}
		if err := vacate(s.Dir, filepath.Join(aside, filepath.Base(d.Home.SnapshotsDir()))); err != nil {
			return err
		}
		d.Log.Warn("moved a snapshot aside, because its block is not in the stored chain", "height", s.Height, "to", aside)
	}
	return d.setAsideLinks(chain.Height()+2, aside) // a joined node has the links of its snapshot's proof
}

// contradicts reports whether a snapshot is of a block that the chain has not reached, or has replaced with another.
func contradicts(chain chaindb.Chain, s *snapshot.Snapshot) bool {
	height := int64(s.Height)
	if height <= chain.Base() { // the node's history starts with this snapshot, or after it
		return false
	}
	if height > chain.Height() {
		return true
	}
	own, next := chain.LoadBlockMeta(height), chain.LoadBlockMeta(height+1)
	return own != nil && own.Header.Time.Unix() != int64(s.Time) || next != nil && string(next.Header.AppHash) != string(s.Root[:])
}

// setAsideLinks moves the validator set links above a height. The node creates them again from its blocks.
func (d *Dir) setAsideLinks(height int64, aside string) error {
	dir := d.Home.LinksDir()
	entries, _ := os.ReadDir(dir) // the code that reads the links reports a failure
	for _, e := range entries {
		number, _, _ := strings.Cut(e.Name(), ".")
		if h, err := strconv.ParseInt(number, 10, 64); err != nil || h <= height {
			continue
		}
		if err := vacate(filepath.Join(dir, e.Name()), filepath.Join(aside, filepath.Base(dir))); err != nil {
			return err
		}
	}
	return nil
}
