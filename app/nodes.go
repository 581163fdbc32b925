package app

import (
	"bytes"
	"errors"
	"slices"
	"sort"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// Nodes returns the node IDs that the committed state allows on the network: those of active members, and those
// of members whose validators still vote. governed is false on a network without members, because its state does
// not restrict peers. Nodes costs one state read per member, or two for an inactive member without voting power.
//
// A suspended or removed member loses its voting power over several blocks. If it has
// also double-signed, it loses all its power at once. A change of power in block h
// takes effect in block h+2, so the member's votes are needed until then. If a member
// with a third of the power were disconnected earlier, the chain would halt.
func (a *Application) Nodes() (nodes map[ledger.NodeID]bool, governed bool, err error) {
	c := a.latest.Load()
	if c.net == nil {
		return nil, false, nil
	}
	members, err := ledger.ReadMembers(c.reader)
	if err != nil {
		return nil, false, err
	}
	nodes = make(map[ledger.NodeID]bool)
	for _, address := range members {
		m, _, err := ledger.ReadMember(c.reader, address)
		if err != nil {
			return nil, false, err
		}
		may := m.Status == ledger.MemberActive || m.Power > 0
		if !may {
			if may, err = a.stillVotes(c, address); err != nil {
				return nil, false, err
			}
		}
		for _, id := range m.Nodes {
			nodes[id] = nodes[id] || may
		}
	}
	return nodes, len(members) > 0, nil
}

// Voter describes a member's validator.
type Voter struct {
	Name   string
	Key    ledger.ConsensusKey // zero for none
	Power  uint64
	Nodes  []ledger.NodeID
	Active bool // neither suspended nor removed
}

// Voters returns the members that have voting power in the committed state. It returns
// nil on a network without members. It costs one read per member.
func (a *Application) Voters() ([]Voter, error) {
	members, err := a.Members()
	return slices.DeleteFunc(members, func(m Voter) bool { return m.Power == 0 }), err
}

// Members is like Voters, but includes the members without voting power.
func (a *Application) Members() ([]Voter, error) {
	c := a.latest.Load()
	if c.net == nil {
		return nil, nil
	}
	members, err := ledger.ReadMembers(c.reader)
	if err != nil {
		return nil, err
	}
	var voters []Voter
	for _, address := range members {
		m, _, err := ledger.ReadMember(c.reader, address)
		if err != nil {
			return nil, err
		}
		voters = append(voters, Voter{m.Name, m.Key, m.Power, m.Nodes, m.Status == ledger.MemberActive})
	}
	return voters, nil
}

// stillVotes reports whether a member that has no voting power in state c is still a validator of the next
// block. It returns true if the state before c is unavailable.
func (a *Application) stillVotes(c *committed, member crypto.Address) (bool, error) {
	if c.height <= 1 { // block 2 uses the genesis validators, and the genesis state is not retained
		return true, nil
	}
	before, err := a.store.At(c.height - 1)
	if errors.Is(err, store.ErrUnknownHeight) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	m, _, err := ledger.ReadMember(before, member)
	return m.Power > 0, err
}

// membersChanged reports whether changes, which must be sorted by key, include a member
// record.
func membersChanged(changes []ledger.Change) bool {
	i := sort.Search(len(changes), func(i int) bool { return bytes.Compare(changes[i].Key, memberKey) >= 0 })
	return i < len(changes) && bytes.HasPrefix(changes[i].Key, memberKey)
}
