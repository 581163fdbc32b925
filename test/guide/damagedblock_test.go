//go:build long && unix

package guide

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestSoleValidatorKeepsNewerBlocksIfAnOldOneIsDamaged runs "Recovering from a damaged old block" in docs/recover/one-node.md. The
// section's code blocks become the shell functions of the scenario in testdata/damagedblock.sh.
func TestSoleValidatorKeepsNewerBlocksIfAnOldOneIsDamaged(t *testing.T) {
	t.Parallel()
	names := []string{"restore_scratch", "archive_backup", "archive_node", "verify", "move_aside", "restore", "resume"}
	blocks := commands(t, "../../docs/recover/one-node.md")
	first := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "/srv/scratch") })
	if first < 0 || len(blocks)-first != len(names) {
		t.Fatalf("the page does not end with the procedure's %d code blocks", len(names))
	}
	examples := strings.NewReplacer("/srv/", "srv/", "/mnt/", "mnt/", "812", "$((LAST + 1))")
	var script strings.Builder
	for i, block := range blocks[first:] {
		fmt.Fprintf(&script, "%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/damagedblock.sh")
	if err != nil {
		t.Fatal(err)
	}
	run(t, freshPorts(t, script.String()+string(scenario)))
}
