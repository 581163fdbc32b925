//go:build long

package network

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

const findPayment = "ledger_findPayment"

// clientScenarios specifies how every client handles idempotency keys. Each scenario has its own payer, payee and
// idempotency store. The method `elsewhere` always pays with the Go client, so the scenarios also check that the other
// clients recognise the Go client's payments.
var clientScenarios = []struct {
	name     string
	payments uint64 // the number of payments that the ledger must have afterwards
	play     func(s *scenario)
}{
	{"a repeat returns the first receipt, with or without the store", 1, func(s *scenario) {
		first := s.expect(resultPaid, s.call)
		s.expectSame(resultPaid, first)
		s.loseStore()
		s.expectSame(resultAdopted, first)
		s.expectSame(resultAdopted, first)
	}},
	{"a payment that emptied the account is adopted", 1, func(s *scenario) {
		s.call.leg.Amount = ledger.NewAmount(funds)
		s.expectSame(resultAdopted, s.elsewhere(s.call))
	}},
	{"a pending payment is adopted", 1, func(s *scenario) {
		tx := s.sign(0, time.Hour)
		s.intercept(findPayment, resultReply(wire.FoundPayment{Status: wire.PaymentPending, Height: 1, Raw: tx.Raw}))
		s.expectSame(resultAdopted, clientAnswer{hash: tx.Hash})
	}},
	{"a restored failure does not hide the retry that paid", 1, func(s *scenario) {
		tx := s.sign(0, -time.Hour)
		s.record(1, tx, wire.OutcomeUnknown, nil)
		s.record(2, tx, wire.OutcomeFailed, nil)
		s.expectSame(resultAdopted, s.elsewhere(s.call))
	}},
	{"a restored attempt that expired does not hide the retry that paid", 1, func(s *scenario) {
		s.record(1, s.sign(7, -time.Hour), wire.OutcomeUnknown, nil)
		s.expectSame(resultAdopted, s.elsewhere(s.call))
	}},
	{"a restored attempt that lost its nonce does not hide the retry that paid", 1, func(s *scenario) {
		s.record(1, s.sign(0, time.Hour), wire.OutcomeUnknown, nil)
		other := s.call
		other.key, other.leg.To = "another invoice", ledgertest.Address("another payee")
		s.elsewhere(other)
		s.expectSame(resultAdopted, s.elsewhere(s.call))
	}},
	{"joined and pruned nodes do not hide a payment, in any order", 1, func(s *scenario) {
		first := s.elsewhere(s.call)
		joined, pruned := s.gateway(noFunds, s.retaining(s.paidAt()+9)), s.gateway(noFunds, s.retaining(s.paidAt()+1))
		keeper := s.gateway(noFunds, s.retaining(s.paidAt()))
		for i, nodes := range [][]string{{joined, pruned, keeper}, {joined, keeper, pruned}, {pruned, joined, keeper},
			{pruned, keeper, joined}, {keeper, joined, pruned}, {keeper, pruned, joined}} {
			if answer := s.payWithRestoredStore(func() []string { return nodes }); answer != receiptAnswer(first.hash, true) {
				s.t.Errorf("order %d: %+v", i, answer)
			}
		}
	}},
	{"a new store does not take a short history for unpaid", 1, func(s *scenario) {
		first := s.elsewhere(s.call)
		s.expectMissingHistory(findsNothing, s.startingAt(2, orderTime, nil))
		s.expectMissingHistory(findsNothing, s.startingAt(1, orderTime, new(ledger.Predecessor)))
		s.expectMissingHistory(findsNothing, s.startingAt(0, time.Unix(0, 0), nil))
		s.call.nodes = append(s.call.nodes, s.node.URL())
		s.expectSame(resultAdopted, first)
	}},
	{"since and a skipped lookup pay on a pruned node, but do not mark the store", 2, func(s *scenario) {
		pruned := s.startingAt(2, orderTime, nil)
		s.call.nodes = []string{s.gateway(pruned)}
		dated, skipped := s.call, s.call
		dated.key, dated.since = "dated", orderTime.Add(time.Hour)
		skipped.key, skipped.skipLookup = "skipped", true
		s.expect(resultPaid, dated)
		s.expect(resultPaid, skipped)
		s.expectMissingHistory(pruned)
	}},
	{"a store that has seen a complete history pays after its node prunes", 3, func(s *scenario) {
		s.expect(resultPaid, s.call)
		s.call.key, s.call.nodes = "second", []string{s.gateway(s.startingAt(2, orderTime, nil))}
		s.expect(resultPaid, s.call)
		s.call.key = "third"
		if answer := (goClient{}).pay(s.t, s.call); answer.result != resultPaid {
			s.t.Errorf("the Go client does not share the mark: %+v", answer)
		}
	}},
	{"a declared store pays on a pruned node, but since still needs the history", 1, func(s *scenario) {
		s.declareStore()
		s.call.since = orderTime
		s.expectMissingHistory(s.startingAt(2, orderTime, nil))
		s.call.since, s.call.nodes = time.Time{}, []string{s.gateway(s.startingAt(2, orderTime, nil))}
		s.expect(resultPaid, s.call)
	}},
	{"a store of 0.8.0 finishes its attempt and pays new keys on a pruned node", 2, func(s *scenario) {
		own := s.sign(7, time.Hour)
		s.record(1, own, wire.OutcomeUnknown, nil)
		if err := os.Remove(filepath.Join(string(s.call.store), "explicit-marks")); err != nil {
			s.t.Fatal(err)
		}
		s.call.nodes = []string{s.gateway(s.startingAt(2, orderTime, nil))}
		s.expectSame(resultPaid, clientAnswer{hash: own.Hash})
		s.call.key = "second"
		s.expect(resultPaid, s.call)
	}},
	{"an unmarked store finishes its attempt on a pruned node", 1, func(s *scenario) {
		own := s.sign(7, time.Hour)
		s.record(1, own, wire.OutcomeUnknown, nil)
		s.call.nodes = []string{s.gateway(s.startingAt(2, orderTime, nil))}
		s.expectSame(resultPaid, clientAnswer{hash: own.Hash})
	}},
	{"dead and failing nodes with more history do not stop a kept store's payment", 1, func(s *scenario) {
		s.declareStore()
		indexing := replyTo(findPayment, errorReply(jsonrpc.KindIndexing.Code, jsonrpc.KindIndexing.Name))
		s.call.nodes = []string{s.gateway(s.retaining(2)), "http://" + devnettest.FreeAddress(s.t), s.gateway(indexing)}
		s.expect(resultPaid, s.call)
	}},
	{"since needs an hour of earlier history", 1, func(s *scenario) {
		s.call.since = orderTime
		s.expectMissingHistory(s.startingAt(2, orderTime.Add(time.Second-time.Hour), nil))
		s.expectMissingHistory(s.startingAt(1, orderTime, new(ledger.Predecessor)))
		s.expectMissingHistory(s.startingAt(0, time.Unix(0, 0), nil))
		s.expectMissingHistory(replyTo(findPayment, errorReply(jsonrpc.CodeMethodNotFound, jsonrpc.KindMethod.Name)))
		s.call.nodes = []string{s.gateway(s.startingAt(3, orderTime, nil)), s.gateway(s.startingAt(2, orderTime.Add(-time.Hour), nil))}
		s.expect(resultPaid, s.call)
	}},
	{"since accepts a complete history, and is no part of the payment", 1, func(s *scenario) {
		s.call.since = orderTime
		s.call.nodes = append(s.call.nodes, "http://"+devnettest.FreeAddress(s.t))
		first := s.expect(resultPaid, s.call)
		s.call.since, s.call.nodes = orderTime.Add(time.Minute), s.call.nodes[1:]
		s.expectSame(resultPaid, first)
		s.loseStore()
		s.call.nodes = []string{s.gateway(s.startingAt(2, orderTime, nil))}
		s.expectSame(resultAdopted, first)
	}},
	{"since does not pay again while the node with the payment fails", 1, func(s *scenario) {
		first := s.elsewhere(s.call)
		joined := s.gateway(s.neverSent, findsNothing, s.startingAt(2, orderTime, nil))
		s.intercept(findPayment, errorReply(jsonrpc.KindBound.Code, jsonrpc.KindBound.Name))
		s.call.since, s.call.nodes = orderTime, []string{joined, s.call.nodes[0]}
		s.expect(wire.OutcomeUnknown, s.call)
		s.call.nodes[1] = s.node.URL()
		s.expectSame(resultAdopted, first)
	}},
	{"since withholds stored and pending attempts until the history is searched", 1, func(s *scenario) {
		tx, joined := s.sign(7, time.Hour), s.startingAt(2, orderTime, nil)
		s.call.since = orderTime
		s.record(1, tx, wire.OutcomeUnknown, nil)
		s.expectMissingHistory(joined)
		s.loseStore()
		pending := replyTo(findPayment, resultReply(wire.FoundPayment{Status: wire.PaymentPending, Height: 1, Raw: tx.Raw}))
		s.expectMissingHistory(joined, pending)
		s.call.nodes = []string{s.gateway(joined, pending), s.node.URL()}
		s.expectSame(resultAdopted, clientAnswer{hash: tx.Hash})
	}},
	{"since notices pruning just before the lookup", 0, func(s *scenario) {
		var asked atomic.Bool
		pruned := s.startingAt(2, orderTime, nil)
		s.call.since = orderTime
		s.expectMissingHistory(func(call gatewayCall) *response {
			if asked.CompareAndSwap(false, call.Method == findPayment) {
				return nil
			}
			return pruned(call)
		})
	}},
	{"a job that returns to its first store adopts the second store's payment", 1, func(s *scenario) {
		s.record(1, s.sign(7, time.Hour), wire.OutcomeUnknown, nil)
		second := s.call
		second.store = client.DirectoryStore(s.t.TempDir())
		paid := s.expect(resultPaid, second)
		s.expectSame(resultAdopted, paid)
		s.expectSame(resultAdopted, paid)
	}},
	{"an attempt is withheld while another is pending, and not while it is pending itself", 1, func(s *scenario) {
		pending := func(tx *ledger.Tx) *response {
			return resultReply(wire.FoundPayment{Status: wire.PaymentPending, Height: 1, Raw: tx.Raw})
		}
		own := s.sign(7, time.Hour)
		s.record(1, own, wire.OutcomeUnknown, nil)
		s.call.nodes = []string{s.gateway(s.neverSent, replyTo(findPayment, pending(s.sign(0, time.Hour))))}
		s.expect(wire.OutcomeUnknown, s.call)
		s.intercept(findPayment, pending(own))
		s.expectSame(resultPaid, clientAnswer{hash: own.Hash})
	}},
	{"a failed lookup withholds an attempt, unless the lookup is skipped", 1, func(s *scenario) {
		s.record(1, s.sign(7, time.Hour), wire.OutcomeUnknown, nil)
		s.intercept(findPayment, errorReply(jsonrpc.KindBound.Code, jsonrpc.KindBound.Name))
		s.expect(wire.OutcomeUnknown, s.call)
		s.expectPayments(0)
		s.call.skipLookup = true
		s.expect(resultPaid, s.call)
	}},
	{"an attempt's own receipt is not adopted, nor hidden by a failed call", 1, func(s *scenario) {
		own := s.sign(7, time.Hour)
		if _, err := s.direct.SubmitAndWait(s.t.Context(), own.Raw); err != nil {
			s.t.Fatal(err)
		}
		for _, method := range []string{findPayment, "ledger_getOutcome"} {
			s.loseStore()
			s.record(1, own, wire.OutcomeUnknown, nil)
			s.intercept(method, errorReply(jsonrpc.KindInternal.Code, jsonrpc.KindInternal.Name))
			s.expectSame(resultPaid, clientAnswer{hash: own.Hash})
		}
	}},
	{"each call of a new payment fails in turn", 1, func(s *scenario) {
		s.failEachCall(func(newFault func() gatewayScript) {
			s.loseStore()
			s.call.leg.To[0]++
			s.call.nodes = []string{s.gateway(newFault())}
			result := s.client.pay(s.t, s.call).result
			if result == wire.OutcomeFailed {
				s.expectPayments(0)
			}
			if result != resultPaid {
				s.expect(resultPaid, s.call)
			}
			s.expectPayments(1)
		})
	}},
	{"each call of a returning job fails in turn", 1, func(s *scenario) {
		paid := s.elsewhere(s.call)
		s.failEachCall(func(newFault func() gatewayScript) {
			s.loseStore()
			s.record(1, s.sign(7, time.Hour), wire.OutcomeUnknown, nil)
			s.call.nodes = []string{s.gateway(s.neverSent, newFault())}
			s.expectAdoptedOrUnknown(s.client.pay(s.t, s.call), paid)
		})
	}},
	{"each call to a joined and a full node fails in turn", 1, func(s *scenario) {
		paid := s.elsewhere(s.call)
		s.failEachCall(func(newFault func() gatewayScript) {
			s.expectAdoptedOrUnknown(s.payWithRestoredStore(func() []string {
				fault := newFault()
				return []string{s.gateway(noFunds, fault, s.retaining(s.paidAt()+1)), s.gateway(noFunds, fault)}
			}), paid)
		})
	}},
	{"another sender's copy of the tag does not count", 2, func(s *scenario) {
		copied := s.call
		copied.payer = s.neighbour
		copied.leg.From = copied.payer.Address()
		s.elsewhere(copied)
		s.expect(resultPaid, s.call)
	}},
	{"separate stores can use one key for different payments", 2, func(s *scenario) {
		other := s.call
		other.leg.Reference = "another program's"
		s.elsewhere(other)
		own := s.expect(resultPaid, s.call)
		s.expect(client.NameIdempotencyConflict, other)
		s.loseStore()
		s.expectSame(resultAdopted, own)
	}},
	{"the lookup can be skipped", 2, func(s *scenario) {
		s.elsewhere(s.call)
		s.call.skipLookup = true
		s.expect(resultPaid, s.call)
	}},
	{"a node without the lookup leaves the outcome unknown, even with a kept store", 1, func(s *scenario) {
		s.elsewhere(s.call)
		lacksMethod := replyTo(findPayment, errorReply(jsonrpc.CodeMethodNotFound, jsonrpc.KindMethod.Name))
		s.expectMissingHistory(lacksMethod)
		s.declareStore()
		s.expectMissingHistory(lacksMethod)
	}},
	{"a node without the lookup does not hide another node's answer", 1, func(s *scenario) {
		first := s.elsewhere(s.call)
		s.intercept(findPayment, errorReply(jsonrpc.CodeMethodNotFound, jsonrpc.KindMethod.Name))
		s.call.nodes = append(s.call.nodes, s.node.URL())
		s.expectSame(resultAdopted, first)
	}},
	{"an unfinished index leaves the outcome unknown", 0, func(s *scenario) {
		s.expectUnknownAfter(errorReply(jsonrpc.KindIndexing.Code, jsonrpc.KindIndexing.Name))
	}},
	{"a failed lookup leaves the outcome unknown", 0, func(s *scenario) {
		s.expectUnknownAfter(errorReply(jsonrpc.KindInternal.Code, jsonrpc.KindInternal.Name))
	}},
	{"an empty answer leaves the outcome unknown", 0, func(s *scenario) {
		s.expectUnknownAfter(resultReply(struct{}{}))
	}},
	{"an answer about another payment is not adopted", 0, func(s *scenario) {
		s.call.leg.Reference = "another program's"
		other := s.sign(0, time.Hour)
		s.call.leg.Reference = "own"
		s.expectUnknownAfter(resultReply(wire.FoundPayment{Status: wire.PaymentPending, Height: 1, Raw: other.Raw}))
	}},
	{"a receipt from a replaced block is an error that pays nothing", 0, func(s *scenario) {
		s.recordLostPayment(1)
		s.expectHistoryChanged()
		s.expectHistoryChanged()
	}},
	{"a lagging node does not void a receipt", 0, func(s *scenario) {
		s.expectSame(resultPaid, s.recordLostPayment(1_000_000))
	}},
	{"a pruned node does not void a receipt", 0, func(s *scenario) {
		stored := s.recordLostPayment(1)
		s.call.nodes = []string{newScriptedGateway(s.t, s.node, func(call gatewayCall) *response {
			if strings.Contains(call.Method, "Block") {
				return errorReply(jsonrpc.KindNotRetained.Code, jsonrpc.KindNotRetained.Name)
			}
			return nil
		})}
		s.expectSame(resultPaid, stored)
	}},
	{"an unreachable node does not void a receipt", 1, func(s *scenario) {
		s.call.nodes = append(s.call.nodes, "http://"+devnettest.FreeAddress(s.t))
		first := s.expect(resultPaid, s.call)
		s.call.nodes = s.call.nodes[1:]
		s.expectSame(resultPaid, first)
	}},
	{"reads leave a node that is behind", 1, func(s *scenario) {
		frozen, freeze := s.laggingNode()
		s.expectBalance(funds, frozen)
		freeze()
		s.elsewhere(s.call)
		s.expectBalance(funds-scenarioAmount, frozen, s.node.URL())
		s.expectBalance(funds, frozen) // if only the lagging node is available, the client returns its stale balance
	}},
}

