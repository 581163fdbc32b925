//go:build long && unix

package guide

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// TestRecoveryGuideCommandsWork runs every command of docs/RECOVERY.md and docs/recover/not-voting.md with the real program. Their code
// blocks become the shell functions of the scenario in testdata/recovery.sh.
func TestRecoveryGuideCommandsWork(t *testing.T) {
	t.Parallel()
	names := []string{
		"find_latest", "copy_moved_data", "save_moved_data", "restore", "check_status", "resume", "reindex", "look_up", "reset_signer",
		"diagnose", "resume_paused", "abandon", "consent", "start_over",
	}
	blocks := append(commands(t, "../../docs/RECOVERY.md"), commands(t, "../../docs/recover/not-voting.md")...)
	if len(blocks) != len(names) {
		t.Fatalf("the pages have %d code blocks, and the scenario runs %d", len(blocks), len(names))
	}
	examples := strings.NewReplacer(
		"/srv/", "srv/", "/mnt/", "mnt/", "NODEID@10.0.0.2:26659", "$NODE@127.0.0.1:26659",
		"811", "$LAST", "812", "$((LAST + 1))", "0x5f3c…", "$TX",
		"2027-01-31T18:00:00Z", time.Now().Add(time.Hour).Format(time.RFC3339), "tally start", "exec tally start",
		// exec makes $! the PID of tally instead of a subshell.
		"tally signer start", "exec tally signer start", "tally explorer", "exec tally explorer",
	)
	var script strings.Builder
	for i, block := range blocks {
		fmt.Fprintf(&script, "%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/recovery.sh")
	if err != nil {
		t.Fatal(err)
	}
	run(t, freshPorts(t, script.String()+string(scenario)))
}
