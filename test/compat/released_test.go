//go:build long

package compat

import (
	"testing"

	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

func TestMain(m *testing.M) { network.Main(m) }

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
