// Package chaindb opens CometBFT's databases on Pebble, and reads and writes the records for which CometBFT has no API.
// It does not import CometBFT's node, so code that only handles stored blocks does not link the network stack.
//
// node/comet/reliances_test.go lists its dependencies on CometBFT's internals.
package chaindb

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// The names of CometBFT's databases. Each is a directory NAME.db in the data directory.
const (
	BlockDB    = "blockstore"
	StateDB    = "state"
	EvidenceDB = "evidence"
)

// ErrMissing means that a record of a committed block is not in the block store.
var ErrMissing = errors.New("missing from the block store")

// IsMissing reports whether an error was caused by a block, commit or validator set that is not stored.
func IsMissing(err error) bool {
	_, noSet := errors.AsType[sm.ErrNoValSetForHeight](err)
	return noSet || errors.Is(err, ErrMissing) || err != nil && strings.Contains(err.Error(), textNoValidators)
}

// textNoValidators is part of CometBFT's error if the record of a validator set refers to a missing one.
const textNoValidators = "couldn't find validators at height"

// Chain is CometBFT's stored history: the blocks, and the validators and results of each height.
type Chain struct {
	sm.BlockStore
	States           sm.Store
	BlockDB, StateDB *DB
}

// NewChain reads the chain in a block database and a state database.
func NewChain(blocks, states *DB) Chain {
	return Chain{cometstore.NewBlockStore(blocks), sm.NewStore(states, sm.StoreOptions{}), blocks, states}
}

// LoadValidators returns the validator set of a height, without valid proposer priorities.
func (c Chain) LoadValidators(height int64) (*types.ValidatorSet, error) {
	return LoadValidatorsFast(c.States, height)
}

// ValidatorsSince returns a height from which the validator set stayed the same up to the given height.
func (c Chain) ValidatorsSince(height int64) (int64, error) {
	return ValidatorsSince(c.StateDB, height)
}

// LoadValidatorsFast returns the validator set at height, without valid proposer priorities. CometBFT's
// LoadValidators recomputes the priorities for every height since the set was last stored, up to 100,000
// heights. That is too expensive for each block or API call. CometBFT's state store has a fast method, but the
// sm.Store interface omits it, so s must be the result of sm.NewStore, not a wrapper.
func LoadValidatorsFast(s sm.Store, height int64) (*types.ValidatorSet, error) {
	return s.(fastLoader).LoadValidatorsFast(height)
}

type fastLoader interface {
	LoadValidatorsFast(height int64) (*types.ValidatorSet, error)
}

// LoadBlock reads a committed block from CometBFT's block store, and converts that store's panics to errors.
func LoadBlock(s sm.BlockStore, height ledger.Height) (meta *types.BlockMeta, block *types.Block, err error) {
	defer pebbledb.Recover(&err, readingBlock, height)
	meta, block = s.LoadBlockMeta(int64(height)), s.LoadBlock(int64(height))
	if meta == nil || block == nil {
		return nil, nil, missingBlock(s, height)
	}
	return meta, block, nil
}

const readingBlock = "read block %d from the block store"

func missingBlock(s sm.BlockStore, height ledger.Height) error {
	return fmt.Errorf("block %d is committed but %w, which has blocks %d to %d", height, ErrMissing, s.Base(), s.Height())
}

// LoadCommit returns a block's commit, or nil. For the latest block, it returns the commit that this node
// saw. For any earlier block, it returns the commit stored in the following block.
func LoadCommit(s sm.BlockStore, height int64) *types.Commit {
	if commit := s.LoadBlockCommit(height); commit != nil {
		return commit
	}
	return s.LoadSeenCommit(height)
}

// Databases opens CometBFT's databases in a data directory. It tracks the open databases, because CometBFT
// does not close them after a failed start.
type Databases struct {
	Dir         string
	BufferBytes int64
	ReadOnly    bool
	Failed      func(error) // called when a database fails; optional

	open map[string]*DB
}

// Open returns the named database, which it opens or creates on first use.
func (d *Databases) Open(name string) (_ *DB, err error) {
	if db := d.open[name]; db != nil {
		return db, nil
	}
	var db *pebbledb.DB
	if d.ReadOnly {
		db, err = pebbledb.OpenReadOnly(name, d.Dir)
	} else {
		db, err = pebbledb.OpenDense(name, d.Dir, d.BufferBytes)
	}
	if _, failed := errors.AsType[*pebbledb.FailedError](err); failed && d.Failed != nil {
		d.Failed(err)
	}
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", DBPath(d.Dir, name), err)
	}
	if d.Failed != nil {
		db.OnFailure(d.Failed)
	}
	return d.add(name, db), nil
}

// OpenEmpty uses an empty database in memory in place of the named one, which must not be open.
func (d *Databases) OpenEmpty(name string) error {
	db, err := pebbledb.OpenInMemory(pebbledb.DefaultBufferBytes)
	if err == nil {
		d.add(name, db)
	}
	return err
}

func (d *Databases) add(name string, db *pebbledb.DB) *DB {
	if d.open == nil {
		d.open = map[string]*DB{}
	}
	d.open[name] = NewDB(name, db)
	return d.open[name]
}

// Opened returns the named database, or nil if Open has not opened it.
func (d *Databases) Opened(name string) *DB { return d.open[name] }

// Chain opens the chain of a node that is not running. It panics if a store is corrupt.
func (d *Databases) Chain() (Chain, error) {
	blocks, err := d.Open(BlockDB)
	if err != nil {
		return Chain{}, err
	}
	states, err := d.Open(StateDB)
	if err != nil {
		return Chain{}, err
	}
	return NewChain(blocks, states), nil
}

// Checkpoint copies the databases of a running engine into dir. The blocks are copied last, so that
// no other database is ahead of them.
func (d *Databases) Checkpoint(dir string) error {
	for _, name := range []string{EvidenceDB, StateDB, BlockDB} {
		db := d.open[name]
		if err := db.write(func() error { return db.db.Checkpoint(DBPath(dir, name)) }); err != nil {
			return err
		}
	}
	return nil
}

// Tables returns the paths of the tables of a running engine's databases.
func (d *Databases) Tables() (paths []string) {
	for _, db := range d.open {
		paths = append(paths, pebbledb.Tables(db.db)...)
	}
	return paths
}

// Close closes every database that was opened.
func (d *Databases) Close() (err error) {
	for _, db := range d.open {
		err = errors.Join(err, db.Close())
	}
	return err
}

// DBPath returns the directory of the named database in a data directory.
func DBPath(dir, name string) string { return filepath.Join(dir, name+cosmosdb.DBFileSuffix) }
