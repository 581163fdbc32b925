package node

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
)

func TestCleanRestartsKeepAcceptedTransactions(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	net.startAll()
	net.commit(0, 0)
	net.stop(1) // the chain halts, and only validator 0 receives the payments
	var txs []*ledger.Tx
	for nonce := ledger.Nonce(1); nonce <= 3; nonce++ {
		tx := net.transfer(net.nodes[0].Network(), nonce)
		if admission, err := net.nodes[0].app.Admit(tx.Raw); err != nil || admission.Code != ledger.Applied {
			t.Fatal(admission.Code, err)
		}
		txs = append(txs, tx)
	}
	net.stop(0)
	file := net.files.Home(0).MempoolFile()

	unstarted, err := New(net.configuration(0), string(net.files.Home(0)), Options{Logger: net.log, BlockReaders: new(blockreaders.Services)})
	noErrors(t, err)
	noErrors(t, unstarted.Stop(t.Context()))
	net.start(0)
	net.stop(0)

	saved, err := os.ReadFile(file)
	noErrors(t, err, os.WriteFile(file, append(saved, "damage"...), 0o600))
	net.startAll()
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file remains after the start: %v", err)
	}
	for _, tx := range txs {
		net.until("the payment is applied without a resend", func() bool {
			receipt, err := net.nodes[0].backend.ReceiptByNonce(tx.Sender, tx.Nonce)
			return err == nil && receipt != nil && receipt.Code == 0
		})
	}

	// A copy of the file pays nothing twice.
	balance := net.balance(0)
	net.stop(0)
	noErrors(t, os.WriteFile(file, saved, 0o600))
	net.start(0)
	net.ready(0)
	net.until("the saved transactions are checked", func() bool { return net.nodes[0].unrestored.Load() == nil })
	if _, pending := net.nodes[0].app.Pending(txs[0].Hash); pending || net.balance(0) != balance {
		t.Errorf("pending: %t; the balance changed from %s to %s", pending, balance, net.balance(0))
	}
}

func TestDamagedMempoolFileYieldsTheTransactionsBeforeTheDamage(t *testing.T) {
	record, err := rlp.EncodeToBytes(savedTx{Raw: bytes.Repeat([]byte{7}, 100), Peer: "peer"})
	noErrors(t, err)
	for name, damage := range map[string][]byte{
		"truncated":   record[:50],
		"zeros":       make([]byte, 100),
		"huge length": {0xff, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
	} {
		path := filepath.Join(t.TempDir(), "mempool")
		noErrors(t, os.WriteFile(path, append(bytes.Clone(record), damage...), 0o600))
		if txs, err := readMempool(path, 1<<20); err == nil || len(txs) != 1 || txs[0].Peer != "peer" {
			t.Errorf("%s: %v, %v", name, txs, err)
		}
	}
}
