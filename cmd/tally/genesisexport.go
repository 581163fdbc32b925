package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/tools/successor"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// maxStartDelay limits --time, so that a mistyped year is noticed.
const maxStartDelay = 30 * 24 * time.Hour

func newGenesisExport() *cobra.Command {
	c := &cobra.Command{
		Use:   "export CARD...",
		Short: "Create the genesis of a halted network's successor",
		Long: "Create the genesis of a new network that continues the state of a permanently halted one. " +
			"This is an agreement between the members outside consensus: read docs/recover/successor.md first.\n\n" +
			"Give each survivor's stopped node or archive with --from. The command takes the highest block among them, " +
			"verifies its state by re-execution, and changes nothing in those directories. A validator's consensus key must first be moved out of its home. " +
			"The cards describe the successor's members, and must have new consensus keys. Members without a card are removed. " +
			"If that stops deposit assets from converting, the command names them, and needs --accept strandedDeposits.\n\n" +
			"The same last block, flags and cards always produce an identical genesis. The output directory must not exist.",
		Example: "  tally genesis export --network-id eu-clearing-2 --time 2026-03-08T08:00:00Z " +
			"--last-block 811 --from /srv/tally --from /mnt/bank-b-archive --output successor cards/*.json",
		Args: cobra.ArbitraryArgs,
	}
	var terms genesis.Succession
	c.Flags().StringVar(&terms.NetworkID, "network-id", "", "the successor's `ID`, which no other network has used")
	chainIDFlag(c, &terms.ChainID)
	at := c.Flags().String("time", "", "the `TIME` at which the successor starts, such as 2026-03-08T08:00:00Z; "+
		"holds are extended up to this time; defaults to the time of the latest card")
	sources := sourceFlags(c, "the home `DIR` of a stopped node, or an archive; repeat for every surviving copy")
	abandoned := c.Flags().StringArray("abandon-member", nil,
		"remove the member with this admin `ADDRESS` although its keys were being recovered, "+
			"which strands its balances and assets; can be repeated")
	output := c.Flags().String("output", "successor", "the `DIR` to create")
	return withAction(c, func(c *cobra.Command, files []string) (err error) {
		switch {
		case terms.NetworkID == "":
			return exitError(exitUsage, errors.New("--network-id is missing"), "choose an ID that no other network has used, such as eu-clearing-2")
		case len(sources.Sources) == 0:
			return exitError(exitUsage, errors.New("--from is missing"), "give the home directory or archive of each survivor")
		}
		if terms.Time, err = parseGenesisTime(*at); err != nil {
			return err
		}
		if time.Until(terms.Time) > maxStartDelay {
			return exitError(exitUsage, fmt.Errorf("--time %s is more than 30 days ahead", *at),
				"check the date: the successor commits nothing before that time")
		}
		if sources.LastBlock == 0 {
			return errNoLastBlock()
		}
		if sources.AbandonMembers, err = tryMapItems(*abandoned, crypto.ParseAddress); err != nil {
			return exitError(exitUsage, fmt.Errorf("--abandon-member: %w", err), "")
		}
		if terms.Cards, err = tryMapItems(files, readCard); err != nil {
			return err
		}
		report, err := successor.Export(c.Context(), forExport(c, *sources), terms, *output)
		if err != nil {
			return successorFailure(err)
		}
		return show(c, report, successorText(report)+fmt.Sprintf("\nWrote %s. Keep %s in the same directory as %s.\n"+
			"Each member should compare the hash with the others over a separate channel,\nand then run:\n\n  tally genesis install --home NEW_HOME %s\n",
			*output, genesis.StateFileName, successor.GenesisName, program.ShellWord(filepath.Join(*output, successor.GenesisName))))
	})
}

// successorFlags select the old network's data, and accept what the successor loses.
type successorFlags struct {
	successor.Options
	accept *acceptFlag
}

