package backend

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// crowdedChain is a chain in which the customer receives 100 payments, however many other payments there are.
type crowdedChain struct {
	asset, payer, customer crypto.Address
	blocks, perBlock       ledger.Height
}

const customerPayments = 100

func (c *crowdedChain) Base() ledger.Height { return 1 }

func (c *crowdedChain) RawTxs(ledger.Height) ([][]byte, error) {
	return make([][]byte, c.perBlock), nil
}

func (c *crowdedChain) Block(height ledger.Height) (*ledger.ExecutedBlock, error) {
	if height > c.blocks {
		return nil, nil
	}
	b := &ledger.ExecutedBlock{Height: height, Hash: crypto.Keccak256(fmt.Append(nil, height))}
	for i := range c.perBlock {
		hash := crypto.Keccak256(fmt.Append(nil, height, i))
		e := ledger.Event{Type: ledger.EventTransfer, Asset: c.asset, From: c.payer, To: crypto.Address{0: 1, 19: hash[0]}, Amount: ledger.NewAmount(1)}
		if i == 0 && height%(c.blocks/customerPayments) == 0 {
			e.To = c.customer
		}
		body := ledger.Body{Sender: c.payer, Nonce: ledger.Nonce((height-1)*c.perBlock + i), Op: &ledger.Transfer{}}
		b.Txs, b.Results = append(b.Txs, &ledger.Tx{Hash: hash, Body: body}), append(b.Results, ledger.TxResult{Events: []ledger.Event{e}})
	}
	return b, nil
}

// index indexes the chain on disk.
func (c *crowdedChain) index(b testing.TB, genesis *ledger.GenesisState) *index.Index {
	x, err := index.Open(b.TempDir(), index.Options{Network: genesis.Network, Genesis: genesis.Events})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { x.Close() })
	ctx, stop := context.WithCancelCause(b.Context())
	var indexing sync.WaitGroup
	indexing.Go(func() { stop(x.Run(ctx, c)) })
	b.Cleanup(indexing.Wait) // the test's context ends first
	if x.WaitHeight(ctx, c.blocks) != nil {
		b.Fatal(context.Cause(ctx))
	}
	return x
}

// serve indexes the chain on disk and returns an RPC server. Its API key "customer" is bound to the customer's account.
func (c *crowdedChain) serve(b *testing.B, genesis *ledger.GenesisState) *rpc.Server {
	x := c.index(b, genesis)
	s, err := rpc.NewServer(&Backend{Net: genesis.Network, Genesis: &feed.BlockResults{Events: genesis.Events}, Index: x}, jsonrpc.Options{})
	if err != nil {
		b.Fatal(err)
	}
	key := apikey.Key{Hash: apikey.HashOf("customer"), Scopes: apikey.Read, Binding: apikey.Bind(c.customer)}
	s.SetAccess(jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{key}})
	return s
}

// BenchmarkBoundLogs measures eth_getLogs over the whole chain, with an API key that is bound to one account. The chains
// differ in size, but that account always has the same number of payments.
func BenchmarkBoundLogs(b *testing.B) {
	g := ledgertest.Genesis(ledger.PolicyOpen, "payer")
	genesis, err := g.Build()
	if err != nil {
		b.Fatal(err)
	}
	for _, size := range [][2]ledger.Height{{100, 10}, {1000, 100}, {10_000, 100}} {
		if testing.Short() && size[0] > 100 {
			continue
		}
		b.Run(fmt.Sprintf("payments=%d", size[0]*size[1]), func(b *testing.B) {
			c := &crowdedChain{genesis.Network.Settlement, ledgertest.Address("payer"), ledgertest.Address("customer"), size[0], size[1]}
			s := c.serve(b, genesis)
			const call = `{"jsonrpc":"2.0","id":1,"method":"eth_getLogs","params":[{"fromBlock":"0x0"}]}`
			for b.Loop() {
				r, w := httptest.NewRequest(http.MethodPost, "/key/customer", strings.NewReader(call)), httptest.NewRecorder()
				r.Header.Set("Content-Type", "application/json")
				s.ServeHTTP(w, r)
				if n := strings.Count(w.Body.String(), "logIndex"); n != customerPayments {
					b.Fatalf("%d logs in %.300s", n, w.Body)
				}
			}
		})
	}
}
