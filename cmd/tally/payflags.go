package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/wallet/payfile"
)

const (
	// defaultDuplicatePeriod is shorter than any month, so that monthly salaries are not duplicates.
	defaultDuplicatePeriod = 14 * 24 * time.Hour
	// draftValidFor gives co-signers as much time as `tally tx build` does.
	draftValidFor = 24 * time.Hour
	// maxResumeAge covers a long weekend. After that, an identical file may be next week's or next month's payments.
	maxResumeAge = 5 * 24 * time.Hour
)

// payFlags are the flags of pay.
type payFlags struct {
	*sendFlags
	assets                []string
	decimalMark, journals string
	columns               csvfile.Mapping
	encoding              payfile.Encoding
	book                  *bookFlag
	owner                 *ownerFlag

	totals          payfile.ExpectedTotals
	require         csvfile.Requirements
	strict          bool
	atomic, dryRun  bool
	skip, repeat    bool
	recurring       bool
	resume, restart bool
	period          secondsFlag
}

func newPay() *cobra.Command {
	c := &cobra.Command{
		Use:   "pay FILE",
		Short: "Pay every row of a CSV or pain.001 file",
		Long: "Pay every row of a CSV file or an ISO 20022 pain.001 file. A CSV file needs a header with the columns to and amount, " +
			"and can also have the columns reference and asset.\n\n" +
			"The command checks every row, shows the totals, and asks once. " +
			"If any row is invalid, may not be due or may have been paid, nothing is sent. " +
			"Each row is a separate transaction, unless --atomic is given. The result of each row is printed as CSV.\n\n" +
			"If a run is interrupted, run the same command again: it finishes the run without paying any row twice. " +
			"Do not pay the same file from two machines at the same time.",
		Example: "  tally pay suppliers.csv --asset USD --dry-run\n" +
			"  tally pay suppliers.csv --asset USD > results.csv\n" +
			"  tally pay suppliers.csv --asset USD --strict --expect-total USD=1287.50 --yes\n" +
			"  tally pay suppliers.csv --asset USD --owner 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266\n" +
			"  tally pay salaries.xml --address-book staff.csv --atomic --build draft.json",
	}
	f := &payFlags{sendFlags: addSendFlags(c), period: secondsFlag(defaultDuplicatePeriod), owner: addOwnerFlag(c, "pay from the account at `ADDRESS`")}
	flags := c.Flags()
	flags.StringArrayVar(&f.assets, "asset", nil, "symbol or address of the `ASSET` to pay from, if the file names none or only its currency; "+
		"repeat the flag for each currency")
	f.book = addBookFlag(c)
	addColumnFlag(c, &f.columns, "column", "the CSV file")
	addEncodingFlag(c, &f.encoding)
	flags.StringVar(&f.decimalMark, "decimal-mark", "", "decimal `MARK` of the file's amounts, point or comma; needed only if the amounts are ambiguous")
	flags.Var(&f.totals, "expect-total", "send nothing unless the file's rows add up to `TOTAL`, such as USD=1287.50; "+
		"repeat the flag for each asset or currency; needed if rows repeat within the file")
	f.require.Flag = "--require"
	flags.Var(&f.require, "require", "send nothing unless every row of the CSV file matches `HEADER=VALUE`; "+
		"repeat the flag for other headers or alternative values; needed if a status is not known")
	flags.BoolVar(&f.strict, "strict", false, "reject repeated rows even with --expect-total, execution dates that can mean today or later, "+
		"and columns that are not known, required or ignored")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check every row but sign nothing")
	flags.BoolVar(&f.atomic, "atomic", false, fmt.Sprintf("pay up to %d rows in one transaction, all or nothing", ledger.MaxLegs))
	flags.Var(&f.period, "duplicate-period", "how far back to look for matching payments")
	flags.BoolVar(&f.skip, "skip-duplicates", false, "do not pay rows that match earlier payments, and pay the others")
	flags.BoolVar(&f.repeat, "repeat-duplicates", false,
		"also pay rows that match earlier payments; with --skip-duplicates, finish an interrupted run that had this flag")
	flags.BoolVar(&f.recurring, "recurring", false,
		"allow references that have been paid before, as for rent; an equal payment within --duplicate-period still stops the run")
	flags.BoolVar(&f.resume, "resume", false, "finish an interrupted run of this file that is older than five days or --duplicate-period")
	flags.BoolVar(&f.restart, "restart", false,
		"abandon an interrupted run that is too old to resume automatically, or whose file was edited, and start a new run")
	flags.StringVar(&f.journals, "journal-dir", nodehome.UserPath("journals"), "`DIR` of the journals that make interrupted runs resumable")
	flags.Lookup("valid-for").Usage = "time until each transaction expires; 24h with --build; 0 means no expiry"
	for _, name := range []string{"record", "idempotency-key", "idempotency-store", "skip-lookup", "since"} { // the run's journal replaces them
		flags.Lookup(name).Hidden = true
	}
	c.MarkFlagsMutuallyExclusive("resume", "restart")
	c.MarkFlagsMutuallyExclusive("dry-run", "build")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		if err := exitError(exitUsage, f.checkUsage(c), ""); err != nil {
			return err
		}
		if err := f.rejectKeyFlags(); err != nil {
			return err
		}
		// The timeout applies to each wait for the node, and not to the whole run.
		return f.node.with(c.Context(), func(_ context.Context, node *client.Client) error {
			p := &payCommand{flags: f, c: c, node: node, name: arguments[0], progress: newProgress(c)}
			return p.execute(c.Context())
		})
	})
}

func (f *payFlags) checkUsage(c *cobra.Command) error {
	switch {
	case f.record != "":
		return errors.New("--record is not needed, because the run has a journal")
	case f.out != "" && !f.atomic:
		return errors.New("--build needs --atomic, because a transaction file holds one transaction")
	case c.Flags().Changed("nonce") && f.out == "":
		return errors.New("--nonce needs --build")
	case f.period == 0:
		return errors.New("--duplicate-period must be positive; use --repeat-duplicates to pay rows again")
	case f.validFor < 0:
		return fmt.Errorf("--valid-for %s: must not be negative", f.validFor)
	case f.decimalMark != "" && f.decimalMark != "point" && f.decimalMark != "comma":
		return fmt.Errorf("--decimal-mark %q: must be point or comma", f.decimalMark)
	}
	return nil
}

// recent reports whether an unfinished run is recent enough to resume automatically. A start time far in the future
// comes from a wrong clock, so it does not count as recent.
func (f *payFlags) recent(started time.Time) bool {
	return time.Since(started).Abs() <= min(maxResumeAge, time.Duration(f.period))
}
