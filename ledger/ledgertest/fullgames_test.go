//go:build long

package ledgertest

import (
	"maps"
	"slices"
	"testing"
)

// TestFullGames runs each randomised test with its full number of cases, and requires it to cover all its expected
// outcomes. See checkUntilSeen.
func TestFullGames(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(games())) {
		t.Run(name, games()[name])
	}
}
