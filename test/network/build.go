package network

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const (
	tally       = "github.com/tallystick/tallystick/cmd/tally"
	tallyNode   = "github.com/tallystick/tallystick/cmd/tally-node"
	tallySigner = "github.com/tallystick/tallystick/cmd/tally-signer"
)

// built tracks the binaries that this process has built.
var built struct {
	sync.Mutex
	dir      string          // empty until first used
	programs map[string]bool // by package path
}

// Build returns the path of the tally binary. The first call builds it, which takes minutes if the build
// cache is empty.
func Build(t testing.TB) string {
	t.Helper()
	return build(t, tally)
}

// BuildNode is Build for tally-node.
func BuildNode(t testing.TB) string {
	t.Helper()
	return build(t, tallyNode)
}

// BuildSigner is Build for tally-signer.
func BuildSigner(t testing.TB) string {
	t.Helper()
	return build(t, tallySigner)
}

func build(t testing.TB, program string) string {
	t.Helper()
	built.Lock()
	defer built.Unlock()
	file := filepath.Join(directory(t), path.Base(program))
	if !built.programs[program] {
		// Unlike go build, go run caches the linked binary, so other test packages only copy it.
		if out, err := exec.Command("go", "run", "-exec", "cp", program, file).CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", program, err, out)
		}
		trackSource(t, program)
		if built.programs == nil {
			built.programs = map[string]bool{}
		}
		built.programs[program] = true
	}
	return file
}

// trackSource reads the program's source directories, so that go test invalidates its cached result when
// they change. The program is not linked into the test, so go test would not notice otherwise.
func trackSource(t testing.TB, program string) {
	t.Helper()
	dirs, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if .Main}}{{$.Dir}}{{end}}{{end}}", program).Output()
	if err != nil {
		t.Fatalf("list the packages of %s: %v", program, err)
	}
	for dir := range strings.Lines(string(dirs)) {
		if _, err := os.ReadDir(strings.TrimSpace(dir)); err != nil {
			t.Fatal(err)
		}
	}
}

// Dir returns a directory for build outputs that a package's tests share. Main removes it.
func Dir(t testing.TB) string {
	t.Helper()
	built.Lock()
	defer built.Unlock()
	return directory(t)
}

// directory is like Dir, but the caller must hold the lock.
func directory(t testing.TB) string {
	t.Helper()
	if built.dir == "" {
		dir, err := os.MkdirTemp("", "tallystick-programs-")
		if err != nil {
			t.Fatalf("create a directory for binaries: %v", err)
		}
		built.dir = dir
	}
	return built.dir
}

// Main runs a package's tests and removes their build outputs. Call it from TestMain.
func Main(m *testing.M) {
	code := m.Run()
	if built.dir != "" {
		if err := os.RemoveAll(built.dir); err != nil {
			fmt.Fprintln(os.Stderr, "remove the test binaries:", err)
		}
	}
	os.Exit(code)
}
