package consequence

import (
	"errors"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// cosignerAdvice continues a finding of LongExpiry. The ledger applies the limit only if a signer is not among the
// sender's keys, which the sender can change.
func cosignerAdvice(expires bool) string {
	means := "adding your key to its own account"
	if expires {
		means = "waiting, or " + means
	}
	return "Even if the ledger rejects it now, its sender can make it valid later, by " + means + ".\n" +
		"If you sign for an account other than the sender, ask for a transaction with a short --valid-for."
}

// choiceAdvice is like cosignerAdvice, for a choice of a deposit asset.
func choiceAdvice(expires bool) string {
	if !expires {
		return "The ledger rejects such a choice. Use a short --valid-for."
	}
	return "The ledger rejects it now, but anyone who has a copy can send it later, and so override a newer choice. Use a short --valid-for."
}

// lifetime protects a signer who might rely on maxMultiPartyLifetime. The ledger applies that limit only at inclusion.
func (c *checker) lifetime(until ledger.UnixTime, advice func(expires bool) string) {
	compare := func(limit uint64, remark string) {
		if uint64(until) > uint64(time.Now().Unix())+limit {
			c.harm(LongExpiry, "this transaction outlasts maxMultiPartyLifetime (%s%s).\n%s", describe.Duration(limit), remark, advice(true))
		}
	}
	switch {
	case until == 0:
		c.harm(LongExpiry, "this transaction never expires.\n%s", advice(false))
	case c.node == nil:
		compare(ledger.DefaultParams().MaxMultiPartyLifetime, " by default; no node was asked")
	default:
		c.checkHarm(LongExpiry, "this transaction outlasts maxMultiPartyLifetime", func() error {
			limit, err := c.maxLifetime()
			if err == nil {
				compare(limit, "")
			}
			return err
		})
	}
}

func (c *checker) maxLifetime() (seconds uint64, err error) {
	params, err := c.node.Params(c.ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range params.Parameters {
		if p.Name == "maxMultiPartyLifetime" {
			return p.Value, nil
		}
	}
	return 0, errors.New("the node does not list that parameter")
}
