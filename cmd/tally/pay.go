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
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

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
	findings          consequence.Findings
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
	plan.KeepAssets = p.flags.skip && !p.flags.resume // the flags for an edited file, whose assets may have been changed on purpose
	if p.repeated, err = plan.RepeatedRows(ctx, p.node); err != nil {
		return err
	}
	p.rejectRepeatsIfStrict()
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
	if err := p.earlyFailure(review); err != nil {
		return err
	}
	if err := p.assess(ctx, review); err != nil {
		return err
	}
	p.printSummary(review)
	if review.Stop == payrun.CauseNone && len(review.Problems) > 0 {
		warn(p.c, "the ledger would reject this transaction now: %s", strings.Join(review.Problems, ", and "))
	}
	if obstacle := cmp.Or(p.stopFailure(review), p.flags.accept.check(p.findings)); obstacle != nil || p.flags.dryRun {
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

// resumesAutomatically reports whether the unfinished run continues without --resume.
func (p *payCommand) resumesAutomatically() bool {
	return p.flags.recent(p.run.Started) && !p.run.OtherInvoices
}

func (p *payCommand) reviewOptions() payrun.ReviewOptions {
	o := payrun.ReviewOptions{Period: time.Duration(p.flags.period), Recurring: p.flags.recurring, Progress: p.progress.status}
	o.Abandon = func(started time.Time) bool { return p.flags.restart && !p.flags.recent(started) }
	o.AcceptShortHistory = slices.Contains(p.flags.accept.harms, consequence.ShortHistory)
	o.MustResume = p.flags.resume && !p.flags.dryRun
	o.Draft = p.flags.out != ""
	if o.Doubts = p.file.Doubts; len(p.flags.totals) == 0 {
		o.Unconfirmed = p.repeated
	}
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
