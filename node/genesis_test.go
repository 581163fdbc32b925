//go:build long

package node

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/tools/doctor"
)

// One validator's genesis document differs in an asset name. The test checks the diagnosis and the repair described under
// "Different genesis documents" in docs/recover/troubleshooting.md.
func TestGenesisMismatchIsDiagnosed(t *testing.T) {
	t.Parallel()
	const odd = 3
	n := newTestnet(t, 4)
	home := n.files.Home(odd)
	diagnosed := func(want doctor.Severity) {
		t.Helper()
		n.until("doctor reports the difference as a "+string(want), func() bool {
			report, err := doctor.Examine(t.Context(), home, doctor.Options{})
			return err == nil && slices.ContainsFunc(report.Findings, func(f doctor.Finding) bool {
				return f.Severity == want && strings.HasPrefix(f.Problem, comet.GenesisDiffers)
			})
		})
	}
	right, err := os.ReadFile(home.GenesisFile())
	wrong := bytes.Replace(right, []byte("US Dollar"), []byte("US Dollars"), 1)
	noErrors(t, err, os.WriteFile(home.GenesisFile(), wrong, 0o644), config.Write(home.ConfigFile(), n.configuration(odd)))
	n.start(odd)
	n.start(0)
	n.explains(0, comet.GenesisDiffers, n.nodes[odd].ID())
	diagnosed(doctor.Warning)

	n.until("consensus has started", func() bool { return !n.nodes[odd].engine.Syncing() })
	n.start(1)
	n.start(2)
	n.wantExit(odd, "consensus stopped at height 1: "+comet.GenesisDiffers)
	diagnosed(doctor.Failure)
	n.reach(0, 4)
	if status := n.nodes[0].monitor.Explain(); status.Has(wire.CauseGenesisDiffers) {
		t.Errorf("a node that has blocks reports: %s", status)
	}

	n.forget(odd)
	n.start(odd) // now it receives block 1 through block sync
	diagnosed(doctor.Failure)

	n.stop(odd)
	n.forget(odd)
	noErrors(t, os.WriteFile(home.GenesisFile(), right, 0o644))
	n.start(odd)
	n.voting(odd)
}
