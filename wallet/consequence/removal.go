package consequence

import (
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// removal says which assets and how many customers the removal of a member would strand. It examines only a sample of a
// large ledger, so that a member cannot delay its removal by creating records.
func (c *checker) removal(member crypto.Address) error {
	const retired = "Retired assets are not counted. Their remaining units cannot be redeemed while their issuer cannot act."
	sponsored, complete, err := c.node.SponsoredSample(c.ctx, member)
	switch {
	case err != nil:
		return err
	case complete && sponsored.Accounts == 0 && len(sponsored.Assets) == 0:
		c.note("removal", "of %s strands no customer accounts and no assets\n%s", member, retired)
		return nil
	}
	counts := SponsoredCounts(sponsored)
	if !complete {
		counts = "at least " + counts + "; only a part of the ledger was counted"
	}
	lines := []string{fmt.Sprintf("the removal of %s strands %s", member, counts)}
	for _, address := range sponsored.Assets[:min(len(sponsored.Assets), maxNamed)] {
		name := address.String()
		if asset, err := c.node.Asset(c.ctx, name); err == nil && ledger.ValidSymbol(asset.Symbol) {
			name = fmt.Sprintf("%s (%s)", asset.Symbol, address)
		}
		lines = append(lines, "asset "+name)
	}
	if !complete || len(sponsored.Assets) > maxNamed {
		lines = append(lines, "For the totals and all assets, run: tally member sponsored "+member.String())
	}
	lines = append(lines, "The member's accounts cannot pay, or issue and manage assets, until another registrar adopts them.", retired,
		"If the member has only lost its admin key, use --recover-admin instead: see docs/recover/admin-keys.md")
	c.harm(StrandedAccounts, "%s", strings.Join(lines, "\n"))
	return nil
}

// SponsoredCounts describes the number of a member's customers and assets.
func SponsoredCounts(s *wire.Sponsored) string {
	return describe.Count(s.Accounts, "customer account", "customer accounts") + " and " + describe.Count(uint64(len(s.Assets)), "asset", "assets")
}