func sourceFlags(c *cobra.Command, fromUsage string) *successorFlags {
	o := successorFlags{accept: addAcceptFlag(c)}
	c.Flags().StringArrayVar(&o.Sources, "from", nil, fromUsage)
	c.Flags().StringArrayVar(&o.Snapshots, "snapshot", nil, "a snapshot `FILE` of the old network, if the --from archives do not start at block 1")
	c.Flags().Uint64Var((*uint64)(&o.LastBlock), "last-block", 0, "the old chain's last `HEIGHT`, "+
		"as the members saw it; the --from copies must end there; required with --from")
	c.Flags().BoolVar(&o.AbandonBlocks, "abandon-blocks", false, "accept the loss of committed blocks that no --from copy has, and of their payments")
	return &o
}

// errNoLastBlock reports a missing --last-block. It does not suggest the height of a copy, which may have stopped early.
func errNoLastBlock() error {
	return exitError(exitUsage, errors.New("--last-block is missing, and a copy of the chain cannot prove that no later block exists"),
		"pass the highest height that any member's node, explorer or receipts show: see step 1 of docs/recover/successor.md")
}

// forExport prepares the process for an export, and returns the options with a progress report.
func forExport(c *cobra.Command, f successorFlags) successor.Options {
	o := f.Options
	o.StrandDeposits = slices.Contains(f.accept.harms, consequence.StrandedDeposits)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(node.WholeStateHeapPercent)
	}
	o.Progress = auditProgress(c, "Checking the remaining data and writing the state.")
	return o
}

// verifySuccessor compares a successor's genesis document with copies of its predecessor's chain.
func verifySuccessor(c *cobra.Command, path string, sources successorFlags) error {
	if sources.LastBlock == 0 {
		return errNoLastBlock()
	}
	g, err := genesis.Read(path)
	if err != nil {
		return exitError(exitConfig, err, "")
	}
	report, err := successor.Verify(c.Context(), forExport(c, sources), g)
	if err != nil {
		return successorFailure(err)
	}
	return show(c, report, successorText(report)+"\nThe genesis document matches the old chain.\n")
}

// successorFailure converts an error of an export, or of its verification.
func successorFailure(err error) error {
	const harm = string(consequence.StrandedDeposits)
	switch {
	case errors.Is(err, successor.ErrDiffers):
		return exitError(exitDiffers, err, "do not use this document until the difference is explained")
	case errors.Is(err, successor.ErrStrandedDeposits):
		return &failure{code: exitRefused, name: harm, err: err,
			hint: "export with a card for each of these members or, to proceed anyway, repeat the command with --accept " + harm}
	}
	return exitError(exitFailed, err, "")
}

// writePredecessor adds the block that a successor continues to the summary of its genesis.
func writePredecessor(b *strings.Builder, p *ledger.Predecessor) {
	fmt.Fprintf(b, "\nSuccessor of %s (chain %d)\n  genesis hash  %x\n  last block    %d, at %s\n  block hash    %s\n  state root    %s\n  outage        %s\n",
		p.NetworkID, p.ChainID, p.GenesisHash[:], p.Height, describe.UTC(uint64(p.BlockTime)), p.BlockHash, p.StateRoot, time.Duration(p.Outage)*time.Second)
}

// successorText formats the report of an export for the terminal.
func successorText(r *successor.Report) string {
	var b strings.Builder
	b.WriteString(genesisText(r.Report))
	fmt.Fprintf(&b, "\nCarried over: %s, extended by the outage, and %s, not extended",
		english.Plural(r.Holds, "open hold", ""), english.Plural(r.Allowances, "allowance", ""))
	if r.ExpiredAllowances > 0 {
		fmt.Fprintf(&b, " (%d expired during the outage)", r.ExpiredAllowances)
	}
	b.WriteString(".\n")
	writeMemberChanges(&b, r)
	b.WriteString("\nNot carried over: blocks, receipts and ended proposals, which stay in the old chain.\n")
	for _, p := range r.DroppedProposals {
		fmt.Fprintf(&b, "  proposal %d (%s): %s\n", p.ID, p.Status, strings.Join(p.Actions, ", "))
	}
	for _, member := range r.DroppedRecoveries {
		fmt.Fprintf(&b, "  the pending recovery of the admin account %s\n", member)
	}
	if u := r.DroppedUpgrade; u != nil {
		fmt.Fprintf(&b, "  the scheduled upgrade to protocol %d (%s)\n", u.Version, u.Name)
	}
	writeSources(&b, r)
	return b.String()
}

