package main

import (
	"context"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// assess finds the effects of a reviewed run that need a warning or --accept.
func (p *payCommand) assess(ctx context.Context, review *payrun.Review) error {
	p.mayCreateAccounts = review.BoundKey && ledger.AccountPolicy(readParameter(ctx, p.node, "accountPolicy")) != ledger.PolicyAdmitted
	p.findings = consequence.AssessPayees(review.InactivePayees)
	return p.assessReserve(ctx, review)
}

// assessReserve checks the rows that remain if the payer is a bank's issuer. The ledger itself keeps a spender from
// taking committed reserves.
func (p *payCommand) assessReserve(ctx context.Context, review *payrun.Review) error {
	remaining := p.run.Remaining()
	if len(remaining) == 0 || !p.run.Spender.IsZero() {
		return nil
	}
	payer, err := p.node.Authority(ctx, p.run.Payer)
	if err != nil && !isNotFound(err) {
		return p.runFailure(err)
	}
	if err == nil && payer.DepositAsset != nil {
		legs := func(rows []int) []ledger.Leg { return describe.Outflows(p.run.Transfer(rows)) }
		p.findings = append(p.findings, consequence.AssessBankPayments(ctx, p.node, *payer.DepositAsset, legs(remaining), legs(review.Resend))...)
	}
	return nil
}
