//go:build long

package main

import (
	"math"
	"sync"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/test/simulation/checker"
)

// censor reorders the messages between honest nodes, by withholding those that would spoil the adversary's plan. It is
// safe for concurrent use.
type censor struct {
	mu      sync.Mutex // guards the fields below, and the rules
	rules   map[topic]*rule
	horizon position // the last round that is planned; later rounds are withheld
}

// topic is the messages of one step for one receiver. The proposal step includes the block's parts.
type topic struct {
	receiver string
	position
	step checker.Step
}

// rule withholds all messages of a topic or, if it has a validator set, the votes that could complete a majority.
type rule struct {
	validators *types.ValidatorSet
	admitted   map[checker.Message]int64 // with each signer's power
}

func (c *censor) withholdAll(t topic) { c.set(t, &rule{}) }
func (c *censor) lift(t topic)        { c.set(t, nil) }

func (c *censor) preventMajority(t topic, validators *types.ValidatorSet) {
	c.set(t, &rule{validators.Copy(), map[checker.Message]int64{}})
}

func (c *censor) set(t topic, r *rule) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rules[t] = r
}

// setHorizon admits the messages up to a round, subject to the rules.
func (c *censor) setHorizon(p position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.horizon = p
}

// reset admits all messages.
func (c *censor) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rules, c.horizon = map[topic]*rule{}, position{height: math.MaxInt64}
}

func (c *censor) withholds(receiver *process, message proto.Message) bool {
	t := topic{receiver: receiver.name, step: checker.Proposal}
	var vote *cmtproto.Vote
	switch m := message.(type) {
	case *cmtcons.Proposal:
		t.position = position{m.Proposal.Height, m.Proposal.Round}
	case *cmtcons.BlockPart:
		t.position = position{m.Height, m.Round}
	case *cmtcons.Vote:
		vote = m.Vote
		t.position, t.step = position{vote.Height, vote.Round}, stepOf(vote.Type)
	default:
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.rules[t]; r != nil {
		return r.validators == nil || !r.admit(receiver, vote)
	}
	return c.horizon.before(t.position)
}

// admit assumes that the receiver votes for the same value.
func (r *rule) admit(receiver *process, v *cmtproto.Vote) bool {
	vote, powers := receiver.roster.message(v), receiver.roster.powers(r.validators)
	if vote.Signer == receiver.name || r.admitted[vote] > 0 {
		return true
	}
	sum := powers[receiver.name] + powers[vote.Signer]
	for earlier, power := range r.admitted {
		if earlier.Value == vote.Value {
			sum += power
		}
	}
	if isMajority(sum, r.validators) {
		return false
	}
	r.admitted[vote] = powers[vote.Signer]
	return true
}

func isMajority(power int64, set *types.ValidatorSet) bool { return 3*power > 2*set.TotalVotingPower() }
