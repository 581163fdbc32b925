//go:build long

package network

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// gateway starts a proxy for the node, and returns its URL. Each call gets the first non-nil reply from the scripts, or
// is forwarded to the node.
func (s *scenario) gateway(scripts ...gatewayScript) string {
	return newScriptedGateway(s.t, s.node, func(call gatewayCall) *response {
		for _, script := range scripts {
			if reply := script(call); reply != nil {
				return reply
			}
		}
		return nil
	})
}

// replyTo returns a gateway script that gives a fixed reply to every RPC method whose name starts with prefix.
func replyTo(prefix string, reply *response) gatewayScript {
	return func(call gatewayCall) *response {
		if strings.HasPrefix(call.Method, prefix) {
			return reply
		}
		return nil
	}
}

// retaining returns a gateway script that makes the node appear to have no blocks below the height `from`.
func (s *scenario) retaining(from uint64) gatewayScript {
	return func(call gatewayCall) *response {
		switch call.Method {
		case "ledger_status":
			if status, err := s.node.Status(s.t.Context()); err == nil {
				status.EarliestHeight = from
				return resultReply(status)
			}
		case findPayment:
			if s.paidAt() < from {
				return resultReply(wire.FoundPayment{Status: wire.PaymentNone, Height: from})
			}
		}
		return nil
	}
}

// orderTime is the value of `since` in the scenarios. It precedes every test network.
var orderTime = time.Unix(1_600_000_000, 0)

// startingAt returns a gateway script that reports the start of the node's history.
func (s *scenario) startingAt(height uint64, at time.Time, predecessor *ledger.Predecessor) gatewayScript {
	status, err := s.node.Status(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	status.EarliestHeight, status.EarliestBlockTime, status.Predecessor = height, uint64(at.Unix()), predecessor
	status.CatchingUp = false
	return replyTo("ledger_status", resultReply(status))
}

// findsNothing is a gateway script that hides every payment from the lookup.
var findsNothing = replyTo(findPayment, resultReply(wire.FoundPayment{Status: wire.PaymentNone, Height: 1}))

// expectMissingHistory pays through one gateway. The client must send nothing, and ask for a node with more history.
func (s *scenario) expectMissingHistory(scripts ...gatewayScript) {
	s.t.Helper()
	s.call.nodes = []string{s.gateway(append(scripts, s.neverSent)...)}
	if details := s.expect(wire.OutcomeUnknown, s.call).details; !strings.Contains(details, client.NameIdempotencyHistory) ||
		!strings.Contains(details, "add a node") {
		s.t.Errorf("the error is %s", details)
	}
}

// paidAt returns the height of the latest payment to the payee, or 0.
func (s *scenario) paidAt() uint64 {
	for item, err := range s.direct.WholeHistory(s.t.Context(), wire.Subject{Account: &s.call.leg.To}) {
		if err == nil {
			return item.Height
		}
	}
	return 0
}

// neverSent fails the test if the client sends a transaction.
func (s *scenario) neverSent(call gatewayCall) *response {
	if strings.HasPrefix(call.Method, "ledger_send") {
		s.t.Errorf("the client called %s", call.Method)
	}
	return nil
}

// noFunds is a gateway script that reports an insufficient balance, so that the client fails before it signs a payment.
var noFunds = replyTo("ledger_simulate", resultReply(wire.Simulation{Status: "refused",
	Code: uint32(ledger.CodeInsufficientBalance), Authorisers: []wire.Authority{}, Events: []wire.Event{}, InactivePayees: []wire.InactivePayee{}}))

// payWithRestoredStore repeats the payment with a kept store that lacks the key, like an old backup. On a slow machine, the
// client's search for the earlier payment can time out. Callers must therefore use the noFunds script: the client then fails
// instead of paying twice, and this function tries again.
func (s *scenario) payWithRestoredStore(nodes func() []string) (answer clientAnswer) {
	for range triesForOptionalAnswer {
		s.loseStore()
		s.declareStore()
		s.call.nodes = nodes()
		if answer = s.client.pay(s.t, s.call); answer.result != wire.OutcomeFailed {
			break
		}
	}
	return answer
}

// failEachCall runs `play` repeatedly, failing the client's first RPC call, then its second, and so on until no call is
// left. newFault returns the gateway script that injects the current failure.
func (s *scenario) failEachCall(play func(newFault func() gatewayScript)) {
	for turn := int64(1); ; turn++ {
		var reached atomic.Bool
		play(func() gatewayScript {
			var calls atomic.Int64
			return func(call gatewayCall) *response {
				if calls.Add(1) != turn {
					return nil
				}
				reached.Store(true)
				s.t.Logf("call %d fails: %s", turn, call.Method)
				return errorReply(jsonrpc.KindInternal.Code, jsonrpc.KindInternal.Name)
			}
		})
		if !reached.Load() {
			return
		}
	}
}

func (s *scenario) expectAdoptedOrUnknown(answer, paid clientAnswer) {
	s.t.Helper()
	if answer.result != wire.OutcomeUnknown && (answer.result != resultAdopted || answer.hash != paid.hash) {
		s.t.Fatalf("the result is %+v, although %s has paid", answer, paid.hash)
	}
}
