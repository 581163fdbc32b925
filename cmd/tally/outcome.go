package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// paymentReport is the part of an error that describes a transaction. Its fields
// appear in JSON errors if they are set.
type paymentReport struct {
	Outcome string          `json:"outcome,omitempty"` // wire.OutcomePaid only for an earlier command's transaction
	Hash    *crypto.Hash    `json:"hash,omitempty"`    // of the bytes that were sent
	File    string          `json:"file,omitempty"`    // the file with which `tally tx send` retries
	Key     string          `json:"idempotencyKey,omitempty"`
	Leg     *int            `json:"leg,omitempty"`
	Address *crypto.Address `json:"address,omitempty"`
}

// summary states the transaction's hash and outcome. It returns "" if no transaction was sent.
func (p paymentReport) summary() string {
	switch {
	case p.Hash == nil:
		return ""
	case p.Outcome == wire.OutcomePaid:
		return fmt.Sprintf("transaction %s was applied", p.Hash) // it need not be a payment
	case p.Outcome == wire.OutcomeFailed:
		return fmt.Sprintf("transaction %s was not paid", p.Hash)
	}
	return fmt.Sprintf("outcome unknown for transaction %s", p.Hash)
}

// advice returns the next step after an unknown outcome, and otherwise "".
func (f *failure) advice() string {
	p := f.payment
	switch {
	case p.Outcome != wire.OutcomeUnknown || f.name == client.NamePredecessor: // resending or waiting cannot help
		return ""
	case p.Key != "":
		return "run the same command again, which cannot pay twice"
	case p.File != "":
		return fmt.Sprintf("do not pay again: retry with `tally tx send %s`, which cannot pay twice", program.ShellWord(p.File))
	case p.Hash != nil && f.code == exitPending:
		return fmt.Sprintf("do not pay again: `tally tx get --wait %s` waits for the receipt", p.Hash)
	}
	return ""
}

// warn prints a warning on standard error.
func warn(c *cobra.Command, format string, args ...any) {
	fmt.Fprintln(c.ErrOrStderr(), safetext.Escape("tally: warning: "+fmt.Sprintf(format, args...)))
}

// predictRejection returns the reason for which the ledger would reject t now. It
// returns nil if the ledger would accept t, or if no up-to-date node answers. It
// ignores a spent nonce, because this very transaction may have spent it. If the API key may not simulate
// t, predictRejection returns that denial.
func predictRejection(ctx context.Context, node *client.Client, t consequence.Transaction) *client.Error {
	e, failed := errors.AsType[*client.Error](t.Rejection())
	if client.IsNotPermitted(e) {
		return e
	}
	rejected := failed && e.Code == wire.CodeRejected
	if !rejected || e.LedgerCode == ledger.CodeNonceSpent || e.LedgerCode == ledger.CodeNonceTooLow {
		return nil
	}
	if status, err := node.Status(ctx); err != nil || status.CatchingUp {
		return nil
	}
	return e
}

// warnOfRejection prints a rejection from predictRejection as a warning. The rejection is not an error, because a
// user may prepare a draft that only becomes valid later.
func warnOfRejection(c *cobra.Command, e *client.Error) {
	if client.IsNotPermitted(e) {
		warn(c, "not checked: %s", notSimulatedText)
	} else if e != nil {
		warn(c, "the ledger would reject this transaction now: %s", e.Message)
	}
}

// reportOutcome prints the result of a submission and returns the matching failure. It
// calls retryFile only if the outcome is unknown.
func reportOutcome(c *cobra.Command, d clearsign.Describer, r *wire.Receipt, err error, retryFile func() string) error {
	_, err = deliverOutcome(c, d, r, err, retryFile)
	return err
}

// deliverOutcome is like reportOutcome, but also reports whether it has printed a receipt.
func deliverOutcome(c *cobra.Command, d clearsign.Describer, r *wire.Receipt, err error, retryFile func() string) (printed bool, _ error) {
	// The exit code must reflect the transaction's outcome even if the output cannot be written.
	signal.Ignore(syscall.SIGPIPE)
	if r == nil {
		f := asFailure(fromClient(err))
		if f.payment.Outcome == wire.OutcomeUnknown {
			f.payment.File = retryFile()
		}
		return false, f
	}
	err = show(c, r, receiptText(d, r))
	if ledger.Code(r.Code) != ledger.Applied {
		return err == nil, refusedInBlock(r)
	}
	if err != nil {
		warn(c, "transaction %s was paid, but its receipt could not be printed: %v", r.Hash, err)
	}
	warnOfKeptChoices(c, d, r)
	return err == nil, nil
}

func refusedInBlock(r *wire.Receipt) error {
	info := ledger.Code(r.Code).Info()
	err := errors.New("refused: " + info.Meaning)
	if info.Code == ledger.CodeUpgradeHeight {
		err = fmt.Errorf("%w (the block height was %d, so the minimum was %d)", err, r.Height, ledger.LeastUpgradeHeight(ledger.Height(r.Height)))
	}
	return &failure{code: exitRefused, name: info.Name, err: err, payment: paymentReport{Outcome: wire.OutcomeFailed, Hash: &r.Hash},
		hint: joinClauses(commandHints[info.Name], "the nonce is spent, so a retry needs a new one")}
}

func receiptText(d clearsign.Describer, r *wire.Receipt) string {
	var t strings.Builder
	fmt.Fprintf(&t, "%s  %s\nhash     %s\nblock    %d, index %d, %s\nsender   %s, nonce %d\n",
		r.Status, r.Kind, r.Hash, r.Height, r.Index, describe.UTC(r.BlockTime), r.Sender, r.Nonce)
	if r.Message != "" {
		fmt.Fprintf(&t, "reason   %s\n", r.Message)
	}
	if r.Partial {
		t.WriteString("partial  " + partialText + "\n")
	}
	for i := range r.Events {
		t.WriteString("event    " + d.Event(&r.Events[i].Event) + "\n")
	}
	for i := range r.Events {
		if e := &r.Events[i]; e.Type == ledger.EventVoteCast {
			if p := d.FindProposal(ledger.ProposalID(e.Number)); p != nil {
				fmt.Fprintf(&t, "proposal %d: %s\n", p.Proposal, nextStepText(p))
			}
		}
	}
	return t.String()
}
