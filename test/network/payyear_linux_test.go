//go:build long

package network

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A company pays a year's rent, invoices and wages from its deposit at a bank. Each job keeps one command, which must pay
// everything that is due, and nothing twice.
func TestPayCommandPaysAYearOfRentInvoicesAndWagesOnce(t *testing.T) {
	t.Parallel()
	c := newCompany(t)
	var staff []debt
	for i, name := range employees[:len(employees)-1] {
		staff = append(staff, debt{name, 2800_00 + 150_00*(i/2), "Salary"}) // pairs of employees earn the same
	}
	var lastInvoices []debt
	for month := time.January; month <= time.December; month++ {
		c.payAndRepeat(month, 1, rentJob, []debt{{landlord, 4200_00, "Rent"}})

		c.goTo(month, 10)
		invoices := invoicesOf(month)
		switch month {
		case time.March:
			c.mistakeLastInvoices(lastInvoices)
		case time.May:
			invoices = c.correctUnpaidInvoice(invoices)
		case time.September:
			c.correctOldInvoice(invoices, lastInvoices[0])
		case time.December:
			c.refuse(invoiceJob, invoicesOf(time.January), "reusedReference")
		}
		c.payAndRepeat(month, 10, invoiceJob, invoices)
		if month == time.June {
			c.correctRecentInvoice(invoices)
		}
		lastInvoices = invoices

		switch month {
		case time.April:
			staff[3].cents += 250_00
		case time.August:
			staff = append(staff, debt{employees[len(staff)], 2650_00, "Salary"})
		}
		c.payAndRepeat(month, 25, wageJob, staff)
	}
	c.wantBalances()
}

const (
	companyName  = "Nordlicht GmbH"
	companyAsset = "NORD" // its symbol does not name its currency
	companyFunds = 1_000_000_00
	landlord     = "Hafen Immobilien"
)

var (
	suppliers = []string{"Müller Papier", "Stadtwerke", "Kurier Express"}
	// The last employee joins during the year.
	employees = []string{"Anna Berg", "Ben Clasen", "Clara Dietz", "David Ernst", "Eva Fuchs", "Felix Graf", "Greta Hahn",
		"Hugo Imhof", "Ida Jung", "Jonas Kern", "Klara Lenz", "Leo Maas", "Mia Noll"}
)

// A debt is a row of a payment file.
type debt struct {
	payee     string
	cents     int
	reference string
}

// invoicesOf returns a month's invoices. The last has the same amount in every month.
func invoicesOf(month time.Month) []debt {
	m := int(month)
	return []debt{
		{suppliers[0], 310_40 + 17_15*m, fmt.Sprint("RE-", 1000+2*m)},
		{suppliers[0], 88_00 + 3_05*m, fmt.Sprint("RE-", 1001+2*m)},
		{suppliers[1], 540_00 - 11_30*m, fmt.Sprint("SW/", 7000+m)},
		{suppliers[2], 149_00, fmt.Sprint("K", 500+m)},
	}
}

// A payJob is a regular command, and the layout of the export that it pays. It always reads the same file name.
type payJob struct {
	command string
	header  string
	row     string // with the fields that company.export replaces
}

var (
	rentJob = payJob{"pay rent.csv --asset NORD --address-book book.csv --recurring --yes",
		"to,amount,reference", "{address},{amount},{reference}"}
	invoiceJob = payJob{"pay invoices.csv --asset NORD --address-book book.csv --yes",
		"Vendor,Invoice No.,Amount Due,Currency,Status,Memo", "{name},{reference},{amount},EUR,Open,Goods and services"}
	wageJob = payJob{"pay wages.csv --asset NORD --address-book book.csv --recurring --yes",
		"Name;Amount (EUR);Reference;Payment date;Department", "{name};{amount};{reference};{today};Workshop"}
)

// with returns the job with further flags.
func (j payJob) with(flags string) payJob {
	j.command += " " + flags
	return j
}

// company runs `tally pay` on one machine, and keeps its books.
type company struct {
	*Calendar
	dir    string
	year   int
	assets []crypto.Address          // the reserve asset, and the deposit assets of the company and the other bank
	bankOf map[string]crypto.Address // the deposit asset of each payee
	owed   map[string]int            // the cents that each payee must have received
}

