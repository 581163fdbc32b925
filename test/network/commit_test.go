//go:build long

package network

import (
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestFourValidatorsCommitAPayment(t *testing.T) {
	const (
		payer  = 0
		payee  = 1
		amount = 1234
	)
	n := New(t, 4, Options{})
	n.StartAll()
	c, err := client.Dial(t.Context(), "http://"+n.validators[0].rpc)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	raw := n.Transfer(payer, 0, amount, 0)
	var receipt *wire.Receipt
	n.Until("the payment has a receipt", func() error {
		receipt, err = c.SubmitAndWait(t.Context(), raw)
		return err
	})
	for _, i := range n.All() {
		n.WaitHeight(i, receipt.Height)
		for account, want := range map[int]uint64{payer: funds - amount, payee: funds + amount} {
			var balance wire.Balance
			n.Read(i, &balance, Ask("ledger_getBalance", address(account), n.Ledger.Settlement))
			if balance.Available != ledger.NewAmount(want) {
				t.Errorf("validator %d: account %d has %s, want %d", i, account, balance.Available, want)
			}
		}
	}
	n.SameChain(n.All()...)
}
