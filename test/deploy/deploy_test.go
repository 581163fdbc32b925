package deploy

import (
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const panicVariable = "TALLY_TEST_PANIC"

func TestMain(m *testing.M) {
	if os.Getenv(panicVariable) != "" {
		panic("requested by " + panicVariable)
	}
	os.Exit(m.Run())
}

// find returns the first group of each match of pattern in a file of the repository. It fails
// the test if there is no match.
func find(t *testing.T, file, pattern string) (groups []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", file))
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllSubmatch(text, -1) {
		groups = append(groups, string(match[min(1, len(match)-1)]))
	}
	if len(groups) == 0 {
		t.Fatalf("%s has no match for %s", file, pattern)
	}
	return groups
}

func TestSystemdUnitRestartsTheNodeAfterAPanicButNotAConfigError(t *testing.T) {
	const unit = "deploy/tally.service"
	crash := exec.Command(os.Args[0])
	crash.Env = append(os.Environ(), panicVariable+"=1", "GOTRACEBACK=single")
	if output, _ := crash.CombinedOutput(); !strings.Contains(string(output), "panic: requested") {
		t.Fatalf("the process did not panic: %s", output)
	}
	panicCode := strconv.Itoa(crash.ProcessState.ExitCode())

	find(t, unit, `^Restart=(on-failure|always)$`)
	find(t, unit, `^RestartForceExitStatus=.*(SIGHUP)`) // a reload can arrive before the process has a signal handler
	prevented := strings.Fields(strings.Join(find(t, unit, `^RestartPreventExitStatus=(.*)$`), " "))
	if slices.Contains(prevented, panicCode) {
		t.Errorf("%s prevents a restart after exit code %s, which is that of a panic", unit, panicCode)
	}
	if !slices.Contains(prevented, "3") {
		t.Errorf("%s restarts after a configuration error; in a signer's copy, a wrong PIN would lock the HSM", unit)
	}
}

// Audits and the verification of snapshots and backups need a temporary directory.
func TestContainersHaveAWritableTmp(t *testing.T) {
	// COPY preserves the mode of a subdirectory, but not that of the source directory itself.
	root := find(t, "Dockerfile", `mkdir -m 1777 (\S+)/tmp$`)[0]
	find(t, "Dockerfile", `^COPY --from=build `+root+`/ /$`)

	// The Compose file and the Helm chart make the root file system read-only, so both must mount a volume at /tmp.
	for _, volumes := range find(t, "deploy/compose.yml", `volumes: \[(.*?)\]`) {
		if !strings.Contains(volumes, `"/tmp"`) {
			t.Errorf("a service in deploy/compose.yml has no /tmp among %s", volumes)
		}
	}
	volume := find(t, "deploy/helm/templates/node.yaml", `name: (\w+), mountPath: /tmp}`)[0]
	find(t, "deploy/helm/templates/node.yaml", `name: `+volume+`, emptyDir:`)
}

func TestDockerImageContainsTheBinaryThatTheHelmChartRuns(t *testing.T) {
	binary := find(t, "deploy/helm/templates/node.yaml", `command: \[/([\w-]+), `)[0]
	find(t, "Dockerfile", `-o /out/ .*\./cmd/`+binary+`\b`)
	find(t, "Dockerfile", `^COPY --from=build .*/out/`+binary+` .*/$`)
}

// scripts/release also takes its Go version from the Dockerfile.
func TestDockerfileAndGoModUseTheSameGoMinorVersion(t *testing.T) {
	minimum := "go" + find(t, "go.mod", `^go (\S+)$`)[0]
	image := "go" + find(t, "Dockerfile", `^FROM golang:(\d+\.\d+\.\d+)-\w+ AS build$`)[0]
	if minimum != version.Lang(image)+".0" {
		t.Errorf("the image uses %s, so go.mod should require %s.0, not %s", image, version.Lang(image), minimum)
	}
}

func TestHelmChartAndPrometheusAlertsUseTheSameJobLabel(t *testing.T) {
	label := find(t, "deploy/helm/templates/node.yaml", `dict "job" "(\w+)"`)[0]
	for _, job := range find(t, "deploy/alerts.yml", `\bjob="(\w+)"`) {
		if job != label {
			t.Errorf("an alert selects the job %q, but the chart sets %q", job, label)
		}
	}
}
