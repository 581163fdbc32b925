package card

import (
	stdcrypto "crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/rlp"
	strict "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// domain prefixes the signed message to separate it from all other signed data.
const domain = "tallystick/card"

const publicKeySize = ed25519.PublicKeySize

// AdminKey is the key of an admin account. It may be in a device or another program.
type AdminKey interface {
	Address() crypto.Address
	// SignCard signs the Keccak-256 hash of a card's message.
	SignCard(digest crypto.Hash) (crypto.Signature, error)
}

// LocalAdmin is an AdminKey in memory.
type LocalAdmin struct{ *crypto.PrivateKey }

// SignCard implements AdminKey.
func (a LocalAdmin) SignCard(digest crypto.Hash) (crypto.Signature, error) {
	return a.Sign(digest), nil
}

// Keys are the private keys that sign a card.
type Keys struct {
	Admin     AdminKey
	Consensus stdcrypto.Signer // Ed25519; may be a remote signer
	Node      ed25519.PrivateKey
}

// Sign returns a copy of c with the version, public keys and signatures set. It returns an error if a
// field is invalid.
func (c Card) Sign(k Keys) (*Card, error) {
	c.Version, c.Admin = Version, k.Admin.Address()
	consensus, ok := k.Consensus.Public().(ed25519.PublicKey)
	if !ok {
		return nil, fmt.Errorf("card of %q: the consensus key must be an Ed25519 key, not %T", c.Name, k.Consensus.Public())
	}
	c.ConsensusKey = ledger.ConsensusKey(consensus)
	c.NodeKey = Hex(k.Node.Public().(ed25519.PublicKey))
	c.NodeID = nodeIDOf(c.NodeKey)
	message := c.message()
	admin, err := k.Admin.SignCard(crypto.Keccak256(message))
	if err != nil {
		return nil, fmt.Errorf("card of %q: %w", c.Name, err)
	}
	c.AdminSignature = admin[:]
	signature, err := k.Consensus.Sign(nil, message, stdcrypto.Hash(0))
	if err != nil {
		return nil, fmt.Errorf("card of %q: %w", c.Name, err)
	}
	c.ConsensusSignature = signature
	c.NodeSignature = ed25519.Sign(k.Node, message)
	if err := c.verify(); err != nil {
		return nil, fmt.Errorf("card of %q: %w", c.Name, err)
	}
	return &c, nil
}

// message returns the bytes that all three keys sign.
func (c *Card) message() []byte {
	fields := []any{
		c.Version, c.Name, c.Admin[:], c.ConsensusKey[:], []byte(c.NodeKey),
		c.Address, c.Roles, c.Power, c.NetworkID, uint64(c.Time),
	}
	encoded, err := rlp.EncodeToBytes(fields)
	if err != nil {
		panic("card: encode: " + err.Error()) // every field is encodable
	}
	return append([]byte(domain), encoded...)
}

// verify checks the fields and then the signatures.
func (c *Card) verify() error {
	if err := c.check(); err != nil {
		return err
	}
	message := c.message()
	proofs := []struct {
		field, key string
		valid      bool
	}{
		{"adminSignature", "admin", signedByAdmin(message, c.AdminSignature, c.Admin)},
		{"consensusSignature", "consensusKey", signedBy(message, c.ConsensusSignature, c.ConsensusKey[:])},
		{"nodeSignature", "nodeKey", signedBy(message, c.NodeSignature, c.NodeKey)},
	}
	var problems []string
	for _, p := range proofs {
		if !p.valid {
			problems = append(problems, fmt.Sprintf("%s: is not a valid signature of this card by %s", p.field, p.key))
		}
	}
	switch len(problems) {
	case 0:
		return nil
	case len(proofs):
		return errors.New("all three signatures are invalid: the card was changed after it was signed; ask its owner for a new copy")
	}
	return errors.New(strings.Join(problems, "; "))
}

func signedByAdmin(message []byte, signature Hex, admin crypto.Address) bool {
	if len(signature) != crypto.SignatureSize {
		return false
	}
	signer, err := crypto.Recover(crypto.Keccak256(message), crypto.Signature(signature))
	return err == nil && signer == admin
}

// signedBy verifies an Ed25519 signature, rejecting non-canonical encodings and small-order keys.
func signedBy(message []byte, signature Hex, key []byte) bool {
	return len(key) == publicKeySize && len(signature) == ed25519.SignatureSize &&
		strict.VerifyWithOptions(key, message, signature, &strict.Options{Verify: &strict.VerifyOptions{}})
}
