// Package backofficetest builds the books of a company in Berlin, under the ledger's rules and at chosen block times.
// The company is alice, her supplier is bob, and her customer is carol.
//
// October 2025 has a clock change, holds, a rejected payment, a batch, a payment to oneself, and payments in the
// seconds around its start and end. November has awkward text and assets. The last blocks are relative to the present.
package backofficetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Books is the chain and its assets' addresses, by symbol.
type Books struct {
	*explorertest.Chain
	Assets map[string]crypto.Address
	t      testing.TB
}

// New returns the chain up to the end of November 2025.
func New(t testing.TB) *Books {
	b := &Books{t: t, Assets: map[string]crypto.Address{}}
	b.Chain = explorertest.NewOf(t, 71, func(g *ledger.Genesis) {
		for _, a := range []ledger.GenesisAsset{{Symbol: "EUR", Decimals: 2}, {Symbol: "USDT18", Decimals: 18}, {Symbol: "007"}} {
			a.Name, a.Issuer = a.Symbol, ledgertest.Address("issuer")
			g.Assets = append(g.Assets, a)
		}
	})
	b.At(0).Time = ledger.UnixTime(time.Date(2025, time.September, 1, 0, 0, 0, 0, time.UTC).Unix())
	for _, e := range b.At(0).Events {
		if e.Type == ledger.EventAssetCreated {
			b.Assets[e.Symbol] = e.Asset
		}
	}
	b.october()
	b.november()
	return b
}

// Add adds a block at an RFC 3339 time. Every transaction must have the given result.
func (b *Books) Add(at string, want ledger.Code, txs ...*ledger.Tx) {
	when, err := time.Parse(time.RFC3339, at)
	if err != nil {
		b.t.Fatal(err)
	}
	b.Pause(ledger.UnixTime(when.Unix()) - b.At(b.Top()).Time)
	block := b.Block(txs...)
	block.Time = ledger.UnixTime(when.Unix()) // Block adds a random delay
	for i, result := range block.Results {
		if result.Code != want {
			b.t.Fatalf("transaction %d at %s: %s, want %s", i, at, result.Code, want)
		}
	}
}

// Pay signs a payment of euro cents.
func (b *Books) Pay(from, to string, cents uint64, reference string) *ledger.Tx {
	return b.Sign(from, &ledger.Transfer{Legs: []ledger.Leg{b.leg(from, to, cents, reference)}}, "")
}

func (b *Books) leg(from, to string, cents uint64, reference string) ledger.Leg {
	return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: b.Assets["EUR"],
		Amount: ledger.NewAmount(cents), Reference: reference}
}

func (b *Books) issue(symbol, to, amount string) *ledger.Tx {
	return b.Sign("issuer", &ledger.Issue{Asset: b.Assets[symbol], To: ledgertest.Address(to), Amount: ledgertest.Amount(amount)}, "")
}

// hold signs a hold of alice's euros for bob, which expires at the end of November.
func (b *Books) hold(cents uint64, reference string) (*ledger.Tx, crypto.Address) {
	l := b.leg("alice", "bob", cents, reference)
	tx := b.Sign("alice", &ledger.CreateHold{From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Reference: reference,
		Expiry: b.At(0).Time + 90*24*3600}, "")
	return tx, b.Network().HoldID(l.From, tx.Nonce, 0)
}

func (b *Books) october() {
	const applied = ledger.Applied
	b.Add("2025-09-15T10:00:00+02:00", applied, b.issue("EUR", "alice", "5000000"), b.issue("EUR", "carol", "2000000"))
	b.Add("2025-09-30T23:59:59+02:00", applied, b.Pay("alice", "bob", 11_00, "SEPTEMBER-LAST"))
	b.Add("2025-10-01T00:00:00+02:00", applied, b.Pay("carol", "alice", 2_500_00, "OCTOBER-FIRST"))
	place, order := b.hold(900_00, "ORDER-7")
	b.Add("2025-10-06T09:00:00+02:00", applied, place)
	b.Add("2025-10-09T09:00:00+02:00", applied, b.Sign("bob", &ledger.CaptureHold{Hold: order, Amount: ledger.NewAmount(650_25)}, ""),
		b.Sign("bob", &ledger.ReleaseHold{Hold: order}, ""))
	b.Add("2025-10-14T12:00:00+02:00", ledger.CodeInsufficientBalance, b.Pay("alice", "bob", 999_999_00, "REJECTED"))
	salaries := &ledger.Transfer{Legs: []ledger.Leg{b.leg("alice", "dave", 1_000_00, "SALARY"), b.leg("alice", "dave", 1_000_00, "SALARY")}}
	b.Add("2025-10-20T08:00:00+02:00", applied, b.Sign("alice", salaries, "October"), b.Pay("alice", "alice", 5_00, "SELF"))
	b.Add("2025-10-26T02:30:00+02:00", applied, b.Pay("alice", "bob", 30_00, "SUMMER-TIME"))
	b.Add("2025-10-26T02:30:00+01:00", applied, b.Pay("alice", "bob", 40_00, "WINTER-TIME"))
	place, _ = b.hold(300_00, "ORDER-8") // still open at the end of October
	b.Add("2025-10-30T09:00:00+01:00", applied, place)
	b.Add("2025-10-31T23:59:59+01:00", applied, b.Pay("alice", "bob", 77_70, "OCTOBER-LAST"))
	b.Add("2025-11-01T00:00:00+01:00", applied, b.Pay("carol", "alice", 13_00, "NOVEMBER-FIRST"))
}

