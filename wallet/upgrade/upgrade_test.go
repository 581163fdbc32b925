package upgrade

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// nodeWithBlocks returns a client of a node that retains a range of blocks, which are one second apart.
func nodeWithBlocks(t *testing.T, first, last uint64) *client.Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
			Params []uint64
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			t.Error(err)
			return
		}
		response := map[string]any{"jsonrpc": "2.0", "id": call.ID}
		switch {
		case call.Method == "ledger_status":
			response["result"] = wire.Status{NetworkID: "test", ChainID: ledger.DeriveChainID("test"), Height: last, BlockTime: last}
		case call.Params[0] >= first:
			response["result"] = wire.Block{Height: call.Params[0], Time: call.Params[0]}
		default:
			response["error"] = map[string]any{"code": wire.CodeNotFound, "message": "pruned", "data": map[string]string{"name": "notKept"}}
		}
		if err := json.NewEncoder(w).Encode(response); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	node, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	return node
}

func TestHeightAndBlockIntervalCanBeReadFromAPrunedNode(t *testing.T) {
	for _, c := range []struct{ first, last uint64 }{{1, 1}, {1, 5000}, {2, 70}, {4001, 5000}, {4990, 5000}, {5000, 5000}} {
		chain, err := ReadChain(t.Context(), nodeWithBlocks(t, c.first, c.last))
		if err != nil || chain.Height != c.last || chain.Interval != time.Second {
			t.Errorf("%+v: got %+v, %v", c, chain, err)
		}
	}
	if _, err := ReadChain(t.Context(), nodeWithBlocks(t, 5001, 5000)); err == nil {
		t.Error("a node without blocks gave an interval")
	}
}

// CheckNotice accepts the earliest allowed upgrade height. For a lower height, its error states the minimum.
func TestUpgradeHeightIsRejectedIfItGivesTooLittleNotice(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		notice, settled, every time.Duration
		least                  uint64 // the minimum upgrade height if the chain is at height 1000
	}{
		{day, 0, 10 * time.Second, 1000 + 8640},
		{day, 7 * day, 10 * time.Second, 1000 + 8*8640},
		{day, 7 * day, 50 * time.Millisecond, 1000 + 8*1_728_000},
		{time.Second, 0, time.Hour, 1003}, // the upgrade must be at least two blocks after the next block, 1001
		{0, 90 * day, time.Millisecond, 1003},
	} {
		ahead := func(height uint64) error {
			return Chain{Height: 1000, Interval: c.every}.CheckNotice(height, c.notice, c.settled)
		}
		if err := ahead(c.least); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if err := ahead(c.least - 1); err == nil || !strings.Contains(err.Error(), "the minimum is "+strconv.FormatUint(c.least, 10)+":") {
			t.Errorf("%+v: one below: %v", c, err)
		}
	}
}

func TestArrivalOfAnUpgradeIsEstimatedFromTheRecentRate(t *testing.T) {
	if got := (Chain{Height: 1000, Interval: 10 * time.Second}).Arrival(9640); !strings.Contains(got, "height 9640 will be reached in about 24 hours") {
		t.Error(got)
	}
}

func TestArrivalOfAnUpgradeIsGivenForABusyAndAnIdleChain(t *testing.T) {
	const day = 24 * time.Hour
	for interval, want := range map[time.Duration]string{
		10 * time.Second:      "in 33 minutes under load (a block every 29ms), or in 8 days if idle (every 10s)",
		50 * time.Millisecond: "in 5 days under load (a block every 29ms), or in 1600 days if idle (every 10s)",
		time.Millisecond:      "in 8 days under load (a block every 1ms), or in 80000 days if idle (every 10s)",
		time.Minute:           "in 5 minutes under load (a block every 29ms), or in 8 days if idle (every 1m0s)",
	} {
		chain := Chain{Height: 1000, Interval: interval}
		if got := chain.Arrival(1000 + uint64(8*day/interval)); !strings.Contains(got, want) {
			t.Errorf("the estimate lacks %q: %s", want, got)
		}
		if err := chain.CheckNotice(1010, day, 7*day); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}
