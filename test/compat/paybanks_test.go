//go:build long

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// An old release's run and keyed payment are interrupted. Their transactions convert, because the payee chooses another bank
// after they were signed. The current build must finish both, and pay nothing twice even if their records are then lost.
func TestInterruptedPaymentsOfAnOldReleaseArePaidOnceIfTheyConvert(t *testing.T) {
	for _, r := range payReleases(sinceEighth) {
		t.Run(r.Name, func(t *testing.T) { testConvertedPayments(t, r) })
	}
}

func testConvertedPayments(t *testing.T, r released.Release) {
	const payee = "Harbour" // the first entry of addressBook
	n := network.New(t, 1, network.Options{
		People:  []string{payer, debtor, payee},
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits },
	})
	n.StartAll()
	a, b := n.FoundBank("DEPA"), n.FoundBank("DEPB")
	a.AddReserve(1000)
	a.Open(payee, 0)
	b.Open(payee, 0)
	a.Open(payer, 1000)
	a.Open(debtor, 1000)
	p := connectClerks(t, n, network.Build(t), payer, debtor)
	p.programs[r.Name] = releaseBinary(t, r)
	bulk, keyed := p.newClerk(t), p.newClerk(t)

	file := paymentFile{payLayout: payLayout{headers: allCSVHeaders[0], separator: ','}}
	for i := range interruptedRows {
		file.rows = append(file.rows, payRow{payee: addressBook[0], asset: "DEPA", cents: 1, number: i + 1})
	}
	order := payRow{payee: addressBook[0], asset: "DEPA", cents: 2, number: 100}
	inFlight := bulk.interrupt(r.Name, file, interruption{inFlight: 8})
	transfer := keyed.withhold(interruption{inFlight: 1}, func(gateway string) *exec.Cmd { return keyed.transfer(r.Name, order, gateway) })
	b.Choose(payee)
	bulk.deliver(inFlight[:4])
	keyed.deliver(transfer)

	for _, step := range []payStep{file.with(), file.with(skipFlag)} {
		bulk.run(thisBuild, step, 0)
		check(t, keyed.transfer(thisBuild, order).Run())
		for _, c := range []*clerk{bulk, keyed} {
			check(t, os.Rename(filepath.Join(c.dir, ".tallystick"), filepath.Join(t.TempDir(), "lost")))
		}
	}
	bulk.deliver(inFlight)
	bulk.wantPaid(file.rows)
	keyed.wantPaid([]payRow{order})
	balance, err := p.node.Balance(t.Context(), ledgertest.Address(payee), b.Asset, nil)
	if err != nil || balance.Available != ledger.NewAmount(interruptedRows+2) {
		t.Errorf("the payee has %+v at its bank: %v", balance, err)
	}
}

// transfer returns the `tally transfer` command that pays a row under an idempotency key.
func (c *clerk) transfer(release string, row payRow, flags ...string) *exec.Cmd {
	return c.tally(release, append([]string{"transfer", "--to", row.payee[byAddress], "--asset", row.asset, "--amount", decimalAmount(row.cents),
		"--reference", row.reference(), "--idempotency-key", fmt.Sprint("order-", row.number)}, flags...))
}
