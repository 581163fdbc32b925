package validator

import (
	"errors"
	"testing"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
)

// signerWithKey is an external signer, which is unreachable if its key is nil.
type signerWithKey struct {
	types.PrivValidator
	key crypto.PubKey
}

func (s signerWithKey) GetPubKey() (crypto.PubKey, error) {
	if s.key == nil {
		return nil, errors.New("unreachable")
	}
	return s.key, nil
}

func TestKeyCountsAsChangedOnceTheSignerHasReportedAnother(t *testing.T) {
	old, rotated := ed25519.GenPrivKey().PubKey(), ed25519.GenPrivKey().PubKey()
	for name, c := range map[string]struct {
		reported []crypto.PubKey
		changed  bool
	}{
		"the same key":              {[]crypto.PubKey{old, old}, false},
		"an outage":                 {[]crypto.PubKey{old, nil, old, nil}, false},
		"a change":                  {[]crypto.PubKey{old, rotated}, true},
		"a change before consensus": {[]crypto.PubKey{rotated}, true},
		"a change and an outage":    {[]crypto.PubKey{old, rotated, nil}, true},
		"a change and back":         {[]crypto.PubKey{old, rotated, old}, true},
	} {
		v := Validator{key: keyWatch{atStart: old}}
		for _, key := range c.reported {
			v.key.PrivValidator = signerWithKey{key: key}
			_, _ = v.key.GetPubKey()
		}
		v.key.PrivValidator = nil // KeyChanged must not contact the signer
		if v.KeyChanged() != c.changed {
			t.Errorf("%s: KeyChanged is %t", name, !c.changed)
		}
	}
}
