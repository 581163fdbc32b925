package index

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// newAccount adds an account, which must not exist yet.
func (w *writer) newAccount(a crypto.Address) {
	_, known, err := w.state.account(a)
	if err == nil && known {
		err = fmt.Errorf("the events do not add up: account %s is created twice", a)
	}
	w.err = err
	w.state.accounts[a] = accountRecord{Status: uint8(ledger.StatusActive)}
}

// The `account` method applies an event to an existing account.
func (w *writer) account(e *ledger.Event) {
	record, ok, err := w.state.account(e.Account)
	if err == nil && (!ok || !record.apply(e)) {
		err = fmt.Errorf("the events do not add up: event %s cannot apply to account %s", e.Type.Name(), e.Account)
	}
	w.err = err
	w.state.accounts[e.Account] = record
}

// apply updates the account record with an event. ok is false if the event cannot apply to this account.
func (r *accountRecord) apply(e *ledger.Event) (ok bool) {
	status, by := ledger.AccountStatus(r.Status), ledger.StatusFrozen
	if e.Other.IsZero() {
		by = ledger.StatusFrozenByNetwork
	}
	if status == ledger.StatusClosed {
		return false
	}
	switch e.Type {
	case ledger.EventAccountAdmitted:
		r.Member = e.Other
		return true
	case ledger.EventAccountFrozen:
		status, ok = status.Frozen(by)
	case ledger.EventAccountUnfrozen:
		status, ok = status.Unfrozen(by)
	case ledger.EventAccountClosed:
		status, ok = ledger.StatusClosed, true
	case ledger.EventAuthorityChanged: // the index does not store keys
		return true
	}
	r.Status = uint8(status)
	return ok
}
