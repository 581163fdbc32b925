//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The pause after each payment is random. Its maximum is trickleRest times the payment's duration, clamped to the two
// bounds below. A slow machine therefore produces fewer blocks, so recovering nodes have less to replay.
const (
	trickleRest                      = 20
	minTricklePause, maxTricklePause = 600 * time.Millisecond, 4 * time.Second
)

// trickle is a light load generator. It sends one payment at a time to a random node, ready or not, and keeps the
// receipts. Unlike Load, it uses little CPU and tolerates nodes that lack old blocks.
type trickle struct {
	n    *Network
	stop func() // stops sending, without waiting for the current payment's receipt

	mu       sync.Mutex // guards the fields below until stop returns
	receipts []keptReceipt
	failure  error // the error of the latest payment attempt, if any
}

type keptReceipt struct {
	parsed wire.Receipt
	raw    json.RawMessage
}

func (n *Network) startTrickle(seed uint64) *trickle {
	ctx, cancel := context.WithCancel(n.t.Context())
	var done sync.WaitGroup
	p := &trickle{n: n, stop: func() {
		cancel()
		done.Wait()
	}}
	done.Go(func() { p.run(ctx, rand.New(rand.NewPCG(seed, 0))) })
	n.t.Cleanup(p.stop)
	return p
}

func (p *trickle) run(ctx context.Context, random *rand.Rand) {
	for nonce := ledger.Nonce(0); ctx.Err() == nil; {
		delay := pollInterval
		if to := random.IntN(len(p.n.validators)); p.n.Running(to) {
			began := time.Now()
			if p.send(ctx, to, nonce) {
				nonce++
			}
			delay = time.Duration(random.Int64N(int64(min(max(trickleRest*time.Since(began), minTricklePause), maxTricklePause))))
		}
		pause(ctx, delay)
	}
}

// send reports whether a node returned a receipt. Every attempt with one nonce sends the same bytes.
func (p *trickle) send(ctx context.Context, to int, nonce ledger.Nonce) bool {
	transfer := p.n.Transfer(loadAccounts, nonce, 1+uint64(nonce), 0)
	raw, err := p.n.RPC(to).Call(ctx, Ask("ledger_sendRawTransactionSync", wire.Bytes(transfer), receiptWithin))
	var receipt wire.Receipt
	if err == nil {
		err = json.Unmarshal(raw, &receipt)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure = err; err != nil {
		return false
	}
	if receipt.Status != "applied" {
		p.n.t.Errorf("%s refused a payment: %s", p.n.validators[to].name(), raw)
	}
	p.receipts = append(p.receipts, keptReceipt{receipt, raw})
	return true
}

// paidAbove returns nil if a payment has been committed in a block above the given height.
func (p *trickle) paidAbove(height uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.receipts) == 0 || p.receipts[len(p.receipts)-1].parsed.Height <= height {
		return fmt.Errorf("no receipt is above height %d; last failure: %v", height, p.failure)
	}
	return nil
}

// verify checks that a node still returns each recorded receipt, except for blocks that it does not
// store. Call it after stop.
func (p *trickle) verify(who int) {
	var questions []Question
	for _, r := range p.receipts {
		questions = append(questions, Ask("ledger_getReceipt", r.parsed.Hash))
	}
	answers := p.n.Answers(who, questions...)
	earliest := p.n.WaitHeight(who, 0).EarliestHeight // read after the receipts, because the node may prune meanwhile
	for i, r := range p.receipts {
		if r.parsed.Height >= earliest && !bytes.Equal(answers[i], r.raw) {
			p.n.t.Fatalf("a client has the receipt\n%s\nbut %s returns\n%s", r.raw, p.n.validators[who].name(), answers[i])
		}
	}
}
