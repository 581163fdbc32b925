package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/mediantime"
	"github.com/tallystick/tallystick/rpc/wire"
)

// warnOfFoundingPowers warns on standard error if the founders' voting powers are affected by the median-time
// advisory in docs/releases/advisories.md.
func warnOfFoundingPowers(c *cobra.Command, cards []*card.Card) {
	powers := mapItems(cards, func(founder *card.Card) uint64 { return founder.Power })
	if warning := mediantime.Warning(powers); warning != "" && !asJSON(c) {
		fmt.Fprintf(c.ErrOrStderr(), "Warning: %s. %s.\n", warning, mediantime.Advice)
	}
}

// powerWarning returns a warning if the median-time advisory in docs/releases/advisories.md applies to the voting powers
// during or after the change that the actions make. Otherwise it returns "". The advisory never applies
// from ledger.ProtocolAllowances, which keeps all powers even.
func powerWarning(ctx context.Context, node *client.Client, actions ledger.ActionList) (string, error) {
	params, err := node.Params(ctx)
	if err != nil || params.Protocol >= ledger.ProtocolAllowances {
		return "", err
	}
	members, err := node.AllMembers(ctx)
	if err != nil {
		return "", err
	}
	return exposureText(ledger.PreviewPowers(memberRecords(members), actions)), nil
}

// upgradeAdvice is the last line of a median-time warning.
const upgradeAdvice = "            Alternatively, first upgrade to protocol 3, which keeps all powers even: see docs/network/protocol-upgrades.md#upgrading-to-protocol-3\n"

// exposureText returns the most serious median-time warning for a sequence of voting power sets. The last set
// is permanent, and each of the others lasts for one block.
func exposureText(sets [][]uint64) string {
	for i, powers := range slices.Backward(sets) {
		warning := mediantime.Warning(powers)
		if warning == "" {
			continue
		}
		if i == len(sets)-1 {
			return fmt.Sprintf("warning     after this proposal, %s. %s.\n", warning, mediantime.Advice) + upgradeAdvice
		}
		return fmt.Sprintf("warning     at step %d of %d of this change, %s. Keep powers even, and change less than a third of the total in one proposal.\n",
			i+1, len(sets), warning) + upgradeAdvice
	}
	return ""
}

// memberRecords converts the API's members to the ledger's records. It ignores roles
// that this release does not know, because only the validator role affects power.
func memberRecords(members []wire.Member) map[crypto.Address]ledger.Member {
	records := map[crypto.Address]ledger.Member{}
	for _, m := range members {
		record := ledger.Member{Name: m.Name, Power: m.Power, Target: m.Target, Nodes: m.NodeIDs}
		for _, status := range []ledger.MemberStatus{ledger.MemberActive, ledger.MemberSuspended, ledger.MemberRemoved} {
			if status.String() == m.Status {
				record.Status = status
			}
		}
		for _, name := range m.Roles {
			if role, err := ledger.ParseRoles([]string{name}); err == nil {
				record.Roles |= role
			}
		}
		if m.ConsensusKey != nil {
			record.Key = *m.ConsensusKey
		}
		records[m.Member] = record
	}
	return records
}
