package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/backup"
	"github.com/tallystick/tallystick/node/backupcheck"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// errTooYoung means that a copy passed every check except the proof of its state.
var errTooYoung = errors.New("the backup has fewer than three blocks, so no signed state root exists yet: back up again later")

// CheckBackup verifies the current generation of the backup in dir, and returns the last block
// whose state is signed by the validators. It needs no keys and no network.
func CheckBackup(ctx context.Context, dir string, progress backup.Progress) (*Joined, error) {
	return checkGeneration(ctx, dir, backup.Open, progress)
}

// CheckPreviousBackup is CheckBackup for the previous generation.
func CheckPreviousBackup(ctx context.Context, dir string, progress backup.Progress) (*Joined, error) {
	return checkGeneration(ctx, dir, backup.OpenPrevious, progress)
}

func checkGeneration(ctx context.Context, dir string, open func(string) (*backup.Backup, error), progress backup.Progress) (signed *Joined, err error) {
	b, err := open(dir)
	if err != nil {
		return nil, Advised(err, dir)
	}
	scratch, remove, err := b.Scratch()
	if err != nil {
		return nil, fmt.Errorf("create a scratch directory: %w; set TMPDIR to a writable directory", err)
	}
	defer func() { err = Advised(errors.Join(err, remove()), scratch) }()
	linkTables := func(path string) backup.Method {
		if filepath.Ext(path) == ".sst" { // pebble never modifies a table
			return backup.Link
		}
		return backup.Copy
	}
	if err := b.Extract(ctx, scratch, linkTables, progress); err != nil {
		return nil, err
	}
	signed, err = verifyCopy(ctx, nodehome.Dir(scratch), b.Manifest, progress)
	if err != nil && ctx.Err() == nil && !errors.Is(err, errTooYoung) && diskAdvice(err, scratch) == "" {
		err = fmt.Errorf("the backup in %s is %w: %w", dir, backup.ErrDamaged, err)
	}
	return signed, err
}

// verifyCopy reads all data in a disposable copy of a home, which m describes, and proves it from
// genesis. It returns the last block whose state is signed. The copy is unusable afterwards.
func verifyCopy(ctx context.Context, home nodehome.Dir, m *backup.Manifest, progress backup.Progress) (signed *Joined, err error) {
	defer func() {
		if r := recover(); r != nil { // pebble and CometBFT panic on corrupt data
			signed, err = nil, fmt.Errorf("%v", r)
		}
	}()
	g, err := chainGenesis(home)
	if err != nil {
		return nil, err
	}
	if g.Network.Hash != m.NetworkHash {
		return nil, errors.New("the manifest and the genesis document are of different networks")
	}
	if err := verifyFiles(ctx, home, progress); err != nil {
		return nil, err
	}
	progress("Verifying the state.")
	height, _, err := ledgerHead(home)
	if err != nil {
		return nil, err
	}
	state, err := verifyChain(ctx, home, g, m, height, progress)
	if err != nil {
		return nil, err
	}
	signed = joinedAt(state.LastBlockHeight, state.LastBlockID.Hash)
	if err := store.Rollback(home.LedgerDir(), store.Options{}, signed.Height, ledger.UnixTime(state.LastBlockTime.Unix())); err != nil {
		return nil, err
	}
	_, root, err := ledgerHead(home)
	if err == nil && !bytes.Equal(root, state.AppHash) {
		err = fmt.Errorf("the state after block %d has root %x, but the validators signed %x", signed.Height, root, state.AppHash)
	}
	return signed, err
}

// verifyFiles reads every database and snapshot in home.
func verifyFiles(ctx context.Context, home nodehome.Dir, progress backup.Progress) error {
	dirs, err := databaseDirs(home)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := backupcheck.Database(ctx, string(home), dir, progress); err != nil {
			return err
		}
	}
	return backupcheck.Snapshots(home.SnapshotsDir(), func(s *snapshot.Snapshot) error {
		_, err := VerifySnapshot(home.GenesisFile(), s, home.DataDir())
		return err
	}, progress)
}

// ledgerHead returns the height and root of the committed state. Opening the store recomputes the
// root from every entry.
func ledgerHead(home nodehome.Dir) (ledger.Height, []byte, error) {
	s, err := store.Open(home.LedgerDir(), store.Options{})
	if err != nil {
		return 0, nil, err
	}
	height, root := s.Height(), s.Root()
	return height, root[:], s.Close()
}

// verifyChain checks every block in home, whose ledger is at height executed. It then proves from
// genesis the newest state, up to that height, with a signed root: the next block contains the
// root, and the block after that contains the signatures.
func verifyChain(ctx context.Context, home nodehome.Dir, g *genesis.Document, m *backup.Manifest, executed ledger.Height, progress backup.Progress) (state sm.State, err error) {
	dbs := &databases{dir: home.DataDir(), readOnly: true}
	defer func() {
		if closeErr := dbs.Close(); closeErr != nil {
			err = closeErr
		}
	}()
	chain, err := dbs.chain()
	if err != nil {
		return state, err
	}
	if last, err := lastOf(chain); err != nil || *last != (Joined{m.Height, m.Hash}) {
		return state, fmt.Errorf("the last stored block is not block %d with hash %s", m.Height, m.Hash)
	}
	if state, err = sm.NewStore(chain.states, sm.StoreOptions{}).Load(); err != nil {
		return state, err
	}
	if err := backupcheck.Blocks(ctx, chain, state, progress); err != nil {
		return state, err
	}
	provable := min(int64(executed), chain.Height()-2)
	switch {
	case executed <= m.Height && chain.Height()-2 < chain.Base():
		return state, errTooYoung
	case executed > m.Height || provable < chain.Base():
		return state, fmt.Errorf("the ledger is at block %d, but the stored blocks are %d to %d", executed, chain.Base(), chain.Height())
	}
	proof, err := chainproof.Links(home.LinksDir()).Build(chain, provable, chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence))
	if err != nil {
		return state, err
	}
	return verifyProof(g, proof)
}
