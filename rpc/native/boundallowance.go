package native

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// This file hides what granting or using an allowance would otherwise reveal about the other party.

// spenderOf returns the account to which an operation grants an allowance. ok is false for other operations.
func spenderOf(op ledger.Operation) (spender crypto.Address, ok bool) {
	switch o := op.(type) {
	case *ledger.GrantAllowance:
		return o.Spender, true
	case *ledger.Approve:
		return o.Spender, true
	}
	return spender, false
}

// hideInactive shows another customer's account as missing unless it is active. The ledger accepts a frozen spender,
// so a grant would otherwise tell a frozen account from a missing one, which a payment does not.
func (m *maskedState) hideInactive(b *apikey.Binding, address crypto.Address) error {
	key := ledger.KeyAccount(address)
	value, err := m.Get(key)
	if err != nil || value == nil || b.Allows(address) {
		return err
	}
	account, err := ledger.DecodeAccount(value)
	if account.Status != ledger.StatusActive {
		m.replaced[string(key)] = nil
	}
	return err
}

// checkSpender rejects a grant to a spender that hideInactive shows as missing. The mempool would accept the grant
// if the spender were frozen.
func (a *API) checkSpender(b *apikey.Binding, body *ledger.Body) error {
	if _, grants := spenderOf(body.Op); !grants {
		return nil
	}
	state, time, err := a.node.StateAt(a.node.Height())
	if err == nil {
		state, err = StateFor(b, state, body)
	}
	if err != nil {
		return err
	}
	result, at, err := a.dryRun(b, state, time, body)
	if err == nil && result.Code == ledger.CodeInvalidSpender {
		return PayeeRefusal(result.Code, at)
	}
	return err
}

// showOwnersAble shows the other customers whose allowances a body uses as active and sufficiently funded. A spender
// could otherwise find an owner's balance, up to the allowance's amount, by repeating a simulation. Without an
// allowance, the ledger does not read the owner's state.
func (m *maskedState) showOwnersAble(b *apikey.Binding, body *ledger.Body) error {
	funds := imaginaryFunds{state: m, given: map[ledger.AllowanceID]ledger.Amount{}, spare: map[crypto.Address]ledger.Amount{}}
	for _, use := range body.AllowanceUses() {
		record, err := m.Get(ledger.KeyAllowance(use.AllowanceID))
		if err != nil {
			return err
		}
		if record == nil || b.Allows(use.Owner) {
			continue
		}
		err = m.unfreezePayer(use.Owner, use.Asset, use.Payee)
		if err == nil && use.Purpose == ledger.PurposePay {
			err = funds.add(&use)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maskDelegated hides the issuer's status, and what the issuer has recorded about another customer, from a spender
// that sends the issuer's own operation. The ledger reads only the spender's own allowances.
func (m *maskedState) maskDelegated(b *apikey.Binding, op ledger.Operation, use ledger.AllowanceUse) error {
	if !b.Allows(use.Owner) {
		m.showActive(use.Owner)
	}
	if b.Allows(use.Payee) { // as always in a redemption, which the holder authorises
		return nil
	}
	m.showActive(use.Payee)
	return m.showChangeable(op, use)
}

// showActive shows an account as existing and active, with no member that could be suspended.
func (m *maskedState) showActive(address crypto.Address) {
	m.replaced[string(ledger.KeyAccount(address))] = ledger.EncodeAccount(&ledger.Account{Status: ledger.StatusActive})
}

// showChangeable shows the affected holder's record as one that the operation would change.
func (m *maskedState) showChangeable(op ledger.Operation, use ledger.AllowanceUse) (err error) {
	holder := ledger.Holder{Approved: true}
	switch o := op.(type) {
	case *ledger.ApproveHolder:
		holder = ledger.Holder{Frozen: true} // not approved, and not zero, which has no encoding
	case *ledger.UnfreezeHolder:
		holder.Frozen = true
	case *ledger.FreezeBalance:
		// The frozen amount decides which allowance is charged, so the real one could be found by bisection. Assume
		// that the operation raises it if the spender may do that.
		var mayRaise []byte
		use.Purpose = ledger.PurposeFreeze
		if mayRaise, err = m.Get(ledger.KeyAllowance(use.AllowanceID)); mayRaise == nil || o.Amount.IsZero() {
			holder.FrozenAmount = ledger.MaxAmount
		}
	}
	m.replaced[string(ledger.KeyHolder(use.Asset, use.Payee))] = ledger.EncodeHolder(&holder)
	return err
}

// imaginaryFunds replaces each owner's balance with the sum of its legs. A bank also keeps its imaginary reserve, which
// the other legs need if they convert.
type imaginaryFunds struct {
	state *maskedState
	given map[ledger.AllowanceID]ledger.Amount
	// spare is, for each asset, what can still be added to its supply. Within that bound no payee's balance can
	// overflow, which would reveal that balance.
	spare map[crypto.Address]ledger.Amount
}

func (f *imaginaryFunds) add(use *ledger.AllowanceUse) error {
	spare, known := f.spare[use.Asset]
	if !known {
		asset, err := readRecord(f.state, ledger.KeyAsset(use.Asset), ledger.DecodeAsset)
		if err != nil {
			return err
		}
		spare, _ = ledger.MaxAmount.Sub(asset.Supply)
	}
	given := f.given[use.AllowanceID]
	if left, ok := spare.Sub(use.Amount); ok {
		spare = left
		given, _ = given.Add(use.Amount)
	}
	f.given[use.AllowanceID], f.spare[use.Asset] = given, spare
	reserve, err := isReserve(f.state, use.Owner, use.Asset)
	if sum, ok := given.Add(imaginaryReserve); reserve && ok {
		given = sum
	}
	f.state.showBalance(use.Owner, use.Asset, &ledger.Balance{Available: given})
	return err
}
