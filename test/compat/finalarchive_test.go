//go:build long

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/tools/successor"
)

// In release 0.3.0, `archive create --final` wrote no marker file. Such an archive is accepted only if the operator
// states its last height, or repeats the command with the current release.
func TestOldArchiveNotMarkedFinalIsAcceptedOnlyIfItsLastHeightIsGiven(t *testing.T) {
	t.Parallel()
	n := unpack(t, sinceThird[0], homes.Stopped)
	g, err := genesis.Read(filepath.Join(n.dir, homes.SuccessorGenesis))
	check(t, err)
	verify := func(stated ledger.Height) error {
		o := n.sources(homes.Archive)
		o.LastBlock = stated
		_, err := successor.Verify(t.Context(), o, g)
		return err
	}
	last := ledger.Height(n.was.Height)
	if verify(last) == nil {
		t.Error("an archive that lacks the last block was accepted")
	}

	n.tally("archive", "create", "--final", "--home", homes.Stopped, homes.Archive)
	check(t, os.Remove(archive.FinalFile(filepath.Join(n.dir, homes.Archive), last)))
	if err := verify(0); !strings.Contains(fmt.Sprint(err), "this release's `tally archive create --final`") {
		t.Errorf("without the marker: %v", err)
	}
	check(t, verify(last))
	n.tally("archive", "create", "--final", "--home", homes.Stopped, homes.Archive)
	check(t, verify(0))
}
