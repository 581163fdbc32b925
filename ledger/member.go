package ledger

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// Limits on members.
const (
	MaxMembers = 256 // including removed members, whose records are kept
	MaxNodes   = 16  // node IDs per member
	// MinFoundingPower is the minimum voting power of a genesis validator. It is large because each block may
	// change power only by a whole number below a third of the total, so a small total would change slowly or
	// not at all.
	MinFoundingPower = 1_000_000
	// MaxPower is the maximum voting power of one validator. It keeps the total below
	// CometBFT's limit of 2^60.
	MaxPower = 1 << 50
)

// ConsensusKey is the Ed25519 public key with which a validator signs votes.
type ConsensusKey [32]byte

// ConsensusAddress identifies a consensus key in CometBFT. It is the first 20 bytes of
// the key's SHA-256 hash.
type ConsensusAddress [20]byte

// NodeID identifies a node to its peers. It is the first 20 bytes of the SHA-256 hash
// of the node key. Its text form is 40 hex digits without 0x, as in CometBFT.
type NodeID [20]byte

// IsZero reports whether there is no key.
func (k ConsensusKey) IsZero() bool { return k == ConsensusKey{} }

// Address returns the key's CometBFT validator address.
func (k ConsensusKey) Address() (a ConsensusAddress) {
	h := sha256.Sum256(k[:])
	return ConsensusAddress(h[:len(a)])
}

// String returns 0x followed by 64 hex digits.
func (k ConsensusKey) String() string { return "0x" + hex.EncodeToString(k[:]) }

// MarshalText returns the text form, which is empty for the zero key.
func (k ConsensusKey) MarshalText() ([]byte, error) {
	if k.IsZero() {
		return nil, nil
	}
	return []byte(k.String()), nil
}

// UnmarshalText parses 0x followed by 64 hex digits. Empty text is the zero key.
func (k *ConsensusKey) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*k = ConsensusKey{}
		return nil
	}
	h, err := crypto.ParseHash(string(text))
	if err != nil {
		return fmt.Errorf("consensus key %q: an Ed25519 public key is 0x and 64 hex digits", text)
	}
	*k = ConsensusKey(h)
	return nil
}

// String returns 40 uppercase hex digits, as in CometBFT.
func (a ConsensusAddress) String() string { return fmt.Sprintf("%X", a[:]) }

// String returns the text form.
func (n NodeID) String() string { return hex.EncodeToString(n[:]) }

// MarshalText writes the text form.
func (n NodeID) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText reads 40 hex digits in lower case.
func (n *NodeID) UnmarshalText(text []byte) error {
	var id NodeID
	if len(text) == 2*len(id) { // otherwise Decode could write past the end
		if _, err := hex.Decode(id[:], text); err == nil && id.String() == string(text) {
			*n = id
			return nil
		}
	}
	return fmt.Errorf("node ID %q: must be 40 lowercase hex digits", text)
}

// MemberStatus determines what a member may do.
type MemberStatus uint8

// Member statuses.
const (
	MemberActive    MemberStatus = 1 // votes, and may do what its roles allow
	MemberSuspended MemberStatus = 2 // its accounts may not act, its validator has no power
	MemberRemoved   MemberStatus = 3 // like suspended, but permanent
)

var memberStatusNames = []string{"active", "suspended", "removed"}

// String returns the status's name in JSON.
func (s MemberStatus) String() string { return enumName(s, memberStatusNames) }

// Roles is a bit set of roles.
type Roles uint8

// The roles. Every active member votes, whatever its roles.
const (
	RoleValidator Roles = 1 // may have voting power in consensus
	RoleIssuer    Roles = 2 // its accounts may create assets
	RoleRegistrar Roles = 4 // admits, freezes and closes accounts
	RoleAuditor   Roles = 8 // runs read-only nodes; grants no other rights
)

const allRoles = RoleValidator | RoleIssuer | RoleRegistrar | RoleAuditor

// roleNames are the names of the roles, from the lowest bit.
var roleNames = [...]string{"validator", "issuer", "registrar", "auditor"}

// Has reports whether r includes all of the given roles.
func (r Roles) Has(other Roles) bool { return r&other == other }

