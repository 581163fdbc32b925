//go:build long

package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkSuccessor exports a million funded accounts into the genesis of a successor network, and runs that network
// until it has applied a payment. The old node has no snapshot, so the export re-executes the whole chain. The memory
// figures are the peak resident sizes of the processes.
func BenchmarkSuccessor(b *testing.B) {
	const count = 1_000_000
	defaults := func(_ int, c *config.Config) { c.State, c.Snapshot.Interval = config.Default().State, 0 }
	old := New(b, 1, Options{Config: defaults})
	old.StartAll()
	nonce := old.openAccounts(0, 0, count)
	old.Stop(0)
	var last int64
	err := datadir.Inspect(old.Home(0), func(chain chaindb.Chain) error { last = chain.Height(); return nil })
	if err := errors.Join(err, os.Remove(old.Home(0).ValidatorKeyFile())); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		n, dir := New(b, 1, Options{Config: defaults}), b.TempDir()
		c, err := nodehome.SignCard(n.Home(0), card.Card{
			Name: "validator0", Address: n.validators[0].p2p, Roles: []string{"validator"}, Power: card.DefaultPower, Time: ledger.UnixTime(time.Now().Unix()),
		}, ledgertest.Key("validator0"))
		if err != nil || os.WriteFile(filepath.Join(dir, "card.json"), c.Text(), 0o600) != nil || os.Remove(n.Home(0).GenesisFile()) != nil {
			b.Fatal("the new home could not be prepared: ", err)
		}
		measure := func(step string, run func() *os.ProcessState) {
			began := time.Now()
			ended := run()
			b.ReportMetric(time.Since(began).Seconds(), step+"-s")
			b.ReportMetric(float64(ended.SysUsage().(*syscall.Rusage).Maxrss)/1024, step+"-MiB")
		}
		tally := func(arguments ...string) func() *os.ProcessState {
			return func() *os.ProcessState {
				cmd := exec.Command(Build(b), arguments...)
				cmd.Dir = dir
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Fatalf("%v\n%s", err, out)
				}
				return cmd.ProcessState
			}
		}
		measure("export", tally("genesis", "export", "--network-id", "second", "--chain-id", "7077", "--last-block", fmt.Sprint(last),
			"--from", string(old.Home(0)), "card.json"))
		measure("install", tally("genesis", "install", "--home", string(n.Home(0)), "successor/genesis.json"))
		measure("start", func() *os.ProcessState {
			if n.Ledger, err = ledger.NewNetwork("second", 7077, old.Ledger.Settlement, old.Ledger.SettlementDecimals); err != nil {
				b.Fatal(err)
			}
			n.StartAll()
			n.sendSync(n.Transfer(0, nonce, 1, 0))
			var last wire.Balance
			if n.Read(0, &last, Ask("ledger_getBalance", numberedAccount(count-1), n.Ledger.Settlement)); last.Available != ledger.NewAmount(1) {
				b.Fatalf("the last account has %+v", last)
			}
			n.Kill(0)
			return n.validators[0].process.Load().cmd.ProcessState
		})
	}
}

func numberedAccount(i int) crypto.Address {
	hash := crypto.Keccak256(binary.BigEndian.AppendUint64(nil, uint64(i)))
	return crypto.Address(hash[:crypto.AddressSize])
}

// openAccounts pays one unit to each numbered account in [first, end), and returns the payer's next nonce.
func (n *Network) openAccounts(nonce ledger.Nonce, first, end int) ledger.Nonce {
	for opened := first; opened < end; nonce++ {
		var transfer ledger.Transfer
		for ; len(transfer.Legs) < ledger.MaxLegs && opened < end; opened++ {
			transfer.Legs = append(transfer.Legs, ledger.Leg{
				From: address(0), To: numberedAccount(opened), Asset: n.Ledger.Settlement, Amount: ledger.NewAmount(1),
			})
		}
		tx, code := ledger.Sign(n.Ledger, ledger.Body{Sender: address(0), Nonce: nonce, Op: &transfer}, ledger.SchemeBodyHash, key(0))
		if code != ledger.Applied {
			n.t.Fatal(code)
		}
		n.sendSync(tx.Raw)
	}
	return nonce
}

// sendSync sends a transaction to validator 0 until it is applied.
func (n *Network) sendSync(raw []byte) {
	n.Until("the transaction is applied", func() error {
		var receipt struct{ Code uint32 }
		err := n.RPC(0).Read(n.t.Context(), &receipt, Ask("ledger_sendRawTransactionSync", wire.Bytes(raw), receiptWithin))
		if err == nil && receipt.Code != 0 {
			err = fmt.Errorf("result code %d", receipt.Code)
		}
		return err
	})
}
