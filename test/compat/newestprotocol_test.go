//go:build long

package compat

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

const (
	debtor   = "debtor"
	creditor = "creditor"
)

// testNewestProtocol runs a release and the current code as the only two validators, so every block needs the votes
// of both. The network starts with the release's newest protocol version. Both validators must propose blocks,
// exchange pending transactions, and apply a direct debit and a payment between banks. The current code must resume in the
// release's home. Both then run a successor network.
func testNewestProtocol(t *testing.T, r released.Release, binary string) {
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 2, network.Options{
		People:  []string{payer, debtor, creditor},
		Genesis: func(g *ledger.Genesis) { g.Protocol = r.Protocol },
	})}
	m.useRelease(0, binary)
	m.StartAll()
	if version := m.WaitHeight(0, 1).Version; version != r.Name {
		t.Fatalf("validator 0 runs version %q, want %s", version, r.Name)
	}
	load := m.StartLoad(network.LoadOptions{})
	load.WaitReceipts(50)
	m.allPropose()
	m.gossip(0, 1)
	m.gossip(1, 0)
	m.collectDirectDebit()
	m.payAcrossBanks()
	load.Stop()
	m.showsRelease(r, 0)

	m.install(0)
	m.mustSend(0, payer, m.payment())
	load.Verify(m.All()...)
	m.SameChain(m.All()...)
	m.VotedOnce()

	m.Stop(0)
	m.Kill(1)
	testSuccessorMedian(t, m.Home(0), binary)
}

// mandate returns a direct-debit allowance that lets the creditor collect 100 units a year from the debtor.
func (m *mixed) mandate() ledger.Operation {
	return &ledger.GrantAllowance{
		Spender: ledgertest.Address(creditor), Purpose: ledger.PurposePay, Asset: m.Ledger.Settlement, Amount: ledger.NewAmount(100),
		Period: ledger.MaxAllowancePeriod, Payees: []crypto.Address{ledgertest.Address(creditor)},
		Expiry: ledger.UnixTime(time.Now().AddDate(2, 0, 0).Unix()),
	}
}

// collectDirectDebit grants the mandate, collects a debit, and fails to collect more than the mandate permits.
func (m *mixed) collectDirectDebit() {
	m.t.Helper()
	from := ledgertest.Address(debtor)
	to := ledgertest.Address(creditor)
	asset := m.Ledger.Settlement
	debit := &ledger.TransferFrom{Legs: []ledger.Leg{{From: from, To: to, Asset: asset, Amount: ledger.NewAmount(60), Reference: "MANDATE-1"}}}
	m.mustSend(0, debtor, m.mandate())
	m.WaitHeight(1, m.mustSend(0, creditor, debit).Height)
	m.mustReject(1, creditor, debit, ledger.CodeExceedsAllowance)

	var paid, received wire.Balance // both accounts started with the same balance
	m.Read(1, &paid, network.Ask("ledger_getBalance", from, asset))
	m.Read(1, &received, network.Ask("ledger_getBalance", to, asset))
	if difference, _ := received.Available.Sub(paid.Available); difference != ledger.NewAmount(2*60) {
		m.t.Errorf("after a debit of 60, the debtor has %s and the creditor %s", paid.Available, received.Available)
	}
}

// mustReject checks that a validator rejects an operation with the given code.
func (m *mixed) mustReject(i int, sender string, op ledger.Operation, code ledger.Code) {
	m.t.Helper()
	m.Until(fmt.Sprintf("validator %d rejects %s with %s", i, op.Kind(), code), func() error {
		_, err := m.send(i, sender, op)
		if err == nil {
			m.t.Fatalf("validator %d accepted %s", i, op.Kind())
		}
		want := fmt.Sprintf(`"name":"%s","code":%d`, code, uint32(code))
		if e, ok := errors.AsType[*network.RPCError](err); ok && e.Code == wire.CodeRejected && strings.Contains(string(e.Data), want) {
			return nil
		}
		return err
	})
}

// payAcrossBanks founds two banks, and has the debtor pay 30 to the creditor. Every validator must have credited it.
func (m *mixed) payAcrossBanks() {
	m.t.Helper()
	node, err := client.Dial(m.t.Context(), m.RPC(m.last()).URL())
	check(m.t, err)
	defer node.Close()
	do := func(op ledger.Operation, names ...string) {
		m.t.Helper()
		var signers []client.Signer
		for _, name := range names {
			signers = append(signers, client.NewLocalSigner(ledgertest.Key(name)))
		}
		_, err := node.Pay(m.t.Context(), signers[0].Address(), op, client.PayOptions{}, signers...)
		check(m.t, err)
	}
	at, reserve := ledgertest.Address, m.Ledger.Settlement
	found := func(member, issuer, customer string) (asset crypto.Address) {
		do(&ledger.AdmitAccount{Account: at(issuer)}, member)
		do(&ledger.CreateDeposit{Symbol: issuer, Name: issuer, ReserveAsset: reserve, Member: at(member)}, issuer, member)
		asset = m.Ledger.AssetAddress(at(issuer), 0)
		do(&ledger.ApproveHolder{Asset: asset, Account: at(customer)}, issuer)
		do(&ledger.ChooseDeposit{Asset: asset}, customer)
		return asset
	}
	paid, credited := found("validator0", "BANKA", debtor), found("validator1", "BANKB", creditor)
	do(&ledger.Transfer{Legs: []ledger.Leg{{From: at(debtor), To: at("BANKA"), Asset: reserve, Amount: ledger.NewAmount(100)}}}, debtor)
	do(&ledger.Issue{Asset: paid, To: at(debtor), Amount: ledger.NewAmount(100)}, "BANKA")
	do(&ledger.Transfer{Legs: []ledger.Leg{{From: at(debtor), To: at(creditor), Asset: paid, Amount: ledger.NewAmount(30)}}}, debtor)
	height := m.Height()
	for _, i := range m.All() {
		m.WaitHeight(i, height)
		var balance wire.Balance
		if m.Read(i, &balance, network.Ask("ledger_getBalance", at(creditor), credited)); balance.Available != ledger.NewAmount(30) {
			m.t.Errorf("validator %d has the balance %s, want 30", i, balance.Available)
		}
	}
}
