package native

import (
	"cmp"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// This file hides what simulating a payment in a deposit asset would otherwise reveal about banks.

// Payments of up to maxSimulated in total can neither exhaust nor overflow an imaginary supply or reserve.
var (
	imaginarySupply, _  = ledger.AmountFromBytes([]byte{0: 0x80, 15: 0}) // 2^127
	imaginaryReserve, _ = ledger.AmountFromBytes([]byte{0: 0x40, 15: 0}) // 2^126
	maxSimulated, _     = ledger.AmountFromBytes([]byte{0: 0x20, 15: 0}) // 2^125
)

// strainsBanks reports whether an operation pays more than maxSimulated in total, and pays in a deposit asset or to a
// bank's issuer. It could then exhaust or overflow the imaginary amounts.
func strainsBanks(state ledger.Reader, payments []ledger.Leg) (bool, error) {
	left, fits := maxSimulated, true
	for i := 0; fits && i < len(payments); i++ {
		left, fits = left.Sub(payments[i].Amount)
	}
	for i := 0; !fits && i < len(payments); i++ {
		_, isDeposit, err1 := ledger.ReadDeposit(state, payments[i].Asset)
		payeesDeposit, err2 := state.Get(ledger.KeyDeposit(payments[i].To))
		if err := cmp.Or(err1, err2); err != nil || isDeposit || payeesDeposit != nil {
			return true, err
		}
	}
	return false, nil
}

// paymentsOf returns the payee, asset and amount of an operation's legs, new holds, and captures of the key's holds.
func paymentsOf(b *apikey.Binding, state ledger.Reader, op ledger.Operation) ([]ledger.Leg, error) {
	var all ledger.Settle
	switch o := op.(type) {
	case *ledger.Transfer:
		return o.Legs, nil
	case *ledger.TransferFrom:
		return o.Legs, nil
	case *ledger.CreateHold:
		all.Holds = []ledger.Hold{ledger.Hold(*o)}
	case *ledger.CaptureHold:
		all.Captures = []ledger.Capture{{Hold: o.Hold, Amount: o.Amount}}
	case *ledger.Settle:
		all = *o
	}
	payments := slices.Clone(all.Legs)
	for _, h := range all.Holds {
		payments = append(payments, ledger.Leg{To: h.To, Asset: h.Asset, Amount: h.Amount})
	}
	for _, c := range all.Captures {
		h, err := ownHold(b, state, c.Hold)
		if err != nil {
			return nil, err
		}
		if h != nil {
			payments = append(payments, ledger.Leg{To: h.To, Asset: h.Asset, Amount: c.Amount})
		}
	}
	return payments, nil
}

// solventBanks is a state in which every bank has an ample supply and reserve, and no commitments. The real amounts
// change with other customers' payments, and repeated simulations would find them. A bank whose issuer is one of the
// key's accounts keeps its real reserve and commitments.
type solventBanks struct {
	ledger.Reader
	binding *apikey.Binding
}

func (s solventBanks) Get(key []byte) ([]byte, error) {
	value, err := s.Reader.Get(key)
	if err != nil {
		return nil, err
	}
	if account, asset, ok := pairIn(key, ledger.KeyBalance); ok {
		return s.withReserve(account, asset, value)
	}
	if value == nil {
		return nil, nil
	}
	if _, ok := addressIn(key, ledger.KeyAsset); ok {
		return withSupply(value)
	}
	if issuer, ok := addressIn(key, ledger.KeyDeposit); ok && !s.binding.Allows(issuer) {
		return withoutCommitment(value)
	}
	if hold, ok := addressIn(key, ledger.KeyCommitment); ok {
		return s.commitmentOf(hold, value)
	}
	return value, nil
}

// pairIn is like addressIn, for a key that ends with an account and an asset.
func pairIn(key []byte, keyOf func(account, asset crypto.Address) []byte) (account, asset crypto.Address, ok bool) {
	if len(key) < 2*crypto.AddressSize {
		return account, asset, false
	}
	account = crypto.Address(key[len(key)-2*crypto.AddressSize:])
	asset, ok = addressIn(key, func(asset crypto.Address) []byte { return keyOf(account, asset) })
	return account, asset, ok
}

// withReserve returns the record of a balance, with an imaginary amount if it is the reserve of another bank. Any other
// customer's balance is limited to that amount, because the imaginary supply no longer keeps a credit from overflowing it.
func (s solventBanks) withReserve(account, asset crypto.Address, value []byte) ([]byte, error) {
	if s.binding.Allows(account) {
		return value, nil
	}
	reserve, err1 := isReserve(s.Reader, account, asset)
	balance, err2 := ledger.DecodeBalance(value)
	if err := cmp.Or(err1, err2); err != nil || !reserve && balance.Available.Cmp(imaginaryReserve) <= 0 {
		return value, err
	}
	balance.Available = imaginaryReserve
	return ledger.EncodeBalance(&balance), nil
}

// isReserve reports whether an account's balance of an asset is a bank's reserve.
func isReserve(state ledger.Reader, account, asset crypto.Address) (bool, error) {
	record, err := state.Get(ledger.KeyDeposit(account))
	if err != nil || record == nil {
		return false, err
	}
	deposit, err := ledger.DecodeDeposit(record)
	return deposit.ReserveAsset == asset, err
}

// withSupply returns the record of an asset, with an imaginary supply if it is a deposit asset.
func withSupply(value []byte) ([]byte, error) {
	asset, err := ledger.DecodeAsset(value)
	if err != nil || asset.Flags&ledger.FlagDeposit == 0 {
		return value, err
	}
	asset.Supply = imaginarySupply
	return ledger.EncodeAsset(&asset), nil
}

func withoutCommitment(value []byte) ([]byte, error) {
	deposit, err := ledger.DecodeDeposit(value)
	if err != nil {
		return nil, err
	}
	deposit.Committed = ledger.Amount{}
	return ledger.EncodeDeposit(&deposit), nil
}

// commitmentOf returns the mark of a committed hold, or nil if its bank is shown without commitments.
func (s solventBanks) commitmentOf(id crypto.Address, mark []byte) ([]byte, error) {
	hold, _, err := ledger.ReadHold(s.Reader, id)
	if err != nil {
		return nil, err
	}
	asset, err := readRecord(s.Reader, ledger.KeyAsset(hold.Asset), ledger.DecodeAsset)
	if err != nil || !s.binding.Allows(asset.Issuer) {
		return nil, err
	}
	return mark, nil
}
