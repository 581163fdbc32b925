package consequence

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/consensuskey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/quorum"
)

// validatorChange is an operation that may affect the quorum.
type validatorChange struct {
	sender   crypto.Address
	op       ledger.Operation
	proven   []ledger.ConsensusKey // see Transaction.Proven
	proposed bool                  // op is already on the ledger, so its reader cannot supply a proof
}

func (c *checker) quorum(v validatorChange) {
	if !quorum.Concerns(v.op) {
		return
	}
	c.consensusKeys(v)
	c.checkHarm(ChainHalt, "this transaction can halt the chain", func() error {
		members, err := c.node.AllMembers(c.ctx)
		if err != nil {
			return err
		}
		validators, err := c.node.Validators(c.ctx)
		if err == nil {
			records := quorum.Records(members)
			c.halt(v, records, validators)
			c.peers(records, v.op)
		}
		return err
	})
}

// halt finds harm if the chain can halt even once the holders of proven keys have started their nodes.
func (c *checker) halt(v validatorChange, members quorum.Members, validators *wire.Validators) {
	risk := quorum.Assess(members, validators, v.sender, v.op)
	for _, u := range risk.Uncertain {
		if err := consensuskey.Check(u.Key); err != nil && !u.NewKey {
			c.warn("the consensus key %v", err)
		}
	}
	if !risk.Halts() {
		if slices.ContainsFunc(NewConsensusKeys(v.op), v.isDoubtful) {
			c.wrongKeyEffect(risk)
		}
		return
	}
	var h Harm
	outlook := "A new key has a proof of possession, so the chain resumes once its node votes."
	if quorum.Assess(members, validators, v.sender, v.op, v.proven...).Halts() {
		h, outlook = ChainHalt, "A halted chain cannot undo the change, so a wrong consensus key halts it permanently."
	}
	var lines []string
	for _, u := range risk.Uncertain {
		lines = append(lines, uncertainLine(u))
	}
	c.harm(h, "the chain halts while these validators do not vote, because they will have %d of %d voting power:\n%s\n%s\n"+
		"See docs/network/members.md#keeping-the-quorum", risk.Power, risk.Total, strings.Join(lines, "\n"), outlook)
}

// isDoubtful reports whether consensusKeys warns of a new key.
func (v validatorChange) isDoubtful(key ledger.ConsensusKey) bool {
	return consensuskey.Check(key) != nil || !v.proposed && !slices.Contains(v.proven, key)
}

// consensusKeys warns of new keys that are invalid or have no proof of possession.
func (c *checker) consensusKeys(v validatorChange) {
	for _, key := range NewConsensusKeys(v.op) {
		if err := consensuskey.Check(key); err != nil {
			c.warn("the consensus key %v", err)
		} else if v.isDoubtful(key) {
			c.warn("this command has no proof that anyone holds the consensus key %s\n"+
				"Build the transaction from %s, or compare the key with that file.", key, ProofSource(v.op))
		}
	}
}

func (c *checker) wrongKeyEffect(risk quorum.Risk) {
	if risk.Power > 0 {
		c.note("quorum", "A validator with a wrong key cannot vote. The chain would continue with %d of %d voting power.", risk.Total-risk.Power, risk.Total)
	} else {
		c.note("quorum", "A wrong key has no effect until its member gets voting power.")
	}
}

func uncertainLine(v quorum.Validator) string {
	reason := fmt.Sprintf("has signed none of the last %d blocks", quorum.RecentBlocks)
	if v.NewKey {
		reason = "cannot vote until its node runs with the key " + v.Key.String()
	} else if len(v.Unlisted) > 0 {
		var ids []string
		for _, id := range v.Unlisted {
			ids = append(ids, id.String())
		}
		reason = "is disconnected if it runs on the node " + strings.Join(ids, " or ")
	}
	return fmt.Sprintf("%q %s", v.Name, reason)
}

// peers tells a validator that commits blocks alone to list the nodes that op admits.
func (c *checker) peers(members quorum.Members, op ledger.Operation) {
	if !slices.ContainsFunc(admissionsIn(op), func(a *ledger.AdmitMemberAction) bool { return len(a.NodeIDs) > 0 }) {
		return
	}
	for address, m := range members {
		if quorum.CommitsAlone(members, address) {
			c.note("peers", "%q commits blocks alone. Without configured peers, it cannot detect the loss of its data, and would fork the chain.\n"+
				"On its node, run `tally config add-peers --home DIR CARD` with the new member's card.", m.Name)
		}
	}
}
