package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

// A gateway's allowlist of RPC methods may be older than ledger_getAccountInfo, and reject that method.
func TestAccountInfoIsReturnedEvenIfAGatewayBlocksItsRPCMethod(t *testing.T) {
	for _, refusal := range []struct{ status, code int }{{200, -32601}, {200, -32001}, {403, -32601}, {404, -32000}} {
		gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var call struct {
				ID     json.RawMessage
				Method string
			}
			if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
				t.Error(err)
			}
			answer := `"result":{"networkId":"test","chainId":7077,"nextNonce":7}`
			if call.Method == "ledger_getAccountInfo" {
				w.WriteHeader(refusal.status)
				answer = fmt.Sprintf(`"error":{"code":%d,"message":"not allowed"}`, refusal.code)
			}
			fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,%s}`, call.ID, answer)
		}))
		t.Cleanup(gateway.Close)
		c, err := Dial(t.Context(), gateway.URL)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := c.AccountInfo(t.Context(), crypto.Address{1}, nil); err != nil || info.NextNonce != 7 {
			t.Errorf("%+v: got %+v, %v", refusal, info, err)
		}
		c.Close()
	}
}
