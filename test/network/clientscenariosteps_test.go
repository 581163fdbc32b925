//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const scenarioAmount = 1234

// scenario is the state of one entry of clientScenarios while it runs with one client.
type scenario struct {
	t         *testing.T
	client    scenarioClient
	call      clientCall
	neighbour *crypto.PrivateKey // another funded account

	node   *Client
	direct *client.Client
}

func (s *scenario) expect(result string, call clientCall) clientAnswer {
	s.t.Helper()
	answer := s.client.pay(s.t, call)
	if answer.result != result {
		s.t.Fatalf("the result is %s, want %s: %s", answer.result, result, answer.details)
	}
	return answer
}

// expectSame makes the scenario's payment, and expects the given result with the same transaction hash as `earlier`.
func (s *scenario) expectSame(result string, earlier clientAnswer) {
	s.t.Helper()
	if answer := s.expect(result, s.call); answer.hash != earlier.hash {
		s.t.Fatalf("the receipt is for %s, want %s", answer.hash, earlier.hash)
	}
}

// triesForOptionalAnswer limits the retries of checks that depend on a client's best-effort requests. Those requests
// time out after a few seconds, which can happen on a slow machine.
const triesForOptionalAnswer = 5

func (s *scenario) expectHistoryChanged() {
	s.t.Helper()
	answer := s.client.pay(s.t, s.call)
	for try := 1; try < triesForOptionalAnswer && answer.result == resultPaid; try++ {
		answer = s.client.pay(s.t, s.call)
	}
	if answer.result != wire.NameHistoryChanged {
		s.t.Fatalf("the result is %s, want %s: %s", answer.result, wire.NameHistoryChanged, answer.details)
	}
}

func (s *scenario) expectBalance(want uint64, nodes ...string) {
	s.t.Helper()
	call := s.call
	call.nodes = nodes
	got := s.client.balance(s.t, call)
	for try := 1; try < triesForOptionalAnswer && got != ledger.NewAmount(want); try++ {
		got = s.client.balance(s.t, call)
	}
	if got != ledger.NewAmount(want) {
		s.t.Fatalf("the balance from %v is %s, want %d", nodes, got, want)
	}
}

// expectPayments counts the transactions that paid the payee.
func (s *scenario) expectPayments(want uint64) {
	s.t.Helper()
	var got uint64
	for _, err := range s.direct.WholeHistory(s.t.Context(), wire.Subject{Account: &s.call.leg.To}) {
		if err != nil {
			s.t.Fatal(err)
		}
		got++
	}
	if got != want {
		s.t.Errorf("the payee was paid %d times, want %d", got, want)
	}
}

// elsewhere makes a payment with the Go client and a new, empty idempotency store, as another machine would.
func (s *scenario) elsewhere(call clientCall) clientAnswer {
	s.t.Helper()
	call.nodes, call.store = []string{s.node.URL()}, client.DirectoryStore(s.t.TempDir())
	answer := goClient{}.pay(s.t, call)
	if answer.result != resultPaid {
		s.t.Fatalf("the payment with another store is %s: %s", answer.result, answer.details)
	}
	return answer
}

// sign returns a signed transaction for the scenario's payment, without sending it.
func (s *scenario) sign(nonce ledger.Nonce, validFor time.Duration) *ledger.Tx {
	s.t.Helper()
	memo, err := client.TagMemo("", s.call.key)
	if err != nil {
		s.t.Fatal(err)
	}
	body := ledger.Body{Sender: s.call.leg.From, Nonce: nonce, ValidUntil: ledger.UnixTime(time.Now().Add(validFor).Unix()),
		Memo: memo, Op: &ledger.Transfer{Legs: []ledger.Leg{s.call.leg}}}
	tx, err := s.direct.SignPayment(s.t.Context(), body, client.NewLocalSigner(s.call.payer))
	if err != nil {
		s.t.Fatal(err)
	}
	return tx
}

