package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// LoadOptions configure a Load. The zero value is valid.
type LoadOptions struct {
	// To lists the target validators. If it is nil, all running validators are used.
	To []int
	// Seed determines the transfers, but not the blocks that include them.
	Seed uint64
}

// Load sends transfers, one at a time per account, to randomly chosen running validators. It resends the
// same bytes until it gets a receipt, so each transfer is committed exactly once.
//
// It records every receipt, and a sample of historical queries, for Verify to repeat.
type Load struct {
	n      *Network
	to     []int
	cancel context.CancelFunc
	done   sync.WaitGroup

	receipts atomic.Int64
	pauseAt  atomic.Int64           // if not 0, the number of receipts at which the workers pause
	stopping atomic.Bool            // no new transfers are started
	nonces   [accounts]ledger.Nonce // each is owned by its worker

	mu       sync.Mutex        // guards the fields below
	answers  map[string]answer // by Question.String
	order    []string          // the keys of answers, in insertion order
	top      uint64            // the greatest height in a receipt
	problem  error             // the first wrong response
	lastSeen string            // the latest failed call, for timeout messages
}

// answer is a recorded response.
type answer struct {
	question Question
	result   json.RawMessage
	from     int // the validator
}

const (
	// receiptWithin is the timeout for a receipt, in milliseconds.
	receiptWithin = 2000
	// retryDelay is the pause after a failed attempt.
	retryDelay = 50 * time.Millisecond
	// sampleEvery is the sampling interval: askMore is called once for this many receipts.
	sampleEvery = 8
	// receiptsWhileComparing limits the transfers during one comparison. Without a limit, the load records responses about
	// as fast as a comparison repeats them, so a test's duration grows exponentially with its calls to Verify.
	receiptsWhileComparing = 100
)

// key returns the key of a load account.
var key = func() func(i int) *crypto.PrivateKey {
	var keys [allAccounts]*crypto.PrivateKey
	for i := range keys {
		keys[i] = ledgertest.Key(person(i))
	}
	return func(i int) *crypto.PrivateKey { return keys[i] }
}()

// address returns the address of a load account.
func address(i int) crypto.Address { return key(i).Address() }

// StartLoad starts sending transfers. Call it at most once per network.
func (n *Network) StartLoad(o LoadOptions) *Load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{n: n, to: o.To, cancel: cancel, answers: map[string]answer{}}
	if l.to == nil {
		l.to = n.All()
	}
	for i := range accounts {
		random := rand.New(rand.NewPCG(o.Seed, uint64(i)))
		l.done.Go(func() { l.work(ctx, loadAccounts+i, random) })
	}
	n.t.Cleanup(l.end)
	return l
}

// end stops the workers immediately. Transfers in flight may or may not be committed.
func (l *Load) end() {
	l.cancel()
	l.done.Wait()
}

// Stop stops sending new transfers, and waits for the receipts of those in flight.
func (l *Load) Stop() {
	l.n.t.Helper()
	l.stopping.Store(true)
	l.n.Join("the last transfers have receipts", &l.done, l.lastFailure)
	l.end()
	l.check()
}

func (l *Load) lastFailure() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastSeen
}

// Transfer encodes a transfer from one load account to the next.
func (n *Network) Transfer(from int, nonce ledger.Nonce, amount, validUntil uint64) []byte {
	body := &ledger.Body{
		Sender: address(from), Nonce: nonce, ValidUntil: ledger.UnixTime(validUntil),
		Op: &ledger.Transfer{Legs: []ledger.Leg{{
			From: address(from), To: address((from + 1) % accounts), Asset: n.Ledger.Settlement,
			Amount: ledger.NewAmount(amount),
		}}},
	}
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: key(from).Sign(n.Ledger.BodyHash(body))}
	return ledger.EncodeNative(n.Ledger, body, []ledger.Signature{signature})
}

