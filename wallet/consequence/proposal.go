package consequence

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Proposal returns the findings for a yes vote on a result of client.Client.Proposal.
func Proposal(ctx context.Context, node *client.Client, p *wire.Proposal) Findings {
	return assess(ctx, node, func(c *checker) { c.proposal(p, ledger.ChoiceYes) })
}

func (c *checker) vote(op *ledger.CastVote) {
	run := func() error {
		p, err := c.node.Proposal(c.ctx, ledger.ProposalID(op.Proposal))
		if err == nil {
			c.proposal(p, op.Choice)
		}
		return err
	}
	if op.Choice == ledger.ChoiceYes {
		c.checkHarm(ChainHalt, "the proposal can halt the chain, or do other irreversible harm", run)
	} else {
		c.check("the proposal's actions would fail now", run)
	}
}

func (c *checker) proposal(p *wire.Proposal, choice ledger.Choice) {
	if p.Status != ledger.ProposalOpen.String() && p.Status != ledger.ProposalWaiting.String() {
		return
	}
	if choice == ledger.ChoiceYes {
		c.support(validatorChange{op: &ledger.Propose{Actions: p.Actions}, proposed: true}, p.Actions)
	}
	c.actions(p.Actions)
	if ledger.Code(p.DryRun.Code) != ledger.Applied {
		c.warn("proposal %d would fail now, at action %d: %s.\n"+
			"Unless that changes, none of its actions takes effect, even if it passes. Propose those that are still needed again.",
			p.Proposal, p.DryRun.Failed+1, p.DryRun.Message)
	}
}

// support adds the findings that concern only those who help a proposal to pass. Removals come last, because
// counting a member's customers is slow.
func (c *checker) support(change validatorChange, actions ledger.ActionList) {
	c.quorum(change)
	c.powers(actions)
	for _, action := range actions {
		if u, ok := action.(*ledger.ScheduleUpgradeAction); ok {
			c.checkHarm(ChainHalt, "the validators support the upgrade", func() error { return c.upgrade(u) })
		}
		if r, ok := action.(*ledger.RecoverAdminAction); ok {
			c.signers(r.Member, r.Keys)
		}
	}
	for _, action := range actions {
		if r, ok := action.(*ledger.RemoveMemberAction); ok {
			c.checkDeposits(StrandedDeposits, "the removal of "+r.Member.String()+" stops deposit assets", func() error { return c.stoppedDeposits(r.Member) })
			c.checkHarm(StrandedAccounts, "the removal of "+r.Member.String()+" strands customers or assets", func() error { return c.removal(r.Member) })
		}
	}
}

// actions adds the warnings that a proposer and the voters share.
func (c *checker) actions(actions ledger.ActionList) {
	c.thresholds(actions)
	c.suspensions(actions)
	c.unfreezingByVote(actions)
}

// thresholds warns if the actions set a threshold that lets a member block its own suspension.
func (c *checker) thresholds(actions ledger.ActionList) {
	if !slices.ContainsFunc(actions, func(a ledger.Action) bool { return a.ActionKind() == ledger.ActionSetThreshold }) {
		return
	}
	c.check("the new threshold makes a suspension need every vote", func() error {
		params, err := c.node.Params(c.ctx)
		if err != nil {
			return err
		}
		members, err := c.node.AllMembers(c.ctx)
		if err != nil {
			return err
		}
		n := activeAfter(members, actions)
		if needsAll(params, actions, n) && (!needsAll(params, nil, n) || !needsAll(params, nil, activeAfter(members, nil))) {
			c.warn("after this proposal, a suspension needs the votes of all %d active members, including the one to be suspended.\n"+
				"The highest threshold of any action also applies to suspending, removing, admitting and recovering a member.", n)
		}
		return nil
	})
}

// needsAll reports whether, after the actions, any threshold needs the votes of all n members.
func needsAll(params *wire.Params, actions ledger.ActionList, n uint64) bool {
	return slices.ContainsFunc(params.Thresholds, func(t wire.ParameterThreshold) bool {
		for _, action := range actions {
			if a, ok := action.(*ledger.SetThresholdAction); ok && a.Action == t.Action {
				t.Numerator, t.Denominator = a.Numerator, a.Denominator
			}
		}
		return n > 0 && (n-1)*t.Denominator <= t.Numerator*n
	})
}

// activeAfter counts the members that are active after the actions.
func activeAfter(members []wire.Member, actions ledger.ActionList) uint64 {
	active := map[crypto.Address]bool{}
	for _, m := range members {
		if m.Status == ledger.MemberActive.String() {
			active[m.Member] = true
		}
	}
	for _, action := range actions {
		switch a := action.(type) {
		case *ledger.AdmitMemberAction:
			active[a.Admin] = true
		case *ledger.ReinstateMemberAction:
			active[a.Member] = true
		case *ledger.SuspendMemberAction:
			delete(active, a.Member)
		case *ledger.RemoveMemberAction:
			delete(active, a.Member)
		}
	}
	return uint64(len(active))
}
