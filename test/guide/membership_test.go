//go:build long && unix

package guide

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The code blocks of docs/network/founding.md and docs/network/members.md become the shell functions of the scenario in
// testdata/membership.sh. Prometheus then evaluates the alert rules on the nodes' metrics.
func TestMembersAreAddedMovedAndRemovedWithoutRestartingOthers(t *testing.T) {
	t.Parallel()
	founding := commands(t, "../../docs/network/founding.md")
	stop := len(founding) - 1
	blocks := append([]string{strings.Join(founding[:stop], ""), founding[stop]}, commands(t, "../../docs/network/members.md")...)
	names := []string{
		"found", "stop_network",
		"create_node", "add_peer", "propose_admission", "vote_on_admission", "start_new_node", "reload", "confirm", "withdraw",
		"stop_for_move", "start_after_move", "sign_card", "apply_card",
		"check_others", "propose_removal", "vote", "retire", "remove_peers",
	}
	if len(blocks) != len(names) {
		t.Fatalf("the pages have %d steps, and the scenario runs %d", len(blocks), len(names))
	}
	examples := strings.NewReplacer(
		"/srv/tally", "$home", "MEMBER-ADDRESS", "$MEMBER", "NODE-ID", "$NODE", "--remove", "--yes --remove",
		"PROPOSAL yes", "$PROPOSAL yes --yes --accept chainHalt", // on a busy machine, late votes look like an outage
		"--admit", "--yes --admit", "--resolution", "--yes --resolution", "PROPOSAL\n", "$PROPOSAL --yes\n", "tally init", "tally init --light",
		"node.bank-e.example:26656", "127.0.0.1:4105 --rpc-listen 127.0.0.1:4205 --metrics-listen 127.0.0.1:4305",
	)
	metrics := t.TempDir()
	var script strings.Builder
	fmt.Fprintf(&script, "METRICS=%q\n", metrics)
	for i, block := range blocks {
		fmt.Fprintf(&script, "%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/membership.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Log(regexp.MustCompile(`payments: .*`).FindString(run(t, freshPorts(t, script.String()+string(scenario)))))

	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("CI") != "true" {
		t.Log("promtool (Debian's prometheus) is missing, so the alert rules are not evaluated")
		return
	}
	expectNoSamples(t, filepath.Join(metrics, "before-reload"), `absent(ALERTS{alertname="TallystickPeersMissing"})`)
	for _, bank := range []string{"bank-a", "bank-b", "bank-c", "bank-e"} {
		expectNoSamples(t, filepath.Join(metrics, bank), "ALERTS") // includes the alerts that are only pending
	}
}

// expectNoSamples checks that a query has no result after the alert rules have seen a file's metrics for ten minutes.
func expectNoSamples(t *testing.T, file, query string) {
	t.Helper()
	type object = map[string]any
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var series []object
	for _, sample := range regexp.MustCompile(`(?m)^(tally.*) (-?\d\S*)$`).FindAllStringSubmatch(string(text), -1) {
		series = append(series, object{"series": sample[1], "values": strings.TrimSpace(strings.Repeat(sample[2]+" ", 11))})
	}
	rules, err := filepath.Abs("../../deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	test, err := json.Marshal(object{"rule_files": []string{rules}, "tests": []object{{
		"interval": "1m", "input_series": series, "promql_expr_test": []object{{"expr": query, "eval_time": "10m"}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file+".yml", test, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file+".yml").CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", filepath.Base(file), err, out)
	}
}
