package consequence

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Adoptions returns the findings for adopting these accounts of removed members. They name every admin account and
// issuer, so that the user can delete them from a list.
func Adoptions(ctx context.Context, node *client.Client, accounts []crypto.Address) Findings {
	if len(accounts) == 0 {
		return nil
	}
	return assess(ctx, node, func(c *checker) { c.adoptions(accounts) })
}

// admission calls the node only if the simulation shows an adoption.
func (c *checker) admission(t Transaction, account crypto.Address) {
	c.checkHarm(RevivedKeys, "this adopts an admin account or an issuer of a removed member", func() error {
		if t.Simulation == nil {
			return t.SimulationError
		}
		created := slices.ContainsFunc(t.Simulation.Events, func(e wire.Event) bool { return e.Type == ledger.EventAccountCreated })
		if ledger.Code(t.Simulation.Code) == ledger.Applied && !created {
			c.adoptions([]crypto.Address{account})
		}
		return nil
	})
}

func (c *checker) adoptions(accounts []crypto.Address) {
	roles := map[crypto.Address][]string{}
	c.checkHarm(RevivedKeys, "an adopted account is an admin account", func() error {
		members, err := c.node.AllMembers(c.ctx)
		for _, m := range members {
			roles[m.Member] = []string{fmt.Sprintf("the admin account of %q", m.Name)}
		}
		return err
	})
	c.checkHarm(RevivedKeys, "an adopted account is an issuer", func() error {
		return c.eachAsset(func(a wire.Asset) {
			if !isRetired(a.Status) || a.Partial || !a.Supply.IsZero() { // retired units can still be redeemed or clawed back
				roles[a.Issuer] = append(roles[a.Issuer], "the issuer of "+a.Symbol)
			}
		})
	})
	var lines []string
	for _, account := range accounts {
		if len(roles[account]) > 0 {
			lines = append(lines, fmt.Sprintf("%s is %s", account, strings.ReplaceAll(firstLines(roles[account]), "\n", ", ")))
		}
	}
	if len(lines) > 0 {
		c.harm(RevivedKeys, "adoption lets the existing keys and allowances of these accounts spend their funds and control their assets again:\n%s\n"+
			"Adopt them only if their keys are known to be safe: see docs/payments/incidents.md#failed-member", strings.Join(lines, "\n"))
	}
}
