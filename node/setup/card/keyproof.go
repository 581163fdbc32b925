package card

import (
	stdcrypto "crypto"
	"crypto/ed25519"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// KeyProof is a proof of possession of a consensus key. It guards against mistakes, and does not say who holds the key.
type KeyProof struct {
	ConsensusKey ledger.ConsensusKey `json:"consensusKey"`
	Signature    Hex                 `json:"signature"` // 64 bytes
}

// message returns the signed bytes. They are plain text, so that an HSM vendor's tool can also sign them.
func (p *KeyProof) message() []byte { return []byte("tallystick/key-proof " + p.ConsensusKey.String()) }

// ProveKey signs a proof of possession with an Ed25519 key.
func ProveKey(key stdcrypto.Signer) (*KeyProof, error) {
	public, ok := key.Public().(ed25519.PublicKey)
	if !ok {
		return nil, fmt.Errorf("the consensus key must be an Ed25519 key, not %T", key.Public())
	}
	p := &KeyProof{ConsensusKey: ledger.ConsensusKey(public)}
	signature, err := key.Sign(nil, p.message(), stdcrypto.Hash(0))
	if err != nil {
		return nil, fmt.Errorf("sign the key proof: %w", err)
	}
	p.Signature = signature
	if err := p.verify(); err != nil {
		return nil, err
	}
	return p, nil
}

// ParseKeyProof verifies a KeyProof in JSON, and returns its key.
func ParseKeyProof(data []byte) (ledger.ConsensusKey, error) {
	var p KeyProof
	if err := jsonfile.UnmarshalStrict(data, jsonfile.SchemaOf(&p), &p); err != nil {
		return ledger.ConsensusKey{}, err
	}
	if err := p.verify(); err != nil {
		return ledger.ConsensusKey{}, err
	}
	return p.ConsensusKey, nil
}

func (p *KeyProof) verify() error {
	if !signedBy(p.message(), p.Signature, p.ConsensusKey[:]) {
		return errors.New("signature: is not a valid signature of this proof by consensusKey")
	}
	return nil
}
