package query

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestFreezesAreFoundWithOrWithoutABalance(t *testing.T) {
	for _, name := range []string{"alice", "m1"} { // m1 has never held the asset
		t.Run(name, func(t *testing.T) {
			chain, account := explorertest.New(t, 78), ledgertest.Address(name)
			bond, want := chain.AssetOf("BOND"), map[ledger.Height]string{0: ""}
			act := func(op ledger.Operation, frozen string) {
				want[chain.Apply(chain.Sign("issuer", op, "")).Height] = frozen
			}
			act(&ledger.FreezeHolder{Asset: bond, Account: ledgertest.Address("bob")}, "")
			act(&ledger.FreezeHolder{Asset: bond, Account: account}, "BOND")
			act(&ledger.UnfreezeHolder{Asset: bond, Account: account}, "")
			act(&ledger.FreezeHolder{Asset: bond, Account: account}, "BOND")
			act(&ledger.RetireAsset{Asset: bond}, "")
			explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
				r, _ := indexed(t, d, chain)
				for height, frozen := range want {
					assets, err := r.FrozenAssets(boundTo(t, name), account, Moment{Height: &height}, 10)
					got := ""
					for _, a := range assets {
						got += a.Symbol
					}
					if err != nil || got != frozen {
						t.Errorf("%s in block %d: got %q, %v, want %q", name, height, got, err, frozen)
					}
				}
			})
		})
	}
}
