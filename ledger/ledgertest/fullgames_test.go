//go:build long

package ledgertest

import (
	"maps"
	"slices"
	"testing"
)

// This test reruns each randomised test with its full number of cases, and fails if an expected outcome never occurs. See
// checkUntilSeen.
func TestRandomisedTestsReachAllExpectedOutcomes(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(games())) {
		t.Run(name, games()[name])
	}
}
