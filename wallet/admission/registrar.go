package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// These limits are the numbers of rows that are processed at once. Each admission waits for a block.
const (
	maxChecks     = 8
	maxAdmissions = 128
)

// Registrar admits accounts for one member.
type Registrar struct {
	Node    Node
	Sender  crypto.Address // the member's admin account, or the spender of Owner's allowance
	Owner   crypto.Address // the member's admin account if Sender uses an allowance; otherwise zero
	Timeout time.Duration  // the limit for each row
}

// Admin returns the admin account of the member that sponsors the admitted accounts.
func (r Registrar) Admin() crypto.Address { return cmp.Or(r.Owner, r.Sender) }

// Operation returns the operation that admits an account under owner's allowance, or directly if owner is zero.
func Operation(owner, account crypto.Address) ledger.Operation {
	if owner.IsZero() {
		return &ledger.AdmitAccount{Account: account}
	}
	return &ledger.AdmitFor{Owner: owner, Account: account}
}

// Progress receives the number of rows that have been processed. Calls never overlap.
type Progress func(done, total int)

// Check simulates the admission of each Ready row, and marks the rows that are Skipped, Unverified or Invalid. It
// returns an error if it cannot check every row, if the sender cannot admit accounts at all, or if its allowance does
// not cover the rows.
func (r Registrar) Check(ctx context.Context, l *List, progress Progress) error {
	nonce, err := r.unspentNonce(ctx)
	if err != nil {
		return err
	}
	err = r.each(ctx, l.With(Ready), maxChecks, progress, func(ctx context.Context, row *Row) error {
		s, err := r.Node.Simulate(ctx, ledger.Body{Sender: r.Sender, Nonce: nonce, Op: Operation(r.Owner, *row.Account)})
		if err != nil {
			return err
		}
		if code := ledger.Code(s.Code); code != ledger.Applied {
			return r.explain(ctx, row, client.Rejected(code), Invalid)
		}
		if r.Owner.IsZero() && !slices.ContainsFunc(s.Events, func(e wire.Event) bool { return e.Type == ledger.EventAccountCreated }) {
			row.adopts = true
			row.Reason = "the account's member was removed, so this member adopts it; any freeze stays in place"
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(l.With(Ready)) > ledger.WindowBelow-ledger.WindowAbove {
		l.Notes = append(l.Notes, "A run of this size can invalidate the sender's unsent transaction files.")
	}
	return r.checkAllowance(ctx, len(l.With(Ready)))
}

// checkAllowance fails if the sender uses an allowance that does not cover this number of accounts. Each simulation
// checks only one account.
func (r Registrar) checkAllowance(ctx context.Context, accounts int) error {
	if r.Owner.IsZero() || accounts == 0 {
		return nil
	}
	ctx, cancel := awake.WithTimeout(ctx, r.Timeout)
	defer cancel()
	a, err := r.Node.Allowance(ctx, ledger.AllowanceID{Owner: r.Owner, Spender: r.Sender, Purpose: ledger.PurposeAdmit})
	if err != nil || a.Remaining.Cmp(ledger.NewAmount(uint64(accounts))) >= 0 {
		return err
	}
	e := client.Rejected(ledger.CodeExceedsAllowance)
	e.Message = fmt.Sprintf("the file lists %d new accounts, but the allowance covers only %s more, so nothing was sent", accounts, a.Remaining)
	return e
}

// unspentNonce returns a nonce for simulations. The nonce is in the middle of the sender's window, so that
// the pending transactions of an interrupted run do not spend it during the check.
func (r Registrar) unspentNonce(ctx context.Context) (ledger.Nonce, error) {
	ctx, cancel := awake.WithTimeout(ctx, r.Timeout)
	defer cancel()
	status, err := r.Node.Status(ctx)
	if err != nil {
		return 0, err
	}
	if status.CatchingUp {
		return 0, &client.Error{Code: wire.CodeUnavailable, Name: "catchingUp", Message: "the node is catching up with the network"}
	}
	sender, err := r.Node.AccountInfo(ctx, r.Sender, nil)
	if err != nil {
		return 0, err
	}
	return ledger.Nonce(sender.NextNonce) + ledger.WindowAbove/2, nil
}

// Admit admits the account of each Ready row. If an error affects more than one account, for example because no
// node answers, Admit starts no further rows, waits for the running ones, and returns that error.
func (r Registrar) Admit(ctx context.Context, l *List, options client.PayOptions, signers []client.Signer, progress Progress) error {
	rows := l.With(Ready)
	for _, row := range rows {
		row.Status = Unsent
	}
	return r.each(ctx, rows, maxAdmissions, progress, func(ctx context.Context, row *Row) error {
		receipt, err := r.Node.Pay(ctx, r.Sender, Operation(r.Owner, *row.Account), options, signers...)
		e, failed := errors.AsType[*client.Error](err)
		if !failed {
			row.Status, row.Hash = Admitted, &receipt.Hash
			return nil
		}
		row.Hash, row.Reason = e.Submitted, e.Message
		switch {
		case e.Outcome == wire.OutcomeUnknown:
			row.Status = Unknown
		case e.Submitted != nil:
			row.Status = Failed
		}
		return r.explain(ctx, row, e, Failed)
	})
}

// explain records in row why the ledger rejects its account. The row's status is set to `bad`, unless the member
// already sponsors the account or the sponsor is unreadable. If the rejection is not about the account, explain
// returns it.
func (r Registrar) explain(ctx context.Context, row *Row, rejection *client.Error, bad Status) error {
	switch rejection.LedgerCode {
	case ledger.CodeAccountClosed, ledger.CodeAccountIsAsset:
		row.Status, row.Reason = bad, rejection.LedgerCode.Info().Meaning
	case ledger.CodeKeylessRecipient:
		row.Status, row.Reason = bad, "no key controls this address: it is a hold ID, a consensus address or the network's own address"
	case ledger.CodeAccountExists, ledger.CodeUnknownAllowance, ledger.CodeExceedsAllowance, ledger.CodePayeeNotPermitted:
		return r.explainByAccount(ctx, row, rejection, bad)
	default:
		return rejection
	}
	return nil
}

// explainByAccount is like explain, for a rejection of an account that may exist. The ledger checks an allowance
// before the account, so a run that used up the allowance causes a rejection for each account that it admitted.
func (r Registrar) explainByAccount(ctx context.Context, row *Row, rejection *client.Error, bad Status) error {
	account, err := r.Node.AccountInfo(ctx, *row.Account, nil)
	exists := rejection.LedgerCode == ledger.CodeAccountExists
	e, _ := errors.AsType[*client.Error](err)
	missingOrHidden := e != nil && (e.Name == client.NameNotFound || client.IsNotPermitted(err))
	switch {
	case err == nil:
		row.Status, row.Reason = r.existing(account, bad)
	case exists && client.IsNotPermitted(err):
		row.Status, row.Reason = Unverified, "the account already exists; the API key cannot check which member sponsors it"
	case exists || !missingOrHidden:
		return err
	case rejection.LedgerCode == ledger.CodePayeeNotPermitted:
		row.Status, row.Reason = bad, "the allowance does not permit this account"
	default:
		return rejection
	}
	if row.Status == Skipped {
		row.Hash = nil
	}
	return nil
}

func (r Registrar) existing(account *wire.AccountInfo, bad Status) (Status, string) {
	switch {
	case account.Member == nil:
		return bad, "the account already exists without a sponsor, and such an account cannot be admitted"
	case *account.Member != r.Admin():
		return bad, fmt.Sprintf("the account is sponsored by another member, %s", account.Member)
	case account.Status != ledger.StatusActive.String():
		return Skipped, "this member has already admitted the account, whose status remains " + account.Status
	}
	return Skipped, "this member has already admitted the account"
}

// each calls work for up to limit rows at once. It starts no further rows after an error or after ctx ends, and
// returns the first error. An error does not cancel the running rows, because their outcomes would become unknown.
func (r Registrar) each(ctx context.Context, rows []*Row, limit int, progress Progress, work func(context.Context, *Row) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	var mu sync.Mutex // guards done
	done := 0
	for _, row := range rows {
		group.Go(func() error {
			if err := running.Err(); err != nil {
				return err
			}
			ctx, cancel := awake.WithTimeout(ctx, r.Timeout)
			defer cancel()
			err := work(ctx, row)
			mu.Lock()
			defer mu.Unlock()
			done++
			progress(done, len(rows))
			return err
		})
	}
	return group.Wait()
}
