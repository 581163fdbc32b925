package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newProposalCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Propose something to the members, and vote yes",
		Long: "Put 1 to 16 actions before the members, in the order of the flags, applied together or not at all.\n" +
			"The sender is a member's admin account, and votes yes by proposing. Actions that no flag covers, such\n" +
			"as a resolution with a document's hash, come from --file: a JSON list [{\"setPower\": {…}}, …] whose\n" +
			"actions docs/FORMATS.md describes. MEMBER is the address of a member's admin account.",
		Example: "  tally proposal create --set-power 0x7099…=2000000 --set-threshold removeMember=3/4 --voting-period 7d\n" +
			"  tally proposal create --admit bank-e.json --voting-period 72h --delay 24h\n" +
			"  tally proposal create --file actions.json",
	}
	f, actions, upgrades := sendFlags{}, actionFlags{}, upgradeFlags{}
	f.add(c)
	actions.add(c)
	upgrades.add(c)
	period, delay := secondsFlag(7*24*time.Hour), secondsFlag(0)
	c.Flags().Var(&period, "voting-period", "how long members may vote, from 60s to 90d")
	c.Flags().Var(&delay, "delay", "how long it waits after it has passed, when members may veto it, up to 90d")
	return running(c, func(c *cobra.Command, arguments []string) error {
		if len(actions.makers) == 0 {
			return fails(exitUsage, errors.New("there is no action to propose"), "run `tally proposal create --help`")
		}
		if len(actions.makers) > ledger.MaxActions {
			return fails(exitUsage, fmt.Errorf("%d actions: at most %d", len(actions.makers), ledger.MaxActions), "make a second proposal of the rest")
		}
		return f.send(c, arguments, func(o *offer) ledger.Operation {
			return ask(o, func(ctx context.Context, node *client.Client) (ledger.Operation, error) {
				list, err := actions.make(ctx, c, node)
				if err == nil {
					settled := time.Duration(period) + time.Duration(delay)
					err = warnOfUpgrades(ctx, c, node, list, func(u *ledger.ScheduleUpgradeAction, height uint64, every time.Duration) error {
						return upgrades.checkNotice(u, height, every, settled)
					})
				}
				if err == nil {
					err = warnOfPowers(ctx, c, node, list)
				}
				return &ledger.Propose{Actions: list, VotingPeriod: period.seconds(), Delay: delay.seconds()}, err
			})
		})
	})
}

// choices are the choices by their names.
var choices = map[string]ledger.Choice{"yes": ledger.ChoiceYes, "no": ledger.ChoiceNo, "veto": ledger.ChoiceVeto}

func newProposalVote() *cobra.Command {
	return sending(&cobra.Command{
		Use:   "vote N yes|no|veto",
		Short: "Vote on a proposal; a vote cannot be changed",
		Long: "Vote yes or no on an open proposal, or veto one that has passed and waits. The sender is a member's\n" +
			"admin account. A vote cannot be changed.",
		Example: "  tally proposal vote 3 yes",
	}, func(o *offer) ledger.Operation {
		id, err := parseProposal(o.arguments[0])
		o.fail(err)
		choice, known := choices[o.arguments[1]]
		if !known {
			o.fail(fails(exitUsage, fmt.Errorf("vote %q: want yes, no or veto", o.arguments[1]), ""))
		}
		if p := o.proposal(id); p != nil && choice == ledger.ChoiceYes {
			o.fail(warnOfUpgrades(o.ctx, o.c, o.node, p.Actions, nil))
			o.fail(warnOfPowers(o.ctx, o.c, o.node, p.Actions))
		}
		return &ledger.CastVote{Proposal: uint64(id), Choice: choice}
	})
}

func newProposalWithdraw() *cobra.Command {
	return sending(&cobra.Command{Use: "withdraw N", Short: "End an open proposal of your member", Example: "  tally proposal withdraw 3"},
		func(o *offer) ledger.Operation {
			id, err := parseProposal(o.arguments[0])
			o.fail(err)
			o.proposal(id)
			return &ledger.WithdrawProposal{Proposal: uint64(id)}
		})
}

// proposal finds a proposal, which must be there.
func (o *offer) proposal(id ledger.ProposalID) *wire.Proposal {
	return ask(o, func(ctx context.Context, node *client.Client) (*wire.Proposal, error) { return node.Proposal(ctx, id) })
}

// parseProposal reads a proposal's number of the command line.
func parseProposal(text string) (ledger.ProposalID, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 || n > ledger.MaxJSONInteger {
		return 0, fails(exitUsage, fmt.Errorf("proposal %q: want its number, from 1", text), "`tally proposal list` shows them")
	}
	return ledger.ProposalID(n), nil
}

