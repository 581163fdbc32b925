package index

import (
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
)

// trackPeriods passes the votes in b, which are for the previous block, to the tracker of outages and halts.
// Call it after state.block, with the previous block's time in milliseconds.
func (s *state) trackPeriods(b *explorer.Block, previousMs int64) {
	proposer := s.prevProposer
	s.prevProposer = b.Proposer
	if len(b.LastCommit) == 0 {
		return
	}
	votes := make([]byte, len(b.LastCommit))
	for i, v := range b.LastCommit {
		votes[i] = byte(v.Vote)
	}
	s.periods.Add(&store.Commit{
		Height: int64(b.Height) - 1, TimeMs: s.prevTime, IntervalMs: max(s.prevTime-previousMs, 0),
		Proposer: proposer[:], Set: s.set.validators, Votes: votes,
	})
}
