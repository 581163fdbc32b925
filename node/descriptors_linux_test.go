//go:build long

package node

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/tools/doctor"
	"github.com/tallystick/tallystick/tools/recovery"
)

// Each command runs in a child process, because the limit applies to a whole process.
func TestALackOfFileDescriptorsIsNotReportedAsDamage(t *testing.T) {
	const variable = "DESCRIPTOR_TEST_COMMAND"
	if request := os.Getenv(variable); request != "" {
		runWithFewDescriptors(t, request)
		return
	}
	t.Parallel()
	net, dir := newTestnet(t, 1), filepath.Join(t.TempDir(), "backup")
	net.startAll()
	net.reach(0, 5)
	net.stop()
	blames := regexp.MustCompile(`damaged|corrupt|failed verification|aside`)
	for _, command := range []string{"backup", "check", "doctor"} {
		for limit := 10; ; limit += 2 {
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
			child.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d %q %q", variable, command, limit, net.files.Home(0), dir))
			out, err := child.CombinedOutput()
			if blames.Match(out) || err != nil && !strings.Contains(string(out), syscall.EMFILE.Error()) || limit > 200 {
				t.Fatalf("%s with %d descriptors: %v: %s", command, limit, err, out)
			}
			if err == nil {
				break
			}
		}
	}
}

func runWithFewDescriptors(t *testing.T, request string) {
	var command, home, dir string
	var limit uint64
	_, err := fmt.Sscanf(request, "%s %d %q %q", &command, &limit, &home, &dir)
	noErrors(t, err, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: limit}))
	switch command {
	case "backup":
		_, _, err = recovery.Backup(t.Context(), home, dir, quietly)
	case "check":
		_, err = recovery.CheckBackup(t.Context(), dir, false, quietly)
	case "doctor":
		var report *doctor.Report
		if report, err = doctor.Examine(t.Context(), nodehome.Dir(home), doctor.Options{}); err == nil {
			fmt.Print(report.Text())
		}
	}
	noErrors(t, err)
}
