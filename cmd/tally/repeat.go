package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// This file keeps a command from paying again if it is repeated after an unknown outcome or a crash.

// outbox returns the directory of unreported transactions that all of this user's commands share.
func outbox() txfile.Outbox { return txfile.Outbox(nodehome.UserPath("payments")) }

// outboxRecord is the record of a payment that has neither --record nor an idempotency key.
type outboxRecord struct {
	writer txfile.RecordWriter
	latest *txfile.File // the last attempt, even if it could not be written
}

// write saves an attempt before it is sent. The payment continues without a record if the home directory is read-only.
// It stops only if the record would otherwise show an earlier attempt, whose failure would invite a second payment.
func (r *outboxRecord) write(attempt *txfile.File) (err error) {
	if r.latest = attempt; r.writer.Written() {
		return r.writer.Write(attempt)
	}
	if r.writer.Path, err = outbox().NewPath(&attempt.Body); err == nil {
		_ = r.writer.Write(attempt)
	}
	return nil
}

// abandon returns the path of the record after an unknown outcome, or "" if there is none.
func (r *outboxRecord) abandon() string {
	if r.writer.Written() {
		return r.writer.Path
	}
	return saveUnresolved(r.latest) // needs neither hard links nor locks
}

// finish ends the record of a paid transaction. Unless the caller has received the outcome, it may repeat the command,
// so the record stays. Deleting must be the command's last step, without a sync, because a command that is killed
// afterwards leaves no trace.
func (r *outboxRecord) finish(received bool) {
	switch {
	case !r.writer.Written():
	case received:
		_ = os.Remove(r.writer.Path)
	default:
		outbox().Mark(r.writer.Path, wire.OutcomePaid)
	}
}

// saveUnresolved saves a transaction whose outcome is unknown. It returns the path, or "" if the file cannot be written.
func saveUnresolved(t *txfile.File) string {
	path, err := outbox().NewPath(&t.Body)
	if err != nil || t.Save(path) != nil {
		return ""
	}
	return path
}

// checkNotRepeated fails if an equal command has abandoned a transaction that is paid, or may be.
func (f *sendFlags) checkNotRepeated(o *operationBuilder, body ledger.Body) error {
	if isSwitch(body.Op) {
		return nil
	}
	body.Memo = f.memo // without the random tag
	var unknown, paid *failure
	for _, entry := range outbox().Abandoned(&body, time.Now()) {
		outcome, resent := f.finishAbandoned(o, entry)
		if outcome == nil {
			continue
		}
		outbox().Mark(entry.Path, outcome.Outcome)
		switch {
		case outcome.Outcome == wire.OutcomeFailed:
			if resent && !asJSON(o.c) {
				warn(o.c, "this command resent the transaction of an equal, interrupted command, which has failed: %s", outcome.Message)
			}
		case outcome.Outcome == wire.OutcomePaid || entry.Paid:
			paid = repeatOfPaid(entry, outcome, resent)
		default:
			unknown = repeatOfUnknown(entry, outcome, resent)
		}
	}
	refusal := cmp.Or(unknown, paid)
	if refusal == nil {
		return nil
	}
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	refusal.hint = joinClauses(refusal.hint, f.secondPaymentHint(ctx, o.node))
	return refusal
}

// isSwitch reports whether an operation only turns a restriction or a permission on or off. Applying it twice does no harm.
// Refusing it would, because the earlier transaction may have been undone, and the caller would take it to be in effect.
func isSwitch(op ledger.Operation) bool {
	switch op.(type) {
	case *ledger.PauseAsset, *ledger.ResumeAsset, *ledger.FreezeAccount, *ledger.UnfreezeAccount, *ledger.FreezeHolder,
		*ledger.UnfreezeHolder, *ledger.FreezeBalance, *ledger.ApproveHolder, *ledger.RevokeHolder, *ledger.RevokeAllowance,
		*ledger.RevokeAllAllowances, *ledger.CancelRecovery, *ledger.ChooseDeposit:
		return true
	}
	return false
}

// reasonUnconfirmed replaces wire.ReasonOpen if the user has not confirmed resending the transaction.
const reasonUnconfirmed = "unconfirmed"

// finishAbandoned returns the outcome of an abandoned transaction, or nil if it belongs to an unrelated network. If the user
// confirms, it resends a transaction that is still open, because the first command may have died before it reached a node.
func (f *sendFlags) finishAbandoned(o *operationBuilder, entry txfile.Entry) (outcome *wire.Outcome, resent bool) {
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	outcome, open := abandonedOutcome(ctx, o.node, entry)
	if !open {
		return outcome, false
	}
	const question = "An equal, interrupted command has signed this transaction, and its outcome is unknown. Resend it?"
	if _, err := review(o.c, clearsign.Online(ctx, o.node), o.node.Network(), entry.File.Body, f.yes, question); err != nil {
		return &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: reasonUnconfirmed, Message: err.Error()}, false
	}
	ctx, cancel = f.node.newTimeout(o.c.Context()) // the user may have taken longer than the timeout
	defer cancel()
	return sentOutcome(submitFile(ctx, o.node, entry.File)), true
}

