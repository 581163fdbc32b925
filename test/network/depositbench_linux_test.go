//go:build long

package network

import (
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkDeposits compares the CPU time of plain payments and payments between banks, through several interfaces. The two kinds
// alternate on one validator. The time is the sum for the client, the node and the explorer, which runs only for its own tasks.
//
//	go test -tags long ./test/network -run '^$' -bench Deposits -benchtime 2x
func BenchmarkDeposits(b *testing.B) {
	m := newMarket(b)
	for _, m.rows = range []int{30, 3000} {
		m.compare(b, "pay", func(k *paymentKind) { m.payFile(k) })
		m.compare(b, "pay-atomic", func(k *paymentKind) { m.payFile(k, "--atomic") })
		m.compare(b, "go-batch", m.payBatch)
		m.compare(b, "ethereum", m.payEthereum)
		m.prepareReads()
		m.compare(b, "simulate", func(k *paymentKind) {
			m.Answers(0, Ask("ledger_simulate", ledger.Body{Sender: k.payer.Address(), Nonce: ledger.Nonce(k.batch.Nonce + 1), Op: m.batch(k)}))
		})
		m.compare(b, "receipt", func(k *paymentKind) { m.Answers(0, Ask("ledger_getReceipt", k.batch.Hash)) })
		m.compare(b, "logs", func(k *paymentKind) { m.Answers(0, Ask("eth_getLogs", map[string]any{"blockHash": k.batch.BlockHash})) })
		m.readDeposits(b)

		m.explorer.Start([]string{m.RPC(0).URL()}, "--reconcile", "0")
		m.explorer.CaughtUp(b)
		m.compare(b, "transaction-page", func(k *paymentKind) { m.explorer.Page("/transactions/" + k.batch.Hash.String()) })
		m.compare(b, "legs-csv", func(k *paymentKind) { m.explorer.Page("/api/v1/transactions/" + k.batch.Hash.String() + "/legs.csv") })
		m.readExplorer(b)
		m.explorer.Stop()
	}
}

// market is a network on which one account pays in a plain asset, and another pays the same payees at another bank.
type market struct {
	*Network
	explorer  *Explorer
	client    *client.Client
	home      string // of the commands
	payees    []crypto.Address
	kinds     []*paymentKind
	bank      *Bank // the payer's
	rows      int   // in each file or batch
	invoices  int   // so far
	proposals int   // so far
	choices   int   // of the chooser, so far
}

type paymentKind struct {
	name  string
	payer client.Signer
	asset crypto.Address
	batch *wire.Receipt  // the latest one
	hold  crypto.Address // the latest one
}

func newMarket(b *testing.B) *market {
	var payees []string
	for i := range 400 {
		payees = append(payees, fmt.Sprint("payee ", i))
	}
	m := &market{home: b.TempDir(), Network: New(b, 1, Options{
		People:  append([]string{"plain", "banks", chooser}, payees...),
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits },
		Config:  func(_ int, c *config.Config) { c.Consensus.HeartbeatInterval = time.Hour },
	})}
	m.Start(0)
	m.WaitHeight(0, 0)
	var err error
	m.client, err = client.Dial(b.Context(), m.RPC(0).URL())
	m.must(err)
	b.Cleanup(m.client.Close)

	paying, receiving := m.FoundBank("EURA"), m.FoundBank("EURB")
	paying.AddReserve(funds)
	paying.Open("banks", funds)
	for _, name := range payees {
		m.payees = append(m.payees, ledgertest.Address(name))
	}
	m.applyAll(len(payees), func(i int) (ledger.Operation, string) {
		return &ledger.ApproveHolder{Asset: receiving.Asset, Account: m.payees[i]}, receiving.issuer
	})
	m.applyAll(len(payees), func(i int) (ledger.Operation, string) {
		return &ledger.ChooseDeposit{Asset: receiving.Asset}, payees[i]
	})
	m.bank = paying
	m.kinds = []*paymentKind{{name: "plain", asset: paying.reserveAsset()}, {name: "banks", asset: paying.Asset}}
	for _, k := range m.kinds {
		key := ledgertest.Key(k.name)
		k.payer = client.NewLocalSigner(key)
		m.command(hex.EncodeToString(key.Bytes()), "key", "import", "--light", "-")
	}
	m.explorer = m.NewExplorer("")
	return m
}

// applyAll applies operations concurrently. next returns an operation and the name of its sender.
func (m *market) applyAll(count int, next func(i int) (ledger.Operation, string)) {
	var group errgroup.Group
	group.SetLimit(50)
	for i := range count {
		op, name := next(i)
		sender := client.NewLocalSigner(ledgertest.Key(name))
		group.Go(func() error {
			_, err := m.client.Pay(m.t.Context(), sender.Address(), op, client.PayOptions{}, sender)
			return err
		})
	}
	m.must(group.Wait())
}

