//go:build long

package network

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// One customer floods the node with oversized requests, while its bank submits a large payroll. Payments by another
// bank's customer on the same node must still be committed within three blocks.
func TestAbusiveAPIClientDoesNotDelayOtherCustomers(t *testing.T) {
	t.Parallel()
	n, clients := customerNetwork(t)
	ask := func(who string, result any, method string, params ...any) {
		t.Helper()
		n.Until(method, func() error {
			n.mustRun(0, "it serves "+who)
			return clients[who].Read(t.Context(), result, Ask(method, params...))
		})
	}
	transfer := func(from string, nonce, legs int) wire.Bytes {
		sender := ledgertest.Address(from)
		leg := ledger.Leg{From: sender, To: ledgertest.Address(person(0)), Asset: n.Ledger.Settlement, Amount: ledger.NewAmount(1)}
		body := ledger.Body{Sender: sender, Nonce: ledger.Nonce(nonce), Op: &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, legs)}}
		tx, code := ledger.Sign(n.Ledger, body, ledger.SchemeBodyHash, ledgertest.Key(from))
		if code != ledger.Applied {
			t.Fatal(code)
		}
		return tx.Raw
	}
	var filter string
	var large wire.Receipt
	ask("greedy", &large, "ledger_sendRawTransactionSync", transfer("greedy", 0, ledger.MaxLegs))
	ask("ordinary", &filter, "eth_newFilter", map[string]any{})
	payments, longest := 0, 0
	pay := func() {
		var hash crypto.Hash
		var receipt wire.Receipt
		ask("ordinary", &hash, "ledger_sendRawTransaction", transfer("ordinary", payments, 1))
		height := n.consensusHeight(0)
		ask("ordinary", &receipt, "ledger_waitReceipt", hash)
		payments, longest = payments+1, max(longest, int(receipt.Height)-height)
	}
	pay() // pay once first, because the node throttles the payroll only if another member has recent traffic
	var payroll []Question
	for nonce := range 30 {
		payroll = append(payroll, Ask("ledger_sendRawTransaction", transfer("staff", nonce, 1000)))
	}
	_, err := clients["staff"].CallAll(t.Context(), payroll)
	n.must(err)
	done := n.sendGreedily(clients["greedy"].url, large.Hash)
	for payments < 5 || !done() {
		pay()
	}

	var logs []json.RawMessage
	ask("ordinary", &logs, "eth_getFilterChanges", filter)
	peak := n.peakMemory(0)
	t.Logf("%d payments waited at most %d blocks, and have %d logs; the peak memory is %d MiB", payments, longest, len(logs), peak>>20)
	if longest > 3 || len(logs) != payments || peak > 2<<30 {
		t.Error("want at most 3 blocks, one log per payment, and at most 2 GiB")
	}
}

// consensusHeight returns the height that node i has committed. JSON-RPC may still be at an earlier height.
func (n *Network) consensusHeight(i int) (height int) {
	metrics, err := n.Monitor(i, "/metrics")
	n.must(err)
	_, rest, _ := strings.Cut(string(metrics), "\ntallystick_app_height ")
	n.must(json.NewDecoder(strings.NewReader(rest)).Decode(&height))
	return height
}

// customerNetwork starts a network with two members and a single validator, which is limited to 2 GiB of memory. With
// one validator, gossip cannot delay a transaction. It returns a client with an unrestricted staff API key, and two
// customer clients with the limits of docs/payments/customers.md.
func customerNetwork(t *testing.T) (*Network, map[string]*Client) {
	people := []string{"staff", "greedy", "ordinary"}
	n := New(t, 2, Options{
		People:  people,
		Power:   func(i int) uint64 { return uint64(1-i) * 1_000_000 },
		Program: map[int][]string{0: {"sh", "-c", `ulimit -d 2097152 && exec "$0" "$@"`, Build(t), "start"}, 1: {"false"}},
		Genesis: func(g *ledger.Genesis) {
			for i, member := range []string{"validator0", "validator0", "validator1"} {
				g.Accounts[1+i].Member = ledgertest.Address(member)
			}
		},
		Config: func(_ int, c *config.Config) {
			c.State, c.Admission = config.Default().State, config.Default().Admission
			c.RPC.KeysFile, c.P2P.Peers = "keys.toml", nil
			c.Consensus.TimeoutCommit = 250 * time.Millisecond
			// Use a long heartbeat interval. Otherwise, a slow machine would insert empty blocks, which would count as
			// delay.
			c.Consensus.HeartbeatInterval = time.Minute
		},
	})
	clients, entries := map[string]*Client{}, ""
	for _, name := range people {
		secret := apikey.NewSecret()
		key := apikey.Key{Name: name, Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(secret)}
		if name != "staff" {
			key.Binding = apikey.Bind(ledgertest.Address(name))
			key.Rate, key.Burst = 20, 100
			key.Limits = apikey.Limits{LegRate: 20, MaxConnections: 32, MaxSubscriptions: 16, MaxWaiting: 16}
		}
		clients[name], entries = newClient(n.validators[0].rpc+"/key/"+secret, nil), entries+key.Entry()
	}
	write(t, filepath.Join(string(n.Home(0)), "keys.toml"), entries)
	n.Start(0)
	return n, clients
}

// sendGreedily opens as many connections as the API key allows. It sends huge JSON arrays and batches, and requests
// large results over WebSockets that it never reads. The returned function reports whether all HTTP requests have ended.
func (n *Network) sendGreedily(url string, large crypto.Hash) (done func() bool) {
	const sockets, posts = 8, 24
	call := func(method, param string) string {
		return `{"jsonrpc":"2.0","id":1,"method":"` + method + `","params":[` + param + `]}`
	}
	list := func(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	ones, receipt := list("1", 2_600_000), call("eth_getTransactionReceipt", `"`+large.String()+`"`)
	bodies := []string{
		ones, call("eth_getLogs", `{"topics":[`+ones+`]}`), list(receipt, 50),
		call("ledger_simulate", `{"sender":"`+crypto.Address{1}.String()+`","nonce":0,"transfer":{"legs":`+ones+`}}`),
	}
	// Open every socket before sending. A handshake fails once the requests have exhausted the key's rate limit.
	var opened []*websocket.Conn
	for range sockets {
		socket, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(url, "http"), nil)
		n.must(err)
		context.AfterFunc(n.t.Context(), func() { socket.Close() })
		opened = append(opened, socket)
	}
	var senders sync.WaitGroup
	n.t.Cleanup(senders.Wait)
	for _, socket := range opened {
		senders.Go(func() {
			for _, body := range slices.Concat(slices.Repeat([]string{receipt}, 8), slices.Repeat([]string{list("1", 30_000)}, 50), bodies) {
				if socket.WriteMessage(websocket.TextMessage, []byte(body)) != nil {
					return // the node may disconnect a client that does not read
				}
			}
		})
	}
	var ended atomic.Int32
	for range posts {
		senders.Go(func() {
			defer ended.Add(1)
			for _, body := range bodies {
				if response, err := http.Post(url, "application/json", strings.NewReader(body)); err == nil {
					io.Copy(io.Discard, response.Body)
					response.Body.Close()
				}
			}
		})
	}
	return func() bool { return ended.Load() == posts }
}
