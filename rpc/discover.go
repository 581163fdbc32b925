package rpc

import (
	"context"
	_ "embed"
	"encoding/json"
	"strings"
	"sync"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// openRPCDocument is the output of package openrpc for the version "dev". Nothing else in it differs between nodes.
//
//go:embed openrpc.json
var openRPCDocument string

// discoverMethod returns rpc_discover, which describes all methods including itself.
func discoverMethod(version string) *jsonrpc.Method {
	compact := sync.OnceValues(func() ([]byte, error) {
		quoted, _ := json.Marshal(version) // cannot fail for a string
		return json.Marshal(json.RawMessage(strings.Replace(openRPCDocument, `"version": "dev"`, `"version": `+string(quoted), 1)))
	})
	return &jsonrpc.Method{
		Name: "rpc_discover",
		Handle: func(context.Context, *jsonrpc.Request) (any, error) {
			text, err := compact()
			return jsonrpc.RawResult(text), err
		},
		Bound: jsonrpc.Allow,
	}
}
