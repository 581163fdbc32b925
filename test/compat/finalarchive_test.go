//go:build long

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/tools/successor"
)

// In release 0.3.0, `archive create --final` wrote no marker file. Such an archive is accepted, because the operator
// states the last height.
func TestOldArchiveNotMarkedFinalIsAcceptedIfItHasTheLastBlock(t *testing.T) {
	t.Parallel()
	n := unpack(t, sinceThird[0], homes.Stopped)
	g, err := genesis.Read(filepath.Join(n.dir, homes.SuccessorGenesis))
	check(t, err)
	verify := func() error {
		_, err := successor.Verify(t.Context(), n.sources(homes.Archive), g)
		return err
	}
	last := ledger.Height(n.was.Height)
	if verify() == nil {
		t.Error("an archive that lacks the last block was accepted")
	}

	n.tally("archive", "create", "--final", "--home", homes.Stopped, homes.Archive)
	check(t, os.Remove(archive.FinalFile(filepath.Join(n.dir, homes.Archive), last)))
	check(t, verify())
}
