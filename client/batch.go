package client

import (
	"context"
	"encoding/json"

	"github.com/ethereum/go-ethereum/rpc"
)

// batch is several calls of one method in one request. Client.read accepts it in place of a result, and then fails over and
// retries as for the first call alone.
type batch struct {
	args    [][]any           // of each call; not empty
	results []json.RawMessage // of the calls before the first one that failed
	failure error             // of that call, or nil
}

// send makes the calls. It returns an error if there is no result.
func (b *batch) send(ctx context.Context, conn *rpc.Client, method string) error {
	calls, results := make([]rpc.BatchElem, len(b.args)), make([]json.RawMessage, len(b.args))
	for i, args := range b.args {
		calls[i] = rpc.BatchElem{Method: method, Args: args, Result: &results[i]}
	}
	if err := conn.BatchCallContext(ctx, calls); err != nil {
		return err
	}
	for i, call := range calls {
		if b.failure = call.Error; b.failure != nil {
			break
		}
		b.results = results[:i+1]
	}
	return calls[0].Error
}