// newCompany founds two banks. The company also holds the reserve asset, so a payment in that asset would succeed.
func newCompany(t *testing.T) *company {
	payees := slices.Concat([]string{landlord}, suppliers, employees)
	c := &company{dir: t.TempDir(), year: time.Now().Year() + 2, bankOf: map[string]crypto.Address{}, owed: map[string]int{}}
	c.Calendar = NewCalendar(t, Options{People: []string{companyName}, Genesis: func(g *ledger.Genesis) {
		g.Protocol = ledger.ProtocolDeposits
		for _, name := range payees {
			g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: ledgertest.Address(name)})
		}
	}})
	own, other := c.FoundBank(companyAsset), c.FoundBank("SUED")
	own.AddReserve(companyFunds)
	own.Open(companyName, companyFunds)
	own.Choose(companyName)
	c.assets = []crypto.Address{own.reserveAsset(), own.Asset, other.Asset}
	book := "address,name\n"
	for i, name := range payees {
		bank := []*Bank{other, own, own}[i%3]
		bank.Open(name, 0)
		bank.Choose(name)
		c.bankOf[name] = bank.Asset
		book += fmt.Sprintf("%s,%s\n", ledgertest.Address(name), name)
	}
	c.write("book.csv", book)
	if _, err := keystore.Store(filepath.Join(c.dir, "keys"), ledgertest.Key(companyName), passphrase, true); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *company) write(name, content string) {
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(content), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// goTo advances the clock to noon of a day.
func (c *company) goTo(month time.Month, day int) {
	c.AdvanceTo(time.Date(c.year, month, day, 12, 0, 0, 0, time.Local))
}

// export writes a job's file.
func (c *company) export(job payJob, debts []debt) {
	lines := []string{job.header}
	for _, d := range debts {
		lines = append(lines, strings.NewReplacer("{name}", d.payee, "{address}", ledgertest.Address(d.payee).String(),
			"{amount}", fmt.Sprintf("%d.%02d", d.cents/100, d.cents%100), "{reference}", d.reference,
			"{today}", c.Now().Format(time.DateOnly)).Replace(job.row))
	}
	c.write(strings.Fields(job.command)[1], strings.Join(lines, "\r\n")+"\r\n")
}

// run runs a job, and checks its exit code. It returns the error output.
func (c *company) run(job payJob, exit int) []byte {
	c.t.Helper()
	cmd := exec.Command(c.Program, strings.Fields(job.command)...)
	cmd.Args = append(cmd.Args, "--keys", "keys", "--timeout", stallTimeout.String())
	cmd.Env = append(cleanEnvironment(), "HOME="+c.dir, "TALLY_RPC="+c.RPC(0).URL(), "TALLY_PASSPHRASE="+passphrase)
	var out, problems bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, &out, &problems
	if err := c.Run(cmd); cmd.ProcessState.ExitCode() != exit {
		c.t.Fatalf("%s: tally %s: %v, want exit code %d\n%s%s", c.Now().Format(time.DateOnly), job.command, err, exit, &out, &problems)
	}
	return problems.Bytes()
}

// pay exports some debts, and pays them all.
func (c *company) pay(job payJob, debts []debt) {
	c.t.Helper()
	c.export(job, debts)
	c.run(job, 0)
	for _, d := range debts {
		c.owed[d.payee] += d.cents
	}
}

// refuse exports some debts, and checks that the job stops at earlier payments, with the named error.
func (c *company) refuse(job payJob, debts []debt, name string) {
	c.t.Helper()
	const exitDuplicates = 11
	c.export(job, debts)
	var failure struct{ Error struct{ Name string } }
	problems := c.run(job.with("--json"), exitDuplicates)
	if err := json.Unmarshal(problems, &failure); err != nil || failure.Error.Name != name {
		c.t.Fatalf("%s: tally %s: want the error %s (%v)\n%s", c.Now().Format(time.DateOnly), job.command, name, err, problems)
	}
}

// payAndRepeat runs a job on its day, and again by mistake on the next.
func (c *company) payAndRepeat(month time.Month, day int, job payJob, debts []debt) {
	c.t.Helper()
	c.goTo(month, day)
	c.pay(job, debts)
	c.goTo(month, day+1)
	c.refuse(job, debts, "duplicates")
}

// mistakeLastInvoices runs last month's invoices in the deposit asset, and in the reserve asset.
func (c *company) mistakeLastInvoices(invoices []debt) {
	c.refuse(invoiceJob, invoices, "reusedReference")
	inReserve := invoiceJob
	inReserve.command = strings.Replace(invoiceJob.command, companyAsset, Second, 1)
	c.refuse(inReserve, invoices, "reusedReference")
}

// corrected returns the debts with a higher amount for the first.
func corrected(debts ...debt) []debt {
	debts = slices.Clone(debts)
	debts[0].cents += 12_50
	return debts
}

// correctUnpaidInvoice checks the invoices in a dry run, after which a supplier corrects one. It returns what is then due.
func (c *company) correctUnpaidInvoice(invoices []debt) []debt {
	c.export(invoiceJob, invoices)
	c.run(invoiceJob.with("--dry-run"), 0)
	return corrected(invoices...)
}

// correctRecentInvoice tries to pay a corrected invoice that has just been paid. It then pays the difference under a new
// reference, as the manual advises.
func (c *company) correctRecentInvoice(paid []debt) {
	invoice := corrected(paid[0])[0]
	c.refuse(invoiceJob, []debt{invoice}, "reusedReference")
	c.pay(invoiceJob, []debt{{invoice.payee, invoice.cents - paid[0].cents, invoice.reference + "-K"}})
}

// correctOldInvoice tries to pay a correction of last month's invoice together with the new invoices.
func (c *company) correctOldInvoice(invoices []debt, paid debt) {
	c.refuse(invoiceJob, slices.Concat(invoices, corrected(paid)), "reusedReference")
}

// wantBalances checks that each payee has what it was owed at its own bank, and that the company's deposit has paid it all.
func (c *company) wantBalances() {
	node, err := client.Dial(c.t.Context(), c.RPC(0).URL())
	if err != nil {
		c.t.Fatal(err)
	}
	defer node.Close()
	reserve, deposit := c.assets[0], c.assets[1]
	want := map[string]map[crypto.Address]int{companyName: {reserve: funds, deposit: companyFunds}}
	for name, bank := range c.bankOf {
		want[name] = map[crypto.Address]int{bank: c.owed[name]}
		want[companyName][deposit] -= c.owed[name]
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		for _, asset := range c.assets {
			balance, err := node.Balance(c.t.Context(), ledgertest.Address(name), asset, nil)
			if err != nil || balance.Available != ledger.NewAmount(uint64(want[name][asset])) {
				c.t.Errorf("%s has %+v (%v), want %d cents of %s", name, balance, err, want[name][asset], asset)
			}
		}
	}
}
