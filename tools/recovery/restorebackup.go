package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/localpath"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// RestoreOptions configure RestoreBackup.
type RestoreOptions struct {
	Options
	// Previous selects the backup's previous generation.
	Previous bool
	// IgnoreArchive restores only the backup, even if the archive in storage.archive may have later blocks.
	IgnoreArchive bool
}

// ErrArchiveUnusable means that a restore was refused because the configured archive may have
// later blocks that cannot be applied.
var ErrArchiveUnusable = errors.New("the archive may have blocks after the backup")

// RestoreBackup restores the backup in dir into a home that has no blocks, replays any later blocks from the
// configured archive, and returns the last block. Existing settings and an existing last-sign state are kept. A
// last-sign state is never created, and a validator pauses voting. If only the replay fails, RestoreBackup returns
// both the backup's last block and an error.
func RestoreBackup(ctx context.Context, dir, home string, o RestoreOptions, progress backup.Progress) (*Block, error) {
	b, err := openBackup(dir, o.Previous)
	if err != nil {
		return nil, err
	}
	if err := installSettings(ctx, b, nodehome.Dir(home)); err != nil {
		return nil, disk.Advise(err, home)
	}
	settings, err := config.Load(nodehome.Dir(home).ConfigFile())
	if err != nil {
		return nil, err
	}
	var later []*archive.Archive
	restored, err := restoreInto(settings, home, func(h *emptyHome) (_ *Block, err error) {
		if !o.IgnoreArchive {
			if later, err = laterArchives(ctx, b, h); err != nil {
				return nil, fmt.Errorf("%w, which ends at block %d: %w", ErrArchiveUnusable, b.Height, err)
			}
		}
		return &Block{Height: b.Height, Hash: b.Hash}, stageBackup(ctx, b, h.home, progress)
	})
	if err != nil || len(later) == 0 {
		return restored, err
	}
	replayed, err := RestoreArchives(ctx, settings, home, later, o.Options, func(now, last ledger.Height) {
		progress(fmt.Sprintf("Replaying archived blocks: %d of %d.", now, last))
	})
	if err != nil {
		return restored, fmt.Errorf("the backup was restored up to block %d, but replaying the later blocks in the archive failed: %w; "+
			"before starting the node, finish with `tally archive restore --home %s %s`", b.Height, err, home, later[0].Dir)
	}
	return replayed, nil
}

// openBackup opens the current or the previous generation of the backup in dir.
func openBackup(dir string, previous bool) (*backup.Backup, error) {
	open := backup.Open
	if previous {
		open = backup.OpenPrevious
	}
	b, err := open(dir)
	return b, disk.Advise(err, dir)
}

// stageBackup extracts a backup's data for datadir.FinishRestore.
func stageBackup(ctx context.Context, b *backup.Backup, home nodehome.Dir, progress backup.Progress) error {
	staged, err := datadir.ResetStaging(home)
	if err != nil {
		return err
	}
	dataOnly := func(path string) backup.Method {
		if strings.HasPrefix(path, "data/") {
			return backup.Copy
		}
		return backup.Skip
	}
	if err := b.Extract(ctx, string(staged), dataOnly, progress); err != nil {
		return errors.Join(err, os.RemoveAll(string(staged)))
	}
	// An index that is left in the home may be ahead of the backup, so it is always replaced.
	if err := os.MkdirAll(staged.IndexDir(), 0o700); err != nil {
		return err
	}
	if err := errors.Join(index.Doubt(staged.IndexDir()), removeZeroSignState(home), signer.PauseRestored(home.ValidatorPauseFile())); err != nil {
		return err
	}
	if err := datadir.MarkRestoredCursors(staged, b.NodeID); err != nil {
		return err
	}
	return datadir.MarkReady(home)
}

// installSettings copies settings files from a backup into home, if home lacks them. It fails if home belongs
// to another network.
func installSettings(ctx context.Context, b *backup.Backup, home nodehome.Dir) error {
	if g, err := genesis.Read(home.GenesisFile()); err == nil && g.Network.Hash != b.NetworkHash {
		return fmt.Errorf("the node in %s belongs to network %q, but the backup in %s belongs to %q", home, g.Network.ID, b.Dir, b.Network)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	missing := func(path string) backup.Method {
		_, err := os.Lstat(filepath.Join(string(home), filepath.FromSlash(path)))
		if strings.HasPrefix(path, "data/") || !errors.Is(err, fs.ErrNotExist) {
			return backup.Skip
		}
		return backup.Copy
	}
	return b.Extract(ctx, string(home), missing, func(string) {})
}

// hasZeroSignState reports whether home has the last-sign state that `tally init` writes, which claims that the
// key has never signed.
func hasZeroSignState(home nodehome.Dir) (bool, error) {
	state, lost, err := lastsign.Read(home.ValidatorStateFile())
	return err == nil && lost == nil && state.Height == 0, err
}

// removeZeroSignState removes such a last-sign state. Any other file is kept, including one that cannot be parsed.
func removeZeroSignState(home nodehome.Dir) error {
	if zero, err := hasZeroSignState(home); !zero {
		return err
	}
	if err := os.Remove(home.ValidatorStateFile()); err != nil {
		return err
	}
	return atomicfile.SyncDir(home.DataDir())
}

// laterArchives returns the configured archives that have blocks after the backup. It fails if an
// archive cannot be read, or if its blocks cannot be replayed.
func laterArchives(ctx context.Context, b *backup.Backup, h *emptyHome) (later []*archive.Archive, err error) {
	dirs, err := configuredArchives(ctx, b, h)
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		a, err := openCurrentArchive(dir, h.genesis)
		if err != nil {
			return nil, fmt.Errorf("storage.archive cannot be read: %w; mount or repair %s", err, dir)
		}
		if a.Last() > b.Height {
			later = append(later, a)
		}
	}
	if len(later) == 0 {
		return nil, nil
	}
	if !slices.ContainsFunc(later, func(a *archive.Archive) bool { return a.First() <= b.Height+1 }) {
		return nil, fmt.Errorf("%s has blocks %d to %d, but not block %d; use a newer backup", later[0].Dir, later[0].First(), later[0].Last(), b.Height+1)
	}
	return later, nil
}

// openCurrentArchive opens an archive of the network g, and fails if the archive's manifest omits block files.
func openCurrentArchive(dir string, g *genesis.Document) (*archive.Archive, error) {
	last, err := archive.LastHeight(dir)
	if err != nil {
		return nil, err
	}
	a, err := archive.Open(dir)
	if err != nil {
		return nil, err
	}
	if a.Last() < last {
		return nil, fmt.Errorf("its manifest ends at block %d, but its files reach block %d", a.Last(), last)
	}
	return a, a.Of(g)
}

// configuredArchives returns the directories that storage.archive names in the home's settings and in the
// backup's settings. The two can differ if the home was lost and then initialised again.
func configuredArchives(ctx context.Context, b *backup.Backup, h *emptyHome) (dirs []string, err error) {
	file, err := b.StoredFile(ctx, filepath.Base(h.home.ConfigFile()))
	if err != nil {
		return nil, err
	}
	backedUp, err := config.Load(file)
	if err != nil {
		return nil, err
	}
	for _, setting := range []string{h.config.Storage.Archive, backedUp.Storage.Archive} {
		if localpath.CheckUnlessExists(string(h.home), setting) != nil { // the value may contain a password
			return nil, errors.New("storage.archive is not a local path, so any archive was stored under that name in the old home: " +
				"copy that directory into this home")
		}
		if dir := config.In(string(h.home), setting); dir != "" && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs, nil
}
