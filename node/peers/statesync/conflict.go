package statesync

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// ConflictError means that peers have supplied valid proofs of different histories.
type ConflictError struct {
	Sides []Side // at least two; the side with the most peers is first
}

func (*ConflictError) Error() string {
	return "the peers have conflicting histories, each validly signed, so nothing was restored"
}

// Side is a group of peers whose proofs do not conflict.
type Side struct {
	Height ledger.Height // of the newest snapshot
	Hash   crypto.Hash   // of the block at Height
	Peers  []p2p.ID      // sorted; never empty
}

// verifiedProof is a snapshot's history, and the peers that have offered the snapshot.
type verifiedProof struct {
	*chainproof.History
	height ledger.Height
	peers  map[p2p.ID]bool
}

func (p *verifiedProof) conflicts(other *verifiedProof) bool { return p.Conflicts(other.History) }

// recordProof verifies a downloaded proof, and keeps its history.
func (f *fetcher) recordProof(s *snapshot.Snapshot) error {
	history, err := f.History(s)
	if err == nil {
		f.proofs[s.Hash] = &verifiedProof{history, s.Height, map[p2p.ID]bool{}}
	}
	return err
}

// compareChosen compares the chosen snapshot's valid proof with the others, because the survey may not have seen it.
func (f *fetcher) compareChosen() error {
	if !f.compares() || f.proofs[f.chosen.Hash] != nil {
		return nil
	}
	if err := f.recordProof(f.chosen.Snapshot); err != nil {
		return err
	}
	maps.Copy(f.proofs[f.chosen.Hash].peers, f.chosen.peers)
	return f.conflict()
}

// conflict returns a *ConflictError if any verified proofs conflict. A proof from before the fork belongs to no side. Later
// proofs that contradict no other form a side too, because a faulty member can supply both sides of a false conflict.
func (f *fetcher) conflict() error {
	all := slices.SortedFunc(maps.Values(f.proofs), func(a, b *verifiedProof) int { return cmp.Compare(b.height, a.height) })
	var groups [][]*verifiedProof
	var undisputed []*verifiedProof
	later := 0 // how many undisputed proofs are above a disputed one
	for _, p := range all {
		if !slices.ContainsFunc(all, p.conflicts) {
			undisputed = append(undisputed, p)
			continue
		}
		later = len(undisputed)
		if i := slices.IndexFunc(groups, func(g []*verifiedProof) bool { return !slices.ContainsFunc(g, p.conflicts) }); i >= 0 {
			groups[i] = append(groups[i], p)
		} else {
			groups = append(groups, []*verifiedProof{p})
		}
	}
	if len(groups) == 0 {
		return nil
	}
	if later > 0 {
		groups = append(groups, undisputed[:later])
	}
	return &ConflictError{sidesOf(groups)}
}

// sidesOf lists the peers of each group of proofs. It omits a peer that is in several groups if the side has other peers,
// because that peer would also stop the next join.
func sidesOf(groups [][]*verifiedProof) (sides []Side) {
	memberships := map[p2p.ID]int{}
	for _, group := range groups {
		peers := map[p2p.ID]bool{}
		for _, p := range group {
			maps.Copy(peers, p.peers)
		}
		for id := range peers {
			memberships[id]++
		}
		newest := group[0]
		sides = append(sides, Side{newest.height, newest.Blocks[int64(newest.height)], slices.Sorted(maps.Keys(peers))})
	}
	for i, side := range sides {
		if rest := slices.DeleteFunc(slices.Clone(side.Peers), func(id p2p.ID) bool { return memberships[id] > 1 }); len(rest) > 0 {
			sides[i].Peers = rest
		}
	}
	slices.SortStableFunc(sides, func(a, b Side) int { return len(b.Peers) - len(a.Peers) })
	return sides
}