// compare runs a benchmark that reports a task's mean CPU time for each kind of payment.
func (m *market) compare(b *testing.B, name string, task func(*paymentKind)) {
	m.measure(b, fmt.Sprintf("%s/rows=%d", name, m.rows), m.kinds, task)
}

// measureAlone runs a benchmark of a task that does not depend on the kind of payment.
func (m *market) measureAlone(b *testing.B, name string, task func()) {
	m.measure(b, name, []*paymentKind{{name: "cpu"}}, func(*paymentKind) { task() })
}

func (m *market) measure(b *testing.B, name string, kinds []*paymentKind, task func(*paymentKind)) {
	b.Run(name, func(b *testing.B) {
		defer func(parent testing.TB) { m.t = parent }(m.t)
		m.t = b // a failure must end this benchmark, not its parent
		spent := map[string]time.Duration{}
		for b.Loop() {
			for _, kind := range kinds {
				before := m.cpuTime()
				task(kind)
				spent[kind.name] += m.cpuTime() - before
			}
			slices.Reverse(kinds)
		}
		b.ReportMetric(0, "ns/op")
		for name, total := range spent {
			b.ReportMetric(1000*total.Seconds()/float64(b.N), name+"-ms")
		}
	})
}

// cpuTime returns the total for this process, the commands that it has run, the node and the explorer.
func (m *market) cpuTime() time.Duration {
	var commands unix.Rusage
	m.must(unix.Getrusage(unix.RUSAGE_CHILDREN, &commands))
	total := commands.Utime.Nano() + commands.Stime.Nano()
	pids := []int{os.Getpid(), m.validators[0].process.Load().cmd.Process.Pid}
	if p := m.explorer.process; p != nil && !p.ended() {
		pids = append(pids, p.cmd.Process.Pid)
	}
	for _, pid := range pids {
		var now unix.Timespec
		m.must(unix.ClockGettime(int32(^pid<<3|2), &now)) // the ID that clock_getcpuclockid(3) returns
		total += now.Nano()
	}
	return time.Duration(total)
}

// batch returns new payments with varied payees, amounts and references.
func (m *market) batch(k *paymentKind) *ledger.Transfer {
	op := &ledger.Transfer{}
	for range m.rows {
		m.invoices++
		op.Legs = append(op.Legs, ledger.Leg{From: k.payer.Address(), To: m.payees[m.invoices*7%len(m.payees)], Asset: k.asset,
			Amount: ledger.NewAmount(uint64(100 + m.invoices*7919%99_991)), Reference: fmt.Sprint("INV-", m.invoices)})
	}
	return op
}

func (m *market) payBatch(k *paymentKind) {
	var err error
	k.batch, err = m.client.Pay(m.t.Context(), k.payer.Address(), m.batch(k), client.PayOptions{}, k.payer)
	m.must(err)
}

// payEthereum pays each row with an ERC-20 transfer, and checks its receipt.
func (m *market) payEthereum(k *paymentKind) {
	var nonce hexutil.Uint64
	m.Read(0, &nonce, Ask("eth_getTransactionCount", k.payer.Address(), "pending"))
	for legs := range slices.Chunk(m.batch(k).Legs, 30) {
		var hashes []crypto.Hash
		for _, leg := range legs {
			tx := ledgertest.EthereumInner(m.client.Network(), ledger.EnvelopeDynamicFee, ledger.Nonce(nonce), leg.To, leg.Asset, leg.Amount)
			var hash crypto.Hash
			m.Read(0, &hash, Ask("eth_sendRawTransaction", hexutil.Bytes(ledgertest.EthereumRaw(m.client.Network(), ledgertest.Key(k.name), tx))))
			hashes = append(hashes, hash)
			nonce++
		}
		for _, hash := range hashes {
			m.Until("the Ethereum transaction has succeeded", func() error {
				var receipt struct{ Status string }
				if m.Read(0, &receipt, Ask("eth_getTransactionReceipt", hash)); receipt.Status != "0x1" {
					return fmt.Errorf("%s has the status %q", hash, receipt.Status)
				}
				return nil
			})
		}
	}
}

func (m *market) payFile(k *paymentKind, flags ...string) {
	text, file := []byte("to,amount,reference\n"), filepath.Join(m.home, fmt.Sprint(m.invoices, ".csv"))
	for _, leg := range m.batch(k).Legs {
		text = fmt.Appendf(text, "%s,%s,%s\n", leg.To, client.FormatDecimal(leg.Amount, 2), leg.Reference)
	}
	m.must(os.WriteFile(file, text, 0o600))
	m.command("", append([]string{"pay", file, "--from", k.payer.Address().String(), "--asset", k.asset.String(), "--yes"}, flags...)...)
}

func (m *market) command(input string, arguments ...string) {
	cmd := exec.Command(Build(m.t), arguments...)
	cmd.Env = append(cleanEnvironment(), "TALLY_PASSPHRASE="+passphrase, "HOME="+m.home, "TALLY_RPC="+m.RPC(0).URL())
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("%s: %v\n%s", cmd, err, lastLines(string(out), shownLines))
	}
}
