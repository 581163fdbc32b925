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
// page's first code block and those of the section become the shell functions of the scenario in testdata/damagedblock.sh.
func TestSoleValidatorKeepsNewerBlocksIfAnOldOneIsDamaged(t *testing.T) {
	t.Parallel()
	names := []string{"move_aside", "restore_scratch", "archive_backup", "archive_node", "verify", "restore", "resume"}
	blocks := commands(t, "../../docs/recover/one-node.md")
	first := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "/srv/scratch") })
	if first < 0 || len(blocks)-first != len(names)-1 {
		t.Fatalf("the page does not end with the procedure's %d code blocks", len(names)-1)
	}
	examples := strings.NewReplacer("/srv/", "srv/", "/mnt/", "mnt/", "812", "$((LAST + 1))")
	var script strings.Builder
	for i, block := range slices.Concat(blocks[:1], blocks[first:]) {
		fmt.Fprintf(&script, "%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/damagedblock.sh")
	if err != nil {
		t.Fatal(err)
	}
	run(t, freshPorts(t, script.String()+string(scenario)))
}