func newProposalShow() *cobra.Command {
	return showing(&cobra.Command{
		Use: "show N", Short: "Show a proposal, and how the members stand on it", Example: "  tally proposal show 3",
	}, parseProposal, func(ctx context.Context, node *client.Client, id ledger.ProposalID) (any, string, error) {
		p, err := node.Proposal(ctx, id)
		if err != nil {
			return nil, "", err
		}
		warning := ""
		if _, pending := dueWords[p.Status]; pending {
			warning, err = powerWarning(ctx, node, p.Actions)
		}
		return p, proposalText(describerOf(ctx, node), p) + warning, err
	})
}

func newProposalList() *cobra.Command {
	return reading(&cobra.Command{
		Use: "list", Short: "List all proposals, the newest first", Example: "  tally proposal list --json",
	}, (*client.Client).AllProposals, proposalsText)
}

func proposalsText(proposals []wire.Proposal) string {
	var t strings.Builder
	for i := range proposals {
		p := &proposals[i]
		next := ""
		if dueWords[p.Status] != "" {
			next = "; " + nextWords(p)
		}
		fmt.Fprintf(&t, "%-4d %-9s  %s  by %s: %s%s\n", p.Proposal, p.Status, describe.UTC(p.Created), p.Proposer, actionNames(p.Actions), next)
	}
	if len(proposals) == 0 {
		t.WriteString("no proposals\n")
	}
	return t.String()
}

// actionNames lists what a proposal does in as few words as there are.
func actionNames(actions ledger.ActionList) string {
	names := make([]string, len(actions))
	for i, a := range actions {
		names[i] = a.ActionKind().String()
	}
	return strings.Join(names, ", ")
}

// dueWords say what happens to a proposal, or has, at its due time.
var dueWords = map[string]string{"open": "expires", "waiting": "effect"}

func proposalText(d describer, p *wire.Proposal) string {
	var t strings.Builder
	due, found := dueWords[p.Status]
	if !found {
		due = "ended"
	}
	fmt.Fprintf(&t, "proposal  %d\nstatus    %s\nproposer  %s\ncreated   %s\n%-9s %s\n", p.Proposal, p.Status, d.member(p.Proposer), describe.UTC(p.Created), due, describe.UTC(p.Due))
	if p.Delay > 0 {
		fmt.Fprintf(&t, "delay     %s\n", describe.Duration(p.Delay))
	}
	if p.Message != "" {
		fmt.Fprintf(&t, "failed    action %d: %s\n", p.Failed+1, p.Message)
	}
	fmt.Fprintf(&t, "actions\n%s", d.actions("  ", p.Actions))
	for _, v := range p.Votes {
		fmt.Fprintf(&t, "vote      %-4s %s\n", v.Choice, d.member(v.Member))
	}
	if found { // who is a member now says nothing of a proposal that has ended
		fmt.Fprintf(&t, "stand     %d yes, %d no, %d veto of %d active members; %d are needed (more than %d/%d)\n",
			p.Tally.Yes, p.Tally.No, p.Tally.Veto, p.Tally.Active, p.Tally.Needed, p.Threshold.Numerator, p.Threshold.Denominator)
		fmt.Fprintf(&t, "next      %s\n", nextWords(p))
	}
	return t.String()
}

// nextWords says what an open proposal still needs, or what has become of it.
func nextWords(p *wire.Proposal) string {
	switch p.Status {
	case "open":
		left, votes := p.Tally.Needed-min(p.Tally.Yes, p.Tally.Needed), "more yes votes are"
		if left == 1 {
			votes = "more yes vote is"
		}
		return fmt.Sprintf("%d %s needed, by %s", left, votes, describe.UTC(p.Due))
	case "waiting":
		return fmt.Sprintf("agreed, and takes effect at %s; members may veto it until then", describe.UTC(p.Due))
	case "executed":
		return "agreed, and has taken effect"
	case "failed":
		return "agreed, but failed: " + p.Message
	}
	return p.Status
}

func newProposalParams() *cobra.Command {
	return reading(&cobra.Command{
		Use:     "params",
		Short:   "Show what members can change by vote, and how many it takes",
		Example: "  tally proposal params",
	}, (*client.Client).Params, paramsText)
}

func paramsText(p *wire.Params) string {
	var t strings.Builder
	fmt.Fprintf(&t, "rules of version %d\n", p.Protocol)
	if u := p.Upgrade; u != nil {
		fmt.Fprintf(&t, "from height %d on those of version %d, release %q\n", u.Height, u.Version, u.Name)
	}
	t.WriteString("parameters\n")
	for _, n := range p.Parameters {
		meaning := describe.Setting(n.Name, n.Value)
		if strings.ContainsFunc(meaning, unicode.IsLetter) {
			meaning = " (" + meaning + ")"
		} else {
			meaning = "" // the number itself
		}
		fmt.Fprintf(&t, "  %-22s %d%s, from %d to %d\n", n.Name, n.Value, meaning, n.Least, n.Most)
	}
	t.WriteString("more than this part of the active members is needed for\n")
	for _, n := range p.Thresholds {
		fmt.Fprintf(&t, "  %-22s %d/%d\n", n.Action, n.Numerator, n.Denominator)
	}
	return t.String()
}

