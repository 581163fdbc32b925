package network

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// History records the calls of clients that share one account. Each client uses a single validator: it reads the
// account's nonce and sends a payment with that nonce, racing the other clients.
//
// Check verifies that the responses are consistent with a single ledger (docs/internals/decisions/0029).
type History struct {
	n        *Network
	began    time.Time
	cancel   context.CancelFunc
	done     sync.WaitGroup
	stopping atomic.Bool

	mu    sync.Mutex
	calls []porcupine.Operation // ClientId is the validator; guarded by mu
	last  string                // the latest failed call, for timeout messages; guarded by mu
}

// account is the state of the shared account, and the result of a read.
type account struct{ nonce, balance uint64 } // nonce is the next unspent nonce

// read is the operation that reads the account.
type read struct{}

// payment is the operation that pays from the account.
type payment struct{ nonce, amount uint64 }

// outcome is the result of a payment.
type outcome string

const (
	applied outcome = "applied"
	taken   outcome = "nonceSpent"          // another payment used the nonce
	short   outcome = "insufficientBalance" // the nonce remains unspent
)

// RecordHistory starts one client per validator.
func (n *Network) RecordHistory(seed uint64) *History {
	ctx, cancel := context.WithCancel(context.Background())
	h := &History{n: n, began: time.Now(), cancel: cancel}
	for i := range n.validators {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		h.done.Go(func() { h.work(ctx, i, random) })
	}
	n.t.Cleanup(h.end)
	return h
}

func (h *History) end() {
	h.cancel()
	h.done.Wait()
}

// work pays and reads at validator i.
func (h *History) work(ctx context.Context, i int, random *rand.Rand) {
	for !h.stopping.Load() && ctx.Err() == nil {
		before, ok := h.read(ctx, i)
		if !ok {
			return
		}
		// Each client uses different amounts, so that their transactions differ.
		amount := random.Uint64N(1000)*uint64(len(h.n.validators)) + uint64(i) + 1
		if random.IntN(8) == 0 {
			amount += funds
		}
		if !h.pay(ctx, i, payment{before.nonce, amount}) {
			return
		}
	}
}

// read reads the shared account at validator i. It returns false if the recording ends first.
func (h *History) read(ctx context.Context, i int) (account, bool) {
	began := time.Since(h.began)
	for ctx.Err() == nil {
		var a wire.Account
		err := h.n.RPC(i).Read(ctx, &a, Ask("ledger_getAccount", address(sharedAccount)))
		if err != nil {
			h.failed(ctx, i, err)
			continue
		}
		state := account{nonce: a.NextNonce}
		for _, b := range a.Balances {
			if b.Asset == h.n.Ledger.Settlement {
				state.balance = b.Available.Uint256().Uint64()
			}
		}
		h.record(i, read{}, state, began)
		return state, true
	}
	return account{}, false
}

// pay retries a payment at validator i until it has an outcome. It returns false if the recording ends
// first.
func (h *History) pay(ctx context.Context, i int, p payment) bool {
	began := time.Since(h.began)
	question := Ask("ledger_sendRawTransactionSync", wire.Bytes(h.n.Transfer(sharedAccount, ledger.Nonce(p.nonce), p.amount, 0)), receiptWithin)
	for ctx.Err() == nil {
		var receipt wire.Receipt
		err := h.n.RPC(i).Read(ctx, &receipt, question)
		if err == nil {
			h.record(i, p, outcome(receipt.Status), began)
			return true
		}
		if rpcErr, answered := isRPCError(err); answered && rpcErr.Code == wire.CodeRejected {
			var data struct{ Name string }
			if err := json.Unmarshal(rpcErr.Data, &data); err != nil || data.Name != "duplicateNonce" { // a competing payment is still pending
				h.record(i, p, outcome(data.Name), began)
				return true
			}
		}
		h.failed(ctx, i, err)
	}
	return false
}

// record adds a completed call.
func (h *History) record(i int, input, output any, began time.Duration) {
	ended := time.Since(h.began)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, porcupine.Operation{ClientId: i, Input: input, Output: output, Call: int64(began), Return: int64(ended)})
}

// failed records a failed call to validator i, and waits before the retry.
func (h *History) failed(ctx context.Context, i int, err error) {
	h.mu.Lock()
	h.last = fmt.Sprintf("%s: %v", h.n.validators[i].name(), err)
	h.mu.Unlock()
	pause(ctx, retryDelay)
}

// Check waits for outstanding calls, and fails the test unless the history is consistent. It returns the
// numbers of payments and reads.
func (h *History) Check() (payments, reads int) {
	h.n.t.Helper()
	h.stopping.Store(true)
	h.n.Join("the last payments from the shared account have an outcome", &h.done, func() string {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.last
	})
	if view, shown := impossible(len(h.n.validators), h.calls); view != "" {
		page := filepath.Join(h.n.t.ArtifactDir(), "history.html")
		h.n.t.Fatalf("inconsistent history in %s; see %s, which -artifacts preserves (%v)", view, page, porcupine.VisualizePath(ledgerModel, shown, page))
	}
	for _, c := range h.calls {
		if _, reads := c.Input.(read); !reads {
			payments++
		}
	}
	return payments, len(h.calls) - payments
}

// impossible checks each view of the calls (see seenBy). It returns a description of the first inconsistent view
// and its linearization details, or "" if all views are consistent. Payments must be linearizable across the
// network. Each validator's reads must reflect all of its earlier responses.
func impossible(validators int, calls []porcupine.Operation) (view string, shown porcupine.LinearizationInfo) {
	for i := range validators + 1 {
		result, info := porcupine.CheckOperationsVerbose(ledgerModel, seenBy(i, validators, calls), stallTimeout)
		if result == porcupine.Ok {
			continue
		}
		view = fmt.Sprintf("the responses of validator%d", i)
		if i == validators {
			view = "the payments of all validators"
		}
		if result == porcupine.Unknown {
			view += ", which could not be verified within " + stallTimeout.String()
		}
		return view, info
	}
	return "", shown
}

// seenBy returns the calls in one view. A validator's view contains the calls sent to that validator. It also
// contains the payments sent to other validators, which may become visible at any later time. If view equals
// the number of validators, the result is the whole network's view: all payments with their real times, and no
// reads.
func seenBy(view, validators int, calls []porcupine.Operation) []porcupine.Operation {
	var seen []porcupine.Operation
	for _, c := range calls {
		_, pays := c.Input.(payment)
		switch {
		case view == c.ClientId, view == validators && pays:
		case pays && c.Output == applied:
			c.Return = math.MaxInt64
		default:
			continue
		}
		seen = append(seen, c)
	}
	return seen
}

// ledgerModel is the sequential specification of the shared account.
var ledgerModel = porcupine.Model{
	Init: func() any { return account{0, funds} },
	Step: func(state, input, output any) (bool, any) {
		now := state.(account)
		p, pays := input.(payment)
		switch {
		case !pays:
			return output == now, now
		case output == taken:
			return p.nonce < now.nonce, now
		case output == short:
			return p.amount > now.balance, now
		}
		return output == applied && p.nonce == now.nonce && p.amount <= now.balance, account{now.nonce + 1, now.balance - p.amount}
	},
}
