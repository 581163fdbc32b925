//go:build long

package node

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ask calls a method of validator i's RPC.
func (n *testnet) ask(i int, into any, method string, params ...any) {
	n.t.Helper()
	if params == nil {
		params = []any{}
	}
	body, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
	if err != nil {
		n.t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(string(body)))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	n.nodes[i].api.RPC.ServeHTTP(w, r)
	var answer struct{ Result, Error json.RawMessage }
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || answer.Error != nil {
		n.t.Fatalf("%s: %v, %s", method, err, w.Body)
	}
	if err := json.Unmarshal(answer.Result, into); err != nil {
		n.t.Fatalf("%s: %v in %s", method, err, answer.Result)
	}
}

// historyPage has the fields of a history page that these tests check.
type historyPage struct {
	Items []struct {
		Height    uint64
		Index     *uint32
		Hash      *crypto.Hash
		BlockHash crypto.Hash
		Receipt   json.RawMessage
		Events    []json.RawMessage
	}
	Next *string
}

// A node serves an account's history back to the genesis, also after it has rebuilt an index of an earlier format.
func TestAccountHistorySurvivesAnIndexRebuild(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 1)
	n.startAll()
	var hashes []crypto.Hash
	for nonce := range ledger.Nonce(3) {
		n.commit(0, nonce)
		hashes = append(hashes, n.transfer(n.nodes[0].Network(), nonce).Hash)
	}
	slices.Reverse(hashes)
	asset, account := n.nodes[0].Network().AssetAddress(crypto.Address{}, 1), n.keys[0].Address()
	check := func() {
		t.Helper()
		for _, subject := range []any{account, map[string]any{"asset": asset}} {
			var page historyPage
			n.ask(0, &page, "ledger_getHistory", subject)
			if len(page.Items) != len(hashes)+1 || page.Next != nil {
				t.Fatalf("%v: %+v", subject, page)
			}
			for i, hash := range hashes {
				var receipt json.RawMessage
				n.ask(0, &receipt, "ledger_getReceipt", hash)
				if item := page.Items[i]; item.Hash == nil || *item.Hash != hash || string(item.Receipt) != string(receipt) {
					t.Errorf("item %d is %+v, want the receipt %s", i, item, receipt)
				}
			}
			genesis := page.Items[len(hashes)]
			if genesis.Height != 0 || genesis.Index != nil || len(genesis.Events) == 0 || genesis.BlockHash != n.nodes[0].backend.Genesis.Hash {
				t.Errorf("%v: the genesis is %+v", subject, genesis)
			}
		}
	}
	check()
	b := n.nodes[0].Backend()
	top := b.Height()
	found := 0
	for height := ledger.Height(1); height <= top; height++ {
		done, err := b.BlockResults(height)
		if err != nil || done.Height != height {
			t.Fatalf("block %d: %+v, %v", height, done, err)
		}
		for i, receipt := range done.Receipts {
			found++
			byHash, err := b.Receipt(receipt.Hash)
			at, bad := b.ResultsAt(ledger.Place{Height: height, Index: uint32(i)})
			if err != nil || bad != nil || !reflect.DeepEqual(byHash, receipt) || at.Hash != done.Hash ||
				!reflect.DeepEqual(at.Receipts, done.Receipts[i:i+1]) {
				t.Errorf("block %d: %+v, %+v and %+v (%v, %v)", height, receipt, byHash, at, err, bad)
			}
		}
	}
	if found != len(hashes) {
		t.Errorf("%d receipts in all blocks", found)
	}
	for _, nothing := range []ledger.Place{{Height: 1, Index: 77}, ledger.FirstPlace(1), {Height: top + 9}, ledger.FirstPlace(top + 9), {Height: 0, Index: 0}} {
		if done, err := b.ResultsAt(nothing); done != nil || err != nil {
			t.Errorf("at %+v there is %+v, %v", nothing, done, err)
		}
	}
	network := n.nodes[0].Network().Hash
	n.stop(0)
	older, err := rlp.EncodeToBytes(struct {
		Format  uint64
		Network crypto.Hash
		Height  uint64
	}{1, network, uint64(top)})
	if err != nil {
		t.Fatal(err)
	}
	db, err := pebbledb.Open("index", n.files.Home(0).IndexDir(), 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.SetSync([]byte{'m'}, older); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	n.start(0)
	n.reach(0, top)
	check()
}

// Each node reports its peer's connection direction, member and height.
func TestNodeListsItsPeers(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.startAll()
	height := n.commit(0, 0)
	var directions []string
	for i, other := range []int{1, 0} {
		var peers wire.Peers
		n.until("the peer says how far it is", func() bool {
			n.ask(i, &peers, "ledger_peers")
			return len(peers.Items) == 1 && peers.Items[0].Height != nil && *peers.Items[0].Height >= uint64(height) && peers.Items[0].ValidatorAddress != nil
		})
		p := peers.Items[0]
		if p.Release == nil || !slices.Equal(p.Release.Protocols, ledger.Protocols()) ||
			string(*p.ValidatorAddress) != string(n.nodes[other].engine.PubKey.Address()) {
			t.Errorf("validator %d shows the release %+v and the validator %x", i, p.Release, *p.ValidatorAddress)
		}
		if peers.NodeID != n.nodes[i].ID() || p.NodeID != n.nodes[other].ID() || p.Moniker != n.configuration(other).Moniker ||
			!strings.HasPrefix(p.Address, "127.0.0.1:") || p.Member == nil || *p.Member != n.admin(other).Address() || p.MemberName == "" {
			t.Errorf("validator %d shows %+v", i, p)
		}
		directions = append(directions, p.Direction)
	}
	slices.Sort(directions)
	if !slices.Equal(directions, []string{"in", "out"}) {
		t.Errorf("the connection is %v", directions)
	}
	n.stop(1)
	n.until("nobody is connected", func() bool {
		var peers wire.Peers
		n.ask(0, &peers, "ledger_peers")
		return peers.Items != nil && len(peers.Items) == 0
	})
}

// A node lists its pending transactions with their wait reasons.
func TestNodeListsPendingTransactions(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.startAll()
	n.commit(0, 0)
	n.stop(1) // halts the chain, so the transaction stays pending
	b := n.nodes[0].backend
	waits := n.transfer(b.Net, 1)
	if v, err := submit(t.Context(), b, waits.Raw); err != nil || v.Code != 0 {
		t.Fatal(v, err)
	}
	var page wire.PendingPage
	n.ask(0, &page, "ledger_pending", map[string]any{"account": waits.Sender})
	if len(page.Items) != 1 || page.Items[0].Hash != waits.Hash || page.Total != 1 || page.Height == 0 {
		t.Fatalf("%+v", page)
	}
	if reason := page.Items[0].Reason; reason != wire.PendingNext && reason != wire.PendingNoBlocks {
		t.Errorf("it waits because of %s", reason)
	}
}
