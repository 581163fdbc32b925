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
		lines = append(lines, "asset "+c.assetName(address))
	}
	if !complete || len(sponsored.Assets) > maxNamed {
		lines = append(lines, "For the totals and all assets, run: tally member sponsored "+member.String())
	}
	lines = append(lines, "The member's accounts cannot pay, or issue and manage assets, until another registrar adopts them.", retired,
		"If the member has only lost its admin key, use --recover-admin instead: see docs/recover/admin-keys.md")
	c.harm(StrandedAccounts, "%s", strings.Join(lines, "\n"))
	return nil
}

// stoppedDeposits names the deposit assets that the removal of a member would stop from converting.
func (c *checker) stoppedDeposits(member crypto.Address) error {
	assets, err := c.node.MemberDeposits(c.ctx, member)
	if err != nil || len(assets) == 0 {
		return err
	}
	var lines []string
	for _, address := range assets[:min(len(assets), maxNamed)] {
		lines = append(lines, c.assetName(address))
	}
	if len(assets) > maxNamed {
		lines = append(lines, "For all of them, run: tally member sponsored --json "+member.String())
	}
	c.harm(StrandedDeposits, "the removal of %s permanently stops %s from converting:\n%s\n"+
		"Even after an adoption, they cannot be paid to other banks, and other banks cannot pay the accounts that have chosen them.\n"+
		"A suspension has the same effect, but only while it lasts.",
		member, describe.Count(uint64(len(assets)), "deposit asset", "deposit assets"), strings.Join(lines, "\n"))
	return nil
}

func (c *checker) assetName(address crypto.Address) string {
	if asset, err := c.node.Asset(c.ctx, address.String()); err == nil && ledger.ValidSymbol(asset.Symbol) {
		return fmt.Sprintf("%s (%s)", asset.Symbol, address)
	}
	return address.String()
}

// SponsoredCounts describes the number of a member's customers and assets.
func SponsoredCounts(s *wire.Sponsored) string {
	return describe.Count(s.Accounts, "customer account", "customer accounts") + " and " + describe.Count(uint64(len(s.Assets)), "asset", "assets")
}
