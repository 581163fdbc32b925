//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The validators of a diskFixture. The intact one commits blocks alone, so the other can always recover from it.
const (
	damagedNode = iota
	intactNode
)

// faultDatabases maps a name for each database to its path in a home directory.
var faultDatabases = map[string]string{
	"blocks": "data/blockstore.db", "state": "data/state.db", "evidence": "data/evidence.db",
	"ledger": "data/ledger/state.db", "receipts": "data/index/index.db",
}

// diskFixture is a stopped network, which each case copies.
type diskFixture struct {
	network *Network
	binary  string
	backup  string
	files   map[string]databaseFiles // by the names in faultDatabases

	height    uint64
	questions []Question        // later blocks do not change their answers
	answers   []json.RawMessage // from the intact node
	lookup    int               // the index of the question for the last idempotency key
}

func newDiskFixture(t *testing.T, binary string, random *rand.Rand) *diskFixture {
	n := New(t, 2, Options{
		Program: map[int][]string{damagedNode: {binary, "start"}, intactNode: {binary, "start"}},
		Power:   func(i int) uint64 { return []uint64{damagedNode: 1e6, intactNode: 1e7}[i] },
		// Without snapshots, a join fetches every block, so that all answers remain comparable.
		Config: func(_ int, c *config.Config) { c.Snapshot.Interval = 0 },
	})
	n.omitDefaultSettings() // the binary can be an earlier release
	f := &diskFixture{network: n, binary: binary, backup: filepath.Join(t.TempDir(), "backup"), files: map[string]databaseFiles{}}
	n.StartAll()
	n.WaitCaughtUp(n.All()...)
	f.makePayments(random)
	for h := uint64(1); h <= f.height; h++ {
		f.questions = append(f.questions, Ask("ledger_getBlock", h), Ask("ledger_getSignedBlock", h)) // with its validator set
	}
	f.height++ // this block has the final commit of the previous one
	n.WaitHeight(intactNode, f.height)
	n.WaitHeight(damagedNode, f.height)
	n.Stop(damagedNode)
	f.answers = n.Answers(intactNode, f.questions...)
	n.Stop(intactNode)
	n.VotedOnce()

	f.command(f.clone(t), "backup", f.backup) // of a copy, because a backup flushes the logs
	filler := map[string][][]byte{"evidence": fillerBatches(t, random)}
	for name, path := range faultDatabases {
		f.files[name] = arrangeDatabase(t, filepath.Join(string(n.Home(damagedNode)), path), filler[name])
	}
	return f
}

// makePayments creates holds, and then alternates transfers with partial captures, so that older tables have outdated
// balances and holds. Every transaction has an idempotency key. It adds the questions about them all.
func (f *diskFixture) makePayments(random *rand.Rand) {
	const payers, rounds = 4, 30
	n, asset := f.network, f.network.Ledger.Settlement
	expiry := ledger.UnixTime(time.Now().Add(48 * time.Hour).Unix())
	for nonce := range ledger.Nonce(rounds) {
		var sends, waits []Question
		for i := range payers {
			from, to := address(i), address((i+1)%payers)
			hold, amount := n.Ledger.HoldID(address((i+payers-1)%payers), 0, 0), ledger.NewAmount(1+random.Uint64N(100))
			body := ledger.Body{Sender: from, Nonce: nonce, Memo: fmt.Sprintf("idem:%032x", random.Uint64())}
			switch {
			case nonce == 0:
				body.Op = &ledger.CreateHold{From: from, To: to, Asset: asset, Amount: ledger.NewAmount(100 * rounds), Expiry: expiry}
				f.questions = append(f.questions, Ask("ledger_getHold", hold), Ask("ledger_getBalance", from, asset), Ask("ledger_getHistory", from))
			case nonce%2 == 0 && int(nonce) < (i+1)*rounds/payers: // each hold's last value is in a different file
				body.Op = &ledger.CaptureHold{Hold: hold, Amount: amount}
			default:
				body.Op = &ledger.Transfer{Legs: []ledger.Leg{{From: from, To: to, Asset: asset, Amount: amount}}}
			}
			tx, _ := ledger.Sign(n.Ledger, body, ledger.SchemeBodyHash, key(i))
			sends = append(sends, Ask("ledger_sendRawTransaction", wire.Bytes(tx.Raw)))
			waits = append(waits, Ask("ledger_sendRawTransactionSync", wire.Bytes(tx.Raw), receiptWithin))
			f.lookup = len(f.questions)
			f.questions = append(f.questions, Ask("ledger_findPayment", from, wire.ContentHash(n.Ledger, &body)),
				Ask("ledger_getReceipt", tx.Hash), Ask("ledger_getReceiptByNonce", from, nonce))
		}
		n.Answers(intactNode, sends...)
		for i, wait := range waits {
			var receipt wire.Receipt
			if n.Read(intactNode, &receipt, wait); receipt.Status != "applied" {
				n.t.Fatalf("a payment was not applied: %+v", receipt)
			}
			f.height = max(f.height, receipt.Height)
			f.questions = append(f.questions, Ask("ledger_getBalance", address(i), asset, receipt.Height))
		}
	}
}

// clone copies the network, with separate ports and the votes seen so far.
func (f *diskFixture) clone(t *testing.T) *Network {
	n, dir := &Network{t: t, Ledger: f.network.Ledger, votes: maps.Clone(f.network.votes)}, t.TempDir()
	for i, of := range f.network.validators {
		home := filepath.Join(dir, of.name())
		v := &validator{index: i, home: nodehome.Dir(home), log: home + ".log", program: of.program, identity: of.identity}
		v.shareHost(t)
		copyDir(n, string(of.home), home)
		n.validators = append(n.validators, v)
	}
	n.Connect(damagedNode, intactNode)
	n.Connect(intactNode, damagedNode)
	return n
}

// command runs the tested binary on the home directory of the damaged node.
func (f *diskFixture) command(n *Network, arguments ...string) {
	n.Replace(damagedNode, append([]string{f.binary}, arguments...)...)
	n.Start(damagedNode)
	if code, log := n.WaitExit(damagedNode); code != 0 {
		n.t.Fatalf("tally %s exited with code %d:\n%s", arguments[0], code, log)
	}
	n.Replace(damagedNode, f.binary, "start")
}
