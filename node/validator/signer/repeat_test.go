package signer

import (
	"testing"
	"testing/synctest"
	"time"
)

// failRetries makes the node retry its vote, and requires each retry to fail.
func (k *strictSigner) failRetries(count int) {
	k.v.t.Helper()
	for range count {
		if late := k.v.signMissed(); late != nil {
			k.v.t.Fatalf("the node casts %v", late)
		}
	}
}

func wantIncreasing(t *testing.T, timestamps []time.Time, count int) {
	t.Helper()
	if len(timestamps) != count {
		t.Fatalf("got %d requests, want %d", len(timestamps), count)
	}
	for i := 1; i < count; i++ {
		if !timestamps[i].After(timestamps[i-1]) {
			t.Errorf("request %d has the timestamp %s, which is not after %s", i+1, timestamps[i], timestamps[i-1])
		}
	}
}

// forEachClock runs a test with a clock that has passed the timestamps of consensus, and with one that has stepped back
// since consensus read it. The clock does not advance during the test.
func forEachClock(t *testing.T, test func(*testing.T, *strictSigner)) {
	for name, step := range map[string]time.Duration{"forward": time.Hour, "back": -time.Hour} {
		t.Run("the clock steps "+name, func(t *testing.T) {
			forEachConnection(t, func(t *testing.T, k *strictSigner) {
				synctest.Test(t, func(t *testing.T) {
					k.v.t, k.v.began = t, time.Now().Add(-step)
					test(t, k)
				})
			})
		})
	}
}

func TestEachRetryOfAVoteHasALaterTimestamp(t *testing.T) {
	forEachClock(t, func(t *testing.T, k *strictSigner) {
		for _, at := range []HRS{{20, 0, StepPrevote}, {20, 0, StepPrecommit}} {
			k.fault = errNoLeader
			k.v.fails(k.request(at, 1), "no leader")
			k.failRetries(3)
			k.recovers(at, 1)
			wantIncreasing(t, k.timestamps[at], 5)
		}
	})
}

func TestEachRepeatedProbeHasALaterTimestamp(t *testing.T) {
	probed, next := HRS{20, 0, StepPrecommit}, HRS{20, 1, StepPrevote}
	t.Run("for a skipped precommit", func(t *testing.T) {
		forEachClock(t, func(t *testing.T, k *strictSigner) {
			k.fault = errNoLeader
			k.v.fails(k.request(next, 1), "no leader")
			k.failRetries(3)
			k.recovers(next, 1)
			wantIncreasing(t, k.timestamps[probed], 5)
		})
	})
	t.Run("for an unanswered precommit, after a restart", func(t *testing.T) {
		forEachClock(t, func(t *testing.T, k *strictSigner) {
			k.fault = errNoLeader
			k.v.fails(k.request(probed, 1), "no leader")
			k.restartNode()
			k.v.fails(k.request(next, 1), "no leader")
			k.failRetries(3)
			k.recovers(next, 1)
			wantIncreasing(t, k.timestamps[probed], 6)
			if first := k.timestamps[probed][1]; first.Before(time.Now()) {
				t.Errorf("the first probe has the timestamp %s, which is behind the clock", first)
			}
		})
	})
}
