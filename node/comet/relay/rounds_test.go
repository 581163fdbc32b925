package relay

import (
	"slices"
	"testing"
	"time"
)

func TestRoundIsAnnouncedAtGrowingIntervalsUntilItChanges(t *testing.T) {
	var b backoff[position]
	var sent []int
	for second := range 102 {
		if b.due(position{7, int32(second / 100)}, time.Unix(int64(second), 0)) {
			sent = append(sent, second)
		}
	}
	if want := []int{0, 1, 2, 4, 8, 16, 32, 62, 92, 100, 101}; !slices.Equal(sent, want) {
		t.Errorf("announced at %v, want %v", sent, want)
	}
}
