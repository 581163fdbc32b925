// Package card implements member cards: the signed identity documents that organisations exchange to
// found a network.
//
// A card contains the organisation's name and admin address, its consensus and node keys, its peer
// address, the roles and voting power that it requests, and a timestamp. Anyone with all the founders'
// cards can build or verify the genesis document, so no coordinator has to be trusted.
//
// # Signatures
//
// A card is signed by each of its three keys, so that nobody can found a network with someone else's
// key. All three sign the same bytes:
//
//	"tallystick/card" ‖ rlp([version, name, admin, consensusKey, nodeKey,
//	                         address, [role…], power, networkId, time])
//
// The consensus and node keys sign with Ed25519 (RFC 8032). The admin key signs the Keccak-256 hash
// with secp256k1, as r ‖ s ‖ v with v 0 or 1. No other message signed by these keys has this prefix:
// a transaction begins with 0x54, typed data with 0x19, and a vote with its length followed by 0x08.
// Ed25519 verification is strict: it rejects small-order keys, for which anyone can forge signatures.
//
// # Encoding
//
// A card is a JSON object with exactly the fields of Card, in that order and in the form that Text
// writes. Only whitespace and the escaping of < > & may vary. A lenient parser could show a reader
// something other than what was signed.
//
// # Key proofs
//
// A member that replaces only its consensus key uses a KeyProof, which that key alone signs.
//
// The package uses no files, clock or randomness, and never panics on untrusted input.
package card

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Version is the card format version.
const Version = 1

// DefaultPower is the voting power that a card requests by default.
const DefaultPower = ledger.MinFoundingPower

// latestTime is the last second that RFC 3339 can represent.
const latestTime = 253402300799

// Hex is a byte string that is encoded as 0x followed by lower-case hexadecimal digits.
type Hex []byte

// String returns the encoded form.
func (h Hex) String() string { return "0x" + hex.EncodeToString(h) }

// MarshalText implements encoding.TextMarshaler.
func (h Hex) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hex) UnmarshalText(text []byte) error {
	digits, found := bytes.CutPrefix(text, []byte("0x"))
	value, err := hex.DecodeString(string(digits))
	if !found || err != nil {
		return errors.New("must be 0x followed by hexadecimal digits")
	}
	*h = value
	return nil
}

// Card identifies an organisation. Parse and Sign return only cards with valid signatures.
type Card struct {
	Version      uint64              `json:"version"`
	Name         string              `json:"name"`         // of the organisation
	Admin        crypto.Address      `json:"admin"`        // its admin account
	ConsensusKey ledger.ConsensusKey `json:"consensusKey"` // of its validator
	NodeKey      Hex                 `json:"nodeKey"`      // Ed25519 public key, 32 bytes
	NodeID       ledger.NodeID       `json:"nodeId"`       // derived from NodeKey
	Address      string              `json:"address"`      // host:port where peers reach the node
	Roles        []string            `json:"roles"`        // in the ledger's order
	Power        uint64              `json:"power"`        // voting power; 0 without the validator role
	NetworkID    string              `json:"networkId"`    // restricts the card to one network; empty for any
	Time         ledger.UnixTime     `json:"time"`         // creation time, in seconds

	AdminSignature     Hex `json:"adminSignature"`     // 65 bytes
	ConsensusSignature Hex `json:"consensusSignature"` // 64 bytes
	NodeSignature      Hex `json:"nodeSignature"`      // 64 bytes
}

// Member returns the genesis member that the card describes.
func (c *Card) Member() ledger.GenesisMember {
	return ledger.GenesisMember{
		Admin: c.Admin, Name: c.Name, Roles: slices.Clone(c.Roles),
		ConsensusKey: c.ConsensusKey, Power: c.Power, NodeIDs: []ledger.NodeID{c.NodeID},
	}
}

// Peer returns the node's entry for p2p.peers: nodeID@host:port.
func (c *Card) Peer() string { return c.NodeID.String() + "@" + c.Address }

// String identifies the card in messages.
func (c *Card) String() string { return fmt.Sprintf("%q (%s)", c.Name, c.Admin) }

// check returns an error for the first invalid field. It does not verify signatures.
func (c *Card) check() error {
	member := c.Member()
	if err := member.Check(); err != nil {
		return err
	}
	roles, err := ledger.ParseRoles(c.Roles)
	switch {
	case err != nil:
		return fmt.Errorf("roles: %w", err)
	case !slices.Equal(roles.Names(), c.Roles):
		return fmt.Errorf("roles: must be listed in the order %q", roles.Names())
	case c.Admin.IsZero():
		return errors.New("admin: is the zero address")
	case c.ConsensusKey.IsZero():
		return errors.New("consensusKey: is missing")
	case len(c.NodeKey) != publicKeySize:
		return fmt.Errorf("nodeKey: has %d bytes, but an Ed25519 public key has %d", len(c.NodeKey), publicKeySize)
	case bytes.Equal(c.NodeKey, c.ConsensusKey[:]):
		return errors.New("nodeKey: must differ from the consensus key")
	case c.NodeID != nodeIDOf(c.NodeKey):
		return fmt.Errorf("nodeId: is %s, but the ID derived from nodeKey is %s", c.NodeID, nodeIDOf(c.NodeKey))
	case c.Time == 0 || c.Time > latestTime:
		return fmt.Errorf("time: %d is not a valid Unix time in seconds", c.Time)
	}
	if err := config.CheckAddress(c.Address); err != nil {
		return fmt.Errorf("address: %w", err)
	}
	if c.NetworkID != "" {
		return ledger.CheckNetworkID(c.NetworkID)
	}
	return nil
}

// nodeIDOf returns CometBFT's ID for a node key: the first 20 bytes of its SHA-256 hash.
func nodeIDOf(key []byte) (id ledger.NodeID) {
	sum := sha256.Sum256(key)
	copy(id[:], sum[:])
	return id
}
