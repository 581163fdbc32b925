//go:build long

package statesync

import (
	"encoding/json"
	"errors"
	"math"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

var errFull = errors.New("the disk is nearly full")

// simulateOnSmallDisk is like simulate, but reports a full disk once 40 state chunks have been downloaded into dir.
func simulateOnSmallDisk(t *testing.T, dir string, peers ...*scripted) (ledger.Height, error) {
	t.Helper()
	return simulateIn(t, dir, func() error {
		files, err := filepath.Glob(filepath.Join(dir, "*", "state-*"))
		if len(files) >= 40 {
			return errFull
		}
		return err
	}, peers...)
}

// late delays a peer's first offer until the given second.
func late(p *scripted, second int) *scripted {
	p.offersFrom = second
	return p
}

func TestOnePeerCannotFillTheDisk(t *testing.T) {
	huge := func() *scripted { return paced(t, 9, 1000, 1, 1) }
	small := func() *scripted { return paced(t, 5, 10, 1, 1) }
	growing := paced(t, 8, 10, 1, 1)
	growing.act = func(p *scripted, second int) {
		if second == 4 {
			p.has = huge().has
		}
		p.answer()
	}
	timesOut := small()
	timesOut.act = func(p *scripted, second int) {
		if second < 100 {
			p.requests = nil
		}
		p.answer()
	}
	for name, peers := range map[string][]*scripted{
		"offers at the same time":        {huge(), small()},
		"offers first":                   {huge(), late(small(), 20)},
		"changes its offer":              {growing, small()},
		"honest peer exceeds its budget": {huge(), paced(t, 5, 10, 1, 50)},
		"honest peer times out once":     {huge(), timesOut},
	} {
		t.Run(name, func(t *testing.T) {
			if height, err := simulateOnSmallDisk(t, t.TempDir(), peers...); height != 5 || err != nil {
				t.Errorf("restored height %d, %v", height, err)
			}
		})
	}
}

func TestOversizedPartialDownloadIsDiscarded(t *testing.T) {
	for _, delay := range []int{0, 10} {
		dir := t.TempDir()
		if _, err := simulateOnSmallDisk(t, dir, paced(t, 9, 1000, 1, 1)); !errors.Is(err, errFull) {
			t.Fatalf("without an honest peer: %v", err)
		}
		if height, err := simulateOnSmallDisk(t, dir, paced(t, 9, 1000, 1, 1), late(paced(t, 5, 10, 1, 1), delay)); height != 5 || err != nil {
			t.Errorf("honest offer after %d s: restored height %d, %v", delay, height, err)
		}
	}
}

// The size of an offered snapshot must account for its number of keys. A chunk can contain about 600,000 tiny keys, whose
// hashes need nine times as much space as the chunk.
func TestSnapshotSizeEstimateIncludesItsKeyCount(t *testing.T) {
	for _, keys := range []uint64{9 * 600_000, math.MaxUint64} {
		dense := paced(t, 9, 10, 1, 1)
		dense.has.Keys = keys
		text, err := json.MarshalIndent(dense.has.Manifest, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		dense.has.Text = append(text, '\n')
		if height, err := simulate(t, dense, paced(t, 5, 10, 1, 1)); height != 5 || err != nil {
			t.Errorf("%d keys: restored height %d, %v", keys, height, err)
		}
	}
}

func TestFaultyPeerWithATinySnapshotCannotBlockFetch(t *testing.T) {
	tiny := []*snapshot.Snapshot{paced(t, 3, 3, 1, 1).has, paced(t, 4, 3, 1, 1).has}
	for name, act := range map[string]func(*scripted, int){
		"answers Missing":         func(p *scripted, _ int) { p.refuse(); p.offer() },
		"is silent and re-offers": func(p *scripted, _ int) { p.offer() },
		"withdraws the offer":     func(p *scripted, _ int) { p.reconnect(); p.disconnect() },
		"changes its offer after one chunk": func(p *scripted, _ int) {
			if len(p.requests) > 0 {
				p.answer()
				p.has = tiny[4-p.has.Height]
				p.reconnect()
			}
		},
		"interrupts each honest download": func(p *scripted, second int) {
			if second%40 == 39 {
				p.reconnect()
			} else if len(p.requests) > 0 {
				p.disconnect()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if height, err := simulate(t, &scripted{
				has:   tiny[0],
				chunk: paced(t, 3, 3, 1, 1).chunk,
				act:   act,
			}, paced(t, 9, 30, 1, 1)); height != 9 || err != nil {
				t.Errorf("restored height %d, %v", height, err)
			}
		})
	}
}

func TestLargeSnapshotIsChosenIfTwoPeersOfferASimilarSize(t *testing.T) {
	if height, err := simulate(t, paced(t, 3, 2, 1, 1), paced(t, 9, 30, 1, 1), paced(t, 8, 25, 1, 1)); height != 9 || err != nil {
		t.Errorf("restored height %d, %v", height, err)
	}
}
