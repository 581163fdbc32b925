package webhook

import (
	"net/http"
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// debitChain is a chain on which an allowance is granted, is used and expires. The bank sponsors only the owner.
type debitChain struct {
	*chain
	blocks []*feed.BlockResults // from height 1
}

var (
	owner   = ledgertest.Address("owner")
	spender = ledgertest.Address("spender")
	bank    = ledgertest.Address("bank")
)

func newDebitChain(t *testing.T) *debitChain {
	g := ledgertest.Genesis(ledger.PolicyOpen, "owner", "spender")
	g.Protocol = ledger.ProtocolAllowances
	l, c := ledgertest.NewChain(t, g), &debitChain{chain: newChain(3)}
	gold := l.Asset("GOLD")
	send := func(sender string, op ledger.Operation) {
		tx, _ := ledger.Sign(l.Net, ledger.Body{Sender: ledgertest.Address(sender), Op: op}, ledger.SchemeBodyHash, ledgertest.Key(sender))
		receipt := &wire.Receipt{Sender: tx.Sender}
		for _, e := range l.Apply(t, tx).Results[0].Events {
			receipt.Events = append(receipt.Events, wire.Event{Event: e})
		}
		c.blocks = append(c.blocks, &feed.BlockResults{Height: l.Height, Receipts: []*wire.Receipt{receipt}})
	}
	send("owner", &ledger.GrantAllowance{
		Spender: spender, Purpose: ledger.PurposePay, Asset: gold, Amount: ledger.NewAmount(50), Payees: []crypto.Address{spender}, Expiry: l.Time + 3,
	})
	send("spender", &ledger.TransferFrom{Legs: []ledger.Leg{{From: owner, To: spender, Asset: gold, Amount: ledger.NewAmount(20)}}})
	c.blocks = append(c.blocks, &feed.BlockResults{Height: 3, Events: l.Apply(t).Events})
	return c
}

func (c *debitChain) Segment(height ledger.Height, first int) (*feed.BlockResults, error) {
	return c.blocks[height-1], nil
}

func (c *debitChain) Member(_ ledger.Height, account crypto.Address) (member crypto.Address, _ error) {
	if account == owner {
		member = bank
	}
	return member, nil
}

func TestAllowanceEventsReachOwnerSpenderAndMember(t *testing.T) {
	c := newDebitChain(t)
	granted := c.blocks[0].Receipts[0].Events
	debited := c.blocks[1].Receipts[0].Events
	expired := c.blocks[2].Events
	if len(granted) != 1 || len(debited) != 2 || len(expired) != 1 {
		t.Fatalf("the chain has the events %v, %v and %v", granted, debited, expired)
	}
	for name, filter := range map[string]feed.Filter{"owner": {Account: &owner}, "spender": {Account: &spender}, "bank": {Member: &bank}} {
		r := newReceiver(t, func(int) int { return http.StatusOK })
		h := r.hook(name)
		h.Filter, h.From = filter, from(1)
		g := newRig(t, 0)
		g.source = c
		stop := start(t, g.sender(t, h))
		eventually(t, "three notices", func() bool { return len(r.cursors()) == 3 })
		stop()
		var notices []wire.Notice
		for _, d := range r.taken {
			notices = append(notices, d.Notices...)
		}
		if !reflect.DeepEqual(notices[0].Receipt.Events, granted) ||
			!reflect.DeepEqual(notices[1].Receipt.Events, debited) || notices[2].Own.Events[0].Event != expired[0] {
			t.Errorf("the %s received %+v, %+v and %+v", name, notices[0].Receipt, notices[1].Receipt, notices[2].Own)
		}
	}
}
