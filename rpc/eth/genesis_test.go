package eth

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// The numbers of balances cover each length of RLP header up to four bytes.
func TestStreamedGenesisEqualsTheConvertedOne(t *testing.T) {
	f, _ := newFixture(t)
	for _, balances := range []int{0, 1, 2, 415, 416, 417, 418, 1000} {
		g := genesisEvents{&feed.BlockResults{Hash: crypto.Hash{7}, Time: f.Time}}
		for i := range balances {
			holder := crypto.Address{1, byte(i), byte(i >> 8)}
			g.Events = append(g.Events,
				ledger.Event{Type: ledger.EventAccountCreated, Account: holder},
				ledger.Event{Type: ledger.EventIssue, Asset: crypto.Address{2, byte(i % 3)}, To: holder, Amount: ledger.NewAmount(uint64(i) << 40)})
		}
		same := func(name string, stream jsonrpc.Stream, value any) {
			t.Helper()
			var got bytes.Buffer
			want, err := json.Marshal(value)
			if err != nil || stream(&got) != nil || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("%s of %d balances: got %.900s, want %.900s: %v", name, balances, got.Bytes(), want, err)
			}
		}
		a, content := &API{shared: new(shared)}, Genesis(g.Hash, g.Time, g.Events)
		header := newBlock(t, f.Net, content).Header
		if d := a.genesisDigests.of(g); d.bloom != header.LogsBloom || d.receiptsRoot != header.ReceiptsRoot {
			t.Errorf("the header of %d balances differs", balances)
		}
		same("the receipt", a.streamGenesisReceipt(g), receiptOfGenesis(content, false))
		for _, filter := range []*Filter{{}, {Addresses: []common.Address{{2, 1}}}, {Topics: [][]common.Hash{nil, nil, {topicOf(crypto.Address{1, 1})}}}} {
			same("the logs", streamLogs(g.logs(filter)), matchingLogs(g.BlockResults, filter))
		}
	}
}
