package ledgertest

import (
	"bytes"
	"crypto/ed25519"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// ConsensusKey returns the consensus key of the named member. The private key is derived from a hash of the
// name.
func ConsensusKey(name string) ledger.ConsensusKey {
	seed := crypto.Keccak256([]byte("ledgertest consensus key of " + name))
	return ledger.ConsensusKey(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))
}

// NodeID returns the node ID of the named member.
func NodeID(name string) (id ledger.NodeID) {
	h := crypto.Keccak256([]byte("ledgertest node of " + name))
	copy(id[:], h[:])
	return id
}

// AddMember adds a founding member with the given name, whose admin account is Address(name). A member with
// voting power needs the validator role, and a member with that role gets a consensus key. The admin account is
// added if it is missing.
func AddMember(g *ledger.Genesis, name string, power uint64, roles ...string) {
	admin := Address(name)
	m := ledger.GenesisMember{Admin: admin, Name: name, Roles: roles, Power: power, NodeIDs: []ledger.NodeID{NodeID(name)}}
	for _, role := range roles {
		if role == "validator" {
			m.ConsensusKey = ConsensusKey(name)
		}
	}
	g.Members = append(g.Members, m)
	for i := range g.Accounts {
		if g.Accounts[i].Address == admin {
			g.Accounts[i].Member = admin
			return
		}
	}
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: admin, Member: admin})
}

// MemberGenesis returns Genesis with three members: "bank" (validator, issuer and registrar), "desk"
// (registrar) and "watch" (auditor). The bank sponsors the named accounts.
func MemberGenesis(policy ledger.AccountPolicy, names ...string) *ledger.Genesis {
	g := Genesis(policy, names...)
	for i := range g.Accounts {
		g.Accounts[i].Member = Address("bank")
	}
	AddMember(g, "bank", ledger.MinFoundingPower, "validator", "issuer", "registrar")
	AddMember(g, "desk", 0, "registrar")
	AddMember(g, "watch", 0, "auditor")
	return g
}

// FreezeByNetwork edits the account's record directly, as if the members had voted to freeze the account.
func (c *Chain) FreezeByNetwork(t testing.TB, a crypto.Address) {
	t.Helper()
	account, _ := c.Account(t, a)
	status := ledger.StatusFrozenByNetwork
	if account.Status == ledger.StatusFrozen {
		status = ledger.StatusFrozenByBoth
	}
	rewrite(t, c.State, ledger.KeyAccount(a), 0, uint64(status))
	c.book.accountNamed(t, a).byNetwork = true
}

// SetMemberStatus edits the member's record directly, as if the members had voted for the new status.
func (c *Chain) SetMemberStatus(t testing.TB, member crypto.Address, status ledger.MemberStatus) {
	t.Helper()
	rewrite(t, c.State, ledger.KeyMember(member), 1, uint64(status))
	if list, _ := c.State.Get([]byte(ledger.KeyMembers)); list[1] == rlpZero {
		rewrite(t, c.State, []byte(ledger.KeyMembers), 0, 1) // mark that powers are changing
	}
	c.book.memberNamed(t, member).Status = status
}

// ScheduleUpgrade edits the state directly, as if the members had voted to activate a protocol version in the next
// block.
func (c *Chain) ScheduleUpgrade(t testing.TB, version uint64) {
	t.Helper()
	upgrade := ledger.Upgrade{Version: version, Height: c.Height + 1, Name: "next"}
	value, err := rlp.EncodeToBytes([]any{upgrade.Version, upgrade.Height, upgrade.Name})
	if err != nil {
		t.Fatal(err)
	}
	c.State.Write([]ledger.Change{{Key: []byte(ledger.KeyUpgrade), Value: value}})
	c.book.govern.upgrade = &upgrade
}

// rlpZero is 0 in RLP.
const rlpZero = 0x80

// rewrite replaces one field of the RLP list stored at key.
func rewrite(t testing.TB, s *State, key []byte, field int, value uint64) {
	t.Helper()
	old, _ := s.Get(key)
	var fields []rlp.RawValue
	err := rlp.DecodeBytes(old, &fields)
	if err == nil {
		fields[field], err = rlp.EncodeToBytes(value)
	}
	changed, encodeErr := rlp.EncodeToBytes(fields)
	if err != nil || encodeErr != nil || bytes.Equal(changed, old) {
		t.Fatalf("record %x at %q does not get %d as field %d: %v %v", old, key, value, field, err, encodeErr)
	}
	s.Write([]ledger.Change{{Key: key, Value: changed}})
}
