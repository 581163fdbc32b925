package native

import (
	"encoding/json"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// The ledger checks a transaction's limits after decoding, and decides which error a client gets. To bound the cost of
// decoding, overlong values are first cut to a length that the ledger still rejects.
const (
	smallValueBytes = 512               // a value up to this size is not inspected
	keptTextBytes   = 2048              // exceeds the limit of every string
	longTextBytes   = 7 * keptTextBytes // an escape sequence takes at most six bytes per byte
	maxNesting      = 8                 // exceeds the depth of every list and object
	addressBytes    = 42                // an item that contains an address or a signature is longer
)

// maxItems returns an upper bound on the length of a valid list under a quoted key. If hasLongItems is true,
// a well-formed item takes little more memory than its text. Such a list is cut only after an item that is too short
// to be well formed, so that the cut never hides the only malformed item.
func maxItems(key []byte) (n int, hasLongItems bool) {
	switch string(jsonfile.Unquote(key)) {
	case "legs", "captures", "holds":
		return ledger.MaxLegs, true
	case "payees", "signatures":
		return ledger.MaxSignatures, true
	}
	return ledger.MaxSignatures, false
}

// shorten cuts the overlong values in a transaction's JSON, and reports whether there were any.
func shorten(raw []byte) (text []byte, shortened bool) {
	s := shortener{raw: raw}
	if s.visit(noKey, raw, 0); s.out == nil {
		return raw, false
	}
	return append(s.out, raw[s.done:]...), true
}

// requireInvalid ensures that a shortened transaction is never used, even if the ledger's limits outgrow the ones above.
func (a *API) requireInvalid(req *jsonrpc.Request, shortened *ledger.Body) {
	if ledger.CheckBody(a.node.Network(), shortened) == ledger.Applied {
		req.Fail("has a list or a string that is too long")
	}
}

// noKey is the key of a value that is not in an object.
var noKey = []byte(`""`)

type shortener struct {
	raw  []byte
	out  []byte // replaces raw[:done]
	done int
}

func (s *shortener) visit(key, value []byte, depth int) {
	if len(value) <= smallValueBytes {
		return
	}
	start := jsonfile.Offset(s.raw, value)
	end := start + len(value)
	switch first := value[0]; {
	case first == '"':
		if len(value) > longTextBytes {
			text, _ := json.Marshal(string(jsonfile.Unquote(value)[:keptTextBytes])) // cannot fail for a string
			s.replace(start, end, text)
		}
	case first != '{' && first != '[': // no field accepts so long a number
		s.replace(start, end, []byte("1e999"))
	case depth == maxNesting:
		s.replace(start+1, end-1, nil)
	case first == '{':
		for key, inner := range jsonfile.Members(value) {
			s.visit(key, inner, depth+1)
		}
	default:
		left, keep := maxItems(key)
		for item := range jsonfile.Elements(value) {
			s.visit(noKey, item, depth+1)
			keep = keep && len(item) >= addressBytes
			if left--; left < 0 && !keep {
				s.replace(jsonfile.Offset(s.raw, item)+len(item), end-1, nil)
				break
			}
		}
	}
}

func (s *shortener) replace(start, end int, text []byte) {
	if s.out == nil {
		s.out = make([]byte, 0, len(s.raw)-(end-start)+len(text))
	}
	s.out, s.done = append(append(s.out, s.raw[s.done:start]...), text...), end
}
