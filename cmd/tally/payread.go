package main

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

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
		Assets: f.assets, Encoding: f.encoding, DecimalMark: f.decimalMark, Strict: f.strict, Today: time.Now(),
	}
	p.file, err = payrun.ReadFile(ctx, p.node, o, func(o payfile.Options) (*payfile.File, error) {
		file, err := payfile.Read(p.name, o)
		return file, payFileFailure(err)
	})
	return err
}

// open opens the run, decides whether to resume an unfinished one, and applies the checks that depend on that decision.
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
	if err := p.checkOpenedRun(p.c.Context()); err != nil {
		p.run.Close()
		return err
	}
	return nil
}
