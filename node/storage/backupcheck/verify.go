// Package backupcheck decides whether a copy of a node's data is intact, and whether it may
// replace an existing backup. It only reads. Package backup stores the files.
//
// The checks that read CometBFT's block store panic if that store is corrupt.
package backupcheck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// reportEvery is the number of keys or blocks between progress reports.
const reportEvery = 1000

// Database reads every key and value of the database in home/name, so that Pebble verifies every checksum in
// the database's tables.
func Database(ctx context.Context, home, name string, progress backup.Progress) (err error) {
	defer func() {
		if err != nil && ctx.Err() == nil {
			err = fmt.Errorf("read database %s: %w", name, err)
		}
	}()
	dir := filepath.Join(home, name)
	if err := checkTables(ctx, dir); err != nil {
		return err
	}
	db, err := pebbledb.OpenReadOnly(strings.TrimSuffix(filepath.Base(dir), cosmosdb.DBFileSuffix), filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	keys := 0
	err = ReadAll(db.Iterator, func() bool {
		if keys++; keys%reportEvery == 0 {
			progress(fmt.Sprintf("Verifying %s: %d keys read.", name, keys))
		}
		return ctx.Err() == nil
	})
	return errors.Join(err, ctx.Err())
}

// ReadAll reads a database's keys and values in order, so that their checksums are verified. `open` is the database's
// Iterator method. ReadAll calls `more` before each value, and stops if that returns false.
func ReadAll[I cosmosdb.Iterator](open func(start, end []byte) (I, error), more func() bool) error {
	rows, err := open(nil, nil)
	if err != nil {
		return err
	}
	defer rows.Close() // Close would only repeat rows.Error
	for ; rows.Valid() && more(); rows.Next() {
		rows.Value()
	}
	return rows.Error()
}

// Blocks checks that every stored block is complete and is the parent of the next, and that the last block is
// signed by the validators in CometBFT's state. The caller must verify a recent block with a proof that starts
// at genesis; the hash links extend that proof to all earlier blocks.
func Blocks(ctx context.Context, chain sm.BlockStore, states sm.Store, state sm.State, progress backup.Progress) error {
	top, validators := chain.Height(), state.LastValidators
	if top == state.LastBlockHeight+1 { // stored, but not yet executed
		validators = state.Validators
	} else if top != state.LastBlockHeight {
		return fmt.Errorf("the last block is %d, but the consensus state is at block %d", top, state.LastBlockHeight)
	}
	commit := chain.LoadSeenCommit(top)
	if commit == nil {
		return fmt.Errorf("the commit of block %d is missing", top)
	}
	if err := screen.VerifyCommit(state.ChainID, validators, commit.BlockID, top, commit); err != nil {
		return fmt.Errorf("the commit of block %d is invalid: %w", top, err)
	}
	id := commit.BlockID
	for height := top; height >= chain.Base() && ctx.Err() == nil; height-- {
		block, err := committedBlock(chain, states, height, id)
		if err == nil && height < top {
			err = checkCommit(chain, height, commit)
		}
		if err != nil {
			return fmt.Errorf("block %d: %w", height, err)
		}
		id, commit = block.LastBlockID, block.LastCommit // a faulty block's last commit can have another ID
		if height%reportEvery == 0 {
			progress(fmt.Sprintf("Verifying blocks: %d of %d.", top-height, top-chain.Base()+1))
		}
	}
	return ctx.Err()
}

// committedBlock loads the block with the given ID, and checks the block's stored bytes and header.
func committedBlock(chain sm.BlockStore, states sm.Store, height int64, id types.BlockID) (*types.Block, error) {
	block, meta := chain.LoadBlock(height), chain.LoadBlockMeta(height) // LoadBlock checks the body against the header
	if block == nil || meta == nil {
		return nil, errors.New("it is missing")
	}
	if !block.HashesTo(id.Hash) || !isCovered(chain, states, block, id) {
		return nil, errors.New("it is not the block that was committed")
	}
	if !meta.BlockID.Equals(id) || !bytes.Equal(meta.Header.Hash(), id.Hash) {
		return nil, errors.New("its stored header does not match its commit")
	}
	return block, nil
}

// isCovered reports whether hashes or signatures cover all stored bytes of a block whose header matches id.
func isCovered(chain sm.BlockStore, states sm.Store, block *types.Block, id types.BlockID) bool {
	b := archive.FromStore(chain, block, id)
	if !b.Stored.IsZero() {
		return b.Stored.Equals(id.PartSetHeader)
	}
	// The block was restored from an archive, which lacks the signed encoding.
	var voters *types.ValidatorSet
	var err error
	if b.Height > 1 {
		if voters, err = chaindb.LoadValidatorsFast(states, b.Height-1); err != nil {
			return b.Height == chain.Base() // the parent has been pruned, so its commit is unused
		}
	}
	_, err = b.CheckLastCommit(archive.Signed{ID: id, NonCanonical: true}, voters, nil)
	return err == nil
}

// checkCommit compares a block's stored commit with the copy in the next block.
func checkCommit(chain sm.BlockStore, height int64, commit *types.Commit) error {
	stored := chain.LoadBlockCommit(height)
	if stored == nil {
		return errors.New("its stored commit is missing")
	}
	if stored.Height != commit.Height || stored.Round != commit.Round ||
		!stored.BlockID.Equals(commit.BlockID) || !bytes.Equal(stored.Hash(), commit.Hash()) {
		return errors.New("its stored commit differs from the one in the next block")
	}
	return nil
}

// Block checks that one block is complete and, unless it is the first stored block, that it matches its parent's
// header and commit. It verifies signatures only if the block's signed bytes are not stored.
func Block(chain sm.BlockStore, states sm.Store, height int64) (*types.BlockMeta, error) {
	meta := chain.LoadBlockMeta(height)
	if meta == nil {
		return nil, fmt.Errorf("block %d: it is missing", height)
	}
	block, err := committedBlock(chain, states, height, meta.BlockID)
	if err != nil {
		return nil, fmt.Errorf("block %d: %w", height, err)
	}
	if height == chain.Base() {
		return meta, nil
	}
	if parent := chain.LoadBlockMeta(height - 1); parent == nil || !parent.BlockID.Equals(block.LastBlockID) {
		return nil, fmt.Errorf("block %d: it does not follow the previous block", height)
	}
	if err := checkCommit(chain, height-1, block.LastCommit); err != nil {
		return nil, fmt.Errorf("block %d: %w", height-1, err)
	}
	return meta, nil
}

// StateStore returns CometBFT's state store for db. It panics if a read fails, as the block store does. The ordinary
// store would report a validator set as missing, and hide the cause.
func StateStore(db cometdb.DB) sm.Store { return sm.NewStore(panickingDB{db}, sm.StoreOptions{}) }

type panickingDB struct{ cometdb.DB }

func (d panickingDB) Get(key []byte) ([]byte, error) {
	value, err := d.DB.Get(key)
	if err != nil {
		panic(err)
	}
	return value, nil
}

// Snapshots calls `verify` for every snapshot in dir. Unlike snapshot.List, it fails if a snapshot's manifest is
// unreadable.
func Snapshots(dir string, verify func(*snapshot.Snapshot) error, progress backup.Progress) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		progress(fmt.Sprintf("Verifying snapshot %s.", e.Name()))
		s, err := snapshot.Open(filepath.Join(dir, e.Name()))
		if err == nil {
			err = verify(s)
		}
		if err != nil {
			return fmt.Errorf("snapshot %s: %w", e.Name(), err)
		}
	}
	return nil
}
