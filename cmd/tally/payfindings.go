package main

import (
	"context"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// assess finds the effects of a reviewed run that need a warning or --accept.
func (p *payCommand) assess(ctx context.Context, review *payrun.Review) error {
	p.mayCreateAccounts = review.BoundKey && ledger.AccountPolicy(readParameter(ctx, p.node, "accountPolicy")) != ledger.PolicyAdmitted
	p.findings = consequence.AssessPayees(review.InactivePayees)
	return nil
}
