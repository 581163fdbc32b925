//go:build long

package network

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// gatewayScript answers a call in place of the node. If it returns nil, the gateway forwards the call.
type gatewayScript func(call gatewayCall) *response

// newScriptedGateway starts a gateway in front of a node, and returns its URL. The script sees each call of a batch
// separately, and may be called concurrently.
func newScriptedGateway(t *testing.T, node *Client, script gatewayScript) string {
	answer := func(r *http.Request, call gatewayCall) map[string]any {
		reply := script(call)
		if reply == nil {
			reply = new(response)
			if err := node.post(r.Context(), newRequest(0, Ask(call.Method, call.Params...)), reply); err != nil {
				panic(http.ErrAbortHandler)
			}
		}
		if reply.Error != nil {
			return map[string]any{"jsonrpc": "2.0", "id": call.ID,
				"error": map[string]any{"code": reply.Error.Code, "message": reply.Error.Message, "data": reply.Error.Data}}
		}
		return map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": reply.Result}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender has given up
		}
		w.Header().Set("Content-Type", "application/json")
		var call gatewayCall
		if !bytes.HasPrefix(request, []byte("[")) && json.Unmarshal(request, &call) == nil {
			_ = json.NewEncoder(w).Encode(answer(r, call))
			return
		}
		var calls []gatewayCall
		if err := json.Unmarshal(request, &calls); err != nil {
			t.Errorf("the gateway received %q: %v", request, err)
		}
		var answers []map[string]any
		for _, call := range calls {
			answers = append(answers, answer(r, call))
		}
		_ = json.NewEncoder(w).Encode(answers)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// resultReply returns a reply with the given result.
func resultReply(result any) *response {
	data, err := json.Marshal(result)
	if err != nil {
		panic(err)
	}
	return &response{Result: data}
}

// errorReply returns a node's reply with the given error code and name.
func errorReply(code int, name string) *response {
	return &response{Error: &RPCError{Code: code, Message: name, Data: resultReply(map[string]string{"name": name}).Result}}
}
