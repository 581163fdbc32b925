package consequence

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/mediantime"
	"github.com/tallystick/tallystick/wallet/quorum"
)

// powers warns if the median-time advisory in docs/releases/advisories.md applies to the voting powers during or after
// the change that the actions make. The advisory never applies from ledger.ProtocolAllowances, which keeps all powers even.
func (c *checker) powers(actions ledger.ActionList) {
	if c.node == nil || !quorum.Concerns(&ledger.Propose{Actions: actions}) {
		return
	}
	c.check("the new voting powers are exposed to "+mediantime.Advisory, func() error {
		params, err := c.node.Params(c.ctx)
		if err != nil || params.Protocol >= ledger.ProtocolAllowances {
			return err
		}
		members, err := c.node.AllMembers(c.ctx)
		if err != nil {
			return err
		}
		if text := exposureText(ledger.PreviewPowers(quorum.Records(members), actions)); text != "" {
			c.warn("%s\nAlternatively, first upgrade to protocol 3, which keeps all powers even: "+
				"see docs/releases/upgrading.md#upgrading-to-protocol-3", text)
		}
		return nil
	})
}

// exposureText returns the most serious median-time warning for a sequence of voting power sets. The last set
// is permanent, and each of the others lasts for one block.
func exposureText(sets [][]uint64) string {
	for i, powers := range slices.Backward(sets) {
		warning := mediantime.Warning(powers)
		if warning == "" {
			continue
		}
		if i == len(sets)-1 {
			return fmt.Sprintf("after this proposal, %s. %s.", warning, mediantime.Advice)
		}
		return fmt.Sprintf("at step %d of %d of this change, %s. Keep powers even, and change less than a third of the total in one proposal.",
			i+1, len(sets), warning)
	}
	return ""
}
