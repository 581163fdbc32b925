//go:build long

package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// If pruning is enabled on an old node, nothing is removed until a snapshot is older than the retention period. Until
// then, the doctor must assume that the data keeps growing.
func TestDoctorDetectsThatPruningHasNotStartedYet(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		keep    string
		next    snapshot.Pruning
		started bool
	}{
		{"90d", snapshot.Pruning{AtTime: now.Add(89 * day)}, false},
		{"90d", snapshot.Pruning{AtTime: now.Add(22 * day)}, true},
		{"1000 blocks", snapshot.Pruning{Below: 4990, AtHeight: 5990}, false},
		{"1000 blocks", snapshot.Pruning{Below: 4250, AtHeight: 5250}, true},
	} {
		e := &evidence{now: now, pruning: &test.next, stored: storedChain{height: 5000, heightKnown: true}}
		e.settings.Storage.Keep = test.keep
		if got := e.mayBePruning(365 * day); got != test.started {
			t.Errorf("%+v: started: %v", test, got)
		}
		if text := (&Report{Pruning: e.pruning}).Text(); !strings.Contains(text, e.pruning.String()) {
			t.Error(text)
		}
	}
}
