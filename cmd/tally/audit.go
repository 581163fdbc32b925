package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/audit"
)

func newAudit() *cobra.Command {
	c := &cobra.Command{
		Use: "audit [DIR...]", Short: "Verify and replay the chain from genesis",
		Long: "Verify every block's parent hash, votes, evidence and signatures. " +
			"Replay each block, and compare the results, state and validators with those that the network agreed on. " +
			"Finally, add up the balances of each asset.\n\n" +
			"The blocks are read from the archives in DIR..., from the running nodes at --rpc, " +
			"or otherwise from the stopped node in --home, which is not modified. " +
			"If the audit is interrupted, run it again to resume.\n\n" +
			"The exit code is 0 if the chain is valid, 9 if it is invalid, and 1 if it could not be read.",
		Example: "  tally audit --home /srv/tally\n" +
			"  tally audit --genesis genesis.json /mnt/archive\n" +
			"  tally audit --genesis genesis.json --rpc https://node.bank-a.example",
	}
	a := auditCommand{}
	home := nodecmd.HomeFlag(c)
	f := addOptionalNodeFlags(c)
	c.Flags().StringVar(&a.genesis, "genesis", "", "`FILE` with the network's genesis document; defaults to the one in the home or archive")
	c.Flags().Uint64Var(&a.from, "from", 0, "first `HEIGHT` to audit; a height above 1 needs an earlier snapshot")
	c.Flags().Uint64Var(&a.to, "to", 0, "last `HEIGHT` to audit; defaults to the latest block")
	c.Flags().StringSliceVar(&a.snapshots, "snapshot", nil, "snapshot `FILE` or directory to start from, in addition to the node's snapshots")
	c.Flags().StringVar(&a.work, "work", "", "working `DIR`, which needs as much space as a node's state; defaults to "+nodehome.UserPath("audit"))
	return withAction(c, func(c *cobra.Command, dirs []string) error {
		switch {
		case len(f.urls) > 0 && (len(dirs) > 0 || c.Flags().Changed("home")), len(dirs) > 0 && c.Flags().Changed("home"):
			return exitError(exitUsage, errors.New("specify only one of DIR, --home and --rpc"), "")
		case a.to > 0 && a.from > a.to:
			return exitError(exitUsage, fmt.Errorf("--from %d is above --to %d", a.from, a.to), "")
		case len(f.urls) > 0 && a.genesis == "":
			return exitError(exitUsage, errors.New("--genesis is missing: it is required with --rpc, because the nodes are not trusted"), "")
		}
		report, err := a.run(c, *home, dirs, f)
		if c.Context().Err() != nil {
			return resumable(c, err)
		}
		if d, is := errors.AsType[*audit.Difference](err); is {
			if err := show(c, report, reportText(report)); err != nil {
				return err
			}
			return exitError(exitDiffers, fmt.Errorf("the chain is invalid: %w", d), "compare with another member's copy")
		}
		if client.IsNotPermitted(err) {
			return &failure{code: exitFailed, name: client.NameNotPermitted, hint: "use an API key that was created without --account",
				err: errors.New("an audit needs the whole ledger, but the API key is bound to accounts")}
		}
		if err != nil {
			return exitError(exitFailed, fmt.Errorf("the chain could not be read to the end: %w", err), "")
		}
		return show(c, report, reportText(report))
	})
}

// auditCommand holds the flags of `tally audit`.
type auditCommand struct {
	genesis, work string
	from, to      uint64
	snapshots     []string
}

func (a *auditCommand) run(c *cobra.Command, home string, dirs []string, f *nodeFlags) (*audit.Report, error) {
	o := audit.Request{
		From:     ledger.Height(a.from),
		To:       ledger.Height(a.to),
		Progress: auditProgress(c, "Adding up the balances and reading any remaining databases."),
	}
	var err error
	if a.genesis != "" {
		if o.Genesis, err = genesis.Read(a.genesis); err != nil {
			return nil, err
		}
	}
	scratch, err := os.MkdirTemp("", "tally-audit-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	for i, path := range a.snapshots {
		s, err := snapshot.OpenFile(path, filepath.Join(scratch, fmt.Sprint(i)))
		if err != nil {
			return nil, err
		}
		o.Snapshots = append(o.Snapshots, s)
	}
	sources := dirs
	if len(dirs)+len(f.urls) == 0 {
		sources = []string{home}
	}
	if o.Dir, err = audit.WorkDir(cmp.Or(a.work, nodehome.UserPath("audit")), sources, f.urls); err != nil {
		return nil, err
	}
	switch {
	case len(f.urls) > 0:
		_, nodes, done, err := f.connect(c.Context())
		if err != nil {
			return nil, err
		}
		defer done()
		return audit.OfNodes(c.Context(), nodes, o)
	case len(dirs) > 0:
		archives, err := tryMapItems(dirs, openArchive)
		if err != nil {
			return nil, err
		}
		return audit.OfArchives(c.Context(), archives, o)
	}
	return audit.OfHome(c.Context(), nodehome.Dir(home), o)
}

