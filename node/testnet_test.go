package node

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// TestMain raises the default number of parallel tests, because these tests spend most of their time waiting.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", strconv.Itoa(4*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	StopWithin, archiver.RangeBlocks = devnettest.Patience, 50
	os.Exit(m.Run())
}

// testnet is a devnet whose nodes a test can stop and start one by one.
type testnet struct {
	t     testing.TB
	o     layout.Network
	log   *slog.Logger
	files *layout.Files
	nodes []*Node // nil while stopped
	keys  []*crypto.PrivateKey
	// application returns node i's application options. If nil, the defaults apply.
	application   func(i int) app.Options
	peersWait     time.Duration // 0 for the default
	newChainUntil time.Time
}

// calm configures a network, before it starts, to produce blocks only when needed.
func (n *testnet) calm() {
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Consensus.HeartbeatInterval = time.Minute
	}
}

// newTestnet makes a network of validators, and starts none of them.
func newTestnet(t testing.TB, validators int) *testnet {
	t.Helper()
	return newTestnetAt(t, validators, ledger.FirstProtocol)
}

// newTestnetAt is like newTestnet, for a network that starts with the given protocol version.
func newTestnetAt(t testing.TB, validators int, protocol uint64) *testnet {
	t.Helper()
	o := layout.Network{Validators: validators, Protocol: protocol, Dir: t.TempDir(), Configure: devnettest.Quick}
	o.BasePort = devnettest.FreePorts(t, validators+2) // some tests add nodes
	net := &testnet{t: t, o: o, log: devnettest.Log(), nodes: make([]*Node, validators)}
	var err error
	if net.files, err = layout.Open(&net.o); err != nil {
		t.Fatal(err)
	}
	net.keys = layout.Keys()
	t.Cleanup(func() {
		net.stop()
		net.files.Unlock()
	})
	return net
}

// start starts a validator.
func (n *testnet) start(i int) *Node {
	n.t.Helper()
	options := Options{Logger: n.log.With("node", i), Version: "test", BlockReaders: new(blockreaders.Services), peersWait: n.peersWait}
	options.NewChainUntil = n.newChainUntil
	if n.application != nil {
		options.Application = n.application(i)
	}
	node, err := New(n.o.Configuration(i, n.files.Identities), string(n.files.Home(i)), options)
	if err != nil {
		n.t.Fatalf("validator %d: %v", i, err)
	}
	n.nodes[i] = node
	if err := node.Start(n.t.Context()); err != nil {
		n.t.Fatalf("validator %d: %v", i, err)
	}
	return node
}

// readers returns the node's explorer and webhooks.
func (n *Node) readers() *blockreaders.Services {
	return n.options.BlockReaders.(*blockreaders.Services)
}

// explorerSource returns the block source that an embedded explorer would use.
func (n *Node) explorerSource() explorer.Source {
	return explorerhost.NewSource(n.backend, n.source(), n.data.Genesis)
}

// startAll starts every validator and waits until all are ready.
func (n *testnet) startAll() {
	n.t.Helper()
	for i := range n.nodes {
		n.start(i)
	}
	for i := range n.nodes {
		n.ready(i)
	}
}

func (n *testnet) ready(i int) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	if err := n.nodes[i].WaitReady(ctx); err != nil {
		n.t.Fatalf("validator %d at height %d is not ready: %v; %v", i, n.nodes[i].Height(), err, n.nodes[i].monitor.Unready())
	}
}

// stop stops the validators given, or all, and checks that they do so cleanly.
func (n *testnet) stop(which ...int) {
	n.t.Helper()
	for i, node := range n.nodes {
		if node == nil || len(which) > 0 && !contains(which, i) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), devnettest.Patience)
		if err := node.Stop(ctx); err != nil {
			n.t.Errorf("stop validator %d: %v", i, err)
		}
		cancel()
		n.nodes[i] = nil
	}
}

func contains(list []int, i int) bool {
	for _, x := range list {
		if x == i {
			return true
		}
	}
	return false
}

// transfer signs a transfer of one cent from the first account to the second.
func (n *testnet) transfer(network *ledger.Network, nonce ledger.Nonce) *ledger.Tx {
	n.t.Helper()
	from, to := n.keys[0], n.keys[1]
	asset := network.AssetAddress(crypto.Address{}, 1)
	tx, code := ledger.Sign(network, ledger.Body{
		Sender: from.Address(), Nonce: nonce,
		Op: &ledger.Transfer{Legs: []ledger.Leg{{
			From: from.Address(), To: to.Address(), Asset: asset, Amount: ledger.NewAmount(1),
		}}},
	}, ledger.SchemeBodyHash, from)
	if code != ledger.Applied {
		n.t.Fatalf("sign: %v", code)
	}
	return tx
}

// submit repeats a submission while the node is catching up, as clients do. On a slow machine, any node can trail its peers
// for a few seconds.
func submit(ctx context.Context, b backend.Local, raw []byte) (native.Verdict, error) {
	for deadline := time.Now().Add(devnettest.Patience); ; time.Sleep(50 * time.Millisecond) {
		verdict, err := b.Submit(ctx, raw)
		if !errors.Is(err, native.ErrCatchingUp) || time.Now().After(deadline) {
			return verdict, err
		}
	}
}

