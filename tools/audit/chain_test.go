//go:build long

package audit

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// people are the names of the test chain's accounts.
var people = func() (names []string) {
	for i := range 1000 {
		names = append(names, fmt.Sprintf("person %d", i))
	}
	return names
}()

// maker builds a test chain with four validators, using CometBFT's own code.
type maker struct {
	*cometstore.BlockStore
	sm.Store
	t        testing.TB
	genesis  *genesis.Document
	text     []byte // the genesis document
	states   cometdb.DB
	state    sm.State
	ledger   *store.Store
	keys     map[string]types.PrivValidator
	executor *sm.BlockExecutor
	commit   *types.Commit
	evidence []types.Evidence          // the evidence to include in the next block
	lie      func(*types.Block)        // if set, corrupts the next block before it is signed
	faults   map[int64]chaintest.Fault // the faults to inject, by block height
	nonces   map[string]ledger.Nonce
}

func (m *maker) Base() int64  { return m.BlockStore.Base() }
func (m *maker) Close() error { return nil }
func (m *maker) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(m.states, height)
}

func newMaker(t testing.TB, changes ...func(*genesis.Spec)) *maker {
	t.Helper()
	m := &maker{t: t, states: cometdb.NewMemDB(), keys: map[string]types.PrivValidator{}, commit: &types.Commit{}, nonces: map[string]ledger.Nonce{}}
	m.BlockStore, m.Store = cometstore.NewBlockStore(cometdb.NewMemDB()), sm.NewStore(m.states, sm.StoreOptions{})
	spec := genesis.Spec{Time: time.Date(2026, 1, 31, 23, 59, 50, 0, time.UTC), Ledger: *ledgertest.Genesis(ledger.PolicyOpen, people...)}
	for i := range 4 {
		key := ed25519.GenPrivKeyFromSecret(fmt.Appendf(nil, "validator %d", i))
		m.keys[string(key.PubKey().Address())] = types.NewMockPVWithParams(key, false, false)
		spec.Validators = append(spec.Validators, genesis.Validator{ConsensusKey: key.PubKey().Bytes(), Power: genesis.MinValidatorPower})
	}
	for _, change := range changes {
		change(&spec)
	}
	var err error
	if m.text, err = spec.Document(); err != nil {
		t.Fatal(err)
	}
	if m.genesis, err = genesis.Parse(m.text); err != nil {
		t.Fatal(err)
	}
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	m.ledger = s
	application, err := app.New(s, app.Options{Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(application.Close)
	conns := proxy.NewAppConns(proxy.NewLocalClientCreator(application), proxy.NopMetrics())
	if err := conns.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conns.Stop() })
	root, err := application.InitGenesis(m.genesis.Doc, m.genesis.Founders())
	if err != nil {
		t.Fatal(err)
	}
	var c chain
	if err := c.begin(m.genesis, root); err != nil {
		t.Fatal(err)
	}
	if err := m.Save(c.state); err != nil {
		t.Fatal(err)
	}
	m.state = c.state
	m.executor = sm.NewBlockExecutor(m.Store, log.NewNopLogger(), conns.Consensus(), &mempool.NopMempool{}, sm.EmptyEvidencePool{}, m.BlockStore)
	return m
}

// block commits the next block with the given transactions.
func (m *maker) block(txs ...types.Tx) {
	m.t.Helper()
	height := m.state.LastBlockHeight + 1
	block, err := m.state.MakeBlock(height, txs, m.commit, m.evidence, m.state.Validators.GetProposer().Address)
	if err != nil {
		m.t.Fatal(err)
	}
	m.evidence = nil
	if m.lie != nil { // all validators still sign the altered block
		m.lie(block)
		m.lie = nil
	}
	fault := m.faults[height]
	parts := fault.Apply(m.t, block)
	id := types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}
	signers := make([]types.PrivValidator, len(m.state.Validators.Validators))
	for i, v := range m.state.Validators.Validators {
		signers[i] = m.keys[string(v.Address)]
	}
	votes := types.NewVoteSet(m.state.ChainID, height, fault.Round, 2, m.state.Validators)
	commit, err := types.MakeExtCommit(id, height, fault.Round, votes, signers, block.Time.Add(time.Second), false)
	if err != nil {
		m.t.Fatal(err)
	}
	m.commit = commit.ToCommit()
	m.SaveBlock(block, parts, m.commit)
	if m.state, err = m.executor.ApplyVerifiedBlock(m.state, id, block); err != nil {
		m.t.Fatal(err)
	}
}

// transfers returns `count` signed payments, each from a different account.
func (m *maker) transfers(count int) (txs []types.Tx) {
	m.t.Helper()
	asset := m.genesis.Network.Settlement
	for i := range count {
		from := people[i%len(people)]
		key := ledgertest.Key(from)
		tx, code := ledger.Sign(m.genesis.Network, ledger.Body{Sender: key.Address(), Nonce: m.nonces[from], Op: &ledger.Transfer{Legs: []ledger.Leg{{
			From: key.Address(), To: ledgertest.Address(people[(i+1+int(m.nonces[from]))%len(people)]), Asset: asset, Amount: ledger.NewAmount(1),
		}}}}, ledger.SchemeBodyHash, key)
		if code != ledger.Applied {
			m.t.Fatal(code)
		}
		m.nonces[from]++
		txs = append(txs, tx.Raw)
	}
	return txs
}

// archive writes all blocks but the last into an archive.
func (m *maker) archive() *archive.Archive {
	m.t.Helper()
	w := &archive.Writer{
		Dir:         filepath.Join(m.t.TempDir(), "archive"),
		Chain:       m,
		Network:     m.state.ChainID,
		Genesis:     m.text,
		RangeBlocks: 10,
		MayStart:    true,
		Step:        func(time.Duration) error { return nil },
	}
	if _, err := w.ExtendAll(ledger.Height(m.Height() - 1)); err != nil {
		m.t.Fatal(err)
	}
	a, err := archive.Open(w.Dir)
	if err != nil {
		m.t.Fatal(err)
	}
	return a
}

// audit runs an audit of the archives, starting at genesis.
func (m *maker) audit(ctx context.Context, archives ...*archive.Archive) (*Report, error) {
	return Run(ctx, m.options(archives...))
}

func (m *maker) options(archives ...*archive.Archive) Options {
	return Options{
		Source: Archives(archives), Name: "the archives", Genesis: m.genesis, To: archives[len(archives)-1].Last(),
		Dir: filepath.Join(m.t.TempDir(), "audit"), Progress: func(_, _ ledger.Height) {},
	}
}

func BenchmarkAudit(b *testing.B) {
	m := newMaker(b)
	blocks, each := 40, 1000
	if testing.Short() {
		blocks = 2
	}
	for range blocks + 1 {
		m.block(m.transfers(each)...)
	}
	a := m.archive()
	b.ResetTimer()
	for b.Loop() {
		report, err := m.audit(b.Context(), a)
		if err != nil {
			b.Fatal(err)
		}
		if int(report.Transactions) != blocks*each {
			b.Fatalf("%+v", report)
		}
	}
	b.ReportMetric(float64(blocks*each*b.N)/b.Elapsed().Seconds(), "transfers/s")
}
