package main

import (
	"context"
	"errors"

	"github.com/tallystick/tallystick/wallet/payrun"
)

// This file has the checks of a payment file that work with any layout: --expect-total, and --strict for repeated rows.

// checkControls adds the violations of --expect-total and --strict to the file's problems.
func (p *payCommand) checkControls(ctx context.Context, plan payrun.Plan) error {
	if len(p.flags.totals) > 0 && len(p.file.Problems) == 0 { // otherwise rows may be missing from the totals
		var err error
		p.file.Problems, err = p.flags.totals.Check(ctx, p.node, plan)
		if errors.Is(err, payrun.ErrExpectedTotal) {
			return exitError(exitUsage, err, "")
		} else if err != nil {
			return err
		}
	}
	if p.flags.strict {
		for _, r := range p.repeated {
			p.file.Problems = append(p.file.Problems, r.Problem(p.file.Rows))
		}
	}
	return nil
}
