package native

import (
	"cmp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// This file hides another customer's bank from a simulation. A real payment shows the payee's bank, but it costs money
// and the payee sees it.

// withoutChoices is a state in which no other customer has chosen a bank. No payment to such a customer converts, and
// no mask can depend on its choice.
type withoutChoices struct {
	ledger.Reader
	binding *apikey.Binding
}

func (s withoutChoices) Get(key []byte) ([]byte, error) {
	if account, _, ok := pairIn(key, ledger.KeyChoice); ok && !s.binding.Allows(account) {
		return nil, nil
	}
	return s.Reader.Get(key)
}

// maskPayee replaces another customer's records for a deposit asset, which show whether it uses that bank. The payee
// may hold the asset if it can really be paid in it. It has a balance, so paying it adds no record.
func (m *maskedState) maskPayee(unmasked ledger.Reader, payee, asset crypto.Address) error {
	if _, isDeposit, err := ledger.ReadDeposit(unmasked, asset); err != nil || !isDeposit {
		return err
	}
	receivable, err1 := ledger.ReadReceivable(unmasked, asset, payee)
	record, err2 := unmasked.Get(ledger.KeyBalance(payee, asset))
	balance, err3 := ledger.DecodeBalance(record)
	balance.Available = ledger.NewAmount(1) // the held amount remains for captures
	m.showBalance(payee, asset, &balance)
	m.replaced[string(ledger.KeyHolder(asset, payee))] = ledger.EncodeHolder(&ledger.Holder{Approved: true, Frozen: !receivable})
	return cmp.Or(err1, err2, err3)
}
