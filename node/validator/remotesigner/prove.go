package remotesigner

import (
	"errors"
	"io/fs"

	"github.com/tallystick/tallystick/node/setup/card"
)

// Prove signs a proof of possession of the consensus key in a signer's or node's home. A proof is not a vote, so
// Prove needs neither the home's lock nor the last-sign state.
func Prove(h Home, modules Modules) (*card.KeyProof, error) {
	s, err := h.settings()
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a node's home has no signer.json
		return nil, err
	}
	key, err := h.key(s, modules)
	if err != nil {
		return nil, err
	}
	proof, err := card.ProveKey(key)
	if err != nil {
		return nil, err
	}
	if s.PublicKey != "" && s.PublicKey != proof.ConsensusKey.String() {
		return nil, h.errDifferentKey(proof.ConsensusKey.String(), s)
	}
	return proof, nil
}
