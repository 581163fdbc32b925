package fork

import (
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
)

// Two histories can have different validators, so a node may be unable to verify the commit at which it notices a
// difference. At the first height that differs, both have the same validators. This file finds that height by bisection.

// search is the range of heights that contains the first difference. The Guard keeps it between connections, because the
// peer may disconnect at any time.
type search struct {
	same    int64 // a height with equal hashes, or one that a node has pruned
	differs int64
}

func (s search) done() bool  { return s.differs-s.same <= 1 }
func (s search) next() int64 { return s.same + (s.differs-s.same)/2 }

// searchOf returns the search in a diverged peer's history. It is done once there is evidence.
func (g *Guard) searchOf(id p2p.ID) search {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.diverged[id]; !d.signed {
		return d.search
	}
	return search{}
}

// sameUpTo records that a height shows no difference in a diverged peer's history.
func (g *Guard) sameUpTo(id p2p.ID, height int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d, found := g.diverged[id]; found {
		d.search.same = height
		g.diverged[id] = d
	}
}

// continueSearch requests the next commit of a diverged peer, unless the search is done.
func (c *connection) continueSearch() {
	c.searched = 0
	if s := c.guard.searchOf(c.peer.ID()); !s.done() {
		c.searched = s.next()
		c.disconnect.Reset(searchTimeout)
		c.peer.TrySend(p2p.Envelope{ChannelID: Channel, Message: &message{kind: kindRequest, height: c.searched}})
	} else {
		c.disconnect.Reset(disconnectAfter)
	}
}

// receiveSearched handles the response to continueSearch. The commit may be nil. Every response halves the range.
func (c *connection) receiveSearched(commit *types.Commit) {
	if commit == nil || commit.Height != c.searched || !c.reportDifference(commit.Height, commit.BlockID.Hash, commit) {
		c.guard.sameUpTo(c.peer.ID(), c.searched)
	}
	c.continueSearch()
}
