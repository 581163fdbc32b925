package consequence

import (
	"context"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Warnings are the texts of findings.
type Warnings []string

// Text formats the warnings like the lines of a clearsign statement.
func (w Warnings) Text() string {
	var f Findings
	for _, text := range w {
		f = append(f, Finding{Text: text})
	}
	return f.Text()
}

// Check returns the texts of Assess.
func (t Transaction) Check(ctx context.Context, node *client.Client) Warnings {
	return t.Assess(ctx, node).Texts()
}

// Payees returns the texts of AssessPayees.
func Payees(ctx context.Context, node *client.Client, inactive []wire.InactivePayee) Warnings {
	return AssessPayees(ctx, node, inactive).Texts()
}
