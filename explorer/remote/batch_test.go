package remote

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

func TestSmallBlocksDoNotCostARequestEach(t *testing.T) {
	const height = 1000
	answer := func(c call) string {
		if c.Method == "ledger_status" {
			return fmt.Sprintf(`{"jsonrpc":"2.0","id":%s,"result":{"networkId":"test","chainId":7077,"height":%d}}`, c.ID, height)
		}
		return fmt.Sprintf(`{"jsonrpc":"2.0","id":%s,"result":{"block":{"height":%s}}}`, c.ID, c.Params[0])
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		body, _ := io.ReadAll(r.Body)
		var one call
		var calls []call
		if json.Unmarshal(body, &one) == nil {
			fmt.Fprint(w, answer(one))
		} else if json.Unmarshal(body, &calls) == nil {
			var answers []string
			for _, c := range calls {
				answers = append(answers, answer(c))
			}
			fmt.Fprintf(w, "[%s]", strings.Join(answers, ","))
		}
	}))
	t.Cleanup(server.Close)
	s := sourceOf(t, nil, server.URL)
	if _, err := s.Height(t.Context()); err != nil {
		t.Fatal(err)
	}
	for h := ledger.Height(1); h <= height; h++ {
		if b, err := s.Block(t.Context(), h); b == nil || b.Height != h {
			t.Fatalf("block %d: %v, %v", h, b, err)
		}
	}
	if n := requests.Load(); n > 10 {
		t.Errorf("%d requests for %d blocks", n, height)
	}
}

func TestOnlyTheFirstPartOfALargeBlockIsReadAhead(t *testing.T) {
	var laterParts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var c call
		body, _ := io.ReadAll(r.Body)
		result := `{"networkId":"test","chainId":7077,"height":1}`
		if json.Unmarshal(body, &c) == nil && c.Method == "ledger_getBlockContents" {
			if result = `{"block":{"height":1},"next":1}`; string(c.Params[1]) != "0" {
				result = `{"block":{"height":1}}`
				laterParts.Add(1)
			}
		}
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":%s}`, c.ID, result)
	}))
	t.Cleanup(server.Close)
	s := sourceOf(t, nil, server.URL)
	if b, err := s.Block(explorer.ReadingAhead(t.Context()), 1); err != errLarge || laterParts.Load() != 0 {
		t.Errorf("while reading ahead: %v, %v, after %d later parts", b, err, laterParts.Load())
	}
	if b, err := s.Block(t.Context(), 1); b == nil || laterParts.Load() != 1 {
		t.Errorf("alone: %v, %v", b, err)
	}
}