// Who proposes an upgrade, or votes for one, is told before signing which programs would
// stop there, and when that is. Once the members agree on rules that no program knows,
// their network stands.

// upgradeFlags say how near an upgrade may be.
type upgradeFlags struct {
	notice secondsFlag // 0: as near as the ledger takes it
}

func (f *upgradeFlags) add(c *cobra.Command) {
	f.notice = secondsFlag(24 * time.Hour)
	c.Flags().Var(&f.notice, "upgrade-notice", "how long an upgrade's height must lie ahead once it is agreed, at the present pace of blocks; 0 is no matter")
}

// warnOfUpgrades says of the upgrades among actions when they come and what would stop
// there. far, which may be nil, can refuse one: it gets the chain's height and the time from
// one block to the next.
func warnOfUpgrades(ctx context.Context, c *cobra.Command, node *client.Client, actions ledger.ActionList,
	far func(upgrade *ledger.ScheduleUpgradeAction, height uint64, every time.Duration) error,
) error {
	for _, action := range actions {
		upgrade, is := action.(*ledger.ScheduleUpgradeAction)
		if !is {
			continue
		}
		status, err := node.Status(ctx)
		if err != nil {
			return err
		}
		every, err := blockInterval(ctx, node, status.Height, status.BlockTime)
		if err != nil {
			return err
		}
		if far != nil {
			if err := far(upgrade, status.Height, every); err != nil {
				return err
			}
		}
		if !asJSON(c) {
			fmt.Fprint(c.ErrOrStderr(), visible(upgradeWarning(upgrade, status.Protocols, status.Height, every)))
		}
	}
	return nil
}

// intervalBlocks is over how many blocks the interval is measured.
const intervalBlocks = 1000

// blockInterval is the time from one block to the next, over the last ones up to height.
func blockInterval(ctx context.Context, node *client.Client, height, blockTime uint64) (time.Duration, error) {
	first := max(height, intervalBlocks+1) - intervalBlocks
	block, err := node.BlockAt(ctx, ledger.Height(first))
	if err != nil {
		return 0, err
	}
	seconds := max(blockTime, block.Time+1) - block.Time // whole ones: at least 1
	return time.Duration(seconds) * time.Second / time.Duration(max(height-first, 1)), nil
}

// checkNotice refuses an upgrade that comes too soon after it may be agreed, which can be as late as
// settled from now on.
func (f *upgradeFlags) checkNotice(upgrade *ledger.ScheduleUpgradeAction, height uint64, every, settled time.Duration) error {
	ahead := uint64(math.Ceil(float64(settled+time.Duration(f.notice)) / float64(every)))
	least := uint64(ledger.LeastUpgradeHeight(ledger.Height(height + 1)))
	if f.notice > 0 {
		least = max(least, height+ahead)
	}
	if upgrade.Height >= least {
		return nil
	}
	why, hint := "the ledger takes none that is nearer", "take a later height"
	if f.notice > 0 {
		why = fmt.Sprintf("once it is agreed, %s must be left to install the release", about(time.Duration(f.notice)))
		hint = "take a later height with some to spare, or another --upgrade-notice"
	}
	if f.notice > 0 && settled > 0 {
		why += fmt.Sprintf(", and agreeing may take %s", about(settled))
	}
	return fails(exitUsage, fmt.Errorf("the upgrade's height %d lies too near: the chain is at %d, with a block every %s, and the lowest that is accepted is %d: %s",
		upgrade.Height, height, every.Round(time.Millisecond), least, why),
		hint)
}

// upgradeWarning says when an upgrade comes, and which programs would stop there. A node
// that does not say what it knows is of a release that knows the first rules alone.
func upgradeWarning(upgrade *ledger.ScheduleUpgradeAction, node []uint64, height uint64, every time.Duration) string {
	var t strings.Builder
	left := time.Duration(math.Min(float64(upgrade.Height-min(height, upgrade.Height))*float64(every), math.MaxInt64/2))
	fmt.Fprintf(&t, "upgrade     height %d comes in about %s at the present pace, a block every %s, and sooner when blocks come faster\n",
		upgrade.Height, about(left), every.Round(time.Millisecond))
	if len(node) == 0 {
		node = []uint64{ledger.FirstProtocol}
	}
	var stop []string
	if !slices.Contains(ledger.Protocols(), upgrade.Version) {
		stop = append(stop, "this program")
	}
	if !slices.Contains(node, upgrade.Version) {
		stop = append(stop, "the node that was asked")
	}
	if len(stop) > 0 {
		fmt.Fprintf(&t, "warning     the rules of version %d are not known to %s, which would stop before that height. Agree to it only if\n"+
			"            the release %s is there, and install it on every node before then: a network without it stands\n",
			upgrade.Version, strings.Join(stop, " and "), quoted(upgrade.Name))
	}
	return t.String()
}
