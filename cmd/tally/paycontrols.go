package main

import (
	"context"
	"errors"

	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// This file has the checks of a payment file that work with any layout: --expect-total, and --strict for repeated rows.

// rejectRepeatsIfStrict adds the violations of --strict to the file's problems.
func (p *payCommand) rejectRepeatsIfStrict() {
	if p.flags.strict {
		for _, r := range p.repeated {
			p.file.Problems = append(p.file.Problems, r.Problem(p.file.Rows))
		}
	}
}

// checkOpenedRun asks a new run's questions, and applies --expect-total. A resumed run keeps the assets of its journal.
func (p *payCommand) checkOpenedRun(ctx context.Context) (err error) {
	if !p.run.Resumed {
		if questions, err := payrun.Questions(ctx, p.node, p.run.Payer, p.file, p.flags.totals); err != nil {
			return err
		} else if len(questions) > 0 {
			return p.reportProblems(append(questions, p.file.Doubts...), "", "")
		}
	}
	if len(p.flags.totals) == 0 {
		return nil
	}
	switch p.file.Problems, err = payrun.CheckTotals(ctx, p.node, p.run.Plan, p.flags.totals); {
	case errors.Is(err, payfile.ErrExpectedTotal):
		return exitError(exitUsage, err, "")
	case len(p.file.Problems) > 0:
		return p.rejectFile(ctx, p.run.Plan)
	}
	return err
}
