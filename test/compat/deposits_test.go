//go:build long

package compat

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
)

// testDepositUpgrade founds four validators of 0.8.0 with protocol 4. Under load, three install the current code and the
// members vote for protocol 5. The fourth must halt before the upgrade, and catch up once it is installed too.
func testDepositUpgrade(t *testing.T, old string) {
	const late = 0
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 4, network.Options{
		People:  []string{payer, debtor, creditor},
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolGrowthLimit },
	})}
	for _, i := range m.All() {
		m.useRelease(i, old)
	}
	m.StartAll()
	load := m.StartLoad(network.LoadOptions{To: []int{1, 2, 3}})
	for i := 1; i <= m.last(); i++ {
		load.WaitReceipts(20)
		m.install(i)
		m.WaitCaughtUp(i)
	}
	height := m.vote(ledger.ProtocolDeposits, "with deposits")
	m.WaitHeight(m.last(), height+1)
	if top := m.WaitHeight(late, height-1).Height; top != height-1 || !strings.Contains(m.FullLog(late), "with deposits") {
		t.Fatalf("the old validator is at height %d, want %d and a warning:\n%s", top, height-1, m.Log(late))
	}
	credited := m.payAcrossBanks()
	m.install(late)
	m.WaitCaughtUp(late)
	load.WaitReceipts(20)
	load.Stop()
	load.Verify(m.All()...)
	m.SameChain(m.All()...)
	m.VotedOnce()
	var balance wire.Balance
	if m.Read(late, &balance, network.Ask("ledger_getBalance", ledgertest.Address(creditor), credited)); balance.Available != ledger.NewAmount(30) {
		t.Errorf("the validator that upgraded late has the balance %s, want 30", balance.Available)
	}
	m.Stop(late)
	if out, err := exec.Command(network.Build(t), "audit", "--home", string(m.Home(late)), "--work", t.TempDir()).CombinedOutput(); err != nil {
		t.Fatalf("audit: %v\n%s", err, out)
	}
}

// payAcrossBanks founds two banks, and has the debtor pay 30 to the creditor. It returns the creditor's asset.
func (m *mixed) payAcrossBanks() (credited crypto.Address) {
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
	paid, credited := found("validator1", "BANKA", debtor), found("validator2", "BANKB", creditor)
	do(&ledger.Transfer{Legs: []ledger.Leg{{From: at(debtor), To: at("BANKA"), Asset: reserve, Amount: ledger.NewAmount(100)}}}, debtor)
	do(&ledger.Issue{Asset: paid, To: at(debtor), Amount: ledger.NewAmount(100)}, "BANKA")
	do(&ledger.Transfer{Legs: []ledger.Leg{{From: at(debtor), To: at(creditor), Asset: paid, Amount: ledger.NewAmount(30)}}}, debtor)
	return credited
}
