//go:build long

package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The total size of filters is limited. Unpolled filters expire, which frees their capacity.
func TestEthFiltersExpireAndAreLimitedInTotalSize(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	h := newHarness(t, jsonrpc.Options{Now: func() time.Time { return now }})
	var asked, silent string
	h.result(t, &asked, "eth_newBlockFilter")
	h.result(t, &silent, "eth_newBlockFilter")
	for range 3 {
		now = now.Add(eth.FilterTTL - time.Second)
		h.result(t, new([]common.Hash), "eth_getFilterChanges", asked)
	}
	h.refused(t, wire.CodeInvalidInput, "filterNotFound", "eth_getFilterChanges", silent)
	var topics []common.Hash
	for i := range 1000 {
		topics = append(topics, common.Hash{byte(i), byte(i >> 8)})
	}
	large := map[string]any{"topics": []any{topics, topics}}
	for range eth.MaxFilterWords / 2000 {
		h.result(t, new(string), "eth_newFilter", large)
	}
	h.refused(t, wire.CodeUnavailable, "tooManyFilters", "eth_newFilter", large)
	for range eth.MaxFilters - 1 - eth.MaxFilterWords/2000 {
		if answer := h.post(request("eth_newBlockFilter")).Body.String(); !strings.Contains(answer, "result") {
			t.Fatal(answer)
		}
	}
	h.refused(t, wire.CodeUnavailable, "tooManyFilters", "eth_newBlockFilter")
	now = now.Add(eth.FilterTTL + time.Second)
	for range eth.MaxFilterWords / 2000 { // the full capacity is available again
		h.result(t, new(string), "eth_newFilter", large)
	}
	h.refused(t, wire.CodeUnavailable, "tooManyFilters", "eth_newFilter", large)
}
