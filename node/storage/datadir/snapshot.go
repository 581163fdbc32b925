package datadir

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// StageSnapshot builds a node's data from a snapshot, for FinishRestore. It moves the snapshot into
// the staged data, because the node builds its index from the snapshot and serves the snapshot to peers.
func StageSnapshot(home nodehome.Dir, s *snapshot.Proven, c config.State) error {
	staged, err := ResetStaging(home)
	if err != nil {
		return err
	}
	// Stage an empty index: any existing index starts at genesis and would need the skipped blocks.
	if err := errors.Join(os.MkdirAll(staged.SnapshotsDir(), 0o700), os.MkdirAll(staged.IndexDir(), 0o700)); err != nil {
		return err
	}
	if err = stageLedger(staged, s, c); err == nil {
		err = stageChain(staged, s, c)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(string(staged))) // another snapshot may need the disk space
	}
	if err := os.Rename(s.Dir, filepath.Join(staged.SnapshotsDir(), snapshot.DirectoryName(s.Height))); err != nil {
		return err
	}
	s.RecordVerified(staged.SnapshotsDir()) // by stageLedger
	return MarkReady(home)
}

// stageLedger writes the committed state. A snapshot's size is unknown until it has been read, so its entries
// go straight to disk. Their root is verified as they are written, and again from the disk.
func stageLedger(staged nodehome.Dir, s *snapshot.Proven, c config.State) error {
	options := store.Options{CacheBytes: c.CacheBytes, BufferBytes: c.BufferBytes}
	written := 0
	err := store.Restore(staged.LedgerDir(), options, s.Height, s.Time, s.Root, func(set func(key, value []byte) error) error {
		return s.ProvenState(staged.DataDir(), func(key, value []byte) error {
			if written += len(key) + len(value); written > snapshot.ChunkBytes {
				written = 0
				if err := disk.CheckFree(staged.DataDir()); err != nil {
					return err
				}
			}
			return set(key, value)
		})
	})
	if err != nil {
		return err
	}
	_, _, err = store.Verify(staged.LedgerDir(), options, staged.DataDir())
	return err
}

// stageChain writes CometBFT's stores, and the validator set links that later proofs need.
func stageChain(staged nodehome.Dir, s *snapshot.Proven, c config.State) error {
	dbs := &chaindb.Databases{Dir: staged.DataDir(), BufferBytes: c.BufferBytes}
	chain, err := dbs.Chain()
	if err == nil {
		err = s.ChainProof.Bootstrap(s.CometState, chain.BlockDB, chain.StateDB)
	}
	return errors.Join(err, chainproof.Links(staged.LinksDir()).KeepAll(s.ChainProof), dbs.Close())
}

// restoreLedger closes the empty store and rebuilds the lost committed state from the newest snapshot. CometBFT
// then replays the later blocks. `base` is the height of the pruned node's first block.
func (d *Dir) restoreLedger(base int64) error {
	newest, err := d.FindSnapshot(slices.Backward, func(height ledger.Height) bool { return int64(height)+1 >= base })
	if err != nil {
		return err
	}
	if newest == nil {
		return d.Damaged(fmt.Errorf("the committed state is lost, the oldest retained block is %d, and there is no snapshot that is intact", base))
	}
	d.Log.Warn("the committed state is lost; rebuilding it from the newest snapshot and the later blocks", "snapshot", newest.Height)
	s, err := newest.Prove(d.Genesis)
	if err != nil {
		return d.Damaged(fmt.Errorf("the committed state is lost, and the snapshot in %s is invalid: %w", newest.Dir, err))
	}
	empty := d.Ledger
	d.Ledger = nil
	if err := empty.Close(); err != nil {
		return err
	}
	staged, err := ResetStaging(d.Home)
	if err != nil {
		return err
	}
	if err := stageLedger(staged, s, d.Config.State); err != nil {
		return d.Damaged(err)
	}
	if err := MarkReady(d.Home); err != nil {
		return err
	}
	return FinishRestore(d.Home)
}

// indexStart returns the oldest snapshot for which the node has all later blocks.
func (d *Dir) indexStart(chain chaindb.Chain) (*index.Start, error) {
	s, err := d.FindSnapshot(slices.All, func(height ledger.Height) bool {
		return int64(height)+1 >= chain.Base() && chain.LoadBlockMeta(int64(height)) != nil
	})
	if err != nil {
		return nil, err
	}
	if s == nil {
		return nil, fmt.Errorf("there is no snapshot to start from, and the oldest retained block is %d; %s", chain.Base(), rejoinAdvice(d.Home))
	}
	at := index.BlockInfo{Height: s.Height, Time: s.Time, Root: s.Root}
	copy(at.Hash[:], chain.LoadBlockMeta(int64(s.Height)).BlockID.Hash)
	return &index.Start{Block: at, State: s.State}, nil
}

// FindSnapshot returns the first snapshot at a suitable height that matches its root, or nil. `order` is slices.All to
// start with the oldest snapshot, or slices.Backward to start with the newest.
func (d *Dir) FindSnapshot(order func([]*snapshot.Snapshot) iter.Seq2[int, *snapshot.Snapshot], suitable func(ledger.Height) bool) (*snapshot.Snapshot, error) {
	all, err := snapshot.List(d.Home.SnapshotsDir())
	for _, s := range order(all) {
		if !suitable(s.Height) {
			continue
		}
		err := s.Check(func() error { return nil })
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, snapshot.ErrDamaged) {
			return nil, err
		}
		d.Log.Warn("skipping a damaged snapshot", "directory", s.Dir, "err", err)
	}
	return nil, err
}
