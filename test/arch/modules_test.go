package arch

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// modernc.org/sqlite works only with the version of modernc.org/libc for which it was generated. Updating another
// dependency can raise the libc version by accident.
func TestLibcVersionMatchesSQLiteRequirement(t *testing.T) {
	list := func(format, module string) string {
		out, err := exec.Command("go", "list", "-m", "-f", format, module).Output()
		if err != nil {
			t.Fatalf("go list %s: %v", module, err)
		}
		return strings.TrimSpace(string(out))
	}
	const libc = "modernc.org/libc"
	required, err := os.ReadFile(list("{{.GoMod}}", "modernc.org/sqlite"))
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(required))
	if got, want := list("{{.Version}}", libc), words[slices.Index(words, libc)+1]; got != want {
		t.Errorf("go.mod selects %s %s, but SQLite requires exactly %s", libc, got, want)
	}
}
