package ledger

import (
	"maps"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// maxPreviewBlocks bounds PreviewPowers if its input is not a valid state. Valid
// powers settle within a few hundred blocks.
const maxPreviewBlocks = 1000

// PreviewPowers returns the voting powers after each block, from the block that
// executes the actions until all powers have reached their targets. Each set
// lists the non-zero powers in the order of the members' addresses.
//
// It applies the rules from before ProtocolAllowances, which can produce odd powers, to a scratch state that
// contains only the given members, and skips actions that cannot affect voting power. It returns nil if
// no power would move, or if one of the remaining actions would fail.
func PreviewPowers(members map[crypto.Address]Member, actions []Action) (sets [][]uint64) {
	s := &state{reader: empty{}, tables: newTables()}
	for address, m := range members {
		s.memberTable.set(s.member(address), m)
	}
	list := s.memberListTable.get(s, single{})
	s.memberListTable.set(list, memberList{members: slices.SortedFunc(maps.Keys(members), crypto.Address.Compare)})
	for _, action := range actions {
		if mayMovePower(action) && action.perform(s) != Applied {
			return nil
		}
	}
	for list.value.moving && len(sets) < maxPreviewBlocks {
		s.events = nil
		s.movePower()
		if len(s.events) == 0 { // each change of power emits an event
			break
		}
		sets = append(sets, s.votingPowers())
	}
	return sets
}

func mayMovePower(action Action) bool {
	switch action.(type) {
	case *AdmitMemberAction, *SuspendMemberAction, *ReinstateMemberAction, *RemoveMemberAction, *SetRolesAction, *SetPowerAction:
		return true
	}
	return false
}

func (s *state) votingPowers() (powers []uint64) {
	for _, m := range s.allMembers() {
		if m.value.Power > 0 {
			powers = append(powers, m.value.Power)
		}
	}
	return powers
}
