package validator

import (
	"sync/atomic"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/types"
)

// keyWatch wraps the key that consensus signs with, and notices if an external signer switches to another key.
type keyWatch struct {
	types.PrivValidator
	atStart crypto.PubKey
	changed atomic.Bool // never reset, because votes with the other key remain after the signer switches back
}

// GetPubKey implements types.PrivValidator. Consensus calls it before each height, and votes as the result.
func (w *keyWatch) GetPubKey() (crypto.PubKey, error) {
	key, err := w.PrivValidator.GetPubKey()
	if err == nil && !key.Equals(w.atStart) {
		w.changed.Store(true)
	}
	return key, err
}

// KeyChanged reports whether consensus has used another key than Engine.PubKey since the start. It does not contact the
// signer, and never blocks.
func (v *Validator) KeyChanged() bool { return v.key.changed.Load() }
