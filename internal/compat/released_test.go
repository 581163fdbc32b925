package compat

import (
	"os"
	"testing"

	"github.com/tallystick/tallystick/internal/compat/released"
	"github.com/tallystick/tallystick/internal/network"
)

func TestMain(m *testing.M) {
	network.UsePorts(11_200, 800) // docs/decisions/0005
	network.Main(m)
}

// forEach runs a test once for each release, in parallel.
func forEach(t *testing.T, releases []released.Release, test func(*testing.T, released.Release)) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// buildReleases returns the path of each release's binary. It skips the test unless
// TALLY_RELEASED is set, because building is slow and needs the Git history.
func buildReleases(t *testing.T, releases ...released.Release) map[released.Release]string {
	t.Helper()
	if os.Getenv("TALLY_RELEASED") == "" {
		t.Skip("this test builds earlier releases; run it with TALLY_RELEASED=1 go test ./internal/compat")
	}
	binaries := map[released.Release]string{}
	for _, r := range releases {
		source, err := r.CachedSource()
		if err == nil {
			binaries[r], err = r.Build(source, t.TempDir())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return binaries
}
