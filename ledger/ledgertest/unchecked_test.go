//go:build long

package ledgertest

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// applyUnchecked applies a block without the usual invariant checks, which then no longer work on this chain. It is
// faster, and shows that a test's own assertions detect bugs without help from those checks.
func (c *Chain) applyUnchecked(t testing.TB, block ledger.Block) *ledger.BlockResult {
	c.Height, c.Time = c.Height+1, block.Time
	block.Height = c.Height
	result, err := ledger.Apply(c.Net, block, c.State)
	if err != nil {
		t.Fatalf("block %d: %v", c.Height, err)
	}
	c.State.Write(result.Changes)
	return result
}

// spareKeys returns the keys that can replace the named account's own key.
func spareKeys(name string) []*crypto.PrivateKey {
	return []*crypto.PrivateKey{Key(name + "'s first spare"), Key(name + "'s second spare"), Key(name + "'s third spare")}
}

// drawSingleKey generates a SetKeys operation that replaces the account's keys with one random key from spareKeys.
func drawSingleKey(rt *rapid.T, name string) *ledger.SetKeys {
	key := spareKeys(name)[oneOf(rt, 3, "spare key")]
	return &ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: key.Address(), Weight: 1}}}
}

// currentKey returns the key that controls the named account: a spare key, or its own.
func currentKey(t testing.TB, c *Chain, name string) *crypto.PrivateKey {
	account, _ := c.Account(t, Address(name))
	for _, key := range spareKeys(name) {
		if len(account.Authority.Keys) == 1 && account.Authority.Keys[0].Address == key.Address() {
			return key
		}
	}
	return Key(name)
}
