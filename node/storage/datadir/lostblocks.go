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
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// The ledger, the receipt index, the snapshots, backups, archives and the explorer receive only durable blocks, so no crash leaves them
// ahead of the block store. If one is ahead, the node has lost committed blocks. This file records that before the store
// is rebuilt or moved aside, and package validator signs nothing at the recorded heights.

// LostBlocksRemedy is the advice for a node that has lost committed blocks.
const LostBlocksRemedy = "fetch the blocks from a node in p2p.peers, or restore them from a backup or an archive; " +
	`only if no copy exists, follow "Continuing without lost blocks" in docs/RECOVERY.md, ` +
	"which gives them up with `tally resume-votes --height HEIGHT --abandon-blocks`"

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

// Check returns the Problem and its remedy as an error, or nil.
func (l LostBlocks) Check(height ledger.Height) error {
	if problem := l.Problem(height); problem != "" {
		return fmt.Errorf("%s; %s", problem, LostBlocksRemedy)
	}
	return nil
}

// including returns the record with another loss. Until it is abandoned, it keeps the greatest height and the latest time, even
// from different sources, so that one abandonment covers all of them.
func (l LostBlocks) including(found LostBlocks) LostBlocks {
	switch {
	case l.Abandoned && found.Time <= l.Time:
		return l
	case l.Abandoned || found.Height > l.Height:
		found.Time = max(found.Time, l.Time)
		return found
	}
	l.Time = max(l.Time, found.Time)
	return l
}

// missingFrom reports whether the chain ends before the block. Block times never decrease, so a block that is older than the
// chain's last belongs to a history that the chain has already left.
func (l LostBlocks) missingFrom(chain chaindb.Chain) bool {
	if int64(l.Height) <= chain.Height() {
		return false
	}
	last := chain.LoadBlockMeta(chain.Height())
	return last == nil || last.Header.Time.Unix() <= int64(l.Time)
}

// NoteBlock records a loss if a store has the block at a height and a time, but the chain ends earlier.
func (d *Dir) NoteBlock(chain chaindb.Chain, source string, height ledger.Height, at ledger.UnixTime) error {
	found := LostBlocks{Network: d.Genesis.Network.Hash, Height: height, Time: at, Source: source}
	if !found.missingFrom(chain) {
		return nil
	}
	return d.recordLoss(found)
}

// recordLoss stores a loss, unless the record already covers it.
func (d *Dir) recordLoss(found LostBlocks) error {
	known, err := ReadLostBlocks(d.Home, found.Network)
	if err != nil {
		return err
	}
	next := known.including(found)
	if next == known {
		return nil
	}
	if err := next.Write(d.Home); err != nil {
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
		if found := shownBy(s, d.Genesis); found.missingFrom(chain) {
			if err := d.recordLoss(found); err != nil {
				return err
			}
		}
		if err := vacate(s.Dir, filepath.Join(aside, filepath.Base(d.Home.SnapshotsDir()))); err != nil {
			return err
		}
		d.Log.Warn("moved a snapshot aside, because the stored chain lacks its blocks", "height", s.Height, "to", aside)
	}
	return d.setAsideLinks(chain.Height()+2, aside) // a joined node has the links of its snapshot's proof
}

// shownBy returns the last block that a snapshot shows to be committed. Its proof is made from the two blocks after it.
func shownBy(s *snapshot.Snapshot, g *genesis.Document) LostBlocks {
	shown := LostBlocks{Network: s.NetworkHash, Height: s.Height + 2, Time: s.Time, Source: "a snapshot"}
	if proven, err := s.Prove(g); err == nil { // the chain may have the snapshot's own block, and the next
		signed := proven.ChainProof.Signed
		shown.Time = ledger.UnixTime(signed[len(signed)-1].Time.Unix())
	}
	return shown
}

// contradicts reports whether a snapshot needs a block that the chain has not reached, or has replaced with another.
func contradicts(chain chaindb.Chain, s *snapshot.Snapshot) bool {
	height := int64(s.Height)
	if height <= chain.Base() { // the node's history starts with this snapshot, or after it
		return false
	}
	if height+2 > chain.Height() {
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
