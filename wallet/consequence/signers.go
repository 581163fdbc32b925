package consequence

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// signers checks the keys that an account is about to get. A key is named by the address that is derived from it, so the
// address under which someone is paid still names their first key, even after they have replaced it because it was stolen.
func (c *checker) signers(account crypto.Address, keys []ledger.Key) {
	if len(keys) == 0 {
		keys = []ledger.Key{{Address: account}}
	}
	c.checkVisible(UnsafeKey, "a key has been replaced, or is an address that has no key", func() error {
		lines := make([]string, len(keys))
		var lookups errgroup.Group
		lookups.SetLimit(ledger.MaxAuthorityKeys)
		for i, key := range keys {
			lookups.Go(func() (err error) {
				if lines[i], err = c.whyUnsafe(key.Address); client.IsNotPermitted(err) { // it must not hide another key's error
					return nil
				}
				return err
			})
		}
		err := lookups.Wait()
		if lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" }); len(lines) > 0 {
			c.harm(UnsafeKey, "these addresses are unsafe as keys of %s:\n%s\n"+
				"Ask each signer for the address of a key that they use now, which can differ from their account's address.",
				account, strings.Join(lines, "\n"))
		}
		return err
	})
}

// whyUnsafe describes what the ledger knows against an address as a key, or returns "".
func (c *checker) whyUnsafe(key crypto.Address) (string, error) {
	authority, err := c.node.Authority(c.ctx, key)
	switch {
	case err == nil && slices.ContainsFunc(authority.Keys, func(k ledger.Key) bool { return k.Address == key }):
		return "", nil
	case err == nil:
		return fmt.Sprintf("%s is a key that its own account has replaced, perhaps because it was stolen or lost", key), nil
	case !isNotFound(err) && !client.IsNotPermitted(err): // a bound API key can still read assets
		return "", err
	}
	if asset, err := c.node.Asset(c.ctx, key.String()); err == nil {
		return fmt.Sprintf("%s is the asset %s, which can never sign", key, asset.Symbol), nil
	} else if !isNotFound(err) {
		return "", err
	}
	if _, err := c.node.Hold(c.ctx, key); err == nil {
		return fmt.Sprintf("%s is a hold, which can never sign", key), nil
	} else if !isNotFound(err) {
		return "", err
	}
	return "", nil
}
