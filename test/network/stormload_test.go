//go:build long

package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// storm is a fixed set of transactions. Many connections send the whole set concurrently, so every validator
// receives each transaction several times.
type storm struct {
	n       *Network
	txs     []stormTx
	methods []string // the methods that submit raw transactions
	sent    atomic.Int64

	mu      sync.Mutex
	problem error // the first wrong response; guarded by mu
}

// stormTx is a transaction of a storm, with its expected outcome.
type stormTx struct {
	raw      []byte
	hash     crypto.Hash
	from, to int
	nonce    ledger.Nonce
	amount   uint64
}

// stormConnections is the number of connections that send each transaction. They are divided equally among the
// validators, and between HTTP and WebSocket.
const stormConnections = 16

// newStorm signs transactions starting at the given nonces, which it advances. It mixes typed-data signatures,
// body-hash signatures and Ethereum envelopes.
func (n *Network) newStorm(count int, nonces *[accounts]ledger.Nonce) *storm {
	s := &storm{n: n, methods: []string{"ledger_sendRawTransaction"}}
	for i := range count {
		from := i % accounts
		to := (from + 1 + i/accounts%(accounts-1)) % accounts
		t := stormTx{from: stormAccounts + from, to: stormAccounts + to, nonce: nonces[from], amount: uint64(1 + i)}
		nonces[from]++
		switch i / accounts % 3 {
		case 0:
			t.raw = n.nativeTransfer(t, ledger.SchemeTypedData)
		case 1:
			t.raw = n.nativeTransfer(t, ledger.SchemeBodyHash)
		case 2:
			t.raw = n.ethereumTransfer(t)
		}
		t.hash = crypto.Keccak256(t.raw)
		s.txs = append(s.txs, t)
	}
	if n.serves("eth_sendRawTransaction") {
		s.methods = append(s.methods, "eth_sendRawTransaction")
	}
	return s
}

// serves reports whether the first validator knows a method.
func (n *Network) serves(method string) bool {
	_, err := n.RPC(0).Call(context.Background(), Ask(method))
	no, answered := isRPCError(err)
	return err == nil || answered && no.Code != -32601
}

// nativeTransfer encodes a transfer of the settlement asset.
func (n *Network) nativeTransfer(t stormTx, scheme ledger.Scheme) []byte {
	body := ledger.Body{Sender: address(t.from), Nonce: t.nonce, Op: &ledger.Transfer{Legs: []ledger.Leg{
		{From: address(t.from), To: address(t.to), Asset: n.Ledger.Settlement, Amount: ledger.NewAmount(t.amount)},
	}}}
	tx, code := ledger.Sign(n.Ledger, body, scheme, key(t.from))
	if code != ledger.Applied {
		panic("network: sign a transfer: " + code.String())
	}
	return tx.Raw
}

// ethereumTransfer is like nativeTransfer, but encodes an Ethereum transaction, as a wallet does.
func (n *Network) ethereumTransfer(t stormTx) []byte {
	return ledgertest.EthereumRaw(n.Ledger, key(t.from), ledgertest.EthereumInner(n.Ledger, ledger.EnvelopeDynamicFee,
		t.nonce, address(t.to), n.Ledger.Settlement, ledger.NewAmount(t.amount)))
}

// rage sends every transaction over every connection. `meanwhile` runs concurrently in the test's goroutine. It may
// kill validators, but must restart them before it returns.
func (s *storm) rage(seed uint64, meanwhile func()) {
	s.n.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var all sync.WaitGroup
	for i := range stormConnections {
		all.Go(func() { s.connection(ctx, i, rand.New(rand.NewPCG(seed, uint64(i)))) })
	}
	meanwhile()
	s.n.Join("all transactions are handed over", &all, func() string { return fmt.Sprintf("%d of %d are", s.sent.Load(), s.total()) })
	s.check()
}

// total returns the number of submissions over all connections.
func (s *storm) total() int64 { return int64(stormConnections * len(s.txs)) }