func writeMemberChanges(b *strings.Builder, r *successor.Report) {
	b.WriteString("\nMembership:\n")
	for _, m := range r.MemberChanges {
		state := "continues"
		if m.New {
			state = "is new"
		}
		fmt.Fprintf(b, "  %q %s\n", m.Name, strings.Join(append([]string{state}, m.Changes...), "; "))
	}
	for _, m := range r.Gone {
		if m.RemovedEarlier {
			fmt.Fprintf(b, "  %q was removed earlier\n", m.Name)
		} else {
			fmt.Fprintf(b, "  %q has no card, and is removed\n", m.Name)
		}
		if m.Accounts > 0 {
			fmt.Fprintf(b, "    %s cannot send until adopted: %s\n", english.Plural(m.Accounts, "customer account", ""), m.AccountsFile)
		}
		if len(m.Balances) > 0 {
			fmt.Fprintf(b, "    its admin account holds %s, which only its current keys can spend, after adoption\n", strings.Join(m.Balances, "; "))
		}
		if m.Recovering {
			b.WriteString("    Warning: its admin keys were being recovered, and can never be recovered on the successor\n")
		}
		if len(m.Assets) > 0 {
			fmt.Fprintf(b, "    nobody can issue, redeem or unfreeze %s without the issuer's keys\n", strings.Join(m.Assets, ", "))
		}
		if len(m.DepositAssets) > 0 {
			fmt.Fprintf(b, "    Warning: %s can never again be converted in a payment between banks\n", strings.Join(m.DepositAssets, ", "))
		}
	}
}

func writeSources(b *strings.Builder, r *successor.Report) {
	b.WriteString("\nSources:\n")
	for _, s := range r.Sources {
		fmt.Fprintf(b, "  %s: blocks %d to %d", s.Path, s.First, s.Height)
		if !s.Compared {
			b.WriteString("; too old to compare with the exported chain")
		}
		if !s.Final {
			b.WriteString("; does not show where the chain ended")
		}
		if !s.HasVotes {
			b.WriteString("; has no record of later votes")
		}
		if s.SignedAt > 0 {
			fmt.Fprintf(b, "; its validator has voted at height %d", s.SignedAt)
		}
		b.WriteByte('\n')
		if s.Archive && !s.Final && uint64(s.Height) == r.Predecessor.Height {
			fmt.Fprintf(b, "  Warning: unless this archive was made with --final, block %d was committed too, and its payments are void.\n", s.Height+1)
		}
	}
	if last := r.Predecessor.Height; uint64(r.LastCommitted) > last {
		fmt.Fprintf(b, "\nWarning: blocks %d to %d were committed, but no source has them, so their payments are void.\n", last+1, r.LastCommitted)
	} else if len(r.LaterBlocks) == 0 {
		fmt.Fprintf(b,
			"These sources have no record of a later block, but a node that stopped early would have none either.\n"+
				"Each survivor must check that its own nodes end at or before block %d.\n", last)
	}
	for _, later := range r.LaterBlocks {
		content := "Its transactions are unknown."
		if later.Transactions != nil {
			content = fmt.Sprintf("It has %s, listed in %s.", english.Plural(len(later.Transactions), "transaction", ""), successor.ReportName)
		}
		verdict := "It may have been committed elsewhere."
		if later.Decided {
			verdict = "It is committed: look for a node that has it."
		}
		fmt.Fprintf(b, "\nWarning: block %d (%s, round %d) is not included, but validators with %d of %d voting power precommitted it. %s %s\n",
			later.Height, later.Hash, later.Round, later.Power, later.TotalPower, verdict, content)
	}
}
