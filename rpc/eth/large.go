package eth

import (
	"bytes"
	"encoding/json"
	"io"
	"iter"
	"slices"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// One block can have 184,000 logs, which take 116 MB in JSON, and no smaller range can be requested. Long lists of logs or
// receipts are therefore encoded while they are sent.

// streamedLogs is the number of logs from which a result is a stream.
const streamedLogs = 1000

// logList returns logs as a call's result.
func (a *API) logList(req *jsonrpc.Request, logs []*Log) (any, error) {
	if len(logs) < streamedLogs {
		return logs, a.memory.Fit(2 * logJSONBytes * len(logs))
	}
	if err := a.memory.Fit(0); err != nil { // for the logs that were added last
		return nil, err
	}
	return req.AcceptStream(logBytes*len(logs), streamLogs(slices.Values(logs)))
}

// receiptList returns receipts as a call's result.
func (a *API) receiptList(req *jsonrpc.Request, receipts []*Receipt) (any, error) {
	logs := 0
	for _, r := range receipts {
		logs += len(r.Logs)
	}
	if logs+len(receipts) < streamedLogs {
		return receipts, a.memory.Fit(3 * logJSONBytes * (logs + len(receipts)))
	}
	if err := a.memory.Fit(0); err != nil {
		return nil, err
	}
	items := jsonrpc.Stream(func(w io.Writer) error {
		var separator []byte
		for _, r := range receipts {
			if err := streamReceipt(*r, slices.Values(r.Logs)).Between(separator, nil)(w); err != nil {
				return err
			}
			separator = []byte(",")
		}
		return nil
	})
	return req.AcceptStream(receiptBytes*len(receipts)+logBytes*logs, items.Between([]byte("["), []byte("]")))
}

// streamLogs encodes a list of logs.
func streamLogs(logs iter.Seq[*Log]) jsonrpc.Stream {
	items := jsonrpc.Stream(func(w io.Writer) error {
		var text []byte
		for log := range logs {
			text = log.appendJSON(text)
			if _, err := w.Write(text); err != nil {
				return err
			}
			text = append(text[:0], ',')
		}
		return nil
	})
	return items.Between([]byte("["), []byte("]"))
}

// streamReceipt encodes a receipt with the given logs in place of its own.
func streamReceipt(r Receipt, logs iter.Seq[*Log]) jsonrpc.Stream {
	return func(w io.Writer) error {
		r.Logs = []*Log{}
		empty, err := json.Marshal(r)
		if err != nil {
			return err
		}
		before, after, _ := bytes.Cut(empty, []byte("[]")) // the logs are the only list
		return streamLogs(logs).Between(before, after)(w)
	}
}
