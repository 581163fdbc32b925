package consequence

import (
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

// upgrade finds harm if a third of the voting power lacks the new version. Validators' releases are often hidden, by
// sentries or by the API key's scope. The connected node then decides, because it shows that a release with the version exists.
func (c *checker) upgrade(u *ledger.ScheduleUpgradeAction) error {
	chain, err := upgrade.ReadChain(c.ctx, c.node)
	if err != nil {
		return err
	}
	c.note("upgrade", "%s", chain.Arrival(u.Height))
	var outdated []string
	if !slices.Contains(ledger.Protocols(), u.Version) {
		outdated = append(outdated, "this binary")
	}
	if !chain.Supports(u.Version) {
		outdated = append(outdated, "the connected node")
	}
	var h Harm
	switch outcome := c.releases(u.Version); {
	case outcome == upgrade.NotEnough:
		h, outdated = ChainHalt, append(outdated, "enough validators")
	case outcome == upgrade.Unknown && !chain.Supports(u.Version):
		h = ChainHalt
	}
	if len(outdated) > 0 {
		c.harm(h, "protocol version %d is not supported by %s. Approve the upgrade only if\n"+
			"release %s is available, and install it on every node before that height, or the network will halt",
			u.Version, strings.Join(outdated, " or "), safetext.Quote(u.Name))
	}
	return nil
}

// releases lists the validators' releases, and returns whether they support a protocol version.
func (c *checker) releases(version uint64) upgrade.Outcome {
	s, err := upgrade.ReadSupport(c.ctx, c.node, version)
	if err != nil {
		c.note("support", "the validators' releases are unknown: %v", err)
		return upgrade.Unknown
	}
	for _, v := range s.Validators {
		c.note("validator", "%s", v.Describe(s.Protocol))
	}
	c.note("support", "%s", s.Summary())
	return s.Outcome
}
