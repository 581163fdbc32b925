package payrun

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

func TestOnlyAPayerWithADepositIsAskedForTheAsset(t *testing.T) {
	o := newOffice(t)
	b := o.newBank(1)
	apply(&ledger.ApproveHolder{Asset: b.asset.Address, Account: b.issuer.Address()}, b.issuer)
	euros := payfile.Asset{Address: crypto.Address{1}, Symbol: "EUR"}
	for name, c := range map[string]struct {
		payer crypto.Address
		named payfile.Asset
		asked bool
	}{
		"a balance":        {o.signer.Address(), usd, true},
		"a choice":         {b.customer.Address(), usd, true},
		"another currency": {o.signer.Address(), euros, false},
		"no deposit":       {b.issuer.Address(), usd, false},
		"no account":       {crypto.Address{9}, usd, false},
	} {
		got := must(Questions(t.Context(), o.Client, c.payer, &payfile.File{ByCurrency: []payfile.Asset{c.named}}, nil))
		if (len(got) == 1) != c.asked || c.asked && !strings.Contains(got[0].Cause, b.asset.Symbol) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
