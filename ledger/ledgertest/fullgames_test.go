//go:build long

package ledgertest

import (
	"maps"
	"slices"
	"testing"
)

// TestFullGames runs the long variant of each randomised game; see checkUntilSeen.
func TestFullGames(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(games())) {
		t.Run(name, games()[name])
	}
}
