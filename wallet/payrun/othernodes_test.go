package payrun

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// partialNode serves the devnet as a node would that has only some of its blocks.
type partialNode struct {
	from, to   uint64 // heights; 0 for no limit
	down       bool
	silent     bool
	failures   int  // the number of calls for debits that fail
	noPayees   bool // the filter by payee is rejected
	needsAsset bool // debits are listed only for one asset, as in 0.9.0
	bound      bool // the API key cannot read the payer's debits
	small      bool // a request of over 4 KiB closes the connection

	before func(method string) // if set, runs before each answer
}

type object = map[string]any

func nodeError(code int, name, message string) object {
	return object{"error": object{"code": code, "message": message, "data": object{"name": name}}}
}

func (n partialNode) serve(t *testing.T) (url string) {
	upstream := must(rpc.Dial(devnetNode.URLs()[0]))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     any
			Method string
			Params []any
		}
		if n.small && r.ContentLength > 4096 {
			panic(http.ErrAbortHandler)
		}
		if n.silent {
			<-t.Context().Done()
		}
		if json.NewDecoder(r.Body).Decode(&call) != nil || n.down {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		if n.before != nil {
			n.before(call.Method)
		}
		answer := n.answer(r.Context(), upstream, call.Method, call.Params)
		answer["jsonrpc"], answer["id"] = "2.0", call.ID
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func (n *partialNode) answer(ctx context.Context, upstream *rpc.Client, method string, params []any) object {
	const missing = "missing" // the cursor after the last retained debit
	switch {
	case method != "ledger_listDebits":
	case n.failures > 0:
		n.failures--
		return nodeError(-32603, "internal", "failed")
	case n.bound:
		return nodeError(-32000, client.NameNotPermitted, "not permitted")
	case n.needsAsset && params[1] == nil:
		return nodeError(-32602, "invalidParams", "the asset is missing")
	case n.noPayees && len(params) > 4:
		return nodeError(-32602, "invalidParams", "too many parameters")
	case params[3].(object)["cursor"] == missing:
		return object{"error": object{"code": wire.CodeNotFound, "message": "pruned", "data": wire.ErrorData{Name: "notKept", EarliestHeight: n.from}}}
	}
	var result object
	if err := upstream.CallContext(ctx, &result, method, params...); err != nil {
		return nodeError(-32603, "internal", err.Error())
	}
	switch method {
	case "ledger_status":
		if result["earliestHeight"] = max(n.from, 1); n.to != 0 {
			result["height"] = n.to
		}
	case "ledger_listDebits":
		result["items"] = slices.DeleteFunc(result["items"].([]any), func(item any) bool {
			height := uint64(item.(object)["height"].(float64))
			return height < n.from || n.to != 0 && height > n.to
		})
		if n.from != 0 {
			result["next"] = missing
		}
	}
	return object{"result": result}
}

func dialPartial(t *testing.T, nodes ...partialNode) *client.Client {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.serve(t))
	}
	c := must(client.DialWith(t.Context(), client.Options{Network: devnetNode.Network()}, urls...))
	t.Cleanup(c.Close)
	return c
}

func compareAll(t *testing.T, node Node, p Plan, accounts ...crypto.Address) ([]Resemblance, error) {
	return Compare(t.Context(), node, &ledger.Body{Sender: p.Sender(), Op: p.Transfer(p.AllRows())},
		CompareOptions{Period: century, Accounts: accounts, Checks: func(crypto.Address) bool { return true }})
}

func TestDuplicatesAreFoundOnListedNodesWithMoreHistory(t *testing.T) {
	o := newOffice(t)
	pay := func(reference string) uint64 { return transfer(o.signer, supplier, 1, reference).Height }
	early, middle, recent := pay("early"), pay("middle"), pay("recent")
	pending := ledger.Body{Sender: o.signer.Address(), Nonce: 99, Op: o.plan("pending").Transfer([]int{0})}
	o.pending = []*ledger.Tx{must(o.SignPayment(t.Context(), pending, o.signer))}
	for name, c := range map[string]struct {
		others  []partialNode
		matches int
		pruned  bool
	}{
		"a full node":           {[]partialNode{{}}, 4, false},
		"no filter by payee":    {[]partialNode{{noPayees: true}}, 4, false},
		"a lagging node":        {[]partialNode{{to: recent - 1}}, 4, false},
		"a gap between nodes":   {[]partialNode{{to: early}}, 3, true},
		"a less pruned node":    {[]partialNode{{from: middle}}, 3, true},
		"one lost response":     {[]partialNode{{failures: 1}}, 4, false},
		"no node answers":       {[]partialNode{{down: true}, {failures: 99}}, 2, true},
		"only the last is full": {[]partialNode{{silent: true}, {from: middle}, {to: early}, {}}, 4, false},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := append([]partialNode{{from: recent}}, c.others...)
			o.Client = dialPartial(t, nodes...)
			found, err := compareAll(t, o, o.plan("early", "middle", "recent", "pending"))
			if len(found) != c.matches || IsLimit(err) != c.pruned || (err != nil) != c.pruned {
				t.Errorf("Compare returned %+v, %v", found, err)
			}
			// Two nodes have the recent payment, but it accounts for only one row.
			o.Client = dialPartial(t, nodes...)
			run, review := o.reviewWith(o.plan("early", "middle", "recent", "recent", "pending"), ReviewOptions{Period: 24 * time.Hour})
			if run.Close(); review.Matches != c.matches || review.Pruned != c.pruned {
				t.Errorf("Review returned %+v", review)
			}
		})
	}
}

func TestSpendersHistoryIsSearchedIfAnotherNodesKeyCannotReadThePayer(t *testing.T) {
	o := newOffice(t)
	p := o.plan("INV-1")
	// The devnet has no allowances, so the payment enters the spender's history by being made to the spender.
	p.Spender, p.Rows[0].To = crypto.Address{9, 1}, crypto.Address{9, 1}
	paid := transfer(o.signer, p.Spender, 1, "INV-1")
	o.Client = dialPartial(t, partialNode{from: paid.Height + 1}, partialNode{bound: true})
	if found, err := compareAll(t, o, p); len(found) != 1 || !IsLimit(err) {
		t.Errorf("got %+v, %v; want a duplicate, and an incomplete check", found, err)
	}
}

func TestNodeThatHangsAfterItsStatusDoesNotDelayTheSearchOfAnother(t *testing.T) {
	o := newOffice(t)
	p := o.plan("INV-1", "INV-1", "INV-1")
	paid := must(devnetNode.Pay(t.Context(), p.Payer, p.Transfer([]int{0, 1}), client.PayOptions{}, o.signer))
	var calls atomic.Int32
	var dialed atomic.Bool
	asked, setAsked := context.WithCancel(t.Context())
	defer setAsked()
	hanging := partialNode{before: func(method string) {
		if method == "ledger_listDebits" {
			calls.Add(1)
			setAsked()
			<-t.Context().Done()
		}
	}}
	full := partialNode{before: func(string) {
		if dialed.Load() {
			<-asked.Done()
		}
	}}
	o.Client = dialPartial(t, partialNode{from: paid.Height + 1}, hanging, full)
	dialed.Store(true)
	run, review := o.reviewWith(p, ReviewOptions{Period: 24 * time.Hour})
	if run.Close(); review.Matches != 2 || review.Pruned {
		t.Errorf("got %+v; want two duplicates, and a complete check", review)
	}
	if calls.Load() > 1 {
		t.Error("the search waited for the hanging node to time out")
	}
}
