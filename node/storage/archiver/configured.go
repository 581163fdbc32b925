package archiver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/localpath"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// NewKeeper returns the keeper of the archive that storage.archive names, and registers its metrics. If the
// setting is unusable, NewKeeper logs the reason and returns false. The node must then not prune.
func NewKeeper(ctx context.Context, home nodehome.Dir, chain chaindb.Chain, setting string, r prometheus.Registerer, log *slog.Logger) (*archive.Keeper, bool) {
	dir := config.In(string(home), setting)
	mayStart := mayStartArchive(home, dir, chain.Height())
	w, err := newWriter(ctx, home, chain, dir, restFactor)
	if notLocal := localpath.Check(string(home), setting); notLocal != nil {
		err = fmt.Errorf("storage.archive %w", notLocal)
	}
	if err != nil {
		log.Error("nothing is archived or pruned until storage.archive is corrected and the node is restarted", "err", err)
		r.MustRegister(archive.FailedMetrics())
		return nil, false
	}
	w.MayStart = mayStart
	keeper := archive.NewKeeper(w, archive.KnownIn(string(home)), log)
	r.MustRegister(keeper)
	return keeper, true
}

// mayStartArchive reports whether a node that starts at the given height may create its archive automatically. A
// node with blocks may have been restored or upgraded while the archive's volume was not mounted, so it may create
// the archive only if dir is directly inside the home and does not exist yet.
func mayStartArchive(home nodehome.Dir, dir string, height int64) bool {
	_, err := os.Lstat(dir)
	return height == 0 || errors.Is(err, fs.ErrNotExist) && filepath.Dir(filepath.Clean(dir)) == string(home)
}

// Check returns an error if the node could start but would be unable to extend its archive. A missing archive
// is not an error if the node has never written to that directory. Config.UnsafeSettings reports a path that is not local.
func Check(c config.Storage, home nodehome.Dir) error {
	if c.Archive == "" || localpath.Check(string(home), c.Archive) != nil {
		return nil
	}
	dir := config.In(string(home), c.Archive)
	if err := datadir.CheckOutside(home, dir); err != nil {
		return fmt.Errorf("storage.archive: %w", err)
	}
	a, err := archive.OpenManifest(dir)
	if errors.Is(err, archive.ErrNone) {
		if exists, _ := archive.Exists(dir); !exists && archive.KnownIn(string(home)).MayContain(dir) {
			return fmt.Errorf("storage.archive: %w", archive.Missing(dir))
		}
		return nil
	}
	if err == nil {
		var g *genesis.Document
		if g, err = genesis.Read(home.GenesisFile()); err != nil {
			return nil // the node reports this when it starts
		}
		err = a.Of(g)
	}
	if err != nil {
		return fmt.Errorf("storage.archive: %w", disk.Advise(err, dir))
	}
	return nil
}