// auditProgress reports progress while blocks are verified. It then announces the final steps, which are slow for a
// large state.
func auditProgress(c *cobra.Command, finalSteps string) func(now, last ledger.Height) {
	p := newProgress(c)
	verified := counter[ledger.Height](p, "Verified block %d of %d")
	return func(now, last ledger.Height) {
		if now < last {
			verified(now, last)
		} else if p.last != "" { // a quick audit prints nothing
			p.notify("All blocks are valid. " + finalSteps)
		}
	}
}

// reportText formats a report for the terminal.
func reportText(r *audit.Report) string {
	var t strings.Builder
	if r.Difference == nil {
		t.WriteString("The chain is valid.\n\n")
	} else {
		fmt.Fprintf(&t, "THE CHAIN IS INVALID. The first discrepancy:\n\n  height   %d\n  subject  %s\n  %s\n\n"+
			"Everything before it is valid:\n\n", r.Difference.Height, r.Difference.Subject, r.Difference.Text)
	}
	fmt.Fprintf(&t, "  source   %s\n  network  %s\n  genesis  %x\n", r.Source, r.Network, r.Genesis[:])
	if r.Last >= r.First {
		fmt.Fprintf(&t, "  blocks   %d to %d, ending %s\n  hash     %s\n  root     %s\n", r.First, r.Last, describe.UTC(uint64(r.Time)), r.Hash, r.Root)
	}
	fmt.Fprintf(&t, "  checked  %d transactions with %d signatures, %d validator votes, %d pieces of evidence, in %s\n",
		r.Transactions, r.Signatures, r.Votes, r.Evidence, (time.Duration(r.Seconds * float64(time.Second))).Round(time.Second/10))
	if r.UnverifiedEvidence > 0 {
		fmt.Fprintf(&t, "  skipped  %d pieces of evidence that refer to blocks before this source's first; "+
			"audit a complete archive to verify them\n", r.UnverifiedEvidence)
	}
	writeAuditFaultyBlocks(&t, r.FaultyBlocks)
	if len(r.Assets) > 0 {
		t.WriteString("\nTotal balances and supply of each asset:\n\n")
	}
	for _, a := range r.Assets {
		fmt.Fprintf(&t, "  %-9s  %s of %s\n", a.Symbol, describe.Decimal(a.Balances, a.Decimals), describe.Decimal(a.Supply, a.Decimals))
	}
	writeAuditDeposits(&t, r.Assets)
	writeAuditOpening(&t, r.Opening, r.Assets)
	for _, p := range r.Periods {
		writeAuditPeriod(&t, p, r.Assets)
	}
	writeAuditRecoveries(&t, r.Recoveries)
	return t.String()
}

var evidenceFlaws = map[archive.Flaw]string{audit.ExpiredEvidence: "had expired", audit.RepeatedEvidence: "had already been committed"}

// writeAuditFaultyBlocks lists the faulty blocks and their proposers, if there are any.
func writeAuditFaultyBlocks(t *strings.Builder, blocks []audit.FaultyBlock) {
	if len(blocks) > 0 {
		t.WriteString("\nFaulty blocks, which do not affect any balance:\n\n")
	}
	for _, b := range blocks {
		if problem, is := evidenceFlaws[b.Flaw]; is {
			fmt.Fprintf(t, "  block %d contains evidence of a real offence, but the evidence %s\n", b.Height, problem)
			t.WriteString("    its proposer may be honest\n")
			continue
		}
		fmt.Fprintf(t, "  %s\n", b.Flaw.Describe(int64(b.Height)))
		if len(b.Proposers) > 1 {
			fmt.Fprintf(t, "    one of the proposers of rounds 0 to %d is at fault, and the others may be honest\n", b.Round)
		}
		for _, p := range b.Proposers {
			fmt.Fprintf(t, "    proposer: %s\n", p)
		}
		fmt.Fprintf(t, "    the block can stop block sync: restore an archive that includes it, or %s\n", archive.FlawAdvice(int64(b.Height)))
	}
}

