package native

import (
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/internal/jsonfile"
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

// maxItems returns an upper bound on the length of a valid list with the given name. If hasLongItems is true,
// a well-formed item takes little more memory than its text. Such a list is cut only after an item that is too short
// to be well formed, so that the cut never hides the only malformed item.
func maxItems(name string) (n int, hasLongItems bool) {
	switch name {
	case "legs", "captures", "holds":
		return ledger.MaxLegs, true
	case "payees", "signatures":
		return ledger.MaxSignatures, true
	}
	return ledger.MaxSignatures, false
}

// shorten cuts the overlong values in a transaction's JSON, and reports whether there were any. `malformed` is the
// first decoding error in the parts that were cut.
func shorten(raw []byte) (text []byte, shortened bool, malformed error) {
	s := shortener{raw: raw}
	malformed = s.visit(noKey, raw, 0)
	return s.text(), s.out != nil, malformed
}

// takeShortened takes an object that contains a transaction.
func takeShortened(req *jsonrpc.Request, into any) (shortened, ok bool) {
	raw, shortened, malformed := shorten(req.Take())
	if ok = req.Object(raw, into); ok && malformed != nil {
		req.Fail("is invalid: %s", malformed)
		return shortened, false
	}
	return shortened, ok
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
	raw    []byte
	out    []byte // replaces raw[:done]
	done   int
	items  *itemDecoder // nil until an item is cut
	failed bool         // a cut item was malformed, so no more are checked
}

func (s *shortener) visit(key, value []byte, depth int) (malformed error) {
	if len(value) <= smallValueBytes {
		return nil
	}
	start := jsonfile.Offset(s.raw, value)
	end := start + len(value)
	switch first := value[0]; {
	case first == '"':
		if len(value) > longTextBytes {
			text, _ := json.Marshal(string(jsonfile.Unquote(value)[:keptTextBytes])) // cannot fail for a string
			s.replace(start, end, text)
			return jsonfile.Check(value, nil)
		}
	case first != '{' && first != '[': // no field accepts so long a number
		s.replace(start, end, []byte("1e999"))
	case depth == maxNesting:
		s.replace(start+1, end-1, nil)
	case first == '{':
		for key, inner := range jsonfile.Members(value) {
			if err := s.visit(key, inner, depth+1); err != nil && malformed == nil {
				malformed = jsonfile.At(nil, string(jsonfile.Unquote(key)), err)
			}
		}
	default:
		return s.visitList(key, value, depth)
	}
	return malformed
}

func (s *shortener) visitList(key, list []byte, depth int) (malformed error) {
	name := string(jsonfile.Unquote(key))
	limit, keep := maxItems(name)
	i, cut := 0, false
	for item := range jsonfile.Elements(list) {
		var err error
		if !cut {
			err = s.visit(noKey, item, depth+1)
			keep = keep && len(item) >= addressBytes
			if cut = i >= limit && !keep; cut {
				s.replace(jsonfile.Offset(s.raw, item)+len(item), jsonfile.Offset(s.raw, list)+len(list)-1, nil)
			}
		} else if !s.failed {
			err = s.checkCut(name, item, depth+1)
			s.failed = err != nil
		}
		if err != nil && malformed == nil {
			malformed = jsonfile.At(nil, fmt.Sprintf("[%d]", i), err)
		}
		i++
	}
	return malformed
}

func (s *shortener) replace(start, end int, text []byte) {
	if s.out == nil {
		s.out = make([]byte, 0, len(s.raw)-(end-start)+len(text))
	}
	s.out, s.done = append(append(s.out, s.raw[s.done:start]...), text...), end
}

// text returns the result of the replacements.
func (s *shortener) text() []byte {
	if s.out == nil {
		return s.raw
	}
	return append(s.out, s.raw[s.done:]...)
}
