//go:build long

package web

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestIncomingAndOutgoingPaymentsAreTotalledSeparately(t *testing.T) {
	books := backofficetest.New(t)
	leg := func(from, to string, cents uint64) ledger.Leg {
		return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: books.Assets["EUR"],
			Amount: ledger.NewAmount(cents), Reference: "WAY"}
	}
	withCarol := func(sender string, legs ...ledger.Leg) *ledger.Tx {
		body := ledger.Body{Sender: ledgertest.Address(sender), Nonce: books.Pay(sender, sender, 1, "").Nonce, Op: &ledger.Transfer{Legs: legs}}
		body.ValidUntil = books.At(books.Top()).Time + 600
		tx, code := ledger.Sign(books.Network(), body, ledger.SchemeBodyHash, ledgertest.Key(sender), ledgertest.Key("carol"))
		if code != ledger.Applied {
			t.Fatal(code)
		}
		return tx
	}
	batch := withCarol("alice", leg("alice", "bob", 100_00), leg("carol", "dave", 30_00))
	swap := withCarol("bob", leg("bob", "carol", 7_00), leg("carol", "bob", 2_00))
	books.Add("2025-11-30T12:01:00+01:00", ledger.Applied, batch, swap)
	staff := newPages(indextest.Indexed(t, explorertest.SQLite(t), books.Chain))
	bob, both := asCustomer(staff, "bob"), asCustomer(staff, "bob", "carol")
	const list = "/payments?reference=WAY"
	for _, c := range []struct {
		text, want, not string
	}{
		{visibleText(get(bob, list).Body.String()), "Money in: +102.00 EUR · Money out: −7.00 EUR", "Total:"},
		{visibleText(get(both, list).Body.String()), "Money in: +109.00 EUR · Money out: −39.00 EUR", "Total:"},
		{visibleText(get(staff, list+"&account="+addressOf("alice")).Body.String()), "Money in: 0.00 EUR · Money out: −100.00 EUR", "Total:"},
		{visibleText(get(staff, list).Body.String()), "Total: 139.00 EUR", "Money in"},
		{visibleText(get(staff, "/transactions/"+batch.Hash.String()).Body.String()), "130.00 EUR in 2 payments", "Money in"},
		{visibleText(get(both, "/transactions/"+batch.Hash.String()).Body.String()), "30.00 EUR", "130.00"},
		{visibleText(get(bob, "/transactions/"+swap.Hash.String()).Body.String()), "7.00 EUR", "9.00"},
	} {
		if !strings.Contains(c.text, c.want) || strings.Contains(c.text, c.not) {
			t.Errorf("want %q and not %q in:\n%s", c.want, c.not, c.text)
		}
	}
}

func TestBatchTransferPageShowsTheTotalEvenIfAPayeeAccountIsNew(t *testing.T) {
	chain, batch := explorertest.New(t, 72), &ledger.Transfer{}
	for _, payee := range []string{"bob", "newcomer"} {
		batch.Legs = append(batch.Legs, coinLeg(chain, "alice", payee, 4))
	}
	tx := chain.Sign("alice", batch, "")
	chain.Apply(tx)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	text := visibleText(get(pages, "/transactions/"+tx.Hash.String()).Body.String())
	if !strings.Contains(text, "08 COIN in 2 payments") || !strings.Contains(text, "was opened") {
		t.Errorf("the total or the new account is missing:\n%s", text)
	}
}

func TestPageOfARefusedBatchShowsItsPaymentCountAndTotal(t *testing.T) {
	chain := explorertest.New(t, 74)
	leg := coinLeg(chain, "bob", "alice", 4) // bob does not sign, so the transfer is refused
	unknown := leg
	unknown.Asset = ledgertest.Address("no asset")
	paths := map[string]string{}
	for want, legs := range map[string][]ledger.Leg{"08 COIN in 2 payments": {leg, leg}, "Refused: 3 payments": {unknown, unknown, unknown}} {
		tx := chain.Sign("alice", &ledger.Transfer{Legs: legs}, "")
		chain.Block(tx)
		paths[want] = "/transactions/" + tx.Hash.String()
	}
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	for want, path := range paths {
		if text := visibleText(get(pages, path).Body.String()); !strings.Contains(text, want) || !strings.Contains(text, "Refused: ") {
			t.Errorf("want a refusal with %q in:\n%s", want, text)
		}
	}
}

func coinLeg(chain *explorertest.Chain, from, to string, amount uint64) ledger.Leg {
	return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(amount)}
}
