package ledgertest

import (
	"sync"

	"github.com/tallystick/tallystick/crypto"
)

// Key returns the deterministic key for name. Anyone can compute it, so it
// protects nothing.
func Key(name string) *crypto.PrivateKey {
	if k, known := keys.Load(name); known {
		return k.(*crypto.PrivateKey)
	}
	h := crypto.Keccak256([]byte("ledgertest key of " + name))
	k, err := crypto.PrivateKeyFromBytes(h[:])
	if err != nil {
		panic("ledgertest: key of " + name + ": " + err.Error())
	}
	keys.Store(name, k)
	return k
}

// keys caches the derived keys. Randomised tests look up names constantly, and
// deriving a key costs more than signing with it.
var keys sync.Map

// Address returns the address of Key(name).
func Address(name string) crypto.Address { return Key(name).Address() }
