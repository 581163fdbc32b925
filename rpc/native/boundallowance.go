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
		err = m.unfreeze(use.Owner, use.Asset)
		if err == nil && use.Purpose == ledger.PurposePay {
			err = funds.add(&use)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// imaginaryFunds replaces each owner's balance with the sum of its legs.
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
	f.state.replaced[string(ledger.KeyBalance(use.Owner, use.Asset))] = ledger.EncodeBalance(&ledger.Balance{Available: given})
	return nil
}
