package consequence

import (
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// keyChange lists the allowances that survive a change of keys, because a user who replaces a stolen key would otherwise
// assume that the thief has lost all access.
func (c *checker) keyChange(owner crypto.Address, newKeys []ledger.Key) {
	if c.node != nil {
		if params, err := c.node.Params(c.ctx); err == nil && params.Protocol < ledger.ProtocolAllowances {
			return
		}
	}
	before := len(c.findings)
	c.checkHarm(SurvivingAllowances, "the account has allowances, which stay valid after a change of keys", func() error {
		lines, err := c.grantedAllowances(owner)
		if len(lines) > 0 {
			c.harm(SurvivingAllowances, "changing the keys does not revoke the account's %s:\n%s", countAllowances(lines), strings.Join(lines, "\n"))
		}
		return err
	})
	if len(c.findings) > before {
		f := &c.findings[before]
		f.FollowUp = "if a key was stolen, then run `" + revokeAllCommand(owner, newKeys) + "`"
		f.Text += "\nChange the keys first, or a thief can grant an allowance again; " + f.FollowUp + "."
	}
}

// revokeAllCommand returns the command that revokes owner's allowances once it has the given keys.
func revokeAllCommand(owner crypto.Address, keys []ledger.Key) string {
	command, separator := "tally allowance revoke --all --from "+owner.String(), " --also-sign "
	for _, key := range keys {
		if key.Address != owner { // the --from key signs automatically
			command, separator = command+separator+key.Address.String(), ","
		}
	}
	return command
}

// revokingAll shows which allowances a revocation ends. An empty list is only a warning, because the revocation
// also ends any allowance that is committed before it.
func (c *checker) revokingAll(owner crypto.Address) error {
	lines, err := c.grantedAllowances(owner)
	if len(lines) > 0 {
		c.note("revokes", "%s of %s:\n%s", countAllowances(lines), owner, strings.Join(lines, "\n"))
	} else if err == nil {
		c.warn("%s has no allowances to revoke; if this key signs for another account, pass that account with --from and the key with --also-sign", owner)
	}
	return err
}

// grantedAllowances returns one line for each allowance of owner, which has at most ledger.MaxAllowances.
func (c *checker) grantedAllowances(owner crypto.Address) (lines []string, err error) {
	list, err := c.node.Allowances(c.ctx, wire.AllowanceFilter{Owner: &owner})
	d := clearsign.Online(c.ctx, c.node)
	for i := range list {
		a := list[i].Record()
		terms := d.AllowanceTerms(&a.AllowanceTerms)
		if list[i].Dormant {
			terms += " (dormant unless the asset is handed back)"
		}
		lines = append(lines, fmt.Sprintf("%s can %s", a.Spender, terms))
	}
	return lines, err
}

func countAllowances(lines []string) string {
	return describe.Count(uint64(len(lines)), "allowance", "allowances")
}
