//go:build long

package leak

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// The secrets of the API keys.
var (
	staffKey    = apikey.NewSecret()
	customerKey = apikey.NewSecret()
	rivalKey    = apikey.NewSecret()
	bankerKey   = apikey.NewSecret()
)

// validator is a network of one node that commits a block only when the test supplies one. Between blocks, the
// chain does not change and pending transactions stay pending.
type validator struct {
	*node.Node
	readers blockreaders.Services
	t       *testing.T
	blocks  chan [][]byte
}

// startValidator founds a network, and starts its node with API keys and an address book.
func startValidator(t *testing.T, founding genesis.Founding, addressBook string) *validator {
	files := &layout.Files{Dir: t.TempDir()}
	home, founder := files.Home(0), must(files.CreateMember(0, "127.0.0.1:26656", founding.NetworkID))
	founder.Time = ledger.UnixTime(founding.Time.Unix()) // a member's signed details must not postdate the genesis
	founding.Cards = []*card.Card{must(nodehome.SignCard(home, *founder, memberKey))}
	for path, content := range map[string]string{
		home.GenesisFile():                       string(must(founding.Document())),
		filepath.Join(string(home), "keys.toml"): keysFile(),
		filepath.Join(string(home), "names.csv"): addressBook,
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	v := &validator{t: t, blocks: make(chan [][]byte, 1)}
	var height int64
	var txs [][]byte
	propose := func(r *abci.RequestPrepareProposal) [][]byte {
		if r.Height > height { // if a consensus round timed out, propose the same transactions again
			height, txs = r.Height, <-v.blocks
		}
		return txs
	}
	v.Node = must(node.New(settings(), string(home), node.Options{
		BlockReaders: &v.readers,
		Logger:       devnettest.Log(),
		Application:  app.Options{Propose: propose},
	}))
	t.Cleanup(func() {
		close(v.blocks)
		if err := v.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	if err := v.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return v
}

func settings() config.Config {
	c := config.Default()
	devnettest.Quick(0, &c)
	c.Consensus.HeartbeatInterval = time.Hour
	c.P2P.Listen = "127.0.0.1:0"
	c.RPC.Listen = "127.0.0.1:0"
	c.Explorer.Listen, c.Explorer.WalletRPC = "127.0.0.1:0", "https://node.example"
	c.Metrics.Listen = ""
	c.RPC.KeysFile, c.Explorer.KeysFile = "keys.toml", "keys.toml"
	// The test acts as a reverse proxy with many clients, because the explorer limits the rate of each address.
	c.RPC.TrustedProxies = []string{"127.0.0.1/32"}
	c.Explorer.AddressBook, c.Explorer.AddressBookViewers = "names.csv", []string{"10.0.0.0/8"}
	return c
}

func keysFile() string {
	var file strings.Builder
	for i, k := range []apikey.Key{
		{Hash: apikey.HashOf(staffKey)},
		{Hash: apikey.HashOf(customerKey), Binding: apikey.Bind(address(customer), address(savings))},
		{Hash: apikey.HashOf(rivalKey), Binding: apikey.Bind(address(rival))},
		{Hash: apikey.HashOf(bankerKey), Binding: apikey.Bind(address(bankA))},
	} {
		k.Name, k.Scopes = fmt.Sprint("key", i), apikey.Read|apikey.Submit
		if k.Binding != nil { // a restriction could hide a leak, by rejecting the request first
			k.Operations, _ = apikey.ParseOperations(ledger.KindNames())
			k.Limits = apikey.Limits{LegRate: 1e6, MaxConnections: 1e6, MaxSubscriptions: 1e6, MaxWaiting: 1e6}
		}
		file.WriteString(k.Entry())
	}
	return file.String()
}

// commit adds a block with exactly these transactions, and waits until JSON-RPC serves it. After the second
// block, the node proposes a block only if a transaction is pending.
func (v *validator) commit(txs ...*ledger.Tx) {
	v.t.Helper()
	var raws [][]byte
	for _, tx := range txs {
		raws = append(raws, tx.Raw)
	}
	next := v.Height() + 1
	v.blocks <- raws
	ctx, cancel := context.WithTimeout(v.t.Context(), devnettest.Patience)
	defer cancel()
	if err := v.Backend().WaitHeight(ctx, next); err != nil {
		v.t.Fatalf("block %d: %v", next, err)
	}
}

// submit adds transactions to the mempool.
func (v *validator) submit(txs ...*ledger.Tx) {
	v.t.Helper()
	await(v.t, "the node to accept transactions", func() bool { return !v.CatchingUp() })
	for _, tx := range txs {
		if verdict := must(v.Backend().Submit(v.t.Context(), tx.Raw)); verdict.Code != ledger.Applied {
			v.t.Fatalf("submit %T: %v", tx.Op, verdict.Code)
		}
	}
}

// await polls until the condition is true.
func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	poll, deadline := time.Tick(5*time.Millisecond), time.After(devnettest.Patience)
	for !condition() {
		select {
		case <-poll:
		case <-deadline:
			t.Fatal("timed out waiting for ", what)
		}
	}
}

// must returns the value, and panics on an error.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
