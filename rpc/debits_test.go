package rpc

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDebitFilterRevealsNothingAboutOtherCustomersPayees(t *testing.T) {
	k := newBank(t)
	shared := k.do(k.shop, transferOfLegs(k.leg(bob, alice, 1, ""), k.leg(k.shop, k.notary, 2, "")))
	k.do(k.shop, transferOfLegs(k.leg(k.shop, k.notary, 3, "")))
	k.do(bob, transferOfLegs(k.leg(bob, k.shop, 4, "")))
	asset := k.node.net.Settlement
	debits := func(limit int, cursor *string, payees ...crypto.Address) *wire.HistoryPage {
		return askFor[wire.HistoryPage](k, bob, "ledger_listDebits", bob, asset, 0, pageOf(limit, cursor), payees)
	}
	if items := debits(10, nil, alice, k.notary).Items; len(items) != 1 || *items[0].Hash != shared.Hash || len(items[0].Receipt.Events) != 1 {
		t.Errorf("got %+v, want only Bob's part of the shared transaction", items)
	}
	if items := debits(10, nil, alice, k.shop).Items; len(items) != 2 {
		t.Errorf("got %d items for two payees", len(items))
	}
	// The notary, whom only the shop has paid, must look like an address without an account, also in the cursors.
	for _, payee := range []crypto.Address{k.notary, {19: 0x77}} {
		for cursor, more := (*string)(nil), true; more; more = cursor != nil {
			got, unfiltered := debits(1, cursor, payee), debits(1, cursor)
			if cursor = unfiltered.Next; len(got.Items) != 0 || (got.Next == nil) != (cursor == nil) || cursor != nil && *got.Next != *cursor {
				t.Fatalf("%s: got %+v, want an empty page with the cursor of %+v", payee, got, unfiltered)
			}
		}
	}
	k.fails("notPermitted", bob, "ledger_listDebits", k.shop, asset, 0, nil, []crypto.Address{bob})
}
