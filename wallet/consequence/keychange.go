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
		f.FollowUp = "if a key was stolen, then run `" + signedBy("tally allowance revoke --all", owner, newKeys) + "`"
		f.Text += "\nChange the keys first, or a thief can grant an allowance again; " + f.FollowUp + "."
	}
}

// choices lists the choices of deposit assets that survive a change of keys. A thief's choice would otherwise keep
// sending the account's income to the thief's bank.
func (c *checker) choices(account crypto.Address, newKeys []ledger.Key) {
	before := len(c.findings)
	c.checkDeposits(SurvivingChoices, "the account has chosen a bank, which a change of keys keeps", func() error {
		lines, err := clearsign.Online(c.ctx, c.node).ChoiceLines(account)
		if len(lines) > 0 {
			c.harm(SurvivingChoices, "changing the keys keeps the account's %s:\n%s", countChoices(lines), strings.Join(lines, "\n"))
		}
		return err
	})
	if len(c.findings) > before {
		f := &c.findings[before]
		f.FollowUp = "if a choice is not yours, then replace it with `" + signedBy("tally account choose-deposit ASSET", account, newKeys) + "`"
		f.Text += "\nChange the keys first, or a thief can choose again; " + f.FollowUp + "."
	}
}

// KeptChoices describes an account's choices after a change of its keys, or returns "" if it has none.
func KeptChoices(d clearsign.Describer, account crypto.Address) string {
	switch lines, err := d.ChoiceLines(account); {
	case err != nil:
		return fmt.Sprintf("the keys have changed, but the account's choices of a bank could not be read, so check them with `tally account show`: %v", err)
	case len(lines) > 0:
		return fmt.Sprintf("the keys have changed, and the account now has %s:\n%s\nReplace any that is not yours with `tally account choose-deposit`.",
			countChoices(lines), strings.Join(lines, "\n"))
	}
	return ""
}

func countChoices(lines []string) string {
	return describe.Count(uint64(len(lines)), "choice of a bank", "choices of a bank")
}

// signedBy adds the flags with which a command acts for owner once it has the given keys.
func signedBy(command string, owner crypto.Address, keys []ledger.Key) string {
	command, separator := command+" --from "+owner.String(), " --also-sign "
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
