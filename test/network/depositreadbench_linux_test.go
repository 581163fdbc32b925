//go:build long

package network

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// chooser is the account whose choices of banks BenchmarkDeposits lists.
const chooser = "chooser"

// maxProposals is below the daily limit of one member.
const maxProposals = 250

// prepareReads creates the data that the reads of BenchmarkDeposits need, so that they can also run alone: proposals, a
// choice for every 30 rows, and for each kind a hold with m.rows captures and a batch.
func (m *market) prepareReads() {
	m.applyAll(min(m.rows, maxProposals)-m.proposals, func(int) (ledger.Operation, string) {
		m.proposals++
		resolution := &ledger.ResolutionAction{Text: fmt.Sprint("Resolution ", m.proposals)}
		return &ledger.Propose{Actions: ledger.ActionList{resolution}, VotingPeriod: 3600}, m.validators[0].name()
	})
	for m.choices < m.rows/30 {
		m.addChoice()
	}
	for _, k := range m.kinds {
		hold := &ledger.CreateHold{From: k.payer.Address(), To: m.payees[0], Asset: k.asset, Amount: ledger.NewAmount(uint64(100 * m.rows)),
			Expiry: ledger.UnixTime(time.Now().Add(time.Hour).Unix())}
		k.hold = m.Apply(hold, k.name).Events[0].Other
		m.applyAll(m.rows, func(i int) (ledger.Operation, string) {
			return &ledger.CaptureHold{Hold: k.hold, Amount: ledger.NewAmount(100), Reference: fmt.Sprint("CAPTURE-", i)}, "payee 0"
		})
	}
	time.Sleep(time.Second) // a statement starts at a whole second, and must contain only the batch
	for _, k := range m.kinds {
		m.payBatch(k)
	}
}

// addChoice creates a reserve asset and a deposit asset, which the chooser then chooses.
func (m *market) addChoice() {
	m.choices++
	symbol, member := fmt.Sprint("R", m.choices), m.validators[0].name()
	reserve := m.Apply(&ledger.CreateAsset{Symbol: symbol, Name: symbol, Decimals: 2}, "issuer").Events[0].Asset
	create := &ledger.CreateDeposit{Symbol: "D" + symbol, Name: symbol, ReserveAsset: reserve, Member: ledgertest.Address(member)}
	bank := &Bank{n: m.Network, issuer: "issuer of " + create.Symbol}
	m.Apply(&ledger.AdmitAccount{Account: ledgertest.Address(bank.issuer)}, member)
	bank.Asset = m.Apply(create, bank.issuer, member).Events[0].Asset
	bank.Open(chooser, 0)
	bank.Choose(chooser)
}

func (m *market) readDeposits(b *testing.B) {
	m.measureAlone(b, fmt.Sprint("get-deposit/rows=", m.rows), func() {
		var deposit wire.Deposit
		if m.Read(0, &deposit, Ask("ledger_getDeposit", m.bank.Asset)); deposit.Position == nil || deposit.Position.Supply.IsZero() {
			m.t.Fatalf("the deposit asset has no supply: %+v", deposit)
		}
	})
	m.measureAlone(b, fmt.Sprint("list-choices/choices=", m.choices), func() {
		var page wire.DepositChoicePage
		if m.Read(0, &page, Ask("ledger_listDepositChoices", ledgertest.Address(chooser))); len(page.Items) != m.choices {
			m.t.Fatalf("got %d choices, want %d", len(page.Items), m.choices)
		}
	})
}

func (m *market) readExplorer(b *testing.B) {
	statement := func(k *paymentKind, extension string) string {
		return fmt.Sprintf("/accounts/%s/statement%s?asset=%s&from=%d", k.payer.Address(), extension, k.asset, k.batch.BlockTime)
	}
	m.compare(b, "reconciliation", func(k *paymentKind) {
		m.expectPage("/api/v1/assets/"+k.asset.String()+"/reconciliation?period=today", `"closingSupply"`, 1)
	})
	m.compare(b, "statement-page", func(k *paymentKind) { m.expectPage(statement(k, ""), "INV-", 20) })
	m.compare(b, "statement-csv", func(k *paymentKind) { m.expectPage("/api/v1"+statement(k, ".csv"), "INV-", m.rows) })
	m.compare(b, "statement-camt", func(k *paymentKind) { m.expectPage("/api/v1"+statement(k, ".xml")+"&currency=EUR", "<Ntry>", m.rows) })
	m.compare(b, "hold-page", func(k *paymentKind) { m.expectPage("/holds/"+k.hold.String(), ">Captured</a>", 20) })
	m.measureAlone(b, fmt.Sprint("member-page/proposals=", m.proposals), func() {
		m.expectPage("/members/"+ledgertest.Address(m.validators[0].name()).String(), `data-label="Vote"`, 10)
	})
}

// expectPage fails the benchmark unless an explorer page contains a text at least count times.
func (m *market) expectPage(path, text string, count int) {
	if got := strings.Count(m.explorer.Page(path), text); got < count {
		m.t.Fatalf("%s contains %q %d times, want at least %d", path, text, got, count)
	}
}