// Names lists the roles' names, in the order of their bits.
func (r Roles) Names() []string {
	names := []string{}
	for i, name := range roleNames {
		if r.Has(1 << i) {
			names = append(names, name)
		}
	}
	return names
}

// ParseRoles is the inverse of Names. It accepts any order but rejects duplicates.
func ParseRoles(names []string) (r Roles, err error) {
	for _, name := range names {
		i := slices.Index(roleNames[:], name)
		if i < 0 {
			return 0, fmt.Errorf("role %q is not one of %s", name, strings.Join(roleNames[:], ", "))
		}
		if r.Has(1 << i) {
			return 0, fmt.Errorf("role %q is listed twice", name)
		}
		r |= 1 << i
	}
	return r, nil
}

// Member is an organisation's record, keyed by the address of its admin account.
// Records are never deleted.
type Member struct {
	Name      string // 1..MaxNameBytes of text, unique among members that are not removed
	Status    MemberStatus
	Roles     Roles
	Key       ConsensusKey // its validator's key; zero if none
	Power     uint64       // its validator's current voting power
	Target    uint64       // the voting power towards which Power moves
	Nodes     []NodeID     // nodes that may connect, ascending; required if Power or Target is above 0
	RotatedAt UnixTime     // when the member last rotated Key
	Open      uint64       // number of the member's proposals that have not ended
}

func (m *Member) fields(v *visitor) {
	v.text("name", &m.Name, MaxNameBytes, validName)
	small(v, "status", &m.Status)
	smallUpTo(v, "roles", &m.Roles, allRoles)
	v.bytes32OrNone("key", (*[32]byte)(&m.Key))
	v.uint("power", &m.Power)
	v.uint("target", &m.Target)
	v.nodeIDs("nodes", (*NodeIDs)(&m.Nodes))
	v.uint("rotatedAt", (*uint64)(&m.RotatedAt))
	v.uint("open", &m.Open)
	v.refuse(m.Status.String() == "unknown" || max(m.Power, m.Target) > MaxPower, CodeInvalidField)
}

// DecodeMember decodes a member's state record.
func DecodeMember(value []byte) (Member, error) { return decodeRecord[Member]("member", value) }

// validNodes reports whether nodes is strictly ascending and has at most MaxNodes IDs.
func validNodes(nodes []NodeID) bool {
	for i := 1; i < len(nodes); i++ {
		if bytes.Compare(nodes[i-1][:], nodes[i][:]) >= 0 {
			return false
		}
	}
	return len(nodes) <= MaxNodes
}

// memberList is the record at KeyMembers.
type memberList struct {
	moving  bool             // some member's power may differ from its target
	members []crypto.Address // all members regardless of status, ascending
}

func (m *memberList) fields(v *visitor) {
	v.bool("moving", &m.moving)
	v.addresses("members", &m.members)
	v.refuse(!strictlyAscending(m.members) || len(m.members) > MaxMembers, CodeInvalidField)
}

func decodeMemberList(value []byte) (memberList, error) {
	return decodeRecord[memberList]("members", value)
}

func strictlyAscending(list []crypto.Address) bool {
	for i := 1; i < len(list); i++ {
		if list[i-1].Compare(list[i]) >= 0 {
			return false
		}
	}
	return true
}

// ReadMembers reads the addresses of all members, regardless of status, from committed
// state. They are in ascending order.
func ReadMembers(r Reader) ([]crypto.Address, error) {
	list, _, err := readRecord(r, []byte(KeyMembers), decodeMemberList)
	return list.members, err
}

// ReadMember reads a member from committed state. ok is false if it does not exist.
func ReadMember(r Reader, member crypto.Address) (m Member, ok bool, err error) {
	return readRecord(r, KeyMember(member), DecodeMember)
}

func (s *state) member(a crypto.Address) *cell[crypto.Address, Member] {
	return s.memberTable.get(s, a)
}

// keyOwner returns the record that maps a consensus address to the member that has, or once had, that key.
func (s *state) keyOwner(a ConsensusAddress) *cell[ConsensusAddress, crypto.Address] {
	return s.keyOwnerTable.get(s, a)
}

// memberActs reports whether the accounts sponsored by the given member may act. It returns true for accounts
// without a sponsor.
func (s *state) memberActs(member crypto.Address) bool {
	return member.IsZero() || s.member(member).value.Status == MemberActive
}
