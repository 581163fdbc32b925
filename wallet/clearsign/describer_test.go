package clearsign

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestSignerCannotReadASymbolAsPartOfTheAmount(t *testing.T) {
	online := Offline
	online.findAsset = func(crypto.Address) *wire.Asset { return &wire.Asset{Symbol: "000USD"} }
	for _, d := range []Describer{online, Offline.WithAssets(online.findAsset)} {
		if got := d.Money(ledger.NewAmount(5), usd); got != "5 [000USD]" {
			t.Errorf("got %q", got)
		}
	}
}
