//go:build long

package network

import (
	"strings"
	"sync/atomic"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// gateway returns the URL of a gateway that gives each call to the scripts in turn, until one answers it.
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

// replyTo answers the methods that have the prefix.
func replyTo(prefix string, reply *response) gatewayScript {
	return func(call gatewayCall) *response {
		if strings.HasPrefix(call.Method, prefix) {
			return reply
		}
		return nil
	}
}

// retaining makes the node appear to have joined at a height, or to have pruned the blocks before it.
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

// noFunds makes a new payment fail before it is signed.
var noFunds = replyTo("ledger_simulate", resultReply(wire.Simulation{Status: "refused",
	Code: uint32(ledger.CodeInsufficientBalance), Authorisers: []wire.Authority{}, Events: []wire.Event{}}))

// payWithLostStore calls through gateways with noFunds, so that it can start again if a stall has hidden a node's optional answer.
func (s *scenario) payWithLostStore(nodes func() []string) (answer clientAnswer) {
	for range triesForOptionalAnswer {
		s.loseStore()
		s.call.nodes = nodes()
		if answer = s.client.pay(s.t, s.call); answer.result != wire.OutcomeFailed {
			break
		}
	}
	return answer
}

// failEachCall plays once for each call that the client makes. The function newFault returns a script that fails that call.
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
