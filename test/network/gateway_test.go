//go:build long

package network

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// faultyGateway is a load balancer that sends each request to a random node, and
// drops, delays, duplicates and garbles requests and replies.
type faultyGateway struct {
	nodes []string
	http  *http.Client

	mu          sync.Mutex // guards the fields below
	random      *rand.Rand
	submitted   map[string]bool            // every signed transaction seen, in hex
	lastResults map[string]json.RawMessage // by method
	faults      int
}

// The faults of the gateway.
const (
	dropRequest = iota
	dropReply
	delayReply
	deliverLate
	duplicateRequest
	internalError
	truncateReply
	corruptReply
	emptyResult
	repeatResult
	staleRejection // reject an already forwarded request, as a lagging node would reject a retry
	keyRejection   // reject an already forwarded request, as a node without the API key would reject a retry
	faultKinds
)

func newFaultyGateway(random *rand.Rand, nodes ...string) *faultyGateway {
	return &faultyGateway{
		nodes: nodes, random: random, submitted: map[string]bool{}, lastResults: map[string]json.RawMessage{},
		http: &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}},
	}
}

func (g *faultyGateway) intN(n int) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.random.IntN(n)
}

type gatewayCall struct {
	ID     json.RawMessage
	Method string
	Params []any
}

// chooseFault returns the fault to inject into a call, or -1 for none. It fails a third of the calls that submit a
// transaction or query its outcome. Other calls fail less often, so that most senders reach the submission.
func (g *faultyGateway) chooseFault(call *gatewayCall) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	oneIn, kinds := 3, faultKinds
	switch {
	case strings.HasPrefix(call.Method, "ledger_sendRaw"):
		g.submitted[call.Params[0].(string)] = true
	case call.Method != "ledger_getOutcome" && call.Method != "ledger_getTransaction":
		// Do not falsify the replies to other methods. A client must trust that data, such as an asset's details.
		oneIn, kinds = 12, corruptReply
	}
	if g.random.IntN(oneIn) != 0 {
		return -1
	}
	g.faults++
	return g.random.IntN(kinds)
}

func (g *faultyGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call gatewayCall
	request, err := io.ReadAll(r.Body)
	if err != nil || json.Unmarshal(request, &call) != nil {
		return // the sender was killed
	}
	fault, delay := g.chooseFault(&call), time.Duration(g.intN(500))*time.Millisecond
	switch fault {
	case deliverLate:
		time.AfterFunc(delay, func() { g.forward(request) })
		fallthrough
	case dropRequest:
		panic(http.ErrAbortHandler)
	case duplicateRequest:
		go g.forward(request)
	}
	reply := g.forward(request)
	if reply == nil {
		http.Error(w, "no reply from the node", http.StatusBadGateway)
		return
	}
	previous := g.swapResult(call.Method, reply)
	switch fault {
	case dropReply:
		panic(http.ErrAbortHandler)
	case delayReply:
		time.Sleep(delay)
	case internalError:
		reply = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,"error":{"code":-32603,"message":"upstream error"}}`, call.ID)
	case truncateReply:
		reply = reply[:g.intN(len(reply))]
	case corruptReply:
		if at := g.intN(len(reply)); !namesBlock(reply, at) {
			reply[at] ^= 1 << g.intN(7)
		}
	case emptyResult:
		reply = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,"result":{}}`, call.ID)
	case staleRejection:
		code := []ledger.Code{ledger.CodeInsufficientBalance, ledger.CodeDuplicateNonce, ledger.CodeNonceTooHigh}[g.intN(3)]
		reply = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,"error":{"code":%d,"message":"rejected","data":{"name":"%s","code":%d}}}`,
			call.ID, wire.CodeRejected, code, code)
	case keyRejection:
		reply = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,"error":{"code":%d,"message":"unknown key","data":{"name":"keyUnknown"}}}`,
			call.ID, wire.CodeInvalidInput)
	case repeatResult:
		// Never replay a "payment not found" result. It would simulate a lagging node, which the client
		// cannot guard against.
		if call.Method != findPayment || !bytes.Contains(previous, []byte(`"status":"none"`)) {
			reply = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,"result":%s}`, call.ID, previous)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(reply)
}

var blockFields = regexp.MustCompile(`"height":\d+|"blockHash":"\w+"`)

// namesBlock reports whether the byte at an offset in a reply is part of a block height or hash. The gateway does not
// corrupt those: a client would store the wrong value, and later report that the chain's history has changed.
func namesBlock(reply []byte, at int) bool {
	return slices.ContainsFunc(blockFields.FindAllIndex(reply, -1), func(field []int) bool { return field[0] <= at && at < field[1] })
}

// swapResult stores the result of a reply, and returns the method's previous result.
func (g *faultyGateway) swapResult(method string, reply []byte) json.RawMessage {
	g.mu.Lock()
	defer g.mu.Unlock()
	previous := g.lastResults[method]
	var parsed struct{ Result json.RawMessage }
	if json.Unmarshal(reply, &parsed) == nil && parsed.Result != nil {
		g.lastResults[method] = parsed.Result
	}
	return previous
}

// forward returns the reply of a random node, or nil.
func (g *faultyGateway) forward(request []byte) []byte {
	response, err := g.http.Post(g.nodes[g.intN(len(g.nodes))], "application/json", bytes.NewReader(request))
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err != nil || len(reply) == 0 {
		return nil
	}
	return reply
}
