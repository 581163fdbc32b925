//go:build long

package archiver

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	cometstore "github.com/cometbft/cometbft/store"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// A block can be archived only once the next block exists. With fewer than two blocks, extend must fail. Otherwise it
// would report any archive as up to date, even one from another network.
func TestArchivingFailsOnANodeWithoutBlocks(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "archive")
	err := extend(t.Context(), "home", chaindb.Chain{BlockStore: cometstore.NewBlockStore(cometdb.NewMemDB())},
		control.Request{Dir: dir}, 0, control.Reporter{})
	if err == nil || !strings.Contains(err.Error(), "once it has two") {
		t.Errorf("%v", err)
	}
}

func TestExistingNodeCreatesNoArchiveIfItsVolumeMayBeUnmounted(t *testing.T) {
	t.Parallel()
	home, mountPoint := t.TempDir(), t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "volume"), 0o700); err != nil {
		t.Fatal(err)
	}
	for dir, withBlocks := range map[string]bool{
		mountPoint: false, filepath.Join(mountPoint, "archive"): false, filepath.Join(home, "volume"): false,
		filepath.Join(home, "volume", "archive"): false, filepath.Join(home, "archive"): true,
	} {
		if !mayStartArchive(nodehome.Dir(home), dir, 0) || mayStartArchive(nodehome.Dir(home), dir, 203) != withBlocks {
			t.Errorf("%s: a new node must start an archive, and a node with blocks: %t", dir, withBlocks)
		}
	}
}

func TestNewWriterRejectsAWrongGenesisOrAPathInTheDataDir(t *testing.T) {
	home := nodehome.Dir(t.TempDir())
	text, err := os.ReadFile("../../../test/compat/testdata/b3fdabc/homes/genesis.json")
	if err := errors.Join(err, os.WriteFile(home.GenesisFile(), text, 0o600), os.Mkdir(home.DataDir(), 0o700),
		os.WriteFile(home.GenesisHashFile(), []byte("1234\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		t.TempDir():                              "which has the hash 1234",
		filepath.Join(home.DataDir(), "archive"): "inside the node's data directory",
	} {
		if _, err := newWriter(t.Context(), home, chaindb.Chain{}, dir, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
