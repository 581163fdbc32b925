package index

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// growing is a generated chain. Each of its first `funding` blocks has two transfers that pay `legs` new addresses
// each. Every later block has `singles` transfers between random accounts.
type growing struct {
	*finished
	funding, legs, singles int
}

func newGrowing(t testing.TB, funding, legs int) *growing {
	g := &growing{finished: newFinished(t, 1, 0, 1), funding: funding, legs: legs, singles: 1000}
	g.blocks, g.each = 1<<20, 0
	return g
}

func numberedHash(n int) crypto.Hash {
	return sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(n)))
}

func numberedAccount(n int) crypto.Address {
	hash := numberedHash(n)
	return crypto.Address(hash[:crypto.AddressSize])
}

func (g *growing) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	b, err := g.finished.Block(ctx, h)
	if b == nil || h == 0 {
		return b, err
	}
	if int(h) > g.funding {
		random, accounts := rand.New(rand.NewPCG(uint64(h), 0)), 2*g.legs*g.funding
		for range g.singles {
			from, to := numberedAccount(random.IntN(accounts)), numberedAccount(random.IntN(accounts))
			addTransfer(b, from, 250, g.payment(from, to, 1+random.Uint64N(100)))
		}
		return b, nil
	}
	for tx := range 2 {
		events := make([]ledger.Event, 0, 2*g.legs)
		for leg := range g.legs {
			to := numberedAccount((2*int(h-1)+tx)*g.legs + leg)
			events = append(events, ledger.Event{Type: ledger.EventAccountCreated, Account: to}, g.payment(g.accounts[0], to, 100_000))
		}
		addTransfer(b, g.accounts[0], 70*g.legs, events...)
	}
	return b, nil
}

func (g *growing) payment(from, to crypto.Address, amount uint64) ledger.Event {
	return ledger.Event{Type: ledger.EventTransfer, From: from, To: to, Asset: g.asset, Amount: ledger.NewAmount(amount)}
}

func addTransfer(b *explorer.Block, sender crypto.Address, size int, events ...ledger.Event) {
	hash := numberedHash(-int(b.Height)<<10 - len(b.Txs))
	b.Txs = append(b.Txs, &ledger.Tx{Raw: make([]byte, size), Hash: hash, Envelope: ledger.EnvelopeNative,
		Signers: []crypto.Address{sender}, Body: ledger.Body{Sender: sender, Op: &ledger.Transfer{}}})
	b.Results = append(b.Results, ledger.TxResult{BodyHash: hash, Events: events})
	b.SizeBytes += uint64(size)
}

// BenchmarkAccounts measures the CPU time and written bytes per payment while the index catches up by b.N blocks.
// The blocks pay new addresses, or transfer among the accounts that "new" created, or among 2,000 accounts.
// If TALLY_EXPLORER_ACCOUNTS_KEEP names an SQLite file, "new" and "many" continue the chain in that file, so "new"
// must not run after "many".
//
//	go test ./explorer/index -run '^$' -bench Accounts -benchtime 60x
func BenchmarkAccounts(b *testing.B) {
	legs := 4096
	if testing.Short() {
		legs = 64
	}
	d := explorertest.SQLite(b)
	if kept := os.Getenv("TALLY_EXPLORER_ACCOUNTS_KEEP"); kept != "" {
		d.Where = kept
	}
	b.Run("new", func(b *testing.B) { measureBlocks(b, d, newGrowing(b, 1<<20, legs), 2*legs) })
	b.Run("many", func(b *testing.B) {
		var funding int
		if err := d.Open(b).QueryRow(b.Context(), "SELECT count(*) FROM blocks WHERE transactions = 2").Scan(&funding); err != nil {
			b.Fatal(err)
		}
		measureBlocks(b, d, newGrowing(b, max(funding, 1), legs), 1000)
	})
	b.Run("few", func(b *testing.B) { measureBlocks(b, explorertest.SQLite(b), newGrowing(b, 1, 1000), 1000) })
}

func measureBlocks(b *testing.B, d explorertest.Database, chain *growing, paymentsPerBlock int) {
	db := d.Open(b)
	height, _ := db.Height()
	height += ledger.Height(b.N)
	before := usage(b)
	run(b, db, until{chain, height}, height, Options{})
	for unit, after := range usage(b) {
		b.ReportMetric(float64(after-before[unit])/float64(b.N*paymentsPerBlock), unit+"/payment")
	}
}

// usage returns the resources that this process has used, by unit. Only Linux reports the written bytes.
func usage(b *testing.B) map[string]int64 {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		b.Fatal(err)
	}
	var read, written int64
	if text, err := os.ReadFile("/proc/self/io"); err == nil {
		fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &read, &written)
	}
	return map[string]int64{"user-µs": r.Utime.Nano() / 1000, "system-µs": r.Stime.Nano() / 1000, "written-B": written}
}
