package native

import (
	"bytes"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/internal/operations"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// StateFor returns the state on which the key may simulate a valid body. The result then depends only on the key's
// accounts, holds and allowances, on public data such as assets, and on whether payees can receive. If that
// cannot be ensured, or the operation is not delegated, Simulated or listed here, StateFor returns nil. An unbound key
// gets the real state.
func StateFor(b *apikey.Binding, state ledger.Reader, body *ledger.Body) (ledger.Reader, error) {
	if b == nil {
		return state, nil
	}
	if !ownsAll(b, body.Authorisers()) {
		return nil, nil
	}
	payments, err := paymentsOf(b, state, body.Op)
	if err != nil {
		return nil, err
	}
	if strains, err := strainsBanks(state, payments); strains || err != nil {
		return nil, err
	}
	masked := &maskedState{solventBanks{withoutChoices{withoutHiddenFreezes{state, b}, b}, b}, map[string][]byte{}}
	for _, p := range payments { // first, because the mask of a payer replaces that of a payee
		if b.Allows(p.To) {
			continue
		}
		if err := masked.maskPayee(state, p.To, p.Asset); err != nil {
			return nil, err
		}
	}
	switch use, delegated, err := ledger.ReadDelegatedUse(state, body); {
	case err != nil:
		return nil, err
	case delegated:
		return masked, masked.maskDelegated(b, body.Op, use)
	case operations.Has(body.Op.Kind(), operations.Simulated):
		return masked, nil
	}
	if spender, grants := spenderOf(body.Op); grants {
		return masked, masked.hideInactive(b, spender)
	}
	switch o := body.Op.(type) {
	case *ledger.TransferFrom, *ledger.IssueFor, *ledger.AdmitFor:
		return masked, masked.showOwnersAble(b, body)
	case *ledger.ReleaseHold:
		return masked, masked.maskHold(b, o.Hold)
	case *ledger.CaptureHold:
		return masked, masked.maskHold(b, o.Hold)
	case *ledger.Settle:
		for _, c := range o.Captures {
			if err := masked.maskHold(b, c.Hold); err != nil {
				return nil, err
			}
		}
		return masked, nil
	}
	return nil, nil
}

func ownsAll(b *apikey.Binding, accounts []crypto.Address) bool {
	return !slices.ContainsFunc(accounts, func(a crypto.Address) bool { return !b.Allows(a) })
}

// maskedState replaces the records that a simulation would otherwise reveal. A nil value hides a record.
type maskedState struct {
	ledger.Reader
	replaced map[string][]byte
}

func (m *maskedState) Get(key []byte) ([]byte, error) {
	if value, ok := m.replaced[string(key)]; ok {
		return value, nil
	}
	return m.Reader.Get(key)
}

// showBalance replaces a balance. It also hides the placeholder, which would show near the growth limit that the real
// balance is zero.
func (m *maskedState) showBalance(account, asset crypto.Address, balance *ledger.Balance) {
	m.replaced[string(ledger.KeyBalance(account, asset))] = ledger.EncodeBalance(balance)
	m.replaced[string(ledger.KeyPlaceholder(account, asset))] = nil
}

// maskHold hides whether another customer's hold exists, and whether the payer of the key's own hold is frozen.
func (m *maskedState) maskHold(b *apikey.Binding, id crypto.Address) error {
	hold, err := ownHold(b, m.Reader, id)
	if hold == nil {
		m.replaced[string(ledger.KeyHold(id))] = nil
	} else if !b.Allows(hold.From) {
		err = m.unfreezePayer(hold.From, hold.Asset, hold.To)
	}
	return err
}

// unfreezePayer is like unfreeze, but also hides a freeze by the payee's bank, if the payee is the key's account.
func (m *maskedState) unfreezePayer(payer, asset, payee crypto.Address) error {
	deposit, isDeposit, err := ledger.ReadDeposit(m, asset)
	if err != nil {
		return err
	}
	if isDeposit {
		target, err := ledger.ReadChoice(m, payee, deposit.ReserveAsset)
		if err != nil {
			return err
		}
		m.replaced[string(ledger.KeyHolder(target, payer))] = ledger.EncodeHolder(&ledger.Holder{Approved: true})
	}
	return m.unfreeze(payer, asset)
}

// unfreeze shows an existing account as active and approved, with no member that could be suspended and no freeze.
func (m *maskedState) unfreeze(address, asset crypto.Address) error {
	key := ledger.KeyAccount(address)
	account, err := readRecord(m, key, ledger.DecodeAccount)
	if err != nil {
		return err
	}
	account.Status, account.Member = ledger.StatusActive, crypto.Address{}
	m.replaced[string(key)] = ledger.EncodeAccount(&account)
	m.replaced[string(ledger.KeyHolder(asset, address))] = ledger.EncodeHolder(&ledger.Holder{Approved: true})
	return nil
}

// CheckRecipients is ledger.CheckRecipients for a key with the binding. A bound key is warned only about its own
// holds. Anyone can compute hold IDs from an address and its nonces, so a warning about the others would reveal
// another customer's activity. The mempool still rejects a payment to any hold.
func (a *API) CheckRecipients(b *apikey.Binding, state ledger.Reader, body *ledger.Body) (ledger.Code, ledger.Location, error) {
	if b == nil {
		return ledger.CheckRecipients(a.node.Network(), state, body, a.node.HoldHistory)
	}
	return ledger.CheckRecipients(a.node.Network(), ownHoldsOnly{state, b}, body, func(payees []crypto.Address) int {
		return slices.IndexFunc(payees, func(payee crypto.Address) bool {
			own, _ := a.wasOwnHold(b, payee) // as in HoldHistory, unreadable history counts as empty
			return own
		})
	})
}

// ownHoldsOnly is a state without the holds to which the key is not a party.
type ownHoldsOnly struct {
	ledger.Reader
	binding *apikey.Binding
}

func (s ownHoldsOnly) Get(key []byte) ([]byte, error) {
	if id, ok := addressIn(key, ledger.KeyHold); ok {
		if hold, err := ownHold(s.binding, s.Reader, id); hold == nil {
			return nil, err
		}
	}
	return s.Reader.Get(key)
}

// addressIn returns the address for which keyOf returns the key. keyOf must end its result with the address.
func addressIn(key []byte, keyOf func(crypto.Address) []byte) (address crypto.Address, ok bool) {
	if len(key) < crypto.AddressSize {
		return address, false
	}
	address = crypto.Address(key[len(key)-crypto.AddressSize:])
	return address, bytes.Equal(key, keyOf(address))
}

// PayeeRefusal returns the error that a bound key gets if code says why a payee cannot receive funds or a
// spender cannot receive an allowance, and nil for any other code. The error is the same whether the account is
// missing, closed, frozen or not approved, or its bank cannot receive.
func PayeeRefusal(code ledger.Code, at ledger.Location) *jsonrpc.Error {
	switch code {
	case ledger.CodeRecipientNotAdmitted, ledger.CodeRecipientInactive, ledger.CodeRecipientNotApproved, ledger.CodeRecipientFrozen,
		ledger.CodeBankCannotReceive:
		e := RefusalAt(ledger.CodeRecipientInactive, at)
		e.Message = "the recipient cannot receive this asset: check the address, or ask the recipient"
		if place := at.String(); place != "" {
			e.Message += " (" + place + ")"
		}
		return e
	case ledger.CodeInvalidSpender:
		e := Refusal(code)
		e.Message = "the spender must be an active account other than the owner: check the address, or ask the spender"
		return e
	}
	return nil
}
