package rpc

import (
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// connect opens a WebSocket with a customer's key.
func (k *bank) connect(customer crypto.Address) *listener {
	url := listening(k.t, k.harness).URL + "/key/" + k.secrets[customer]
	return &listener{t: k.t, socket: dialTo(k.t, &httptest.Server{URL: url})}
}

func TestReceiptSubscriptionHidesOtherCustomersEvents(t *testing.T) {
	k := newBank(t)
	k.native.Progress = 0
	k.hold(alice, k.shop, crypto.Address{}, 3)
	k.hold(alice, k.notary, crypto.Address{}, 3)
	k.queue(alice, transferOfLegs(k.leg(alice, k.notary, 1, "mine")))
	k.payroll()    // block 3, in which both holds expire
	for range 40 { // enough blocks that the subscription uses the index instead of scanning
		k.node.commit(t)
	}
	k.do(bob, transferOfLegs(k.leg(bob, k.shop, 1, "last")))
	k.do(alice, transferOfLegs(k.leg(alice, k.notary, 1, "")))
	at := func(height uint64, index int64) wire.Cursor { return wire.Cursor{Height: height, Index: index} }
	for name, c := range map[string]struct {
		customer crypto.Address
		options  wire.SubscribeOptions
		want     []wire.Cursor
	}{
		"one account":             {k.shop, wire.SubscribeOptions{}, []wire.Cursor{at(1, 0), at(3, -1), at(3, 1), at(44, 0)}},
		"two accounts":            {bobAndShop, wire.SubscribeOptions{}, []wire.Cursor{at(1, 0), at(3, -1), at(3, 1), at(44, 0)}},
		"one of two accounts":     {bobAndShop, wire.SubscribeOptions{Account: &bob}, []wire.Cursor{at(44, 0)}},
		"own reference":           {k.shop, wire.SubscribeOptions{Reference: new("mine")}, []wire.Cursor{at(3, 1)}},
		"another leg's reference": {k.shop, wire.SubscribeOptions{Reference: new("other")}, nil},
	} {
		l := k.connect(c.customer)
		c.options.Cursor = new(at(0, wire.IndexBlockEnd))
		l.subscribe(native.FollowReceipts, c.options)
		notices := l.until(at(45, wire.IndexBlockEnd))
		if got := cursorsOf(notices); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		for _, n := range notices {
			if n.Own != nil && len(n.Own.Events) != 1 || n.Receipt != nil && len(n.Receipt.Events) != 1 {
				t.Errorf("%s: the notice at %v has other customers' events", name, n.Cursor)
			}
		}
	}
	l := k.connect(k.shop)
	for _, options := range []wire.SubscribeOptions{{Account: &alice}, {Member: &k.shop}} {
		say(t, l.socket, request("ledger_subscribe", native.FollowReceipts, options))
		if a := readAnswer(t, hear(t, l.socket)); a.Error == nil || a.Error.Data.Name != "notPermitted" {
			t.Errorf("%+v: got %+v", options, a)
		}
	}
}

func TestBlockSubscriptionHidesOtherCustomersData(t *testing.T) {
	k := newBank(t)
	k.hold(alice, k.shop, crypto.Address{}, 3)
	k.hold(alice, k.notary, crypto.Address{}, 3)
	l := k.connect(k.shop)
	l.subscribe(native.FollowBlocks, nil)
	if n := l.next(); n.Cursor != (wire.Cursor{Height: 2, Index: wire.IndexBlockEnd}) {
		t.Errorf("the first cursor is %v", n.Cursor)
	}
	k.payroll()
	n := l.next()
	if n.Cursor.Index != wire.IndexBlockEnd || !n.Block.Partial || len(n.Block.Transactions) > 0 || len(n.Own.Events) != 1 || n.Own.Events[0].To != k.shop {
		t.Errorf("got the cursor %v, the block %+v and the events %+v", n.Cursor, n.Block, n.Own)
	}
}
