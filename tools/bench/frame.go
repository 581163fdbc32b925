package bench

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The load generator shares a machine with the nodes that it measures, so it
// encodes its one request type and parses the usual response by hand to save
// CPU.

// appendRequest appends the JSON-RPC call that submits raw and waits for its
// receipt.
func appendRequest(dst []byte, id uint64, raw []byte, waitMs int64) []byte {
	dst = append(dst, `{"jsonrpc":"2.0","id":`...)
	dst = strconv.AppendUint(dst, id, 10)
	dst = append(dst, `,"method":"ledger_sendRawTransactionSync","params":["0x`...)
	dst = hex.AppendEncode(dst, raw)
	dst = append(dst, `",`...)
	dst = strconv.AppendInt(dst, waitMs, 10)
	return append(dst, "]}"...)
}

// answer holds the fields of a response that the run needs.
type answer struct {
	id     uint64
	height ledger.Height // of the receipt
	code   ledger.Code   // of the receipt
	failed bool          // the response is an error, described by the fields below
	rpc    int
	name   string
	text   string
}

// temporary reports whether the same bytes may succeed later.
func (a *answer) temporary() bool { return a.failed && a.rpc == wire.CodeUnavailable }

// reason returns the error's name, or its message if it has no name.
func (a *answer) reason() string { return cmp.Or(a.name, a.text) }

func parseAnswer(message []byte) (answer, error) {
	if a, ok := scanReceipt(message); ok {
		return a, nil
	}
	var r struct {
		ID     *uint64
		Result *struct {
			Height uint64
			Code   *uint32
		}
		Error *struct {
			Code    int
			Message string
			Data    json.RawMessage
		}
	}
	if err := json.Unmarshal(message, &r); err != nil {
		return answer{}, fmt.Errorf("invalid response: %w", err)
	}
	switch {
	case r.ID == nil:
		return answer{}, fmt.Errorf("response without an id: %.200s", message)
	case r.Error != nil:
		a := answer{id: *r.ID, failed: true, rpc: r.Error.Code, text: r.Error.Message}
		var data wire.ErrorData
		if json.Unmarshal(r.Error.Data, &data) == nil {
			a.name, a.code = data.Name, ledger.Code(data.Code)
		}
		return a, nil
	case r.Result == nil || r.Result.Code == nil:
		return answer{}, fmt.Errorf("response without a receipt: %.200s", message)
	}
	return answer{id: *r.ID, height: ledger.Height(r.Result.Height), code: ledger.Code(*r.Result.Code)}, nil
}

var (
	answerHead   = []byte(`{"jsonrpc":"2.0","id":`)
	receiptHead  = []byte(`,"result":{"hash":"0x`)
	heightMember = []byte(`,"height":`)
	codeMember   = []byte(`,"code":`)
	eventsMember = []byte(`,"events":`)
)

// scanReceipt parses a receipt whose fields are in the order in which nodes
// write them. No field before the events contains user-supplied text, so the
// first match of a field name is that field. It returns false for any other
// message.
func scanReceipt(message []byte) (a answer, ok bool) {
	rest, isAnswer := bytes.CutPrefix(message, answerHead)
	id, rest, hasID := scanNumber(rest)
	rest, isReceipt := bytes.CutPrefix(rest, receiptHead)
	rest, _, hasEvents := bytes.Cut(rest, eventsMember)
	height, hasHeight := scanMember(rest, heightMember)
	code, hasCode := scanMember(rest, codeMember)
	if !isAnswer || !hasID || !isReceipt || !hasEvents || !hasHeight || !hasCode || code > 1<<32-1 {
		return answer{}, false
	}
	return answer{id: id, height: ledger.Height(height), code: ledger.Code(code)}, true
}

func scanMember(from, name []byte) (v uint64, ok bool) {
	_, rest, _ := bytes.Cut(from, name) // rest is empty if name is missing
	v, _, ok = scanNumber(rest)
	return v, ok
}

// maxDigits keeps a scanned number below 2^64.
const maxDigits = 18

// scanNumber parses leading decimal digits and returns the remaining bytes.
func scanNumber(from []byte) (v uint64, rest []byte, ok bool) {
	n := 0
	for n < len(from) && from[n] >= '0' && from[n] <= '9' {
		v = v*10 + uint64(from[n]-'0')
		n++
	}
	return v, from[n:], n > 0 && n <= maxDigits && n < len(from)
}
