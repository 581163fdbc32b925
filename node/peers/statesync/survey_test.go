//go:build long

package statesync

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// forkedHistory implements Options.History for a chain that forks after block 10. Snapshots at even heights are from a
// branch with new validators. Those at odd heights are from a branch that the founding validator continued alone.
// Snapshots above height 100 have invalid proofs.
func forkedHistory(s *snapshot.Snapshot) (*chainproof.History, error) {
	height := int64(s.Height)
	if height > 100 {
		return nil, errors.New("invalid proof")
	}
	sets := []chainproof.SetSpan{{Last: height}}
	if height > 10 && height%2 == 0 {
		sets = []chainproof.SetSpan{{Last: 10}, {Hash: crypto.Hash{1}, Last: height}}
	}
	return &chainproof.History{Blocks: map[int64]crypto.Hash{height: s.Hash}, Sets: sets}, nil
}

func TestFetchReportsAForkOnlyIfBothSnapshotsHaveValidProofs(t *testing.T) {
	at := func(height ledger.Height) *scripted { return paced(t, height, 3, 1, 1) }
	acting := func(height ledger.Height, act func(*scripted, int)) *scripted {
		p := at(height)
		p.act = act
		return p
	}
	mute := func(*scripted, int) {}
	changesTo := func(height ledger.Height) func(*scripted, int) {
		return func(p *scripted, second int) {
			if p.answer(); second == 1 {
				p.has = at(height).has
				p.offer()
			}
		}
	}
	losesRequest := func(p *scripted, second int) {
		if second == 1 {
			p.reconnect()
		}
		p.answer()
	}
	corrupt := at(20)
	corrupt.chunk = []byte("other")
	for name, c := range map[string]struct {
		peers []*scripted
		want  string // the restored height or, for a conflict, the peer indexes grouped by branch
	}{
		"one history":                       {[]*scripted{at(20), at(30), at(5)}, "30"},
		"the founder is ahead":              {[]*scripted{at(51), at(20), at(20), at(22)}, "[[1 2 3] [0]]"},
		"the founder is behind":             {[]*scripted{at(15), at(20), at(20)}, "[[1 2] [0]]"},
		"a snapshot precedes the fork":      {[]*scripted{at(51), at(20), at(5)}, "[[0] [1]]"},
		"the other side answers late":       {[]*scripted{at(51), late(at(20), 4)}, "[[0] [1]]"},
		"the other side is slow":            {[]*scripted{at(51), paced(t, 20, 3, 1, 50)}, "[[0] [1]]"},
		"the other side reconnects":         {[]*scripted{at(51), acting(20, losesRequest)}, "[[0] [1]]"},
		"a peer withholds a shared proof":   {[]*scripted{at(51), acting(20, mute), at(20)}, "[[1 2] [0]]"},
		"a withholding peer reconnects":     {[]*scripted{at(51), acting(20, func(p *scripted, _ int) { p.reconnect() }), at(20)}, "[[1 2] [0]]"},
		"a peer corrupts a shared proof":    {[]*scripted{at(51), corrupt, at(20)}, "[[0] [2]]"},
		"a peer's first proof is invalid":   {[]*scripted{at(51), acting(102, changesTo(20))}, "[[0] [1]]"},
		"the founder changes sides":         {[]*scripted{acting(20, changesTo(51)), at(20)}, "[[0] [1]]"},
		"an invalid proof":                  {[]*scripted{at(101), at(20)}, "20"},
		"a proof that never arrives":        {[]*scripted{acting(51, mute), at(20)}, "20"},
		"a peer that never offers":          {[]*scripted{late(at(51), 4000), at(20)}, "20"},
		"a peer that reconnects repeatedly": {[]*scripted{acting(51, func(p *scripted, _ int) { p.reconnect() }), at(20)}, "20"},
	} {
		height, err := simulateWith(t, t.TempDir(), func() error { return nil }, func(f *fetcher) {
			f.History = forkedHistory
			f.Prove = func(s *snapshot.Snapshot) error { _, err := forkedHistory(s); return err }
			for _, p := range c.peers {
				f.Peers = append(f.Peers, p.ID())
			}
		}, c.peers...)
		got := fmt.Sprint(height)
		if conflict, is := errors.AsType[*ConflictError](err); is && height == 0 {
			sides := make([][]int, len(conflict.Sides))
			for i, side := range conflict.Sides {
				for j, p := range c.peers {
					if slices.Contains(side.Peers, p.ID()) {
						sides[i] = append(sides[i], j)
					}
				}
			}
			got = fmt.Sprint(sides)
		}
		if got != c.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}

// The validator set was different from block 11 to 30. One peer offers a snapshot from that period, and another omits the
// period from its proof, so the two seem to conflict. The error must also list the third, honest peer.
func TestForkErrorAlsoListsPeersThatAreNotPartOfTheConflict(t *testing.T) {
	f, suspended := newFetcher(Options{}), crypto.Hash{1}
	for id, sets := range map[p2p.ID][]chainproof.SetSpan{
		"old":      {{Last: 10}, {Hash: suspended, Last: 20}},
		"omitting": {{Last: 60}},
		"honest":   {{Last: 10}, {Hash: suspended, Last: 30}, {Last: 50}},
	} {
		end := sets[len(sets)-1].Last
		hash := crypto.Hash{byte(end)}
		history := &chainproof.History{Blocks: map[int64]crypto.Hash{end: hash}, Sets: sets}
		f.proofs[hash] = &verifiedProof{history, ledger.Height(end), map[p2p.ID]bool{id: true}}
	}
	conflict, is := errors.AsType[*ConflictError](f.conflict())
	if !is || !slices.ContainsFunc(conflict.Sides, func(s Side) bool { return slices.Equal(s.Peers, []p2p.ID{"honest"}) }) {
		t.Errorf("the conflict is %#v", conflict)
	}
}
