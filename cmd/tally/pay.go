package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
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
	asset, decimalMark, journals string
	columns                      csvfile.Mapping
	encoding                     payfile.Encoding
	book                         *bookFlag
	owner                        *ownerFlag

	totals          payrun.ExpectedTotals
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
	flags.StringVar(&f.asset, "asset", "", "symbol or address of the `ASSET`, if the file does not name it")
	f.book = addBookFlag(c)
	addColumnFlag(c, &f.columns, "column", "the CSV file")
	addEncodingFlag(c, &f.encoding)
	flags.StringVar(&f.decimalMark, "decimal-mark", "", "decimal `MARK` of the file's amounts, point or comma; needed only if the amounts are ambiguous")
	flags.Var(&f.totals, "expect-total", "send nothing unless the file's rows add up to `TOTAL`, such as USD=1287.50; "+
		"repeat the flag for each asset; needed if rows repeat within the file")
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

// payCommand is one execution of pay.
type payCommand struct {
	flags    *payFlags
	c        *cobra.Command
	node     *client.Client
	name     string // of the file
	progress *progress

	from     keyFile
	file     *payfile.File
	repeated []payrun.RepeatedRow
	run      *payrun.Run

	mayCreateAccounts bool // a payment may create its payee's account, and the review could not check that
	payeeFindings     consequence.Findings
}

func (p *payCommand) execute(ctx context.Context) error {
	plan, err := p.accounts(ctx)
	if err == nil {
		err = p.read(ctx, plan.Payer, plan.Spender)
	}
	if err != nil {
		return err
	}
	plan.Rows = p.file.Rows
	plan.Message = p.file.Message
	plan.Memo = p.flags.memo
	plan.Atomic = p.flags.atomic
	if p.repeated, err = plan.RepeatedRows(ctx, p.node); err != nil {
		return err
	}
	if err := p.checkControls(ctx, plan); err != nil {
		return err
	}
	if len(p.file.Problems) > 0 {
		return p.rejectFile(ctx, plan)
	}
	if plan.Atomic && len(plan.Rows) > ledger.MaxLegs {
		return exitError(exitConfig, fmt.Errorf("%s has %d rows, but --atomic pays at most %d", p.name, len(plan.Rows), ledger.MaxLegs),
			"split the file, or omit --atomic")
	}
	if err := p.open(plan); err != nil {
		return err
	}
	defer p.run.Close()
	review, err := p.run.Review(ctx, p.reviewOptions())
	if client.IsNotPermitted(err) { // a review needs access only to the sender
		return notBound(senderRole(plan), plan.Sender(), otherKeyHint+"; this command sent nothing, and an interrupted run can still be finished")
	}
	if err != nil {
		return p.runFailure(err)
	}
	if review.Earlier != nil {
		if err := p.printResults(review); err != nil {
			return err
		}
		return p.earlierRunFailure(review.Earlier)
	}
	if p.flags.resume && !p.run.Resumed && !p.flags.dryRun {
		return errNothingToResume
	}
	if err := p.rejectDoubtfulRows(review); err != nil {
		return err
	}
	p.mayCreateAccounts = review.BoundKey && ledger.AccountPolicy(readParameter(ctx, p.node, "accountPolicy")) != ledger.PolicyAdmitted
	p.payeeFindings = consequence.AssessPayees(review.InactivePayees)
	p.printSummary(review)
	if obstacle := cmp.Or(p.obstacle(review), p.flags.accept.check(p.payeeFindings)); obstacle != nil || p.flags.dryRun {
		if err := p.printResults(review); err != nil {
			return err
		}
		return obstacle
	}
	if p.flags.out != "" && !p.run.Complete() {
		return p.build(ctx)
	}
	return p.pay(ctx, review)
}

// accounts finds the sender's key, and returns a plan that has only its payer and spender.
func (p *payCommand) accounts(ctx context.Context) (plan payrun.Plan, err error) {
	f := p.flags
	if address, notAddress := pasted.Address(f.from); f.dryRun && notAddress == nil { // a dry run needs no key
		p.from.Address = address
	} else if p.from, err = f.sender(); err != nil {
		return plan, err
	}
	owner, err := f.owner.parse(p.from.Address)
	if err != nil || owner.IsZero() {
		return payrun.Plan{Payer: p.from.Address}, err
	}
	return payrun.Plan{Payer: owner, Spender: p.from.Address}, requireProtocol(ctx, p.node, &ledger.TransferFrom{})
}

func senderRole(plan payrun.Plan) string {
	if plan.Spender.IsZero() {
		return "payer"
	}
	return "spender"
}

// read reads the address book and the file.
func (p *payCommand) read(ctx context.Context, payer, spender crypto.Address) (err error) {
	f := p.flags
	if err := f.book.load(); err != nil {
		return err
	}
	o := payfile.Options{
		Book: f.book.book, Columns: f.columns, Require: f.require, Payer: payer, Spender: spender,
		DefaultAsset: f.asset, Encoding: f.encoding, DecimalMark: f.decimalMark, Strict: f.strict, Today: time.Now(),
	}
	p.file, err = payrun.ReadFile(ctx, p.node, o, func(o payfile.Options) (*payfile.File, error) {
		file, err := payfile.Read(p.name, o)
		return file, payFileFailure(err)
	})
	return err
}

