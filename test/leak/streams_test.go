//go:build long

package leak

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/native"
)

// A stream reads from an open subscription or from the explorer's event stream. It returns all messages up to the one
// that announces the latest block or the pending transaction `last`.
type stream func(last *ledger.Tx) *answer

func read(streams []stream, last *ledger.Tx) (answers []*answer) {
	for _, received := range streams {
		answers = append(answers, received(last))
	}
	return answers
}

// subscriptionOptions returns the options to test for a kind of subscription. Those in `complete` match the test's final
// block or pending transaction, which tells the reader when to stop. Those in `narrow` may match nothing.
func (c *chain) subscriptionOptions(entry string, subjects []subject) (complete, narrow []any) {
	start := object{"height": 0, "index": -2}
	switch entry {
	case "ledger_subscribe " + native.FollowBlocks:
		return []any{nil, object{"cursor": start}}, nil
	case "ledger_subscribe " + native.FollowReceipts:
		for _, s := range subjects {
			narrow = append(narrow, object{"cursor": start, "account": s.account()}, object{"cursor": start, "account": s.hold},
				object{"cursor": start, "reference": s.reference})
		}
		return []any{
			nil, object{"cursor": start}, object{"cursor": start, "account": address(customer)}, object{"cursor": start, "asset": c.eur},
			object{"cursor": start, "member": address(member)}, object{"cursor": start, "reference": ownReference},
		}, narrow
	case "eth_subscribe " + eth.FollowHeads:
		return []any{nil}, nil
	case "eth_subscribe " + eth.FollowLogs:
		for _, s := range subjects {
			narrow = append(narrow, c.logFilters(s)[2:]...)
		}
		return []any{nil, object{"address": c.eur}}, narrow
	case "eth_subscribe " + eth.FollowPending:
		return []any{false, true}, nil
	}
	c.t.Fatalf("%s: no options: add them to subscriptionOptions", entry)
	return nil, nil
}

// openStreams opens every kind of subscription, and the explorer's event stream. Subscriptions whose filter may match
// nothing are returned last, so that a leaked notification has the most time to arrive before they are read.
func (tb *tables) openStreams(c *client, subjects []subject) []stream {
	var first, last []stream
	for _, method := range slices.Sorted(maps.Keys(subscriptionKinds)) {
		for _, kind := range slices.Sorted(maps.Keys(subscriptionKinds[method])) {
			entry := method + " " + kind
			complete, narrow := tb.subscriptionOptions(entry, subjects)
			for _, options := range complete {
				first = append(first, tb.subscribe(c, call{entry: entry, text: request(method, kind, options)}, true))
			}
			for _, options := range narrow {
				last = append(last, tb.subscribe(c, call{entry: entry, text: request(method, kind, options)}, false))
			}
		}
	}
	for _, s := range subjects {
		first = append(first, tb.follow(c, "?after=0&account="+s.account().String()))
	}
	first = append(first, tb.follow(c, "?after=0&account="+address(customer).String()))
	first = append(first, tb.follow(c, "?after=0&notify=true&account="+address(customer).String()))
	return slices.Concat(first, []stream{tb.follow(c, ""), tb.follow(c, "?after=0")}, last)
}

func (tb *tables) subscribe(c *client, what call, complete bool) stream {
	s := c.dial()
	a := s.send(what)
	return func(last *ledger.Tx) *answer {
		if !a.succeeded() {
			return a
		}
		ends := []string{last.Hash.String(), tb.blockHash(tb.Height()).String()}
		message := ""
		if !complete { // the filter may match nothing, so use the reply to a dummy call as the end marker
			message, ends = s.send(call{text: request("eth_chainId")}).body, []string{`"id":1,`}
		}
		for a.body += message; !slices.ContainsFunc(ends, func(end string) bool { return strings.Contains(message, end) }); {
			message = s.read()
			a.body += "\n" + message
		}
		return a
	}
}

// follow opens the explorer's live stream.
func (tb *tables) follow(c *client, query string) stream {
	what := call{entry: liveStream, text: api.Prefix + "/events" + query}
	response := c.open(what, "")
	tb.t.Cleanup(func() { response.Body.Close() })
	return func(*ledger.Tx) *answer {
		var received strings.Builder
		lines, end := bufio.NewScanner(io.TeeReader(response.Body, &received)), fmt.Sprint("id: ", tb.Height())
		lines.Buffer(nil, 1<<20)
		for lines.Scan() && lines.Text() != end {
		}
		for lines.Scan() && lines.Text() != "" { // the rest of the last event
		}
		return &answer{what, response.StatusCode, response.Header, received.String()}
	}
}

// filterMethods are the methods that accept a filter's ID.
var filterMethods = []string{"eth_getFilterChanges", "eth_getFilterLogs", "eth_uninstallFilter"}

// A filter is an installed Ethereum filter.
type filter struct {
	created call
	id      string
}

// installFilters makes each call that creates a filter.
func installFilters(c *client, calls []call) (filters []filter) {
	for _, what := range calls {
		var response struct{ Result string }
		if createsFilter(what) && json.Unmarshal([]byte(c.send(what).body), &response) == nil && response.Result != "" {
			filters = append(filters, filter{what, response.Result})
		}
	}
	return filters
}

func createsFilter(c call) bool {
	return strings.HasPrefix(c.entry, "eth_new") && strings.HasSuffix(c.entry, "Filter")
}

// poll reads and uninstalls the Ethereum filters. It returns each response twice: once attributed to the polling method,
// and once to the method that created the filter.
func poll(c *client, filters []filter) (answers []*answer) {
	for _, f := range filters {
		for _, method := range filterMethods {
			a := c.send(call{entry: method, text: request(method, f.id), knowledge: knowledge{implied: f.created.text}})
			created := *a
			created.entry = f.created.entry
			answers = append(answers, a, &created)
		}
	}
	return answers
}
