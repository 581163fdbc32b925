package ledger

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
)

// Limits of an account's authority.
const (
	MaxAuthorityKeys = 16
	maxKeyWeight     = 1<<32 - 1
)

// AccountStatus determines what an account may do.
type AccountStatus uint8

// Account statuses.
const (
	StatusActive          AccountStatus = 1 // may send and receive
	StatusFrozen          AccountStatus = 2 // frozen by its sponsor's registrar; cannot send or receive
	StatusFrozenByNetwork AccountStatus = 3 // frozen by a vote of the members
	StatusFrozenByBoth    AccountStatus = 4
	StatusClosed          AccountStatus = 5 // permanently closed; has no balances or holds
)

var accountStatusNames = []string{"active", "frozen", "frozenByNetwork", "frozenByBoth", "closed"}

// String returns the status's name in JSON.
func (s AccountStatus) String() string { return enumName(s, accountStatusNames) }

// Frozen returns the status after a freeze. The `by` argument is StatusFrozen for a freeze by the sponsor's
// registrar, or StatusFrozenByNetwork for a freeze by vote. ok is false if that party has already frozen the
// account, or if the account is closed.
func (s AccountStatus) Frozen(by AccountStatus) (frozen AccountStatus, ok bool) {
	switch s {
	case StatusActive:
		return by, true
	case StatusFrozen, StatusFrozenByNetwork:
		return StatusFrozenByBoth, s != by
	}
	return s, false
}

// Unfrozen is the inverse of Frozen. A freeze by the other party stays in effect.
func (s AccountStatus) Unfrozen(by AccountStatus) (thawed AccountStatus, ok bool) {
	switch {
	case s == by:
		return StatusActive, true
	case s != StatusFrozenByBoth:
		return s, false
	case by == StatusFrozen:
		return StatusFrozenByNetwork, true
	}
	return StatusFrozen, true
}

// Key is one key of an authority.
type Key struct {
	Address crypto.Address `json:"address"`
	Weight  uint32         `json:"weight"` // above 0
}

// Authority defines who can sign for an account: any subset of Keys whose total weight
// reaches Threshold. The zero value means that only the account's own key can sign.
type Authority struct {
	Keys      []Key  // strictly ascending by address, at most MaxAuthorityKeys
	Threshold uint64 // above 0, at most the sum of the weights
}

// Account is an account's record. Records are never deleted.
type Account struct {
	Status    AccountStatus
	Window    Window
	Authority Authority
	Member    crypto.Address // the sponsoring member; zero if none
	Balances  uint64         // number of balances; zero for a closed account
	Holds     uint64         // number of holds in which the account is the payer or payee
}

// weight returns the signing weight of key. The `self` argument is the address of the account that has this
// authority.
func (a *Authority) weight(self, key crypto.Address) uint64 {
	if len(a.Keys) == 0 {
		if key == self {
			return 1
		}
		return 0
	}
	for _, k := range a.Keys {
		if k.Address == key {
			return uint64(k.Weight)
		}
	}
	return 0
}

// threshold returns the total key weight needed to sign for the account.
func (a *Authority) threshold() uint64 {
	if len(a.Keys) == 0 {
		return 1
	}
	return a.Threshold
}

// Check validates an authority for the account at the address `self`. An authority that consists only of the
// account's own key must be written as the zero value.
func (a *Authority) Check(self crypto.Address) error {
	if len(a.Keys) == 1 && a.Keys[0] == (Key{self, 1}) && a.Threshold == 1 {
		return fmt.Errorf("the account's own key is the default: omit keys and threshold")
	}
	return a.check()
}

// check performs the parts of Check that do not depend on the account's address.
func (a *Authority) check() error {
	if len(a.Keys) == 0 {
		if a.Threshold != 0 {
			return fmt.Errorf("threshold is %d, but there are no keys", a.Threshold)
		}
		return nil
	}
	if len(a.Keys) > MaxAuthorityKeys {
		return fmt.Errorf("there are %d keys: the limit is %d", len(a.Keys), MaxAuthorityKeys)
	}
	var sum uint64
	for i, k := range a.Keys {
		if k.Weight == 0 || k.Address.IsZero() {
			return fmt.Errorf("key %s with weight %d: the address and the weight must not be zero", k.Address, k.Weight)
		}
		if i > 0 && a.Keys[i-1].Address.Compare(k.Address) >= 0 {
			return fmt.Errorf("keys are not in ascending order at %s", k.Address)
		}
		sum += uint64(k.Weight)
	}
	if a.Threshold == 0 || a.Threshold > sum {
		return fmt.Errorf("threshold %d: must be from 1 to %d, the sum of the weights", a.Threshold, sum)
	}
	return nil
}

// writeAccount writes rlp([status, next, holes, threshold, [[address, weight]…],
// member, balances, holds]). An absent member is written as the empty string.
func writeAccount(w *encoder, a *Account) {
	outer := w.list()
	w.uint(uint64(a.Status))
	w.uint(uint64(a.Window.Next))
	w.bytes(a.Window.holes)
	w.uint(a.Authority.Threshold)
	w.keys(a.Authority.Keys)
	w.optional(a.Member[:])
	w.uint(a.Balances)
	w.uint(a.Holds)
	w.end(outer)
}

// DecodeAccount decodes an account's state record. The result aliases value.
func DecodeAccount(value []byte) (Account, error) {
	d := decoder{rest: value}
	l := d.list()
	a := Account{Status: AccountStatus(l.uintUpTo(255))}
	a.Window.Next = Nonce(l.uint())
	a.Window.holes = l.bytes()
	a.Authority.Threshold = l.uint()
	a.Authority.Keys = l.keys()
	l.optional(a.Member[:])
	a.Balances, a.Holds = l.uint(), l.uint()
	d.close(l)
	if !d.done() || a.Status.String() == "unknown" || !a.Window.valid() {
		return Account{}, fmt.Errorf("account record %x is not well formed", value)
	}
	if err := a.Authority.check(); err != nil {
		return Account{}, fmt.Errorf("account record %x: %w", value, err)
	}
	return a, nil
}
