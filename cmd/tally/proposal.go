package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

func newProposalCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Create a proposal and vote yes on it",
		Long: "Propose 1 to 16 actions, which are applied atomically in the order of the flags. " +
			"The sender must be a member's admin account, and proposing counts as its yes vote. " +
			"MEMBER is the address of a member's admin account.\n\n" +
			"Propose a suspension or removal on its own, because the member may be able to make another action fail.\n\n" +
			"Use --file for actions that have no flag, such as a resolution with a document's hash. " +
			"The file is a JSON list such as [{\"setPower\": {…}}, …]; see docs/reference/formats.md#governance.\n\n" +
			"--recover-admin proposes new keys for a member that has lost the keys of its admin account. " +
			"It needs protocol 3, and must be the proposal's only action; see docs/recover/admin-keys.md.",
		Example: "  tally proposal create --set-power 0x7099…=2000000 --set-threshold removeMember=3/4 --voting-period 7d\n" +
			"  tally proposal create --admit bank-e.json --voting-period 72h --delay 24h\n" +
			"  tally proposal create --file actions.json\n" +
			"  tally proposal create --recover-admin 0x90F7… --threshold 2 --key 0x15d3…=1 --key 0x9965…=1 --key 0x976E…=1",
	}
	f := addSendFlags(c)
	actions := actionFlags{}
	recovery := recoveryFlags{}
	actions.add(c)
	recovery.add(c)
	notice := secondsFlag(24 * time.Hour)
	period := secondsFlag(7 * 24 * time.Hour)
	delay := secondsFlag(0)
	c.Flags().Var(&notice, "upgrade-notice",
		"minimum time from an upgrade's approval until its height is reached, at the current block rate; 0 disables this check")
	c.Flags().Var(&period, "voting-period", "how long members may vote, from 60s to 90d")
	c.Flags().Var(&delay, "delay", "the time between passing and taking effect, during which members may veto; up to 90d")
	checkNotice := func(chain upgrade.Chain, height uint64) error {
		err := chain.CheckNotice(height, time.Duration(notice), time.Duration(period+delay))
		return exitError(exitUsage, err,
			"choose a later height, with a safety margin; --upgrade-notice sets the notice period, "+
				"and --upgrade-notice 0 allows no time for notice or voting, which suits a devnet")
	}
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		return f.send(c, arguments, func(o *operationBuilder) ledger.Operation {
			if slices.ContainsFunc([]string{"recover-admin", "key", "threshold"}, c.Flags().Changed) {
				return recovery.operation(o, actions, period.seconds(), delay.seconds())
			}
			return &ledger.Propose{Actions: o.actions(actions, checkNotice), VotingPeriod: period.seconds(), Delay: delay.seconds()}
		})
	})
}

// The actions method builds the actions of a new proposal.
func (o *operationBuilder) actions(flags actionFlags, checkNotice func(upgrade.Chain, uint64) error) (list ledger.ActionList) {
	if len(flags) == 0 {
		o.fail(exitError(exitUsage, errors.New("there is no action to propose"), "run `tally proposal create --help`"))
	}
	if len(flags) > ledger.MaxActions {
		o.fail(exitError(exitUsage, fmt.Errorf("%d actions exceed the limit of %d", len(flags), ledger.MaxActions), "put the rest in a second proposal"))
	}
	for _, build := range flags {
		if o.connected() {
			list = append(list, build(o)...)
		}
	}
	if o.connected() {
		o.err = checkUpgradeNotice(o.ctx, o.node, list, checkNotice)
	}
	return list
}

// choices maps command-line words to votes.
var choices = map[string]ledger.Choice{"yes": ledger.ChoiceYes, "no": ledger.ChoiceNo, "veto": ledger.ChoiceVeto}

