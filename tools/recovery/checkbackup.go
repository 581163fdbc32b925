package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// errTooFewBlocks means that a backup passed every other check, but has too few blocks to prove its state.
var errTooFewBlocks = errors.New("the backup has fewer than three blocks, so no signed state root exists yet: back up again later")

// errLedgerBehind means that the ledger needs blocks which have been pruned.
var errLedgerBehind = errors.New("the ledger is behind the oldest retained block")

// errLedgerEmpty means that the node was interrupted before the ledger had synced its first block.
var errLedgerEmpty = errors.New("the ledger has not stored its first block")

// Checked describes an intact backup.
type Checked struct {
	Block                   // the last block whose state is signed by the validators
	LastBlock ledger.Height `json:"lastBlock"`
}

// CheckBackup verifies the current or the previous generation of the backup in dir. It needs no keys and no network.
func CheckBackup(ctx context.Context, dir string, previous bool, progress backup.Progress) (_ *Checked, err error) {
	b, err := openBackup(dir, previous)
	if err != nil {
		return nil, err
	}
	scratch, remove, err := b.Scratch()
	if disk.Exhausted(err) {
		return nil, disk.Advise(err, dir)
	}
	if err != nil {
		return nil, fmt.Errorf("create a scratch directory: %w; set TMPDIR to a writable directory", err)
	}
	defer func() { err = disk.Advise(errors.Join(err, remove()), scratch) }()
	linkTables := func(path string) backup.Method {
		if filepath.Ext(path) == ".sst" { // pebble never modifies a table
			return backup.Link
		}
		return backup.Copy
	}
	if err := b.Extract(ctx, scratch, linkTables, progress); err != nil {
		return nil, err
	}
	signed, err := verifyCopy(ctx, nodehome.Dir(scratch), b.Manifest, progress)
	if err == nil {
		return &Checked{*signed, b.Height}, nil
	}
	if ctx.Err() == nil && !errors.Is(err, errTooFewBlocks) && disk.Advice(err, scratch) == "" {
		err = fmt.Errorf("the backup in %s is %w: %w", dir, backup.ErrDamaged, err)
	}
	return nil, err
}

// verifyCopy reads all data in a disposable copy of a home, described by the manifest m, and verifies the state
// against the genesis document. It returns the last block whose state is signed. The copy is unusable
// afterwards.
func verifyCopy(ctx context.Context, home nodehome.Dir, m *backup.Manifest, progress backup.Progress) (signed *Block, err error) {
	defer func() {
		if r := recover(); r != nil { // pebble and CometBFT panic on corrupt data
			signed, err = nil, fmt.Errorf("%v", r)
		}
	}()
	g, err := datadir.ReadGenesis(home)
	if err != nil {
		return nil, err
	}
	if g.Network.Hash != m.NetworkHash {
		return nil, errors.New("the manifest and the genesis document belong to different networks")
	}
	if err := verifyFiles(ctx, home, progress); err != nil {
		return nil, err
	}
	progress("Verifying the state.")
	height, _, err := store.Verify(home.LedgerDir(), store.Options{}, home.DataDir())
	if err != nil {
		return nil, err
	}
	var state sm.State
	err = datadir.ReadChain(home, func(chain chaindb.Chain) error {
		state, err = verifyChain(ctx, home, chain, g, m, height, progress)
		return err
	})
	if err != nil {
		return nil, err
	}
	signed = lastBlockOf(state)
	if err := store.Rollback(home.LedgerDir(), store.Options{}, signed.Height, ledger.UnixTime(state.LastBlockTime.Unix())); err != nil {
		return nil, err
	}
	_, root, err := store.Verify(home.LedgerDir(), store.Options{}, home.DataDir())
	if err == nil && !bytes.Equal(root[:], state.AppHash) {
		err = fmt.Errorf("the state after block %d has root %x, but the validators signed %x", signed.Height, root, state.AppHash)
	}
	return signed, err
}

// verifyFiles reads every database and snapshot in home.
func verifyFiles(ctx context.Context, home nodehome.Dir, progress backup.Progress) error {
	for _, dir := range databaseDirs(home) {
		if err := backupcheck.Database(ctx, string(home), dir, progress); err != nil {
			return err
		}
	}
	return backupcheck.Snapshots(home.SnapshotsDir(), func(s *snapshot.Snapshot) error {
		_, err := VerifySnapshot(home.GenesisFile(), s, home.DataDir())
		return err
	}, progress)
}

// verifyChain checks every block in home, whose ledger is at the height `executed`. It then takes the newest
// signed state root at or below that height, and proves that root from the genesis. A root is signed once two
// more blocks exist: the first contains the root, and the second contains the signatures.
func verifyChain(
	ctx context.Context, home nodehome.Dir, chain chaindb.Chain, g *genesis.Document, m *backup.Manifest,
	executed ledger.Height, progress backup.Progress,
) (state sm.State, err error) {
	defer pebbledb.Recover(&err, "read the chain") // here, so that the caller closes the databases
	chain.States = backupcheck.StateStore(chain.StateDB)
	last, err := lastStored(chain)
	if disk.Exhausted(err) {
		return state, err
	}
	if err != nil || *last != (Block{m.Height, m.Hash}) {
		return state, fmt.Errorf("the last stored block is not block %d with hash %s", m.Height, m.Hash)
	}
	if state, err = chain.States.Load(); err != nil {
		return state, err
	}
	if err := backupcheck.Blocks(ctx, chain, chain.States, state, progress); err != nil {
		return state, err
	}
	newest := min(int64(executed), chain.Height()-2)
	switch {
	case executed <= m.Height && chain.Height()-2 < chain.Base():
		return state, errTooFewBlocks
	case int64(executed) < chain.Base() && chain.Base() > 1:
		return state, fmt.Errorf("%w: it is at block %d, and the blocks start at %d", errLedgerBehind, executed, chain.Base())
	case executed == 0:
		return state, errLedgerEmpty
	case executed > m.Height || newest < chain.Base():
		return state, fmt.Errorf("the ledger is at block %d, but the stored blocks are %d to %d", executed, chain.Base(), chain.Height())
	}
	for newest > chain.Base() && !isCanonical(chain, newest) { // a proof contains its block in the canonical encoding
		newest--
	}
	_, state, err = snapshot.ProveHeight(g, chainproof.Links(home.LinksDir()), chain, newest)
	return state, err
}

// isCanonical reports whether the validators signed the canonical encoding of a stored block.
func isCanonical(chain chaindb.Chain, height int64) bool {
	parts, err := chain.LoadBlock(height).MakePartSet(types.BlockPartSizeBytes)
	return err == nil && parts.HasHeader(chain.LoadBlockMeta(height).BlockID.PartSetHeader)
}