// The Go client, the command line and the TypeScript package behave alike in every scenario.
func TestAllClientsHandleIdempotencyKeysAlike(t *testing.T) {
	t.Parallel()
	clients := []scenarioClient{goClient{}, commandClient{Build(t)}}
	if buildTypeScript(t) {
		clients = append(clients, typeScriptClient{})
	}
	var payers []string
	for _, c := range clients {
		for _, row := range clientScenarios {
			payers = append(payers, c.name()+row.name, c.name()+row.name+" neighbour")
		}
	}
	n := New(t, 1, Options{People: payers})
	n.StartAll()
	direct, err := client.Dial(t.Context(), n.RPC(0).URL())
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	asset, err := direct.Asset(t.Context(), Second)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	for _, c := range clients {
		running.Go(func() {
			for _, row := range clientScenarios {
				t.Run(c.name()+"/"+row.name, func(t *testing.T) {
					payer, payee := ledgertest.Key(c.name()+row.name), ledgertest.Address(t.Name())
					s := &scenario{t: t, client: c, node: n.RPC(0), direct: direct, neighbour: ledgertest.Key(c.name() + row.name + " neighbour")}
					s.call = clientCall{network: n.Ledger, nodes: []string{s.node.URL()}, home: t.TempDir(), store: client.DirectoryStore(t.TempDir()),
						key: "invoice-17", payer: payer, timeout: stallTimeout,
						leg: ledger.Leg{From: payer.Address(), To: payee, Asset: asset.Asset, Amount: ledger.NewAmount(scenarioAmount), Reference: "own"}}
					row.play(s)
					s.expectPayments(row.payments)
				})
			}
		})
	}
}
