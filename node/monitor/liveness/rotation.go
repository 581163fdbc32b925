package liveness

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// RotatedKey describes a consensus key that its member has replaced.
type RotatedKey struct {
	Member       string
	Old, Current ledger.ConsensusAddress
	OnlyNode     bool // the member lists one node, so no other node can vote for it
}

// FindRotatedKey checks whether this node's key (`own`) is a former key of a member that has voting power. It
// returns nil if not. The key of a replica or sentry has never been registered, so it is never reported.
func FindRotatedKey(state ledger.Reader, own ledger.ConsensusAddress) (*RotatedKey, error) {
	owner, err := state.Get(ledger.KeyKeyOwner(own))
	if err != nil || owner == nil {
		return nil, err
	}
	if len(owner) != len(crypto.Address{}) {
		return nil, fmt.Errorf("the stored record of the owner of consensus key %s is damaged: %x", own, owner)
	}
	m, _, err := ledger.ReadMember(state, crypto.Address(owner))
	if err != nil || m.Power == 0 || m.Key.Address() == own {
		return nil, err
	}
	return &RotatedKey{Member: m.Name, Old: own, Current: m.Key.Address(), OnlyNode: len(m.Nodes) == 1}, nil
}

// Problem describes the rotation.
func (k *RotatedKey) Problem() string {
	return fmt.Sprintf("this node's consensus key was rotated, so it cannot vote: it has the key with address 0x%x, but %s now uses 0x%x",
		k.Old[:], k.Member, k.Current[:])
}

// RotatedKeyRemedy tells the operator how to recover from a rotated key.
func RotatedKeyRemedy(remoteSigner bool) string {
	install := "install the current key as keys/priv_validator_key.json"
	if remoteSigner {
		install = "set signer.key and signer.id to those of the signer that has the current key"
	}
	return "unless another machine runs with the current key, stop this node, " + install + " and start it again. " +
		"If the current key is lost, announce a new one with `tally member rotate-key`. " +
		"If this node is now a replica, give it an unused key from `tally init`"
}
