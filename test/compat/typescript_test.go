//go:build long

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// The current TypeScript client must resume listing deposits from an old release's cursor. It must also honour the
// idempotency keys that the release's Go and TypeScript clients stored, and treat both stores as kept.
func TestTypeScriptClientAcceptsOldCursorsAndIdempotencyKeys(t *testing.T) {
	if _, err := exec.LookPath("npm"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("it needs Node.js 26 and npm")
	}
	if out, err := exec.Command("../../scripts/build-typescript").CombinedOutput(); err != nil {
		t.Fatalf("build the TypeScript package: %v\n%s", err, out)
	}
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		n.resumeDeposits()
		n.repeatKeyed(func(p homes.KeyedPayment) string { return n.typeScript(p.TypeScriptArguments(time.Hour, patience)...) })

		successor := unpack(t, r, homes.SuccessorNode)
		successor.start()
		for _, p := range successor.newKeys() {
			successor.typeScript(p.TypeScriptArguments(time.Hour, patience)...)
		}
	})
}

// cursorHash matches the end of a cursor that has its block's hash. The cursors of release 0.4.0 have only the position.
var cursorHash = regexp.MustCompile(`(:\d+:-?\d+):[0-9a-f]{16}"`)

// resumeDeposits lists deposits from the first recorded batch's cursor. It expects the remaining recorded batches, with
// the same deposit IDs.
func (n *opened) resumeDeposits() {
	var batches []struct {
		Cursor   string
		Deposits []struct{ Height uint64 }
	}
	check(n.t, json.Unmarshal(n.was.Deposits, &batches))
	last := batches[len(batches)-1].Deposits[0].Height
	now := n.typeScript("deposits", ledgertest.Address("bob").String(), fmt.Sprint(last), batches[0].Cursor)
	if !slices.Contains(sinceFifth, n.release) {
		now = cursorHash.ReplaceAllString(now, `$1"`)
	}
	if difference := covers(decode(n.t, []byte(now)), decode(n.t, n.was.Deposits).([]any)[1:], "batches"); difference != "" {
		n.t.Error(difference)
	}
}

// typeScript calls the current package in the fixture's directory, and returns the result.
func (n *opened) typeScript(arguments ...string) string {
	n.t.Helper()
	here, err := os.Getwd()
	check(n.t, err)
	cmd := exec.CommandContext(n.t.Context(), "node", filepath.Join(here, "homes/client.mjs"), filepath.Join(here, "../../client/typescript"))
	cmd.Args = append(cmd.Args, arguments...)
	cmd.Dir = n.dir
	cmd.Stderr = n.t.Output()
	cmd.Env = append(os.Environ(), "TALLY_RPC="+n.rpc, "TALLY_API_KEY="+n.was.APIKey)
	out, err := cmd.Output()
	check(n.t, err)
	return string(out)
}
