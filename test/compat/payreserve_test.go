//go:build long

package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/network"
)

// Release 0.9.0 read a currency column as the reserve asset, even with --asset, and did not count that asset as the same money
// as its deposit assets.

const (
	reserveAsset = network.Second
	depositAsset = "DEPA"

	inDeposit = "--asset=" + depositAsset
)

// The current build must finish a run of 0.9.0 in the assets with which it began, although it reads the file differently.
func TestPayCommandResumesAnOldRunInItsReserveAndDepositAssets(t *testing.T) {
	const last = interruptedRows - 1
	totals := []string{"--expect-total=" + reserveAsset + "=" + decimalAmount(last*billCents), "--expect-total=" + depositAsset + "=" + decimalAmount(billCents)}
	cases := []struct {
		name    string
		without []int // the rows without a currency, which 0.9.0 pays in the deposit asset
		flags   []string
	}{
		{"paid row without a currency", []int{0}, []string{inDeposit}},
		{"unsigned row without a currency", []int{last}, []string{inDeposit}},
		{"expected totals", []int{last}, append(totals, inDeposit)},
		{"skipping duplicates", []int{last}, []string{inDeposit, skipFlag}},
		{"no selected asset", nil, nil},
	}
	n := newBankNetwork(t, thisBuild, len(cases))
	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c, file, want := n.newClerk(t), bills(reserveAsset, interruptedRows), bills(reserveAsset, interruptedRows).rows
			for _, i := range test.without {
				file.rows[i].asset, want[i].asset = "", depositAsset
			}
			inFlight := c.interrupt(ninth.Name, file, interruption{flags: test.flags, confirmed: 2, inFlight: 10})
			c.deliver(inFlight[:4])

			flags := test.flags
			if slices.Contains(flags, skipFlag) { // the changelog's upgrade step
				flags = append(flags, resumeFlag)
			}
			c.run(thisBuild, file.with(flags...), 0)
			c.wantPaid(want)

			c.deliver(inFlight) // the killed run's transactions arrive late
			c.run(thisBuild, file.with(inDeposit), exitDuplicates)
			c.wantPaid(want)
		})
	}
}

// The journal and the node's history must each suffice.
func TestPayCommandDoesNotRepeatAnOldReservePaymentInADepositAsset(t *testing.T) {
	sources := []string{"journal", "history"}
	n := newBankNetwork(t, thisBuild, len(sources))
	for _, source := range sources {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			c := n.newClerk(t)
			paid, longer := bills(reserveAsset, 2), bills(reserveAsset, 3)
			c.run(ninth.Name, paid.with(), 0)
			flags := []string{inDeposit}
			if source == "journal" {
				flags = append(flags, c.hideHistory())
			} else {
				c.loseJournals()
			}
			c.run(thisBuild, paid.with(flags...), exitDuplicates)
			c.run(thisBuild, longer.with(append(flags, skipFlag)...), 0)
			c.wantPaid(slices.Concat(paid.rows, bills(depositAsset, 3).rows[2:]))
		})
	}
}

// The node selects the payments that the duplicate check downloads, and the clerk has no journal to make up for an omission.
func TestPayCommandFindsDuplicatesAcrossReserveAndDepositAssetsOnAnOldNode(t *testing.T) {
	directions := [][2]string{{reserveAsset, depositAsset}, {depositAsset, reserveAsset}}
	n := newBankNetwork(t, ninth.Name, len(directions))
	for _, assets := range directions {
		t.Run(strings.Join(assets[:], " then "), func(t *testing.T) {
			t.Parallel()
			c, first, second := n.newClerk(t), assets[0], assets[1]
			paid, longer := bills(reserveAsset, len(addressBook)), bills(reserveAsset, len(addressBook)+1)
			c.run(thisBuild, paid.with("--asset", first), 0)
			c.loseJournals()
			c.run(thisBuild, paid.with("--asset", second), exitDuplicates)
			c.run(thisBuild, longer.with("--asset", second, skipFlag), 0)
			c.wantPaid(slices.Concat(bills(first, len(paid.rows)).rows, bills(second, len(longer.rows)).rows[len(paid.rows):]))
		})
	}
}

var ninth = sinceNinth[0]

const billCents = 1250

// bills returns a file with a currency column, whose rows pay the entries of the address book in turn.
func bills(asset string, count int) paymentFile {
	f := paymentFile{payLayout: payLayout{headers: allCSVHeaders[1], separator: ',', currency: true}}
	for i := range count {
		f.rows = append(f.rows, payRow{payee: addressBook[i%len(addressBook)], asset: asset, cents: billCents, number: i + 1})
	}
	return f
}

// newBankNetwork starts a node of the given release. Its clerks hold a deposit asset and its reserve asset. One payee is a
// customer of their bank, and the others have chosen another bank.
func newBankNetwork(t *testing.T, nodeRelease string, clerks int) *payNetwork {
	const funds = 1_000_000
	old, options := releaseBinary(t, ninth), payOptions(clerks)
	names, payees := options.People, []string{"Harbour", "Müller", "Jansen"} // the accounts of addressBook
	options.People = slices.Concat(names, payees)
	options.Genesis = func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits }
	n := &mixed{t: t, Network: network.New(t, 1, options)}
	if nodeRelease == ninth.Name {
		n.useRelease(0, old)
	}
	n.StartAll()
	own, other := n.FoundBank(depositAsset), n.FoundBank("DEPB")
	own.AddReserve(funds)
	for _, name := range names {
		own.Open(name, funds)
	}
	for i, bank := range []*network.Bank{own, other, other} {
		bank.Open(payees[i], 0)
		bank.Choose(payees[i])
	}
	p := connectClerks(t, n.Network, network.Build(t), names...)
	p.programs[ninth.Name] = old
	return p
}