func (b *Books) november() {
	var txs []*ledger.Tx
	for _, text := range [][2]string{
		{explorertest.HostileReference, "]]><!-- &amp; <?xml ?>\n=1+1;@x"},
		{strings.Repeat("R", ledger.MaxReferenceBytes), strings.Repeat("m", ledger.MaxMemoBytes)},
		{strings.Repeat("\uffff", ledger.MaxReferenceBytes/3), strings.Repeat("\ufffe", ledger.MaxMemoBytes/3)},
		{" ", "Zürich 🙂"},
	} {
		txs = append(txs, b.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{b.leg("alice", "bob", 1, text[0])}}, text[1]))
	}
	alice, issuer := ledgertest.Address("alice"), ledgertest.Address("issuer")
	b.Add("2025-11-05T10:00:00+01:00", ledger.Applied, append(txs,
		b.issue("USDT18", "alice", "1234560000000000000"), b.issue("007", "alice", "999999999999999999"),
		b.Sign("issuer", &ledger.Clawback{Asset: b.Assets["BOND"], From: alice, To: issuer, Amount: ledger.NewAmount(7), Reason: 7}, ""))...)
	b.Add("2025-11-30T12:00:00+01:00", ledger.Applied)
}

// AddBusyDay adds 500 payments from carol to dave, on 1 December 2025.
func (b *Books) AddBusyDay() {
	batch := &ledger.Transfer{}
	for i := range uint64(500) {
		batch.Legs = append(batch.Legs, b.leg("carol", "dave", 10_00+i, fmt.Sprint("INV-2025-", 1000+i)))
	}
	b.Add("2025-12-01T10:00:00+01:00", ledger.Applied, b.Sign("carol", batch, ""))
}

// AddExtremeAmounts pays alice amounts of USDT18 that have too many decimals for ISO 20022 on 2 December 2025, too many
// digits on the 3rd, and too many whole digits on the 4th. She pays 1.25 at the end of each day.
func (b *Books) AddExtremeAmounts() {
	pay := func(from, to, amount string) *ledger.Tx {
		leg := ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: b.Assets["USDT18"], Amount: ledgertest.Amount(amount)}
		return b.Sign(from, &ledger.Transfer{Legs: []ledger.Leg{leg}}, "")
	}
	zeros := func(n int) string { return strings.Repeat("0", n) }
	b.Add("2025-12-02T09:00:00Z", ledger.Applied, b.issue("USDT18", "carol", "1"+zeros(38)), pay("carol", "alice", "1"+zeros(12)))
	for i, amount := range []string{"2000009" + zeros(12), "1" + zeros(33), "1" + zeros(37)} {
		b.Add(fmt.Sprintf("2025-12-%02dT10:00:00Z", 2+i), ledger.Applied, pay("carol", "alice", amount), pay("alice", "bob", "125"+zeros(16)))
	}
}

// AddInvoices pays the supplier about 1,200 in the week before `monday` and at `monday` itself, among payments
// that differ in amount, payee or date.
func (b *Books) AddInvoices(monday time.Time) {
	day := func(days int) string { return monday.AddDate(0, 0, days).Format(time.RFC3339) }
	b.Add(day(-8), ledger.Applied, b.Pay("alice", "bob", 1_200_00, "INV-EARLIER"))
	b.Add(day(-5), ledger.Applied, b.Pay("alice", "dave", 1_200_00, "INV-OTHER-PAYEE"), b.Pay("alice", "bob", 120_00, "INV-SMALLER"),
		b.Pay("alice", "bob", 1_204_50, "INV-LAST-WEEK"))
	b.Add(day(0), ledger.Applied, b.Pay("alice", "bob", 1_204_50, "INV-THIS-WEEK"))
}

// Euros returns an account's balance in the ledger's state after a block.
func (b *Books) Euros(h ledger.Height, name string) (balance ledger.Balance) {
	if value := b.State(h)[string(ledger.KeyBalance(ledgertest.Address(name), b.Assets["EUR"]))]; value != nil {
		var err error
		if balance, err = ledger.DecodeBalance(value); err != nil {
			b.t.Fatal(err)
		}
	}
	return balance
}
