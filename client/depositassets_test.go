package client

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDepositAssetIsNotFoundForOtherAssets(t *testing.T) {
	n := newFake(t, "net-a")
	want := &wire.Deposit{Asset: crypto.Address{1}, MemberName: "Bank", Position: &wire.BankPosition{Uncommitted: ledger.NewAmount(7)}}
	n.on("ledger_getDeposit", func(params []json.RawMessage) (any, *fakeError) {
		var asset crypto.Address
		if json.Unmarshal(params[0], &asset) != nil || asset != want.Asset {
			return nil, nil
		}
		return want, nil
	})
	c := dial(t, n)
	if got, err := c.DepositAsset(t.Context(), want.Asset); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := c.DepositAsset(t.Context(), crypto.Address{2}); got != nil || !hasName(err, NameNotFound) {
		t.Errorf("another asset is %+v, %v", got, err)
	}
}

func TestDepositChoicesAreCompleteOrAnError(t *testing.T) {
	n := newFake(t, "net-a")
	c, want := dial(t, n), []wire.DepositChoice{{Asset: crypto.Address{1}}, {Asset: crypto.Address{2}}}
	first := wire.DepositChoicePage{Items: want[:1], Next: new("a")}
	n.pages("ledger_listDepositChoices", map[string]any{"": first})
	if got, err := c.DepositChoices(t.Context(), crypto.Address{9}); got != nil || err == nil {
		t.Errorf("a list whose last page fails is %+v, %v", got, err)
	}
	n.pages("ledger_listDepositChoices", map[string]any{"": first, "a": wire.DepositChoicePage{Items: want[1:]}})
	if got, err := c.DepositChoices(t.Context(), crypto.Address{9}); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}