func newProposalVote() *cobra.Command {
	return sendCommand(&cobra.Command{
		Use:   "vote N yes|no|veto",
		Short: "Vote on a proposal; a vote cannot be changed",
		Long: "Vote yes or no on an open proposal, or veto a passed proposal during its delay. " +
			"The sender must be a member's admin account. A vote cannot be changed.",
		Example: "  tally proposal vote 3 yes",
	}, func(o *operationBuilder) ledger.Operation {
		id, err := parseProposal(o.arguments[0])
		o.fail(err)
		choice, known := choices[o.arguments[1]]
		if !known {
			o.fail(exitError(exitUsage, fmt.Errorf("vote %q: must be yes, no or veto", o.arguments[1]), ""))
		}
		o.proposal(id)
		return &ledger.CastVote{Proposal: uint64(id), Choice: choice}
	})
}

func newProposalWithdraw() *cobra.Command {
	return sendCommand(&cobra.Command{Use: "withdraw N", Short: "Withdraw one of your member's open proposals", Example: "  tally proposal withdraw 3"},
		func(o *operationBuilder) ledger.Operation {
			id, err := parseProposal(o.arguments[0])
			o.fail(err)
			o.proposal(id)
			return &ledger.WithdrawProposal{Proposal: uint64(id)}
		})
}

// proposal fetches a proposal, and records an error in o if it does not exist.
func (o *operationBuilder) proposal(id ledger.ProposalID) (p *wire.Proposal) {
	if o.connected() {
		p, o.err = o.node.Proposal(o.ctx, id)
	}
	return p
}

// parseProposal parses a proposal number.
func parseProposal(text string) (ledger.ProposalID, error) {
	n, err := parseJSONInteger(text)
	if err != nil || n == 0 {
		return 0, exitError(exitUsage, fmt.Errorf("proposal %q: must be a number from 1", text), "see `tally proposal list`")
	}
	return ledger.ProposalID(n), nil
}

func newProposalShow() *cobra.Command {
	c := &cobra.Command{Use: "show N", Short: "Show a proposal's actions and votes", Example: "  tally proposal show 3"}
	return queryCommand(c, parseProposal, func(ctx context.Context, node *client.Client, id ledger.ProposalID) error {
		p, err := node.Proposal(ctx, id)
		if err != nil {
			return err
		}
		text := proposalText(clearsign.Online(ctx, node), p)
		if !asJSON(c) {
			text += consequence.Proposal(ctx, node, p).Text()
		}
		return show(c, p, text)
	})
}

func newProposalList() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List all proposals, newest first", Example: "  tally proposal list --open\n  tally proposal list --json"}
	open := c.Flags().Bool("open", false, "list only the proposals that can still be voted on or vetoed")
	return listCommand(c, func(node *client.Client, ctx context.Context) ([]wire.Proposal, error) {
		if *open {
			return node.OpenProposals(ctx)
		}
		return node.AllProposals(ctx)
	}, proposalLine, "no proposals\n")
}

func proposalLine(p wire.Proposal) string {
	next := ""
	if dueLabels[p.Status] != "" {
		next = "; " + nextStepText(&p)
	}
	return fmt.Sprintf("%-4d %-9s  %s  by %s: %s%s\n", p.Proposal, p.Status, describe.UTC(p.Created), p.Proposer, actionNames(p.Actions), next)
}

// actionNames lists the kinds of the actions.
func actionNames(actions ledger.ActionList) string {
	return joinItems(actions, ", ", func(a ledger.Action) string { return a.ActionKind().String() })
}

// dueLabels gives the label for a pending proposal's due time, by the proposal's status.
var dueLabels = map[string]string{"open": "expires", "waiting": "effective"}

