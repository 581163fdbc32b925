package ledger

import (
	"cmp"
	"fmt"
)

// Upgrade is a protocol upgrade that the members have approved.
type Upgrade struct {
	Version uint64 // the protocol version, as in CometBFT's headers
	Height  Height // the first block under the new version
	Name    string // the software release that implements the version
}

// ScheduleUpgradeAction schedules a switch to a new protocol version at a given height.
type ScheduleUpgradeAction struct {
	Version uint64 `json:"version"`
	Height  uint64 `json:"height"`
	Name    string `json:"name"` // 1..MaxNameBytes of text
}

func (a *ScheduleUpgradeAction) fields(v *visitor) {
	v.uint("version", &a.Version)
	v.uint("height", &a.Height)
	v.text("name", &a.Name, MaxNameBytes, validName)
	v.refuse(a.Version == 0, CodeInvalidField)
}

// CancelUpgradeAction cancels the scheduled upgrade. The action specifies that upgrade's version, so that it
// cannot cancel a different upgrade by accident.
type CancelUpgradeAction struct {
	Version uint64 `json:"version"`
}

func (a *CancelUpgradeAction) fields(v *visitor) {
	v.uint("version", &a.Version)
	v.refuse(a.Version == 0, CodeInvalidField)
}

// perform checks, in order, that no upgrade is scheduled, the new version is above the active version, and the
// upgrade height is far enough ahead.
func (a *ScheduleUpgradeAction) perform(s *state) Code {
	c := s.upgradeTable.get(s, single{})
	now := s.protocol()
	switch {
	case c.present:
		return CodeUpgradeScheduled
	case a.Version <= now:
		return CodeUpgradeVersion
	case Height(a.Height) < LeastUpgradeHeight(s.height):
		return CodeUpgradeHeight
	}
	s.upgradeTable.set(c, Upgrade{a.Version, Height(a.Height), a.Name})
	s.emit(Event{Type: EventUpgradeScheduled, Number: a.Version, Until: UnixTime(a.Height), Name: a.Name})
	return Applied
}

// upgradeNotice is the minimum number of blocks between the block that schedules an
// upgrade and the upgrade height. CometBFT must be told the new version one block in
// advance.
const upgradeNotice = 1

// LeastUpgradeHeight returns the lowest height for an upgrade whose proposal takes
// effect in the given block.
func LeastUpgradeHeight(block Height) Height { return block + upgradeNotice + 1 }

// perform checks that an upgrade to this version is scheduled.
func (a *CancelUpgradeAction) perform(s *state) Code {
	c := s.upgradeTable.get(s, single{})
	if !c.present || c.value.Version != a.Version {
		return CodeNoUpgrade
	}
	s.cancelUpgrade(c)
	return Applied
}

func (s *state) cancelUpgrade(c *cell[single, Upgrade]) {
	s.emit(Event{Type: EventUpgradeCancelled, Number: c.value.Version})
	s.upgradeTable.remove(c)
}

// FirstProtocol is the protocol version of a state that has no version record. A network starts with it unless
// its genesis names a later version. FirstProtocol does not change when the Protocol constant increases, because
// newer releases must still start older networks from genesis and read their states.
const FirstProtocol uint64 = 1

// protocol returns the active protocol version.
func (s *state) protocol() uint64 {
	c := s.protocolTable.get(s, single{})
	if !c.present {
		return FirstProtocol
	}
	return c.value
}

// upgrade activates the upgrade that is scheduled at this height, if any. If `without` is true, it cancels the
// upgrade instead (see Block.WithoutUpgrade).
func (s *state) upgrade(without bool) {
	c := s.upgradeTable.get(s, single{})
	if !c.present || c.value.Height != s.height {
		return
	}
	if without {
		s.cancelUpgrade(c)
		return
	}
	s.activate(c.value.Version, c.value.Name)
	s.upgradeTable.remove(c)
}

// ReadUpgrade reads the scheduled upgrade from committed state; ok is false when
// there is none.
func ReadUpgrade(r Reader) (u Upgrade, ok bool, err error) {
	return readRecord(r, []byte(KeyUpgrade), decodeUpgrade)
}

// ReadProtocol reads the active protocol version from committed state.
func ReadProtocol(r Reader) (uint64, error) {
	version, _, err := readRecord(r, []byte(KeyProtocol), decodeProtocol)
	return cmp.Or(version, FirstProtocol), err
}

func (u *Upgrade) fields(v *visitor) {
	v.uint("version", &u.Version)
	v.uint("height", (*uint64)(&u.Height))
	v.text("name", &u.Name, MaxNameBytes, validName)
	v.refuse(u.Version == 0, CodeInvalidField)
}

func decodeUpgrade(value []byte) (Upgrade, error) { return decodeRecord[Upgrade]("upgrade", value) }

// writeProtocol writes the record at KeyProtocol: the version as an RLP integer. The
// record is absent under FirstProtocol.
func writeProtocol(w *encoder, version *uint64) { w.uint(*version) }

func decodeProtocol(value []byte) (uint64, error) {
	d := decoder{rest: value}
	version := d.uint()
	if !d.done() || version == 0 {
		return 0, fmt.Errorf("protocol record %x is not well formed", value)
	}
	return version, nil
}
