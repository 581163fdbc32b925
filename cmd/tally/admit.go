package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/admission"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// admitFlags are the flags of account admit.
type admitFlags struct {
	*sendFlags
	file    string
	columns csvfile.Mapping
	dryRun  bool
	owner   *ownerFlag
}

func newAccountAdmit() *cobra.Command {
	c := registrarCommand("admit", "Create accounts sponsored by your member")
	c.Use = "admit [ACCOUNT]"
	c.Long += " With --owner, the sender needs only an allowance from that account.\n\n" +
		"With --file, the command checks every row, asks once, and sends one transaction for each account. " +
		"If any row is invalid, nothing is sent. " +
		"Accounts that your member already sponsors are skipped, so running the command again finishes an interrupted run. " +
		"The result of each row is printed as CSV. Only addresses are sent to the ledger; other columns are ignored."
	c.Example += "\n  tally account admit --file customers.csv --dry-run\n  tally account admit --file customers.csv > results.csv"
	f := &admitFlags{sendFlags: addSendFlags(c), owner: addOwnerFlag(c, "admit for the member whose admin account is at `ADDRESS`")}
	c.Flags().StringVar(&f.file, "file", "", "admit the accounts in `FILE`: CSV with an address column, or one address on each line; - reads standard input")
	addColumnFlag(c, &f.columns, "column", "--file")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "with --file, check every row but sign nothing")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		if err := f.checkUsage(c, arguments); err != nil {
			return err
		}
		if f.file != "" {
			return f.admitFile(c)
		}
		return f.send(c, arguments, func(o *operationBuilder) ledger.Operation {
			account := o.address(o.arguments[0])
			return admission.Operation(o.owner(f.owner), account)
		})
	})
}

func (f *admitFlags) checkUsage(c *cobra.Command, arguments []string) error {
	switch {
	case (f.file == "") == (len(arguments) == 0):
		return exitError(exitUsage, errors.New("give either the argument ACCOUNT or --file"), "")
	case f.file == "" && f.dryRun:
		return exitError(exitUsage, errors.New("--dry-run needs --file"), "")
	case f.file == "":
		return nil
	case f.out != "":
		return exitError(exitUsage, errors.New("--build cannot be combined with --file, because each account needs a separate transaction"),
			"pass a multisig account's keys with --also-sign; if they are on different machines, use `tally account admit ACCOUNT --build` for each account")
	case c.Flags().Changed("nonce") || f.record != "":
		return exitError(exitUsage, errors.New("--nonce and --record cannot be combined with --file"),
			"they are not needed: running the command again finishes an interrupted run, and never admits an account twice")
	}
	return f.rejectKeyFlags()
}

func (f *admitFlags) admitFile(c *cobra.Command) error {
	data, err := readBytes(c, f.file, csvfile.MaxFileBytes)
	if err != nil {
		return err
	}
	list, err := admission.Parse(data, f.columns)
	if err != nil {
		return inputFailure(prefixError(f.file, err), convertHint)
	}
	return f.node.with(c.Context(), func(ctx context.Context, node *client.Client) error {
		registrar, keys, err := f.registrar(ctx, c, node)
		if err != nil {
			return err
		}
		if err := registrar.Check(c.Context(), list, counter[int](newProgress(c), "Checked %d of %d accounts")); err != nil {
			return withKindHint(admission.Operation(registrar.Owner, registrar.Sender).Kind(), err)
		}
		findings := consequence.Adoptions(c.Context(), node, list.Adoptions())
		f.printPlan(c, node.Network(), registrar, list, findings)
		var stopped error
		if ready := len(list.With(admission.Ready)); ready > 0 && !f.dryRun && len(list.With(admission.Invalid)) == 0 {
			if err := f.accept.check(findings); err != nil {
				return err
			}
			if err := confirm(c, f.yes, fmt.Sprintf("Admit %s?", countOf(ready, "account"))); err != nil {
				return err
			}
			signers, err := f.unlock(c, keys)
			if err != nil {
				return err
			}
			// A negative ValidFor means no expiry.
			options := client.PayOptions{Memo: f.memo, ValidFor: cmp.Or(f.validFor, -1), Nonces: nonceFile(node.Network(), registrar.Sender).Shared()}
			stopped = registrar.Admit(c.Context(), list, options, signers, counter[int](newProgress(c), "Processed %d of %d accounts"))
		}
		return f.report(c, list, findings, stopped)
	})
}

// The registrar method returns the run's accounts and the keys that sign for the sender. It checks the flags' values
// on a sample admission.
func (f *admitFlags) registrar(ctx context.Context, c *cobra.Command, node *client.Client) (admission.Registrar, []keyFile, error) {
	from, err := f.sender()
	r := admission.Registrar{Node: node, Sender: from.Address, Timeout: f.node.timeout}
	if err == nil {
		r.Owner, err = f.owner.parse(from.Address)
	}
	if err != nil {
		return r, nil, err
	}
	body, err := f.body(ctx, c, node, from.Address, admission.Operation(r.Owner, from.Address))
	if err != nil {
		return r, nil, err
	}
	keys, err := f.sufficientKeys(ctx, node, body, from)
	return r, keys, err
}
