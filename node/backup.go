package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/backup"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

// Backup copies the node in home, which may run, into dir, and returns how many bytes were new.
// It leaves out the keys and the record of what was signed.
func Backup(ctx context.Context, home, dir string, progress backup.Progress) (b *backup.Backup, copied int64, err error) {
	home, err1 := filepath.Abs(home)
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return nil, 0, err
	}
	from := nodehome.Dir(home)
	defer func() {
		if r := recover(); r != nil { // as pebble and CometBFT do
			err = fmt.Errorf("what the node in %s has stored is damaged: %v: `tally join` fetches the ledger from its peers", home, r)
		}
		if named, is := errors.AsType[*fs.PathError](err); is && strings.HasPrefix(named.Path, dir) {
			home = dir
		}
		err = Advised(err, home)
	}()
	if err := apartFrom(from, dir); err != nil {
		return nil, 0, err
	}
	g, err := chainGenesis(from)
	if err != nil {
		return nil, 0, err
	}
	key, err := nodehome.ReadNodeKey(from)
	if err != nil {
		return nil, 0, err
	}
	if _, err := os.Stat(from.LedgerDir()); errors.Is(err, fs.ErrNotExist) {
		return nil, 0, errNoBlocks
	}
	release, err := lockCheckpoint(ctx, from)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, release()) }()
	made, err := getCheckpoint(ctx, from)
	if err != nil {
		return nil, 0, err
	}
	last, base, err := settle(made)
	if err == nil {
		err = copyBase(from, made, base)
	}
	if err != nil {
		return nil, 0, err
	}
	return backup.Write(ctx, dir, string(made), backup.Manifest{
		Network: g.Network.ID, NetworkHash: g.Network.Hash, NodeID: string(key.ID()),
		Height: last.Height, Hash: last.Hash, Time: time.Now().UTC(),
	}, progress)
}

// lastOf is the last block of a chain.
func lastOf(blocks sm.BlockStore) (*Joined, error) {
	meta := blocks.LoadBlockMeta(blocks.Height())
	if meta == nil {
		return nil, errNoBlocks
	}
	return joinedAt(meta.Header.Height, meta.BlockID.Hash), nil
}

// RestoreBackup makes the data of a node that has no blocks yet from the backup in dir, and its
// settings where there are none. Interrupted, it can be called again. What the validator signed
// since nobody knows here: the node finds no record, and watches first (package node/signer).
func RestoreBackup(ctx context.Context, dir, home string, log *slog.Logger, progress backup.Progress) (*Joined, error) {
	b, err := backup.Open(dir)
	if err != nil {
		return nil, Advised(err, dir)
	}
	to := nodehome.Dir(home)
	if err := installTexts(ctx, b, to); err != nil {
		return nil, Advised(err, home)
	}
	settings, err := config.Load(to.ConfigFile())
	if err != nil {
		return nil, err
	}
	return joinBy(settings, home, log, nil, func(j *joining) (*Joined, error) {
		made := madeData(j.home)
		inData := func(path string) backup.Way {
			if strings.HasPrefix(path, "data/") {
				return backup.Copy
			}
			return backup.Leave
		}
		if err := errors.Join(os.RemoveAll(string(made)), forgetNothing(j.home)); err != nil {
			return nil, err
		}
		if err := b.Extract(ctx, string(made), inData, progress); err != nil {
			return nil, err
		}
		return &Joined{Height: b.Height, Hash: b.Hash}, atomicfile.WriteFile(filepath.Join(j.home.JoinDir(), readyName), 0o600, nil)
	})
}

// installTexts puts a backup's settings into a home that has none. A home of another network is
// refused.
func installTexts(ctx context.Context, b *backup.Backup, home nodehome.Dir) error {
	if g, err := genesis.Read(home.GenesisFile()); err == nil && g.Network.Hash != b.NetworkHash {
		return fmt.Errorf("the node in %s is of the network %q, and the backup in %s is of %q", home, g.Network.ID, b.Dir, b.Network)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	missing := func(path string) backup.Way {
		_, err := os.Lstat(filepath.Join(string(home), filepath.FromSlash(path)))
		if strings.HasPrefix(path, "data/") || !errors.Is(err, fs.ErrNotExist) {
			return backup.Leave
		}
		return backup.Copy
	}
	return b.Extract(ctx, string(home), missing, func(int64, int64) {})
}

// forgetNothing removes a record that nothing was ever signed, as a new home has it: the key of the
// restored node has signed.
func forgetNothing(home nodehome.Dir) error {
	data, err := os.ReadFile(home.ValidatorStateFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var record privval.FilePVLastSignState
	if err != nil || cometjson.Unmarshal(data, &record) == nil && record.Height > 0 {
		return err
	}
	return os.Remove(home.ValidatorStateFile())
}

// CheckBackup opens the backup in dir beside it, as a node would, and compares its state with the
// root that the validators have signed, from those of the genesis on. It needs no keys, and
// returns the last block that is signed for.
func CheckBackup(ctx context.Context, dir string, progress backup.Progress) (signed *Joined, err error) {
	b, err := backup.Open(dir)
	if err != nil {
		return nil, Advised(err, dir)
	}
	scratch := filepath.Join(dir, "check")
	if errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)) != nil { // the backup can only be read
		if scratch, err = os.MkdirTemp("", "tally-check-"); err != nil {
			return nil, err
		}
	}
	home := nodehome.Dir(scratch)
	defer func() { err = Advised(errors.Join(err, os.RemoveAll(scratch)), scratch) }()
	linked := func(path string) backup.Way {
		if filepath.Ext(path) == ".sst" { // which no database ever changes
			return backup.Link
		}
		return backup.Copy
	}
	if err := b.Extract(ctx, scratch, linked, progress); err != nil {
		return nil, err
	}
	s, err := store.Open(home.LedgerDir(), store.Options{}) // which compares the root that the node had
	if err != nil {
		return nil, err
	}
	at := s.Height()
	if err := s.Close(); err != nil {
		return nil, err
	}
	state, err := newestSigned(home, at)
	if err != nil {
		return nil, err
	}
	signed = joinedAt(state.LastBlockHeight, state.LastBlockID.Hash)
	if err := store.Rollback(home.LedgerDir(), store.Options{}, signed.Height, ledger.UnixTime(state.LastBlockTime.Unix())); err != nil {
		return nil, err
	}
	if s, err = store.Open(home.LedgerDir(), store.Options{}); err != nil {
		return nil, err
	}
	if root := s.Root(); !bytes.Equal(root[:], state.AppHash) {
		err = fmt.Errorf("the backup's state after block %d has the root %x, and the validators have signed %x: do not use it", signed.Height, root, state.AppHash)
	}
	return signed, errors.Join(err, s.Close())
}

// newestSigned proves from the genesis the newest state up to a height whose root is signed: the
// next block has the root, and the one after that the signatures.
func newestSigned(home nodehome.Dir, height ledger.Height) (state sm.State, err error) {
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return state, err
	}
	dbs := &databases{dir: home.DataDir()}
	defer func() { err = errors.Join(err, dbs.Close()) }()
	chain, err := dbs.chain()
	if err != nil {
		return state, err
	}
	top := min(int64(height), chain.Height()-2)
	if top < 1 {
		return state, errors.New("the chain is too young: the state can be compared once there are three blocks")
	}
	proof, err := chainproof.Links(home.LinksDir()).Build(chain, top, chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence))
	if err != nil {
		return state, err
	}
	return verifyProof(g, proof)
}