// payAndWait sends a payment to validator i until it returns the receipt.
func (n *Network) payAndWait(i int, nonce ledger.Nonce) (receipt wire.Receipt) {
	n.t.Helper()
	raw := n.Transfer(0, nonce, 1, 0)
	n.Until(fmt.Sprintf("payment %d is committed", nonce), func() error {
		return n.RPC(i).Read(n.t.Context(), &receipt, Ask("ledger_sendRawTransactionSync", wire.Bytes(raw)))
	})
	return receipt
}

// work sends the transfers of one account.
func (l *Load) work(ctx context.Context, account int, random *rand.Rand) {
	for !l.stopping.Load() && ctx.Err() == nil {
		if l.paused() {
			pause(ctx, retryDelay)
			continue
		}
		nonce := l.nonces[account]
		raw := l.n.Transfer(account, nonce, 1+random.Uint64N(1000), 0)
		if !l.send(ctx, account, nonce, raw, random) {
			return
		}
		l.nonces[account]++
	}
}

func (l *Load) paused() bool {
	limit := l.pauseAt.Load()
	return limit != 0 && l.receipts.Load() >= limit
}

// send resends a transfer until it has a receipt. It returns false if the load ends first.
func (l *Load) send(ctx context.Context, account int, nonce ledger.Nonce, raw []byte, random *rand.Rand) bool {
	hash := crypto.Keccak256(raw)
	question := Ask("ledger_sendRawTransactionSync", wire.Bytes(raw), receiptWithin)
	for ctx.Err() == nil {
		to := l.to[random.IntN(len(l.to))]
		if !l.n.Running(to) {
			pause(ctx, retryDelay)
			continue
		}
		receipt, err := l.n.RPC(to).Call(ctx, question)
		if err == nil {
			l.keep(to, Ask("ledger_getReceipt", hash), receipt)
			l.received(ctx, to, account, nonce, receipt)
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		l.failed(to, err)
		pause(ctx, retryDelay)
	}
	return false
}

// pause waits, or returns when ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// failed records a failed attempt. The transfers are always valid, so any error response except
// "unavailable" is a bug.
func (l *Load) failed(to int, err error) {
	if rpcErr, answered := isRPCError(err); answered && rpcErr.Code != wire.CodeUnavailable {
		l.wrong(fmt.Errorf("%s rejected a transfer: %w", l.n.validators[to].name(), err))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastSeen = fmt.Sprintf("%s: %v", l.n.validators[to].name(), err)
}

// received checks and counts a receipt.
func (l *Load) received(ctx context.Context, from, account int, nonce ledger.Nonce, raw json.RawMessage) {
	var receipt wire.Receipt
	if err := json.Unmarshal(raw, &receipt); err != nil || receipt.Status != "applied" {
		l.wrong(fmt.Errorf("%s returned a receipt that is malformed or not applied: %s", l.n.validators[from].name(), raw))
		return
	}
	l.mu.Lock()
	l.top = max(l.top, receipt.Height)
	l.mu.Unlock()
	if n := l.receipts.Add(1); n%sampleEvery == 0 {
		l.askMore(ctx, from, account, nonce, receipt, raw)
	}
}

// askMore queries the validator that returned a receipt, and records its responses about past blocks. Those
// responses must never change.
func (l *Load) askMore(ctx context.Context, to, account int, nonce ledger.Nonce, receipt wire.Receipt, raw json.RawMessage) {
	who := address(account).String()
	now := Ask("ledger_getAccount", who)
	questions := []Question{
		Ask("ledger_getBlock", receipt.Height),
		Ask("ledger_getBlock", receipt.BlockHash),
		Ask("ledger_getAccount", who, receipt.Height),
		Ask("ledger_getBalance", who, l.n.Ledger.Settlement.String(), receipt.Height-1),
		Ask("ledger_getReceiptByNonce", who, nonce),
		Ask("ledger_getTransaction", receipt.Hash),
		now,
	}
	answers, err := l.n.RPC(to).CallAll(ctx, questions)
	if err != nil {
		if rpcErr, answered := isRPCError(err); answered && rpcErr.Code != wire.CodeUnavailable {
			l.wrong(fmt.Errorf("%s failed a query after a receipt: %w", l.n.validators[to].name(), err))
		}
		return // it has just been killed or stopped
	}
	for i, q := range questions[:len(questions)-1] {
		l.keep(to, q, answers[i])
	}
	if !bytes.Equal(answers[4], raw) {
		l.wrong(fmt.Errorf("the receipt by nonce is\n%s\nand by hash\n%s", answers[4], raw))
	}
	var state wire.Account
	if err := json.Unmarshal(answers[len(answers)-1], &state); err != nil || state.NextNonce <= uint64(nonce) {
		l.wrong(fmt.Errorf("%s returned a receipt for nonce %d of %s, and then the stale account %s",
			l.n.validators[to].name(), nonce, who, answers[len(answers)-1]))
	}
}

// keep records a response, which must equal any earlier response to the same call.
func (l *Load) keep(from int, q Question, result json.RawMessage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := q.String()
	before, known := l.answers[text]
	if !known {
		l.answers[text] = answer{q, result, from}
		l.order = append(l.order, text)
		return
	}
	if !bytes.Equal(before.result, result) && l.problem == nil {
		l.problem = fmt.Errorf("%s was answered by %s with\n%s\nand by %s with\n%s", text,
			l.n.validators[before.from].name(), before.result, l.n.validators[from].name(), result)
	}
}

// wrong records the first problem.
func (l *Load) wrong(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.problem == nil {
		l.problem = err
	}
}

// check fails the test if any response was wrong.
func (l *Load) check() {
	l.n.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.problem != nil {
		l.n.t.Fatal(l.problem)
	}
}

// Receipts returns the number of receipts so far.
func (l *Load) Receipts() int { return int(l.receipts.Load()) }

// WaitReceipts waits for the given number of additional receipts.
func (l *Load) WaitReceipts(more int) {
	l.n.t.Helper()
	want := l.Receipts() + more
	l.n.Until(fmt.Sprintf("%d more receipts", more), func() error {
		l.n.t.Helper()
		l.check()
		if got := l.Receipts(); got < want {
			return fmt.Errorf("got %d of %d; last failure: %s", got, want, l.lastFailure())
		}
		return nil
	})
}

// Verify waits for each validator to reach the latest receipt's height, and then repeats all recorded
// calls. The responses must be byte-identical.
func (l *Load) Verify(validators ...int) {
	l.n.t.Helper()
	l.check()
	kept, top := l.kept()
	for _, i := range validators {
		l.n.WaitHeight(i, top)
		l.n.Until(l.n.validators[i].name()+" answers as before", func() error {
			err := l.compare(context.Background(), i, kept)
			rpcErr, answered := isRPCError(err)
			if _, wrong := errors.AsType[*WrongAnswerError](err); wrong || answered && rpcErr.Code != wire.CodeUnavailable {
				l.n.t.Fatal(err)
			}
			return err
		})
	}
}

// kept returns the recorded responses and the greatest height that they refer to.
func (l *Load) kept() ([]answer, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := make([]answer, len(l.order))
	for i, text := range l.order {
		kept[i] = l.answers[text]
	}
	return kept, l.top
}

// compare repeats the recorded calls on validator i. Meanwhile, the workers pause after receiptsWhileComparing transfers.
func (l *Load) compare(ctx context.Context, i int, kept []answer) error {
	l.pauseAt.Store(l.receipts.Load() + receiptsWhileComparing)
	defer l.pauseAt.Store(0)
	questions := make([]Question, len(kept))
	for j := range kept {
		questions[j] = kept[j].question
	}
	again, err := l.n.RPC(i).CallAll(ctx, questions)
	if err != nil {
		return fmt.Errorf("%s failed a call that succeeded before: %w", l.n.validators[i].name(), err)
	}
	for j, before := range kept {
		if !bytes.Equal(before.result, again[j]) {
			return &WrongAnswerError{fmt.Sprintf("%s was answered by %s with\n%s\nand now by %s with\n%s", before.question,
				l.n.validators[before.from].name(), before.result, l.n.validators[i].name(), again[j])}
		}
	}
	return nil
}

// WrongAnswerError means that a historical response has changed.
type WrongAnswerError struct{ text string }

// Error implements error.
func (e *WrongAnswerError) Error() string { return e.text }
