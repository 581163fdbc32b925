package consequence

import (
	"errors"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// lifetime protects a co-signer who might rely on maxMultiPartyLifetime. The ledger applies that limit only at inclusion,
// and only if a signer is not among the sender's keys, which the sender can change.
func (c *checker) lifetime(until ledger.UnixTime) {
	const advice = "\nEven if the ledger rejects it now, its sender can make it valid later, by %s.\n" +
		"If you sign for an account other than the sender, ask for a transaction with a short --valid-for."
	const addKey = "adding your key to its own account"
	compare := func(limit uint64, remark string) {
		if uint64(until) > uint64(time.Now().Unix())+limit {
			c.harm(LongExpiry, "this transaction outlasts maxMultiPartyLifetime (%s%s)."+advice, describe.Duration(limit), remark, "waiting, or "+addKey)
		}
	}
	switch {
	case until == 0:
		c.harm(LongExpiry, "this transaction never expires."+advice, addKey)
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