// record writes an entry for the transaction to the idempotency store, in the format of release 0.4.0.
func (s *scenario) record(version int, tx *ledger.Tx, outcome string, receipt *wire.Receipt) {
	s.t.Helper()
	record := map[string]any{"format": "tallystick-idempotency-record-1", "key": s.call.key,
		"tx": &tx.Body, "bodyHash": tx.BodyHash, "raw": wire.Bytes(tx.Raw), "outcome": outcome}
	if receipt != nil {
		record["receipt"] = receipt
	}
	if created, err := s.call.store.Create(s.t.Context(), s.call.key, version, resultReply(record).Result); !created {
		s.t.Fatalf("record %d was not stored: %v", version, err)
	}
}

// recordLostPayment marks the payment as paid in the idempotency store, with a receipt from a block that
// is not on the chain.
func (s *scenario) recordLostPayment(height uint64) clientAnswer {
	s.t.Helper()
	tx := s.sign(0, time.Hour)
	s.record(1, tx, wire.OutcomeUnknown, nil)
	s.record(2, tx, wire.OutcomePaid, &wire.Receipt{Hash: tx.Hash, BodyHash: tx.BodyHash, Height: height, BlockHash: crypto.Keccak256([]byte("lost")),
		BlockTime: uint64(time.Now().Unix()), Sender: tx.Sender, Kind: "transfer", Status: "applied", Events: []wire.Event{}})
	return clientAnswer{hash: tx.Hash}
}

// intercept routes the client through a proxy that gives a fixed reply to one RPC method.
func (s *scenario) intercept(method string, reply *response) {
	s.call.nodes = []string{s.gateway(replyTo(method, reply))}
}

// expectUnknownAfter answers every ledger_findPayment call with the given reply. The client must report an unknown
// outcome, and must not store or send a transaction.
func (s *scenario) expectUnknownAfter(reply *response) {
	var lookups atomic.Int64
	s.call.nodes = []string{newScriptedGateway(s.t, s.node, func(call gatewayCall) *response {
		switch {
		case call.Method == findPayment:
			lookups.Add(1)
			return reply
		case strings.HasPrefix(call.Method, "ledger_send"):
			s.t.Errorf("the client called %s", call.Method)
		}
		return nil
	})}
	// The client may retry until it times out. Start with a short timeout, and double it until the client has made a
	// request to ledger_findPayment.
	for s.call.timeout = time.Second / 2; lookups.Load() == 0 && s.call.timeout < stallTimeout; s.call.timeout *= 2 {
		s.expect(wire.OutcomeUnknown, s.call)
	}
	if _, version, err := s.call.store.Load(s.t.Context(), s.call.key); lookups.Load() == 0 || version != 0 || err != nil {
		s.t.Errorf("after %d lookups, the store has %d records: %v", lookups.Load(), version, err)
	}
}

// laggingNode starts a proxy that simulates a lagging node. After freeze is called, the proxy reports that it is catching
// up, and replays its earlier responses.
func (s *scenario) laggingNode() (url string, freeze func()) {
	var frozen atomic.Bool
	var answers sync.Map
	return newScriptedGateway(s.t, s.node, func(call gatewayCall) *response {
		q := Ask(call.Method, call.Params...)
		if q.Method == "ledger_status" {
			status, err := s.node.Status(s.t.Context())
			if err != nil {
				return nil
			}
			status.CatchingUp = frozen.Load()
			return resultReply(status)
		}
		result, err := s.node.Call(s.t.Context(), q)
		if err != nil {
			return nil
		}
		earliest, _ := answers.LoadOrStore(fmt.Sprint(q.Method, q.Params), result)
		return resultReply(earliest.(json.RawMessage))
	}), func() { frozen.Store(true) }
}

func (s *scenario) loseStore() {
	if err := os.RemoveAll(string(s.call.store)); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scenario) declareStore() {
	if err := s.direct.DeclareStoreKept(s.t.Context(), s.call.store); err != nil {
		s.t.Fatal(err)
	}
}
