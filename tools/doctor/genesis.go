package doctor

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/rpc/wire"
)

// differentGenesis finds a node without blocks whose genesis document differs from that of the validators or of a peer.
func differentGenesis(e *evidence) []Finding {
	if height, known := e.height(); known && height > 0 {
		return nil
	}
	f := Finding{Cost: "nodes with different documents reject each other's blocks", Remedy: comet.GenesisRemedy}
	claimed := e.reported().Find(wire.CauseGenesisDiffers).Message
	switch proven, err := textfile.Read(e.home.GenesisMismatchFile(), textfile.MaxBytes); {
	case err == nil:
		f.Severity, f.Problem = Failure, strings.TrimSpace(string(proven))
	case claimed != "":
		f.Severity, f.Problem = Warning, claimed
	case !errors.Is(err, fs.ErrNotExist):
		f.Severity, f.Problem = Unknown, "cannot check whether "+comet.GenesisDiffers+": "+err.Error()
	default:
		return nil
	}
	return []Finding{f}
}
