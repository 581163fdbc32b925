package eth

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// The parameters of eth_* methods use Ethereum's formats, and are parsed as
// leniently as in go-ethereum.

// `taking` builds a parameter reader from a JSON parser. The parser's error messages must have no subject,
// because the parameter's name is prepended. If the parameter is omitted, the reader returns the `absent`
// argument.
func taking[T any](absent T, parse func(raw []byte) (T, error)) func(*jsonrpc.Request) T {
	return func(req *jsonrpc.Request) T {
		raw := req.Take()
		if raw == nil {
			return absent
		}
		v, err := parse(raw)
		if err != nil {
			req.Fail("%v", err)
		} else {
			noteParameter(req, v)
		}
		return v
	}
}

var (
	takeBlockID = taking(Latest, ParseBlockID)
	takeFilter  = taking(nil, ParseFilter)
	takeAddress = taking(crypto.Address{}, func(raw []byte) (crypto.Address, error) {
		a, err := ParseAddress(raw) // in any letter case
		return crypto.Address(a), err
	})
)

// jsonList is the text of a JSON array, so that its items can be counted before they are decoded. It is empty for null.
type jsonList []byte

func (l *jsonList) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case 'n':
		*l = nil
	case '[':
		*l = bytes.Clone(data)
	default:
		return &json.UnmarshalTypeError{Value: jsonrpc.TypeName(data), Type: reflect.TypeFor[jsonList]()}
	}
	return nil
}

func takeNumberedBlock(req *jsonrpc.Request) BlockID {
	id := takeBlockID(req)
	if id.Hash != nil {
		req.Fail("is a block hash")
	}
	return id
}

func takeHashedBlock(req *jsonrpc.Request) BlockID {
	return BlockID{Hash: new(req.Hash())}
}

// takeQuantity parses a hex number below 2^63. It also accepts a decimal number, which some clients send.
func takeQuantity(req *jsonrpc.Request) uint64 {
	raw := req.Take()
	if raw == nil {
		return 0
	}
	text := strings.Trim(string(raw), `"`)
	n, err := hexutil.DecodeUint64(text)
	if err != nil {
		n, err = strconv.ParseUint(text, 10, 63)
	}
	if err != nil || n > math.MaxInt64 {
		req.Fail("is %s", jsonrpc.Clip(raw))
	}
	return n
}

// takeFlag takes a boolean, which defaults to false.
func takeFlag(req *jsonrpc.Request) (set bool) {
	raw := req.Take()
	if raw != nil && json.Unmarshal(raw, &set) != nil {
		req.Fail("is %s", jsonrpc.TypeName(raw))
	}
	return set
}

func (a *API) takeCall(req *jsonrpc.Request) *Call {
	return taking(nil, func(raw []byte) (*Call, error) { return ParseCall(raw, a.node.Network().ChainID) })(req)
}

// takeCallBlock takes the parameters that follow a call: the block, and the state and block overrides.
func takeCallBlock(req *jsonrpc.Request) BlockID {
	id := takeBlockID(req)
	takeNoOverrides(req)
	takeNoOverrides(req)
	return id
}

// takeNoOverrides takes go-ethereum's state or block override object. It
// rejects a non-empty one, because ignoring it would give a misleading
// result.
func takeNoOverrides(req *jsonrpc.Request) {
	raw := req.Take()
	if raw == nil {
		return
	}
	if raw[0] != '{' {
		req.Fail("is %s", jsonrpc.TypeName(raw))
	} else if len(bytes.TrimSpace(raw[1:len(raw)-1])) > 0 {
		req.Fail("has overrides, which this node does not support")
	}
}

// takeTimeout parses a timeout in milliseconds, given as a number or in hex (EIP-7966). If it is omitted or 0,
// the node's default applies.
func takeTimeout(req *jsonrpc.Request) time.Duration {
	ms := takeQuantity(req)
	if ms == 0 {
		return req.Wait(native.UsualWait)
	}
	return req.Wait(time.Duration(min(ms, 1<<32)) * time.Millisecond)
}

// takeSlot takes a contract storage slot: at most 32 bytes in hex.
func takeSlot(req *jsonrpc.Request) string {
	text, ok := req.Text()
	digits, hex := strings.CutPrefix(text, "0x")
	if ok && (strings.Trim(digits, "0123456789abcdefABCDEF") != "" || !hex || len(digits) == 0 || len(digits) > 2*common.HashLength) {
		req.Fail("is %s", jsonrpc.Quote(text))
	}
	return text
}

// takePercentiles takes a list of numbers from 0 to 100, ascending.
func takePercentiles(req *jsonrpc.Request) (list []float64) {
	raw := req.Take()
	if raw == nil {
		return nil
	}
	if raw[0] == '[' && jsonfile.Count(raw) > MaxPercentiles {
		req.Fail("has %d percentiles, more than %d", jsonfile.Count(raw), MaxPercentiles)
	} else if json.Unmarshal(raw, &list) != nil {
		req.Fail("is not a list of numbers")
	}
	for i, v := range list {
		if v < 0 || v > 100 || i > 0 && v <= list[i-1] {
			req.Fail("has the percentile %g, which is out of order or out of range", v)
		}
	}
	return list
}

const MaxPercentiles = 100
