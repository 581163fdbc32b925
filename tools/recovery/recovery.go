// Package recovery copies and replaces a node's data from outside the node: it creates and verifies
// backups, restores a backup, an archive or a snapshot, and rolls back the last block. Only Backup
// and CreateSnapshot work while the node is running.
package recovery

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// Block identifies the block at which an operation ended.
type Block struct {
	Height ledger.Height `json:"height"`
	Hash   crypto.Hash   `json:"hash"`
}

// lastBlockOf returns the last block that a CometBFT state includes.
func lastBlockOf(s sm.State) *Block {
	b := &Block{Height: ledger.Height(s.LastBlockHeight)}
	copy(b.Hash[:], s.LastBlockID.Hash)
	return b
}

// lastStored returns the last block in a block store.
func lastStored(blocks sm.BlockStore) (*Block, error) {
	meta := blocks.LoadBlockMeta(blocks.Height())
	if meta == nil {
		return nil, errNoBlocks
	}
	return &Block{ledger.Height(meta.Header.Height), crypto.Hash(meta.BlockID.Hash)}, nil
}

// Options configure the operations that execute blocks.
type Options struct {
	Log         *slog.Logger
	Version     string      // of this binary
	Application app.Options // for tests
}

// The `offline` type is a stopped node's data with the application and CometBFT loaded. Consensus never starts, so
// this type needs no keys and does not touch the last-sign state.
type offline struct {
	*datadir.Dir
	app    *app.Application
	engine *comet.Engine
}

// withOffline opens the node in home, executes any stored block that the ledger lacks, and calls `use`.
func withOffline(c config.Config, home string, o Options, use func(*offline) error) (err error) {
	home, err = filepath.Abs(home) // CometBFT resolves relative paths against its own root
	if err != nil {
		return fmt.Errorf("home: %w", err)
	}
	dir := nodehome.Dir(home)
	cometConfig, err := comet.Config(c, dir, o.Log)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	g, err := genesis.Read(dir.GenesisFile())
	if err != nil {
		return err
	}
	var failure atomic.Pointer[error] // of a database; it is the cause of any later error
	defer func() {
		if cause := failure.Load(); cause != nil && err != nil {
			err = datadir.Advise(*cause, dir)
		}
	}()
	n, failed := &offline{}, func(cause error) { failure.CompareAndSwap(nil, &cause) }
	if n.Dir, err = datadir.Open(datadir.Options{Config: c, Home: dir, Genesis: g, Log: o.Log, Failed: failed}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	defer chaindb.OnDatabaseFailure(func(cause error) { err = cause })
	o.Application.Version = o.Version
	if n.app, err = app.New(n.Ledger, n.ExecutionOptions(o.Application)); err != nil {
		return err
	}
	defer n.app.Close()
	if n.engine, err = n.OpenEngine(comet.Options{Config: cometConfig, App: n.app, Log: comet.Logger{Log: o.Log}}); err != nil {
		return err
	}
	return use(n)
}
