package card

import (
	stdcrypto "crypto"
	"crypto/ed25519"
	"errors"
	"fmt"

	"github.com/oasisprotocol/curve25519-voi/curve"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// CheckKey returns an error if Ed25519 key generation cannot have produced key. About one mistyped key in 16 still
// passes, so only a signature shows that a key is correct. The ledger accepts any key: never use CheckKey to
// reject a block or a genesis document.
func CheckKey(key ledger.ConsensusKey) error {
	const invalid = "%s is not a valid Ed25519 public key: %s"
	encoded := curve.CompressedEdwardsY(key)
	point, err := curve.NewEdwardsPoint().SetCompressedY(&encoded)
	switch {
	case err != nil:
		return fmt.Errorf(invalid, key, "it is not on the curve")
	case point.IsSmallOrder():
		return fmt.Errorf(invalid, key, "it has small order, so anyone can forge its signatures")
	case !point.IsTorsionFree(): // this includes the remaining non-canonical encodings
		return fmt.Errorf(invalid, key, "it is not in the prime-order subgroup")
	}
	return nil
}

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
