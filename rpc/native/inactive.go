package native

import (
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// inactiveReason returns why an account cannot act, or "" if it can act or does not exist.
func inactiveReason(state ledger.Reader, address crypto.Address) (string, error) {
	value, err := state.Get(ledger.KeyAccount(address))
	if err != nil || value == nil {
		return "", err
	}
	account, err := ledger.DecodeAccount(value)
	if err != nil || account.Status != ledger.StatusActive {
		return account.Status.String(), err
	}
	member, _, err := ledger.ReadMember(state, account.Member)
	switch member.Status {
	case ledger.MemberSuspended:
		return wire.MemberSuspended, err
	case ledger.MemberRemoved:
		return wire.MemberRemoved, err
	}
	return "", err
}

// withCanAct adds whether the account can act. It adds nothing if the node serves the height from its index, which
// does not have the members' statuses.
func (a *API) withCanAct(account wire.AccountInfo, height ledger.Height) (*wire.AccountInfo, error) {
	state, _, err := a.node.StateAt(height)
	if err == nil {
		account.InactiveReason, err = inactiveReason(state, account.Address)
	}
	if _, pruned := errors.AsType[*NotKeptError](err); pruned || errors.Is(err, ErrCatchingUp) || errors.Is(err, ErrUnknownHeight) {
		return &account, nil
	}
	account.CanAct = new(account.InactiveReason == "")
	return &account, err
}

// inactivePayees returns the payees whose member is suspended or removed, among those that the key may read.
func inactivePayees(b *apikey.Binding, state ledger.Reader, payees []crypto.Address) ([]wire.InactivePayee, error) {
	found, seen := []wire.InactivePayee{}, map[crypto.Address]bool{}
	for _, payee := range payees {
		if seen[payee] || !b.Allows(payee) {
			continue
		}
		seen[payee] = true
		reason, err := inactiveReason(state, payee)
		if err != nil {
			return nil, err
		}
		if reason == wire.MemberSuspended || reason == wire.MemberRemoved { // the ledger refuses to pay the others
			found = append(found, wire.InactivePayee{Account: payee, Reason: reason})
		}
	}
	return found, nil
}

// payeesOf lists the accounts that op pays or reserves funds for. It reads them from op, because a draft that is
// rejected now has no events, but may be applied later. Only the payees of captures come from the events.
func payeesOf(op ledger.Operation, events []ledger.Event) (payees []crypto.Address) {
	var legs []ledger.Leg
	switch o := op.(type) {
	case *ledger.Transfer:
		legs = o.Legs
	case *ledger.TransferFrom:
		legs = o.Legs
	case *ledger.Settle:
		legs = o.Legs
		for _, h := range o.Holds {
			payees = append(payees, h.To)
		}
	case *ledger.CreateHold:
		return []crypto.Address{o.To}
	case *ledger.Issue:
		return []crypto.Address{o.To}
	case *ledger.IssueFor:
		return []crypto.Address{o.To}
	case *ledger.Clawback:
		return []crypto.Address{o.To}
	}
	for _, l := range legs {
		payees = append(payees, l.To)
	}
	for _, e := range events {
		if e.Type.Captures() {
			payees = append(payees, e.Payee())
		}
	}
	return payees
}