// writeAuditDeposits lists the deposit assets with their reserves, if there are any.
func writeAuditDeposits(t *strings.Builder, assets []audit.Asset) {
	symbols, heading := map[crypto.Address]string{}, "\nDeposit assets:\n\n"
	for _, a := range assets {
		symbols[a.Address] = a.Symbol
	}
	for _, a := range assets {
		if d := a.Deposit; d != nil {
			units := func(amount ledger.Amount) string { return describe.Decimal(amount, a.Decimals) }
			fmt.Fprintf(t, "%s  %-10s supply %s, reserve %s %s, committed %s\n",
				heading, a.Symbol, units(a.Supply), units(d.Reserve), symbols[d.ReserveAsset], units(d.Committed))
			heading = ""
		}
	}
}

// writeAuditOpening writes what a successor network carried over. It writes nothing for other networks.
func writeAuditOpening(t *strings.Builder, o *audit.Opening, assets []audit.Asset) {
	if o == nil {
		return
	}
	fmt.Fprintf(t, "\nCarried over from block %d of network %s: accounts %d, holds %d, allowances %d\n",
		o.Height, o.Predecessor, o.Accounts, o.Holds, o.Allowances)
	for _, a := range assets {
		if sum, ok := o.Balances[a.Address]; ok {
			fmt.Fprintf(t, "  %-10s opening balances %s\n", a.Symbol, describe.Decimal(sum, a.Decimals))
		}
	}
}

// writeAuditPeriod writes a month's counts and amounts. It mentions conversions and allowances only if the month had any.
func writeAuditPeriod(t *strings.Builder, p *audit.Period, assets []audit.Asset) {
	fmt.Fprintf(t, "\n%s  blocks %d, transactions %d, issues %d, redemptions %d, clawbacks %d, freezes %d, governance votes %d, voting power changes %d",
		p.Month, p.Blocks, p.Transactions, p.Issues, p.Redemptions, p.Clawbacks, p.Freezes, p.Votes, p.PowerChanges)
	if p.Conversions > 0 {
		fmt.Fprintf(t, ", conversions %d", p.Conversions)
	}
	if p.AllowanceGrants+p.AllowanceUses > 0 {
		fmt.Fprintf(t, ", allowance grants %d, allowance uses %d", p.AllowanceGrants, p.AllowanceUses)
	}
	t.WriteByte('\n')
	for _, a := range assets {
		m := p.Amounts[a.Address]
		if m == nil {
			continue
		}
		units := func(amount ledger.Amount) string { return describe.Decimal(amount, a.Decimals) }
		fmt.Fprintf(t, "  %-10s issued %s, redeemed %s, clawed back %s", a.Symbol, units(m.Issued), units(m.Redeemed), units(m.ClawedBack))
		if !m.PaidOut.IsZero() || !m.PaidIn.IsZero() {
			fmt.Fprintf(t, "; in conversions: paid out %s, paid in %s", units(m.PaidOut), units(m.PaidIn))
		}
		if !m.PaidUnderAllowance.IsZero() || !m.IssuedUnderAllowance.IsZero() || !m.RedeemedUnderAllowance.IsZero() {
			fmt.Fprintf(t, "; under allowances: paid %s, issued %s", units(m.PaidUnderAllowance), units(m.IssuedUnderAllowance))
		}
		if !m.RedeemedUnderAllowance.IsZero() {
			fmt.Fprintf(t, ", redeemed %s", units(m.RedeemedUnderAllowance))
		}
		t.WriteByte('\n')
	}
}

// writeAuditRecoveries lists every step of the admin key recoveries, if there are any.
func writeAuditRecoveries(t *strings.Builder, steps []audit.RecoveryStep) {
	if len(steps) > 0 {
		t.WriteString("\nAdmin key recoveries:\n\n")
	}
	for _, s := range steps {
		detail := string(s.Cause)
		if s.Effect != 0 {
			detail = "takes effect at " + describe.UTC(uint64(s.Effect))
		}
		fmt.Fprintf(t, "  block %d, %s, member %s\n    %s: %s\n", s.Height, describe.UTC(uint64(s.Time)), s.Member, s.Step, detail)
		for _, k := range s.Keys {
			fmt.Fprintf(t, "    new key %s, weight %d of the required %d\n", k.Address, k.Weight, s.Threshold)
		}
	}
}