// abandonedOutcome reads the outcome of an abandoned transaction, or reports that resending it may still decide the outcome.
// The outcome is nil in that case, and for a transaction of an unrelated network.
func abandonedOutcome(ctx context.Context, node *client.Client, entry txfile.Entry) (outcome *wire.Outcome, open bool) {
	t := entry.File
	if t == nil {
		return &wire.Outcome{Outcome: wire.OutcomeUnknown, Message: "its record cannot be read: " + entry.Err.Error()}, false
	}
	if checkNetwork(t, entry.Path, node) != nil {
		outcome, err := node.OutcomeOn(ctx, t.Network, t.Body)
		if e, is := errors.AsType[*client.Error](err); is && e.Name == client.NameNetwork {
			return nil, false
		} else if err != nil {
			return sentOutcome(nil, err), false
		}
		return outcome, false
	}
	if outcome, err := readOutcome(ctx, node, t); err == nil && outcome.Reason != wire.ReasonOpen {
		return outcome, false
	}
	return nil, true
}

// sentOutcome converts the result of a submission to an outcome. An unknown outcome has the reason wire.ReasonOpen.
func sentOutcome(receipt *wire.Receipt, err error) *wire.Outcome {
	if receipt != nil {
		return wire.OutcomeOf(receipt.BodyHash, receipt)
	}
	if e, is := errors.AsType[*client.Error](err); is && e.Outcome == wire.OutcomeFailed {
		return &wire.Outcome{Outcome: wire.OutcomeFailed, Message: e.Message}
	}
	return &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonOpen, Message: asFailure(fromClient(err)).Error()}
}

func repeatOfPaid(entry txfile.Entry, outcome *wire.Outcome, resent bool) *failure {
	report, when := paymentReport{Outcome: wire.OutcomePaid, Hash: hashOf(entry.File)}, ""
	if r := outcome.Receipt; outcome.Outcome == wire.OutcomePaid {
		report.Hash, when = &r.Hash, fmt.Sprintf(" in block %d, at %s", r.Height, describe.UTC(r.BlockTime))
	}
	err := fmt.Errorf("the transaction of an equal, interrupted command was applied%s, so this command signed nothing", when)
	if resent && outcome.Outcome == wire.OutcomePaid {
		err = fmt.Errorf("this command resent the transaction of an equal, interrupted command, which took effect%s, and signed nothing new", when)
	}
	return &failure{code: exitDuplicates, name: nameAlreadyPaid, payment: report, err: err}
}

func repeatOfUnknown(entry txfile.Entry, outcome *wire.Outcome, resent bool) *failure {
	action, next := "signed nothing", fmt.Sprintf("do not pay again: `tally tx send %s` finishes that transaction", program.ShellWord(entry.Path))
	switch {
	case resent:
		action = "tried to resend it, and signed nothing new"
	case outcome.Reason == reasonUnconfirmed:
		action, next = "sent nothing", "do not pay by other means: add --yes to resend that transaction"
	case outcome.Reason != wire.ReasonOpen: // resending cannot help
		next = "look for the transaction in the explorer or on a node with more history, and then delete " + program.ShellWord(entry.Path)
	}
	return &failure{code: exitDuplicates, name: nameMayBePaid, hint: next,
		payment: paymentReport{Outcome: wire.OutcomeUnknown, Hash: hashOf(entry.File)},
		err:     fmt.Errorf("the transaction of an equal, interrupted command may be applied (%s), so this command %s", outcome.Message, action)}
}

// The names of the refusals. Their exit code is not exitPending, because a program would then send the earlier
// transaction, and take its receipt for that of an intended second payment.
const (
	nameAlreadyPaid = "alreadyPaid"
	nameMayBePaid   = "mayBePaid"
)

// secondPaymentHint returns the flags that make an intended second payment. A new key has nothing to look up, and without
// complete history its lookup would fail. --since would fail too on a node that retains less than an hour.
func (f *sendFlags) secondPaymentHint(ctx context.Context, node *client.Client) string {
	step := "add --idempotency-key with a new key"
	if status, err := node.Status(ctx); err != nil || status.EarliestHeight != 1 || status.Predecessor != nil {
		step += ", and --skip-lookup"
	}
	if f.record != "" {
		step = "remove --record, and " + step
	}
	return "only if you intend a second transaction, " + step
}
