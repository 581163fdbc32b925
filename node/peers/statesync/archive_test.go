//go:build long

package statesync

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// Fetch prefers a snapshot that leaves no gap after the node's block archive, if the node can safely catch up from it. In
// every case, the archive ends at block 29, and the validator set changed after block 10.
func TestFetchPrefersASnapshotThatLeavesNoGapAfterTheArchivedBlocks(t *testing.T) {
	type heights = []ledger.Height
	for name, c := range map[string]struct {
		offers        heights // the snapshot height that each peer offers
		base          int64   // the peers' first block; 0 if they do not report it
		newest, begun bool    // newest sets Options.Newest; begun leaves a partial download of offers[0]
		mute          bool    // the first peer sends no chunks
		slow          bool    // the first peer sends no chunks while Fetch compares the peers' proofs
		want          ledger.Height
	}{
		"the newest without a gap":       {offers: heights{20, 30, 40}, base: 1, want: 30},
		"all leave a gap":                {offers: heights{32, 40}, base: 1, want: 40},
		"the next block is retained":     {offers: heights{20, 40}, base: 21, want: 20},
		"the next block is pruned":       {offers: heights{20, 40}, base: 22, want: 40},
		"the retention is unknown":       {offers: heights{20, 40}, want: 40},
		"the validators have changed":    {offers: heights{9, 40}, base: 1, want: 40},
		"the older one is withheld":      {offers: heights{20, 40}, base: 1, mute: true, want: 40},
		"the newest is requested":        {offers: heights{20, 40}, base: 1, begun: true, newest: true, want: 40},
		"pruned during an interruption":  {offers: heights{20, 40}, base: 22, begun: true, want: 40},
		"mounted during an interruption": {offers: heights{40, 20}, base: 1, begun: true, want: 20},
		"the newest proof is late":       {offers: heights{40, 8}, base: 1, slow: true, want: 40},
		"the older one conflicts":        {offers: heights{21, 40}, base: 1},
		"later ones conflict":            {offers: heights{8, 40, 41}, base: 1},
	} {
		var peers []*scripted
		for _, height := range c.offers {
			peers = append(peers, paced(t, height, 3, 1, 1))
		}
		if c.mute {
			peers[0].act = func(*scripted, int) {}
		}
		if c.slow {
			peers[0].act = func(p *scripted, _ int) {
				if p.f.survey.ended {
					p.answer()
				}
			}
		}
		dir := t.TempDir()
		if text := peers[0].has.Text; c.begun {
			if _, err := snapshot.Begin(filepath.Join(dir, fmt.Sprintf("%x", sha256.Sum256(text))), text); err != nil {
				t.Fatal(err)
			}
		}
		got, err := simulateWith(t, dir, func() error { return nil }, func(f *fetcher) {
			f.History, f.Newest = forkedHistory, c.newest
			f.ContinuesArchive = func(height ledger.Height) bool { return height <= 30 }
			for _, p := range peers {
				f.Peers = append(f.Peers, p.ID())
				if c.base > 0 {
					retention.NewListener().Receive(p2p.Envelope{Src: p, Message: &bcproto.StatusResponse{Base: c.base, Height: 50}})
				}
			}
		}, peers...)
		if _, conflict := errors.AsType[*ConflictError](err); got != c.want || conflict != (c.want == 0) {
			t.Errorf("%s: restored height %d, %v; want %d", name, got, err, c.want)
		}
	}
}