func proposalText(d clearsign.Describer, p *wire.Proposal) string {
	var t strings.Builder
	due, pending := dueLabels[p.Status]
	if !pending {
		due = "ended"
	}
	fmt.Fprintf(&t, "proposal  %d\nstatus    %s\nproposer  %s\ncreated   %s\n%-9s %s\n",
		p.Proposal, p.Status, d.Member(p.Proposer), describe.UTC(p.Created), due, describe.UTC(p.Due))
	if p.Delay > 0 {
		fmt.Fprintf(&t, "delay     %s\n", describe.Duration(p.Delay))
	}
	if p.Message != "" {
		fmt.Fprintf(&t, "failed    action %d: %s\n", p.Failed+1, p.Message)
	}
	fmt.Fprintf(&t, "actions\n%s", d.Actions("  ", p.Actions))
	for _, v := range p.Votes {
		fmt.Fprintf(&t, "vote      %-4s %s\n", v.Choice, d.Member(v.Member))
	}
	if pending { // the tally counts current members, so it is meaningless once the proposal has ended
		fmt.Fprintf(&t, "tally     %d yes, %d no, %d veto of %d active members; %d are needed (more than %d/%d)\n",
			p.Tally.Yes, p.Tally.No, p.Tally.Veto, p.Tally.Active, p.Tally.Needed, p.Threshold.Numerator, p.Threshold.Denominator)
		fmt.Fprintf(&t, "next      %s\n", nextStepText(p))
	} else if p.Status == "executed" && recoveryIn(p.Actions) != nil {
		fmt.Fprintf(&t, "outcome   %s\n", nextStepText(p))
	}
	return t.String()
}

// nextStepText describes the votes that an open proposal still needs, or the proposal's outcome.
func nextStepText(p *wire.Proposal) string {
	switch p.Status {
	case "open":
		left := p.Tally.Needed - min(p.Tally.Yes, p.Tally.Needed)
		return describe.Count(uint64(left), "more yes vote is", "more yes votes are") + " needed by " + describe.UTC(p.Due)
	case "waiting":
		return fmt.Sprintf("passed, and takes effect at %s; members may veto it until then", describe.UTC(p.Due))
	case "executed":
		if recovery := recoveryIn(p.Actions); recovery != nil { // the proposal has not yet changed any keys
			return fmt.Sprintf("passed, and started the recovery; `tally member show %s` shows whether it is still pending", recovery.Member)
		}
		return "passed, and has taken effect"
	case "failed":
		return "passed, but failed: " + p.Message
	}
	return p.Status
}

func newProposalParams() *cobra.Command {
	return readCommand(&cobra.Command{
		Use:     "params",
		Short:   "Show the network's parameters and voting thresholds",
		Example: "  tally proposal params",
	}, (*client.Client).Params, paramsText)
}

func paramsText(p *wire.Params) string {
	var t strings.Builder
	fmt.Fprintf(&t, "protocol version %d\n", p.Protocol)
	if u := p.Upgrade; u != nil {
		fmt.Fprintf(&t, "upgrade scheduled at height %d to version %d, release %q\n", u.Height, u.Version, u.Name)
	}
	t.WriteString("parameters\n")
	for _, n := range p.Parameters {
		meaning := " (" + describe.Setting(n.Name, n.Value) + ")"
		if !strings.ContainsFunc(meaning, unicode.IsLetter) {
			meaning = "" // it would only repeat the number
		}
		fmt.Fprintf(&t, "  %-22s %d%s, from %d to %d\n", n.Name, n.Value, meaning, n.Least, n.Most)
	}
	t.WriteString("thresholds (more than this fraction of the active members must vote yes)\n")
	for _, n := range p.Thresholds {
		fmt.Fprintf(&t, "  %-22s %d/%d\n", n.Action, n.Numerator, n.Denominator)
	}
	return t.String()
}

// checkUpgradeNotice passes the height of each upgrade among actions to check.
func checkUpgradeNotice(ctx context.Context, node *client.Client, actions ledger.ActionList, check func(upgrade.Chain, uint64) error) error {
	for _, action := range actions {
		u, ok := action.(*ledger.ScheduleUpgradeAction)
		if !ok {
			continue
		}
		chain, err := upgrade.ReadChain(ctx, node)
		if err != nil {
			return err
		}
		if err := check(chain, u.Height); err != nil {
			return err
		}
	}
	return nil
}