// commit submits a transfer to validator i and waits until that node has its
// receipt. It returns the block's height.
func (n *testnet) commit(i int, nonce ledger.Nonce) ledger.Height {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	b := n.nodes[i].Backend()
	tx := n.transfer(b.Network(), nonce)
	verdict, err := submit(ctx, b, tx.Raw)
	if err != nil || verdict.Code != ledger.Applied {
		n.t.Fatalf("submit transfer %d to validator %d: %v, %v", nonce, i, verdict.Code, err)
	}
	receipt, err := b.WaitReceipt(ctx, tx.Hash)
	if err != nil {
		n.t.Fatalf("receipt of transfer %d at validator %d: %v", nonce, i, err)
	}
	if receipt.Code != 0 {
		n.t.Fatalf("transfer %d: code %d, %s", nonce, receipt.Code, receipt.Message)
	}
	return ledger.Height(receipt.Height)
}

// reach waits until validator i serves the given height.
func (n *testnet) reach(i int, height ledger.Height) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	if err := n.nodes[i].data.Index.WaitHeight(ctx, height); err != nil {
		n.t.Fatalf("validator %d is at height %d, not %d: %v", i, n.nodes[i].Height(), height, err)
	}
}

// agree checks that all running validators have the same roots up to height.
func (n *testnet) agree(height ledger.Height) {
	n.t.Helper()
	for h := ledger.Height(1); h <= height; h++ {
		var want [32]byte
		var from int
		for i, node := range n.nodes {
			if node == nil {
				continue
			}
			n.reach(i, h)
			block, err := node.source().Block(h)
			if err != nil || block == nil {
				n.t.Fatalf("validator %d: block %d: %v, %v", i, h, block, err)
			}
			if want == [32]byte{} {
				want, from = block.Root, i
			}
			if block.Root != want {
				n.t.Errorf("root at height %d: validator %d has %x, validator %d has %x", h, i, block.Root, from, want)
			}
		}
	}
}

// balance returns the second account's balance on validator i, in cents.
func (n *testnet) balance(i int) string {
	n.t.Helper()
	b := n.nodes[i].Backend()
	view, err := b.View(b.Height())
	if err != nil {
		n.t.Fatal(err)
	}
	balance, err := view.Balance(n.keys[1].Address(), b.Network().AssetAddress(crypto.Address{}, 1))
	if err != nil {
		n.t.Fatal(err)
	}
	return balance.Available.String()
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func errorContains(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// admin returns the admin key of the member that runs validator i.
func (n *testnet) admin(i int) *crypto.PrivateKey {
	n.t.Helper()
	key, err := mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin+uint32(i))
	if err != nil {
		n.t.Fatal(err)
	}
	return key
}

// act returns an operation signed by a member's admin key.
func (n *testnet) act(member int, op ledger.Operation) *ledger.Tx {
	n.t.Helper()
	key, b := n.admin(member), n.nodes[0].Backend()
	view, err := b.View(b.Height())
	if err != nil {
		n.t.Fatal(err)
	}
	account, err := view.Account(key.Address())
	if err != nil || account == nil {
		n.t.Fatalf("account of member %d: %v, %v", member, account, err)
	}
	tx, code := ledger.Sign(b.Network(), ledger.Body{Sender: key.Address(), Nonce: ledger.Nonce(account.NextNonce), Op: op}, ledger.SchemeBodyHash, key)
	if code != ledger.Applied {
		n.t.Fatalf("sign %s: %s", op.Kind(), code)
	}
	return tx
}

// apply submits transactions together, and checks that all are applied.
func (n *testnet) apply(txs ...*ledger.Tx) {
	n.t.Helper()
	for _, r := range n.settle(txs...) {
		if r.Code != 0 {
			n.t.Fatalf("%s of %s: %+v", r.Kind, r.Sender, r)
		}
	}
}

// until waits until the condition is true, or fails the test.
func (n *testnet) until(what string, so func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(devnettest.Patience); !so(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			n.t.Fatal("it never came about: ", what)
		}
	}
}

// configuration returns validator i's settings.
func (n *testnet) configuration(i int) config.Config {
	return n.o.Configuration(i, n.files.Identities)
}

// forget deletes a stopped validator's data, except for its last-sign state.
func (n *testnet) forget(i int) {
	n.t.Helper()
	home := n.files.Home(i)
	entries, err := os.ReadDir(home.DataDir())
	if err != nil {
		n.t.Fatal(err)
	}
	for _, e := range entries {
		if path := filepath.Join(home.DataDir(), e.Name()); path != home.ValidatorStateFile() {
			if err := os.RemoveAll(path); err != nil {
				n.t.Fatal(err)
			}
		}
	}
}

func quietly(string) {}

// settle submits transactions together and waits for their receipts.
func (n *testnet) settle(txs ...*ledger.Tx) (receipts []*wire.Receipt) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	b := n.nodes[0].Backend()
	for _, tx := range txs {
		if v, err := submit(ctx, b, tx.Raw); err != nil || v.Code != ledger.Applied {
			n.t.Fatalf("submit %s: %v, %v", tx.Hash, v.Code, err)
		}
	}
	for _, tx := range txs {
		r, err := b.WaitReceipt(ctx, tx.Hash)
		if err != nil {
			n.t.Fatal(err)
		}
		receipts = append(receipts, r)
	}
	return receipts
}