// open opens the run, and decides whether to resume an unfinished one.
func (p *payCommand) open(plan payrun.Plan) (err error) {
	if p.run, err = payrun.Open(p.node, p.flags.journals, plan); err != nil {
		return p.runFailure(&payrun.JournalError{Path: p.flags.journals, Err: err})
	}
	switch {
	case !p.run.Resumed || p.resumesAutomatically() || p.flags.resume:
	case p.flags.restart:
		p.run.Restart()
	default:
		p.run.Close()
		return unfinishedRunFailure(p.run)
	}
	return nil
}

// resumesAutomatically reports whether the unfinished run continues without --resume.
func (p *payCommand) resumesAutomatically() bool {
	return p.flags.recent(p.run.Started) && !p.run.OtherInvoices
}

func (p *payCommand) reviewOptions() payrun.ReviewOptions {
	o := payrun.ReviewOptions{Period: time.Duration(p.flags.period), Recurring: p.flags.recurring, Progress: p.progress.status}
	o.Abandon = func(started time.Time) bool { return p.flags.restart && !p.flags.recent(started) }
	o.AcceptShortHistory = slices.Contains(p.flags.accept.harms, consequence.ShortHistory)
	o.StopAtStale = p.flags.skip
	o.AbandonAll = p.flags.restart && p.flags.repeat && !p.flags.skip
	if p.flags.skip && p.flags.repeat {
		o.OnDuplicate = payrun.Continue
	} else if p.flags.skip {
		o.OnDuplicate = payrun.Skip
	} else if p.flags.repeat {
		o.OnDuplicate = payrun.Repeat
	}
	if p.c.Flags().Changed("nonce") {
		o.Replaces = new(ledger.Nonce(p.flags.nonce))
	}
	return o
}

// build writes the transaction file of an atomic run.
func (p *payCommand) build(ctx context.Context) error {
	if p.run.Count()[payrun.Unknown] > 0 {
		return exitError(exitPending, errors.New("an earlier run has signed these rows, and the outcome is unknown"),
			"run the command without --build to finish that run")
	}
	if !p.c.Flags().Changed("valid-for") {
		p.flags.validFor = draftValidFor
	}
	body, err := p.flags.body(ctx, p.c, p.node, p.from.Address, p.run.Transfer(p.run.Remaining()))
	if err != nil {
		return err
	}
	if err := p.flags.draftOf(p.node, &body).write(ctx, p.c); err != nil {
		return err
	}
	if err := p.run.RecordDraft(body); err != nil {
		return &failure{code: exitConfig, name: "journal",
			err:  fmt.Errorf("%s was written, but the duplicate check will not know of it: %w", p.flags.out, err),
			hint: fmt.Sprintf("correct the cause, and repeat the command with --nonce %d before anyone signs the file", body.Nonce)}
	}
	return nil
}

// pay asks for confirmation, pays, and reports the results.
func (p *payCommand) pay(ctx context.Context, review *payrun.Review) error {
	f := p.flags
	memo, err := f.tagMemo(f.memo)
	if err != nil {
		return err
	}
	if memo != f.memo && !asJSON(p.c) {
		fmt.Fprintf(p.c.ErrOrStderr(), "memo        %s (public; the random tag keeps equal payments separate)\n", safetext.Quote(memo))
	}
	confirmed, signers, err := p.authorise(ctx, append(p.run.Remaining(), review.Resend...))
	if err != nil {
		return err
	}
	count, total := counter[int](p.progress, "Paid %d of %d rows"), len(p.run.Remaining())+len(review.Resend)
	stopped := confirmed.pay(ctx, payrun.PayOptions{
		Signers: signers, Tag: strings.TrimPrefix(memo, f.memo), ValidFor: f.validFor, Timeout: f.node.timeout,
		Reserved: nonceFile(p.node.Network(), p.from.Address).Reservations(),
		Progress: func(paid int) { count(paid, total) },
	})
	return p.conclude(review, stopped)
}

// authorise checks that the keys suffice, asks the user to confirm the rows, and unlocks the keys.
func (p *payCommand) authorise(ctx context.Context, rows []int) (confirmed confirmedRun, signers []client.Signer, err error) {
	if len(rows) == 0 { // there is nothing to sign
		confirmed, err = confirmRun(p.c, p.run, true, nil)
		return confirmed, nil, err
	}
	keys, err := p.flags.sufficientKeys(ctx, p.node, ledger.Body{Sender: p.from.Address, Op: p.run.Transfer(rows[:1])}, p.from)
	if err != nil {
		return confirmed, nil, err
	}
	if confirmed, err = confirmRun(p.c, p.run, p.flags.yes, keys); err != nil {
		return confirmed, nil, err
	}
	signers, err = p.flags.unlock(p.c, keys)
	return confirmed, signers, err
}