// connection sends all transactions to one validator, in a random order.
func (s *storm) connection(ctx context.Context, i int, random *rand.Rand) {
	validators := len(s.n.validators)
	v := s.n.validators[i%validators]
	scheme := []string{"http://", "ws://"}[i/validators%2]
	method := s.methods[i/validators/2%len(s.methods)]
	unsent := random.Perm(len(s.txs))
	for len(unsent) > 0 && ctx.Err() == nil {
		// If a WebSocket breaks just after a request is written, go-ethereum's client waits for the response forever.
		// Each connection therefore ends with the validator's process. A running validator must still answer every call.
		running, cancel := v.process.Load().whileRunning(ctx)
		if conn, err := rpc.DialContext(running, scheme+v.rpc); err == nil {
			unsent = s.sendAll(running, conn, method, unsent)
			conn.Close()
		}
		cancel()
		pause(ctx, retryDelay)
	}
}

// sendAll sends the transactions with the given indexes until ctx ends, and returns the indexes that remain.
func (s *storm) sendAll(ctx context.Context, conn *rpc.Client, method string, unsent []int) []int {
	for len(unsent) > 0 && ctx.Err() == nil {
		if s.handOver(ctx, conn, method, &s.txs[unsent[0]]) {
			unsent = unsent[1:]
			s.sent.Add(1)
		} else {
			pause(ctx, retryDelay)
		}
	}
	return unsent
}

// whileRunning returns a context that also ends when the process exits.
func (p *process) whileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-p.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// handOver sends one transaction once, and reports whether the validator has it.
func (s *storm) handOver(ctx context.Context, conn *rpc.Client, method string, t *stormTx) bool {
	var hash crypto.Hash
	err := conn.CallContext(ctx, &hash, method, wire.Bytes(t.raw))
	if err == nil && hash != t.hash {
		s.wrong(fmt.Errorf("%s answers with the hash %s to the transaction %s", method, hash, t.hash))
	}
	var no rpc.Error
	if errors.As(err, &no) && no.ErrorCode() != wire.CodeUnavailable {
		if method == "eth_sendRawTransaction" && t.isThere(no) {
			return true
		}
		s.wrong(fmt.Errorf("%s refuses the transaction %s, nonce %d of %s: %w", method, t.hash, t.nonce, address(t.from), err))
		return true
	}
	return err == nil
}

// isThere reports whether an eth_sendRawTransaction error only means that this transaction is already pending or
// committed. The node returns an error in that case because go-ethereum's clients expect one.
func (t *stormTx) isThere(no rpc.Error) bool {
	with, ok := no.(rpc.DataError)
	if !ok {
		return false
	}
	text, err := json.Marshal(with.ErrorData())
	var data wire.ErrorData
	if err != nil || json.Unmarshal(text, &data) != nil || data.Hash == nil {
		return false
	}
	return *data.Hash == t.hash && (data.Name == "alreadyKnown" || data.Name == ledger.CodeNonceSpent.String())
}

// wrong stores err, unless an earlier error is already stored.
func (s *storm) wrong(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problem == nil {
		s.problem = err
	}
}

func (s *storm) check() {
	s.n.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problem != nil {
		s.n.t.Fatal(s.problem)
	}
}

// waitSent waits for the given number of additional submissions, or until all transactions have been sent.
func (s *storm) waitSent(more int64) {
	s.n.t.Helper()
	want := min(s.sent.Load()+more, s.total())
	s.n.Until(fmt.Sprintf("%d transactions are handed over", want), func() error {
		s.n.t.Helper()
		s.check()
		if got := s.sent.Load(); got < want {
			return fmt.Errorf("it is %d", got)
		}
		return nil
	})
}

