package ledger

import (
	"errors"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Each owner has MaxAllowances numbered slots, and each of its allowances occupies one. The slots limit the number
// of allowances, and let the ledger find them all without a scan. Adding or removing an allowance writes one slot,
// however many allowances the owner has.

// slotID identifies a slot. The record of an occupied slot is an AllowanceID.
type slotID struct {
	owner  crypto.Address
	number uint8
}

func decodeSlot(value []byte) (AllowanceID, error) {
	return decodeRecord[AllowanceID]("allowance slot", value)
}

// storedAllowance is the state record of an allowance.
type storedAllowance struct {
	Allowance
	slot uint8
}

func (a *storedAllowance) fields(v *visitor) {
	a.Allowance.fields(v)
	smallUpTo(v, "slot", &a.slot, MaxAllowances-1)
}

func decodeStoredAllowance(value []byte) (storedAllowance, error) {
	return decodeRecord[storedAllowance]("allowance", value)
}

var errAllowanceSlot = errors.New("state is corrupt: an allowance or its slot is missing")

// takeSlot puts an allowance in its owner's lowest free slot. ok is false if there is none.
func (s *state) takeSlot(id AllowanceID) (number uint8, ok bool) {
	for number := range uint8(MaxAllowances) {
		if c := s.slotTable.get(s, slotID{id.Owner, number}); !c.present {
			s.slotTable.set(c, id)
			return number, true
		}
	}
	return 0, false
}

// freeSlot empties the slot that an allowance occupies.
func (s *state) freeSlot(id AllowanceID, number uint8) {
	c := s.slotTable.get(s, slotID{id.Owner, number})
	if c.value != id {
		s.fail(errAllowanceSlot)
	}
	s.slotTable.remove(c)
}

// allowancesOf is like ReadAllowanceIDs, but includes the effects of the current block.
func (s *state) allowancesOf(owner crypto.Address) (ids []AllowanceID) {
	for number := range uint8(MaxAllowances) {
		if c := s.slotTable.get(s, slotID{owner, number}); c.present {
			ids = append(ids, c.value)
		}
	}
	slices.SortFunc(ids, AllowanceID.compare)
	return ids
}

// ReadAllowanceIDs lists the allowances that an owner has granted, sorted by spender, asset and purpose. The list
// can include expired allowances that the ledger has not removed yet.
func ReadAllowanceIDs(r Reader, owner crypto.Address) ([]AllowanceID, error) {
	s := state{reader: r, tables: newTables()}
	ids := s.allowancesOf(owner)
	return ids, s.err
}
