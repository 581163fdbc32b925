package explorertest

import (
	"slices"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Vote adds empty blocks at an interval of whole seconds. Every validator signs their commits, except for those
// whose keys are named in `absent` (see ledgertest.ConsensusKey). The validator of m0 proposes the blocks. No
// explorer may be following the chain during the call.
func (c *Chain) Vote(blocks int, seconds ledger.UnixTime, absent ...string) {
	c.t.Helper()
	for range blocks {
		c.setVotes(c.Block(), seconds, absent)
	}
}

// RotateKey is like Vote for one block, in which a member also replaces its consensus key with the named key.
func (c *Chain) RotateKey(member, key string, seconds ledger.UnixTime, absent ...string) {
	c.t.Helper()
	b := c.Block(c.Sign(member, &ledger.RotateValidatorKey{ConsensusKey: ledgertest.ConsensusKey(key)}, ""))
	if code := b.Results[0].Code; code != ledger.Applied {
		c.t.Fatalf("%s cannot rotate its key: %v", member, code)
	}
	c.setVotes(b, seconds, absent)
}

func (c *Chain) setVotes(b *explorer.Block, seconds ledger.UnixTime, absent []string) {
	b.Time = c.At(b.Height-1).Time + seconds
	b.Millis = 0
	b.Proposer = ledgertest.ConsensusKey("m0").Address()
	for i := range b.LastCommit {
		v := &b.LastCommit[i]
		v.Vote = explorer.VoteSigned
		if slices.ContainsFunc(absent, func(name string) bool { return ledgertest.ConsensusKey(name).Address() == v.Validator }) {
			v.Vote = explorer.VoteMissing
		}
	}
}