// settle resends each transaction until it has a receipt, because a killed validator loses its mempool. It returns
// the receipts in the order of the transactions.
func (s *storm) settle() []*wire.Receipt {
	s.n.t.Helper()
	urls := make([]string, len(s.n.validators))
	for i, v := range s.n.validators {
		urls[i] = "http://" + v.rpc
	}
	ctx, cancel := context.WithTimeout(context.Background(), stallTimeout)
	defer cancel()
	c, err := client.Dial(ctx, urls...)
	if err != nil {
		s.n.t.Fatal(err)
	}
	defer c.Close()
	receipts, failures := make([]*wire.Receipt, len(s.txs)), make([]error, len(s.txs))
	var all sync.WaitGroup
	for worker := range stormConnections {
		all.Go(func() {
			for i := worker; i < len(s.txs); i += stormConnections {
				receipts[i], failures[i] = c.SubmitAndWait(ctx, s.txs[i].raw)
			}
		})
	}
	all.Wait()
	if err := errors.Join(failures...); err != nil {
		s.n.t.Fatal(err)
	}
	return receipts
}

// outcomes checks that each transaction was committed exactly once, and has the same receipt on every validator.
func (s *storm) outcomes(receipts []*wire.Receipt) {
	s.n.t.Helper()
	var top uint64
	want := make([][]byte, len(receipts))
	for i, r := range receipts {
		if t := s.txs[i]; r.Hash != t.hash || r.Status != "applied" || r.Nonce != uint64(t.nonce) || r.Sender != address(t.from) {
			s.n.t.Fatalf("the receipt of transaction %d, %s, is %+v", i, t.hash, r)
		}
		top = max(top, r.Height)
		var err error
		if want[i], err = json.Marshal(r); err != nil {
			s.n.t.Fatal(err)
		}
	}
	for v := range s.n.validators {
		s.n.WaitHeight(v, top)
		s.sameReceipts(v, want)
		s.onceInBlocks(v, top)
	}
}

// sameReceipts asks validator v for every receipt, by hash and by nonce.
func (s *storm) sameReceipts(v int, want [][]byte) {
	s.n.t.Helper()
	var questions []Question
	for _, t := range s.txs {
		questions = append(questions, Ask("ledger_getReceipt", t.hash), Ask("ledger_getReceiptByNonce", address(t.from), t.nonce))
	}
	for i, a := range s.n.Answers(v, questions...) {
		var r wire.Receipt
		if err := json.Unmarshal(a, &r); err != nil {
			s.n.t.Fatal(err)
		}
		if got, err := json.Marshal(r); err != nil || string(got) != string(want[i/2]) {
			s.n.t.Fatalf("%s answers %s with\n%s\nand not with\n%s", s.n.validators[v].name(), questions[i], got, want[i/2])
		}
	}
}

// onceInBlocks checks that each transaction appears exactly once in validator v's blocks.
func (s *storm) onceInBlocks(v int, top uint64) {
	s.n.t.Helper()
	count := map[crypto.Hash]int{}
	for _, data := range s.n.Blocks(v, 1, top) {
		var b wire.Block
		if err := json.Unmarshal(data, &b); err != nil {
			s.n.t.Fatal(err)
		}
		for _, hash := range b.Transactions {
			count[hash]++
		}
	}
	for i, t := range s.txs {
		if count[t.hash] != 1 {
			s.n.t.Fatalf("transaction %d, %s, stands %d times in the blocks of %s", i, t.hash, count[t.hash], s.n.validators[v].name())
		}
	}
}

// settledBalances checks on every validator that each account's balance and nonce match the transfers that were sent.
func (n *Network) settledBalances(nonces [accounts]ledger.Nonce, storms ...*storm) {
	n.t.Helper()
	var want [accounts]int64
	for i := range want {
		want[i] = funds
	}
	for _, s := range storms {
		for _, t := range s.txs {
			want[t.from-stormAccounts] -= int64(t.amount)
			want[t.to-stormAccounts] += int64(t.amount)
		}
	}
	for v := range n.validators {
		for i := range accounts {
			var a wire.Account
			n.Read(v, &a, Ask("ledger_getAccount", address(stormAccounts+i)))
			at := slices.IndexFunc(a.Balances, func(b wire.AssetBalance) bool { return b.Asset == n.Ledger.Settlement })
			if at < 0 || a.Balances[at].Available != ledger.NewAmount(uint64(want[i])) || a.NextNonce != uint64(nonces[i]) {
				n.t.Errorf("%s has account %d as %+v; want %d and the next nonce %d", n.validators[v].name(), i, a, want[i], nonces[i])
			}
		}
	}
}
