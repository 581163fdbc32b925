//go:build long

package snapshot

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

var accounts = flag.Int("accounts", 1_000_000, "how many accounts the benchmarks have")

// million is a store with a million accounts, each with a balance. The caller must close it.
type million struct {
	*store.Store
	network *ledger.Network
	txs     []*ledger.Tx // a signed transfer from each of the first accounts
}

func newMillion(b *testing.B) *million {
	b.Helper()
	params := ledger.NewGenesisParams(ledger.DefaultParams())
	params.AccountPolicy = "open"
	g := ledger.Genesis{NetworkID: "million", ChainID: ledger.DeriveChainID("million"), Settlement: "EUR", Params: params}
	count, senders := *accounts, 20_000 // only the senders have keys
	if testing.Short() {
		count, senders = 2000, 1000
	}
	keys := make([]*crypto.PrivateKey, senders)
	for i := range count {
		hash := crypto.Keccak256(binary.BigEndian.AppendUint64(nil, uint64(i)))
		account := crypto.Address(hash[:len(crypto.Address{})])
		if i < senders {
			key, err := crypto.PrivateKeyFromBytes(hash[:])
			if err != nil {
				b.Fatal(err)
			}
			keys[i], account = key, key.Address()
		}
		if i == 0 {
			g.Assets = []ledger.GenesisAsset{{Symbol: "EUR", Name: "Euro", Decimals: 2, Issuer: account}}
		}
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: account})
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: account, Symbol: "EUR", Amount: ledger.NewAmount(uint64(i) + 1_000_000)})
	}
	state, err := g.Build()
	if err != nil {
		b.Fatal(err)
	}
	s, err := store.Open(filepath.Join(b.TempDir(), "ledger"), store.Options{})
	if err != nil {
		b.Fatal(err)
	}
	m := &million{Store: s, network: state.Network}
	for _, changes := range [][]ledger.Change{state.Changes, nil} {
		m.commit(b, changes)
	}
	for i, key := range keys {
		leg := ledger.Leg{From: key.Address(), To: g.Accounts[senders+i].Address, Asset: m.network.Settlement, Amount: ledger.NewAmount(1)}
		tx, code := ledger.Sign(m.network, ledger.Body{Sender: leg.From, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}, ledger.SchemeBodyHash, key)
		if code != ledger.Applied {
			b.Fatal(code)
		}
		m.txs = append(m.txs, tx)
	}
	return m
}

func (m *million) commit(b *testing.B, changes []ledger.Change) {
	b.Helper()
	staged, err := m.Stage(changes)
	if err == nil {
		err = m.Commit(m.Height()+1, 1_700_000_000, staged)
	}
	if err != nil {
		b.Fatal(err)
	}
}

// block commits a block of 1,000 transfers. It reuses decoded transactions with new nonces, to avoid signature checks.
func (m *million) block(b *testing.B, number int) {
	b.Helper()
	const size = 1000
	txs := make([]*ledger.Tx, size)
	for i := range txs {
		n := number*size + i
		tx := *m.txs[n%len(m.txs)]
		tx.Nonce = ledger.Nonce(n / len(m.txs))
		txs[i] = &tx
	}
	result, err := ledger.Apply(m.network, ledger.Block{Height: m.Height() + 1, Time: 1_700_000_000, Txs: txs}, m.Latest())
	if err != nil {
		b.Fatal(err)
	}
	for i := range result.Results {
		if code := result.Results[i].Code; code != ledger.Applied {
			b.Fatalf("transaction %d: code %d", i, code)
		}
	}
	m.commit(b, result.Changes)
}

// write writes a snapshot of the latest state.
func (m *million) write(b *testing.B, dir string, pause func(time.Duration) error) {
	b.Helper()
	p, err := m.Pin()
	if err != nil {
		b.Fatal(err)
	}
	w, err := NewWriter(dir, Manifest{Height: p.Height(), Time: p.Time(), Root: p.Root()}, pause)
	if err == nil {
		err = w.State(p.Rows())
	}
	if err == nil {
		err = w.Proof(func(to io.Writer) error { _, err := io.WriteString(to, "proof"); return err })
	}
	if err := errors.Join(err, p.Err(), p.Close(), w.Close()); err != nil {
		b.Error(err)
	}
}

// BenchmarkMillion writes a snapshot of a million accounts, checks it, and restores a store from it.
func BenchmarkMillion(b *testing.B) {
	m, dir := newMillion(b), filepath.Join(b.TempDir(), "snapshot")
	b.Run("take", func(b *testing.B) {
		for b.Loop() {
			if err := os.RemoveAll(dir); err != nil {
				b.Fatal(err)
			}
			grown(b, func() { m.write(b, dir, func(time.Duration) error { return nil }) })
		}
	})
	if err := m.Close(); err != nil {
		b.Fatal(err)
	}
	m = nil // a node that joins has no other state in memory
	b.Run("check", func(b *testing.B) {
		for b.Loop() {
			s, err := Open(dir) // List skips this name, so the result is never recorded
			if err == nil {
				grown(b, func() { err = s.Check(b.Context().Err) })
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("join", func(b *testing.B) {
		for b.Loop() {
			grown(b, func() { restore(b, dir) })
		}
	})
}

// restore builds a store from a snapshot, as a joining node does.
func restore(b *testing.B, dir string) {
	b.Helper()
	from, err := Open(dir)
	if err != nil {
		b.Fatal(err)
	}
	at := b.TempDir()
	err = store.Restore(at, store.Options{}, from.Height, from.Time, from.Root, func(set func(key, value []byte) error) error {
		return from.ProvenState(b.TempDir(), set)
	})
	if err != nil {
		b.Fatal(err)
	}
	s, err := store.Open(at, store.Options{})
	if err == nil {
		err = s.Close()
	}
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkBeside commits blocks of transfers, alternately with and without a snapshot in progress.
func BenchmarkBeside(b *testing.B) {
	m := newMillion(b)
	defer m.Close()
	k := &Keeper{rest: restFactor, Options: Options{CheckSpace: func() error { return nil }}}
	number := 0
	var beside, alone, taken []float64 // seconds per block (beside, alone) and per snapshot (taken)
	for b.Loop() {
		dir := filepath.Join(b.TempDir(), "snapshot")
		began := time.Now()
		first := number
		done := make(chan struct{})
		go func() {
			defer close(done)
			m.write(b, dir, k.afterChunk(b.Context()))
		}()
		for more := true; more; number++ {
			m.block(b, number)
			select {
			case <-done:
				more = false
			default:
			}
		}
		blocks := number - first
		taken = append(taken, time.Since(began).Seconds())
		beside = append(beside, time.Since(began).Seconds()/float64(blocks))
		began = time.Now()
		for range blocks {
			m.block(b, number)
			number++
		}
		alone = append(alone, time.Since(began).Seconds()/float64(blocks))
	}
	b.ReportMetric(median(taken), "s/taken")
	b.ReportMetric(1000*median(alone), "ms/block")
	b.ReportMetric(median(beside)/median(alone), "times-beside")
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// grown reports the peak growth of the process's memory while do runs. It works only on Linux.
func grown(b *testing.B, do func()) {
	b.Helper()
	debug.FreeOSMemory()
	unknown := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) // resets the peak
	before := resident("VmRSS")
	do()
	if unknown == nil {
		b.ReportMetric(resident("VmHWM")-before, "MiB")
	}
}

func resident(what string) (mib float64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, value, _ := strings.Cut(string(status), what+":")
	_, _ = fmt.Sscan(value, &mib)
	return mib / 1024
}
