package app

import (
	"testing"
	"time"
)

const blockMost = 4 << 20

// The network can transfer only 100 kB per consensus round. The block size limit must fall until blocks are committed
// again, even with a large backlog.
func TestBlockSizeLimitAdaptsToNetworkBandwidth(t *testing.T) {
	const line, round = 100_000, time.Second
	var c congestion
	now := time.Unix(1_800_000_000, 0)
	waiting := uint64(blockMost)
	last := int32(0)
	for height := range 200 {
		began := now
		for rounds := int32(0); ; rounds++ {
			size := waiting
			if most := c.weightLimit(now, began); most > 0 {
				size = min(size, most)
			}
			now = now.Add(round)
			if size <= line {
				c.committed(now, size, last, blockMost)
				waiting, last = waiting-size+line/2, rounds
				break
			}
			if rounds > 20 {
				t.Fatalf("height %d: a block of %d bytes is proposed after %s", height, size, now.Sub(began))
			}
		}
		if height > 20 && now.Sub(began) > 4*round {
			t.Fatalf("height %d took %s", height, now.Sub(began))
		}
	}
	if waiting > blockMost {
		t.Errorf("%d bytes wait at the end", waiting)
	}
}

func TestBlockSizeLimitFallsWhenBlocksAreLateAndThenRecovers(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	var c congestion
	c.committed(start, 1<<20, 0, blockMost)
	for _, test := range []struct {
		name string
		late time.Duration // time since the last block
		came time.Duration // time between the last block and the arrival of the oldest transaction
		want uint64        // expected block weight limit; 0 means that blocks are not reduced
	}{
		{"in time", lateBlockThreshold - 1, 0, 0},
		{"late", lateBlockThreshold, 0, 1 << 20},
		{"later", 5 * lateBlockThreshold, 0, 1 << 16},
		{"very late", time.Hour, 0, minPacedWeight},
		{"an idle network", time.Hour, time.Hour - 1, 0},
		{"a clock set back", -time.Hour, 0, 0},
	} {
		if got := c.weightLimit(start.Add(test.late), start.Add(test.came)); got != test.want {
			t.Errorf("%s: %d, want %d", test.name, got, test.want)
		}
	}
	c.committed(start, 1<<18, 0, blockMost)
	c.committed(start, 1000, 1, blockMost) // reports a commit in round 1, so round 0 failed
	if got := c.weightLimit(start, start); got != 1<<18 {
		t.Errorf("after a later round: %d", got)
	}
	for range 7 {
		c.committed(start, 1000, 0, blockMost)
	}
	if got := c.weightLimit(start, start); got != 0 {
		t.Errorf("seven blocks later there is still a limit of %d", got)
	}
}

// Consensus rounds also fail when a validator is offline, without any congestion. If blocks are small, failed rounds must
// not lower the block size limit, which would slow down a later burst of transactions.
func TestQuietNetworkIsNotTreatedAsCongested(t *testing.T) {
	var c congestion
	now := time.Unix(1_800_000_000, 0)
	for height := range int32(40) {
		round := int32(0)
		if height%4 == 0 {
			round = 1
		}
		c.committed(now, 1000, round, blockMost)
		if got := c.weightLimit(now, now); got != 0 {
			t.Fatalf("height %d: a limit of %d", height, got)
		}
	}
}
