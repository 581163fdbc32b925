package remote

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestGenesisEventsAreFetchedInChunks(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var c call
		_ = json.NewDecoder(r.Body).Decode(&c)
		var result any = map[string]any{"networkId": "test", "chainId": 7077, "predecessor": ledger.Predecessor{Height: 812}}
		if c.Method == "ledger_getBlockContents" {
			var from uint64
			_ = json.Unmarshal(c.Params[1], &from)
			next := map[uint64]*uint64{0: new(uint64(1)), 5: new(uint64(9))}[from] // for offset 5, return a wrong next offset
			result = map[string]any{"events": []wire.Event{{Event: ledger.Event{Type: ledger.EventUpgradeApplied, Number: from}}}, "next": next}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": c.ID, "result": result})
	}))
	defer node.Close()
	b, err := sourceOf(t, nil, node.URL).Block(t.Context(), 0)
	if err != nil || b.Predecessor == nil || b.Predecessor.Height != 812 || len(b.Events) > 0 {
		t.Fatalf("block 0 is %+v: %v", b, err)
	}
	for from, wantMore := range []bool{true, false} {
		if events, more, err := b.OpeningEvents(t.Context(), from); err != nil || more != wantMore || len(events) != 1 || events[0].Number != uint64(from) {
			t.Errorf("the part at %d is %+v, %t: %v", from, events, more, err)
		}
	}
	if _, _, err := b.OpeningEvents(t.Context(), 5); err == nil {
		t.Error("a part that skips events was accepted")
	}
}
