package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// nonceLedger is a fake node that spends each nonce of one account once. It reports the account's next nonce as 0, so
// separate clients choose the same nonce.
type nonceLedger struct {
	*fakeNode
	network *ledger.Network

	lock    sync.Mutex // guards the fields below
	spent   map[ledger.Nonce]*wire.Receipt
	paid    int
	refuse  int         // the number of upcoming transactions that will get a refused receipt
	refusal ledger.Code // the code of those receipts
}

func newNonceLedger(t *testing.T) *nonceLedger {
	l := &nonceLedger{fakeNode: newFake(t, "net-a"), spent: map[ledger.Nonce]*wire.Receipt{}, refusal: ledger.CodeInsufficientBalance}
	l.network = dial(t, l.fakeNode).network
	l.returns("ledger_status", statusFrom(1))
	l.returns(findPayment, wire.FoundPayment{Status: wire.PaymentNone})
	l.returns("ledger_getAccountInfo", wire.AccountInfo{})
	l.returns("ledger_simulate", wire.Simulation{InactivePayees: noPayees})
	l.on(sync_, l.commit)
	l.on("ledger_getOutcome", func(params []json.RawMessage) (any, *fakeError) {
		var body ledger.Body
		_ = json.Unmarshal(params[0], &body)
		l.lock.Lock()
		defer l.lock.Unlock()
		if r := l.spent[body.Nonce]; r != nil {
			return wire.OutcomeOf(l.network.BodyHash(&body), r), nil
		}
		return wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonOpen, BodyHash: l.network.BodyHash(&body)}, nil
	})
	return l
}

func (l *nonceLedger) commit(params []json.RawMessage) (any, *fakeError) {
	var raw wire.Bytes
	_ = json.Unmarshal(params[0], &raw)
	tx, _ := ledger.Decode(l.network, raw)
	l.lock.Lock()
	defer l.lock.Unlock()
	switch r := l.spent[tx.Nonce]; {
	case r != nil && r.Hash != tx.Hash:
		return nil, rejection(ledger.CodeNonceSpent)
	case r == nil && l.refuse > 0:
		l.spent[tx.Nonce] = receiptOf(tx, l.refusal)
		l.refuse--
	case r == nil:
		l.spent[tx.Nonce] = receiptOf(tx, ledger.Applied)
		l.paid++
	}
	return l.spent[tx.Nonce], nil
}

func (l *nonceLedger) wantPayments(t *testing.T, want int) {
	t.Helper()
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.paid != want {
		t.Fatalf("%d payments, want %d", l.paid, want)
	}
}

// walletSigner signs deterministically, as Ethereum wallets do.
type walletSigner struct{ LocalSigner }

func (s walletSigner) SignDigest(_ context.Context, digest crypto.Hash) (crypto.Signature, error) {
	return s.key.Sign(digest), nil
}

// keyedPayment holds the arguments of a Pay call with an idempotency key, so that tests can repeat or vary the call.
type keyedPayment struct {
	sender  crypto.Address
	op      ledger.Operation
	options PayOptions
	signers []Signer
}

func newKeyedPayment(t testing.TB) keyedPayment {
	key, _ := crypto.PrivateKeyFromBytes(append(make([]byte, 31), 1))
	leg := ledger.Leg{From: key.Address(), To: crypto.Address{19: 9}, Asset: settlement, Amount: ledger.NewAmount(1250), Reference: "INV-17"}
	return keyedPayment{key.Address(), &ledger.Transfer{Legs: []ledger.Leg{leg}},
		PayOptions{ValidFor: -1, IdempotencyKey: "invoice-17", Store: DirectoryStore(t.TempDir())}, []Signer{walletSigner{NewLocalSigner(key)}}}
}

func (p keyedPayment) leg() *ledger.Leg { return &p.op.(*ledger.Transfer).Legs[0] }

func (p keyedPayment) pay(t *testing.T, c *Client) (*wire.Receipt, error) {
	return c.Pay(t.Context(), p.sender, p.op, p.options, p.signers...)
}

func (p keyedPayment) mustPay(t *testing.T, c *Client) *wire.Receipt {
	t.Helper()
	r, err := p.pay(t, c)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// hookedStore lets a test intervene in each write of an attempt.
type hookedStore struct {
	IdempotencyStore
	create func(version int, write func() (bool, error)) (bool, error)
}

func (s hookedStore) Create(ctx context.Context, key string, version int, record []byte) (bool, error) {
	if strings.HasPrefix(key, markPrefix) {
		return s.IdempotencyStore.Create(ctx, key, version, record)
	}
	return s.create(version, func() (bool, error) { return s.IdempotencyStore.Create(ctx, key, version, record) })
}

func (p keyedPayment) hooked(create func(version int, write func() (bool, error)) (bool, error)) keyedPayment {
	p.options.Store = hookedStore{p.options.Store, create}
	return p
}

func TestRepeatedPayReturnsTheStoredReceipt(t *testing.T) {
	p := newKeyedPayment(t)
	first := p.mustPay(t, dial(t, newNonceLedger(t).fakeNode))
	p.options.ValidFor, p.signers = 0, nil
	if again := p.mustPay(t, dial(t, newFake(t, "net-a"))); !reflect.DeepEqual(again, first) {
		t.Errorf("%+v, want %+v", again, first)
	}
}

func TestConcurrentCallsWithOneIdempotencyKeyPayOnce(t *testing.T) {
	for refusals := range 3 {
		l, p := newNonceLedger(t), newKeyedPayment(t)
		l.refuse = refusals
		p.signers = []Signer{p.signers[0].(walletSigner).LocalSigner}
		receipts := make([]*wire.Receipt, 12)
		var callers sync.WaitGroup
		for i := range receipts {
			c, p := dial(t, l.fakeNode), p
			p.options.ValidUntil = 1<<40 + ledger.UnixTime(i) // each caller signs a different body
			callers.Go(func() {
				for range refusals + 1 {
					if r, err := p.pay(t, c); err == nil {
						receipts[i] = r
					}
				}
			})
		}
		callers.Wait()
		l.wantPayments(t, 1)
		for i, r := range receipts {
			if r == nil || !reflect.DeepEqual(r, receipts[0]) {
				t.Errorf("after %d refusals, caller %d got %+v", refusals, i, r)
			}
		}
	}
}

func TestIdenticalPaymentsWithDifferentIdempotencyKeysAreBothPaid(t *testing.T) {
	l := newNonceLedger(t)
	for i := range 3 {
		p := newKeyedPayment(t)
		p.options.IdempotencyKey = fmt.Sprint("invoice-", i)
		p.mustPay(t, dial(t, l.fakeNode))
		l.wantPayments(t, i+1)
	}
}

func TestIdempotencyKeyCannotBeReusedForADifferentPayment(t *testing.T) {
	for _, refusals := range []int{0, 1} {
		l, first := newNonceLedger(t), newKeyedPayment(t)
		l.refuse = refusals
		c := dial(t, l.fakeNode)
		_, _ = first.pay(t, c)
		for name, change := range map[string]func(*keyedPayment){
			"sender":    func(p *keyedPayment) { p.sender[0]++ },
			"payer":     func(p *keyedPayment) { p.leg().From[0]++ },
			"payee":     func(p *keyedPayment) { p.leg().To[0]++ },
			"asset":     func(p *keyedPayment) { p.leg().Asset[0]++ },
			"amount":    func(p *keyedPayment) { p.leg().Amount = ledger.NewAmount(1251) },
			"bad payee": func(p *keyedPayment) { p.leg().To = crypto.Address{} },
			"reference": func(p *keyedPayment) { p.leg().Reference = "" },
			"memo":      func(p *keyedPayment) { p.options.Memo = "March" },
			"operation": func(p *keyedPayment) { p.op = &ledger.PauseAsset{Asset: settlement} },
		} {
			p := newKeyedPayment(t)
			p.options.Store = first.options.Store
			change(&p)
			if _, err := p.pay(t, c); wants(t, err, NameIdempotencyConflict).Outcome != "" || l.count(sync_) != 1 {
				t.Errorf("another %s: %v, after %d submissions", name, err, l.count(sync_))
			}
		}
		_, err := first.pay(t, dial(t, newFake(t, "net-b")))
		if e := wants(t, err, NameIdempotencyConflict); !strings.Contains(e.Message, "another network") {
			t.Error(e)
		}
	}
}

func TestRetryWithALaterExpiryCountsAsTheSamePayment(t *testing.T) {
	payee, amount := crypto.Address{19: 9}, ledger.NewAmount(5)
	for _, op := range []func(ledger.UnixTime) ledger.Operation{
		func(at ledger.UnixTime) ledger.Operation {
			return &ledger.CreateHold{From: crypto.Address{19: 8}, To: payee, Asset: settlement, Amount: amount, Expiry: at}
		},
		func(at ledger.UnixTime) ledger.Operation {
			return &ledger.GrantAllowance{Spender: payee, Purpose: ledger.PurposePay, Asset: settlement, Amount: amount, AnyPayee: true, Expiry: at}
		},
	} {
		l, p := newNonceLedger(t), newKeyedPayment(t)
		for _, at := range []ledger.UnixTime{1_900_000_000, 1_900_000_005} {
			p.op = op(at)
			if p.mustPay(t, dial(t, l.fakeNode)); !reflect.DeepEqual(p.op, op(at)) {
				t.Errorf("Pay changed its argument to %+v", p.op)
			}
		}
		l.wantPayments(t, 1)
	}
}

func TestPaySendsNothingIfItsIdempotencyKeyOrOptionsAreInvalid(t *testing.T) {
	l := newNonceLedger(t)
	c := dial(t, l.fakeNode)
	for name, change := range map[string]func(*PayOptions){
		"empty key":     func(o *PayOptions) { o.IdempotencyKey = "" },
		"long key":      func(o *PayOptions) { o.IdempotencyKey = strings.Repeat("k", 256) },
		"line ending":   func(o *PayOptions) { o.IdempotencyKey = "invoice-17\r" },
		"invalid UTF-8": func(o *PayOptions) { o.IdempotencyKey = "\xff" },
		"reserved key":  func(o *PayOptions) { o.IdempotencyKey = markPrefix + "net-a" },
		"no store":      func(o *PayOptions) { o.Store = nil },
		"Record":        func(o *PayOptions) { o.Record = func(*ledger.Tx) error { return nil } },
		"long memo":     func(o *PayOptions) { o.Memo = strings.Repeat("m", 219) },
	} {
		p := newKeyedPayment(t)
		change(&p.options)
		if _, err := p.pay(t, c); wants(t, err, NameIdempotencyKey).Outcome != wire.OutcomeFailed || l.count(sync_) != 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
	p := newKeyedPayment(t)
	p.options.IdempotencyKey, p.options.Memo = strings.Repeat("../", 85), strings.Repeat("m", 218)
	p.mustPay(t, c)
	p.options.Store = DirectoryStore("")
	_, err := p.pay(t, c)
	wants(t, err, NameIdempotencyStore)
}

// Another transaction has spent the first attempt's nonce. Pay therefore writes to the idempotency store four times: the
// first attempt, its failure, the second attempt and the receipt. The test makes each write fail in turn.
func TestFailedWriteToTheIdempotencyStoreNeverCausesADoublePayment(t *testing.T) {
	for failing := 1; failing <= 4; failing++ {
		for _, persisted := range []bool{false, true} {
			l, p := newNonceLedger(t), newKeyedPayment(t)
			l.spent[0] = receiptOf(signed(t, dial(t, l.fakeNode)), ledger.Applied)
			_, err := p.hooked(func(version int, write func() (bool, error)) (bool, error) {
				if version != failing {
					return write()
				}
				if persisted {
					_, _ = write()
				}
				return false, errors.New("disk full")
			}).pay(t, dial(t, l.fakeNode))
			// Pay succeeds if only the receipt (write 4) fails, or if an attempt (write 1 or 3) is stored despite the
			// error.
			if continues := failing == 4 || persisted && failing != 2; continues != (err == nil) {
				t.Errorf("write %d: %v", failing, err)
			} else if !continues {
				if l.wantPayments(t, 0); wants(t, err, NameIdempotencyStore).Outcome != wire.OutcomeUnknown {
					t.Errorf("write %d: %#v", failing, err)
				}
			}
			p.options.ValidFor = 0
			p.mustPay(t, dial(t, l.fakeNode))
			l.wantPayments(t, 1)
		}
	}
}

func TestPaymentWithAnUnknownOutcomeIsResentWithoutSigningAgain(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	c := dial(t, l.fakeNode)
	l.on(sync_, func([]json.RawMessage) (any, *fakeError) { return nil, rejection(ledger.CodeInsufficientBalance) })
	for range 2 {
		if _, err := p.pay(t, c); wants(t, err, "insufficientBalance").Outcome != wire.OutcomeUnknown {
			t.Fatal(err)
		}
	}
	l.on(sync_, l.commit)
	if p.mustPay(t, c); l.count("ledger_simulate") != 1 {
		t.Errorf("%d attempts", l.count("ledger_simulate"))
	}
}

func TestStoredButUnsentPaymentHasAnUnknownOutcome(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	ctx, cancel := context.WithCancel(t.Context())
	p = p.hooked(func(_ int, write func() (bool, error)) (bool, error) { cancel(); return write() })
	_, err := dial(t, l.fakeNode).Pay(ctx, p.sender, p.op, p.options, p.signers...)
	if wants(t, err, NameTimeout).Outcome != wire.OutcomeUnknown {
		t.Error(err)
	}
}

func TestConcurrentRetriesOfAFailedPaymentSendOnlyOneTransaction(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	l.refuse = 1
	c := dial(t, l.fakeNode)
	if r, err := p.pay(t, c); wants(t, err, "insufficientBalance").Outcome != wire.OutcomeFailed || r == nil {
		t.Fatalf("%+v, %v", r, err)
	}
	var winner *wire.Receipt
	loser := p.hooked(func(_ int, write func() (bool, error)) (bool, error) {
		winner = p.mustPay(t, c)
		return write()
	}).mustPay(t, c)
	if l.wantPayments(t, 1); loser.Hash != winner.Hash || l.count(sync_) != 2 {
		t.Errorf("receipts %s and %s, after %d submissions", winner.Hash, loser.Hash, l.count(sync_))
	}
}

func TestKeyPaysOnceAfterBlocksHaveRefusedToSettleIt(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	l.refuse, l.refusal = 2, ledger.CodeBankCannotSettle
	c := dial(t, l.fakeNode)
	for range 2 {
		if r, err := p.pay(t, c); wants(t, err, "bankCannotSettle").Outcome != wire.OutcomeFailed || r == nil {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	if first, second := p.mustPay(t, c), p.mustPay(t, c); first.Hash != second.Hash {
		t.Errorf("the receipts are %s and %s", first.Hash, second.Hash)
	}
	l.wantPayments(t, 1)
}

func TestPaySucceedsIfAConcurrentCallHasAlreadyPaid(t *testing.T) {
	slow := newNonceLedger(t)
	fast := newNonceLedger(t)
	p := newKeyedPayment(t)
	other := dial(t, fast.fakeNode)
	slow.on("ledger_simulate", func([]json.RawMessage) (any, *fakeError) {
		_, _ = p.pay(t, other)
		return wire.Simulation{Code: uint32(ledger.CodeInsufficientBalance), InactivePayees: noPayees}, nil
	})
	p.mustPay(t, dial(t, slow.fakeNode))
	slow.wantPayments(t, 0)
	fast.wantPayments(t, 1)
}

func TestPaySendsNothingIfTheIdempotencyStoreReturnsStaleData(t *testing.T) {
	l := newNonceLedger(t)
	p := newKeyedPayment(t).hooked(func(int, func() (bool, error)) (bool, error) { return false, nil })
	if _, err := p.pay(t, dial(t, l.fakeNode)); wants(t, err, NameIdempotencyStore).Outcome != wire.OutcomeUnknown || l.count(sync_) != 0 {
		t.Error(err)
	}
}

// laggingStore simulates an out-of-date replica of the idempotency store. It returns only the first version of each
// record.
type laggingStore struct{ DirectoryStore }

func (s laggingStore) Load(_ context.Context, key string) ([]byte, int, error) {
	record, err := os.ReadFile(filepath.Join(s.KeyDir(key), "1.json"))
	return record, 1, err
}

func TestStaleIdempotencyStoreDoesNotMakeASuccessfulPaymentLookFailed(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	l.refuse = 1
	c := dial(t, l.fakeNode)
	_, _ = p.pay(t, c)
	p.mustPay(t, c)
	p.options.Store = laggingStore{p.options.Store.(DirectoryStore)}
	if _, err := p.pay(t, c); wants(t, err, NameIdempotencyStore).Outcome != wire.OutcomeUnknown {
		t.Error(err)
	}
}

const goldenKeyRecord = "testdata/idempotency-record.json"

func TestIdempotencyRecordMatchesItsGoldenFile(t *testing.T) {
	p := newKeyedPayment(t)
	p.options.Memo = "March"
	p.mustPay(t, dial(t, newNonceLedger(t).fakeNode))
	const digest = "139faf691fe1c4da51581d02383694d84aecfe13616b572dae26fa68fa6d2eca"
	got, err := os.ReadFile(filepath.Join(string(p.options.Store.(DirectoryStore)), digest, "1.json"))
	if want, _ := os.ReadFile(goldenKeyRecord); err != nil || !bytes.Equal(got, bytes.TrimSpace(want)) {
		t.Errorf("%v: %s", err, got)
	}
}

func TestPayFailsInsteadOfPayingAgainIfTheIdempotencyRecordIsCorrupt(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	c := dial(t, l.fakeNode)
	p.mustPay(t, c)
	path := filepath.Join(p.options.Store.(DirectoryStore).KeyDir("invoice-17"), "2.json")
	good, _ := os.ReadFile(path)
	corruptions := []string{"", "null", "{}", string(good[:len(good)/2]), string(good) + strings.Repeat(" ", maxKeyRecordBytes)}
	for _, change := range [][]string{
		{"record-1", "record-2"}, {"invoice-17", "invoice-18"}, {`"paid"`, `"sent"`}, {`"paid"`, `""`}, {`"receipt"`, `"other"`},
		{`"applied"`, `"refused"`}, {`"raw":"0x54`, `"raw":"0x55`}, {`"tx"`, `"other"`}, {`"1250"`, `"1251"`},
	} {
		corruptions = append(corruptions, strings.Replace(string(good), change[0], change[1], 1))
	}
	for i, text := range corruptions {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := p.pay(t, c); wants(t, err, NameIdempotencyStore).Outcome != wire.OutcomeUnknown || l.count(sync_) != 1 {
			t.Errorf("corruption %d: %v", i, err)
		}
	}
}

func TestDirectoryStoreReturnsTheHighestVersion(t *testing.T) {
	store := DirectoryStore(filepath.Join(t.TempDir(), "new"))
	for version := 1; version <= 11; version++ {
		for i, want := range []bool{true, false} {
			if created, err := store.Create(t.Context(), "k", version, fmt.Append(nil, version, i)); created != want || err != nil {
				t.Fatalf("write %d of version %d: %t, %v", i, version, created, err)
			}
		}
	}
	for _, stray := range []string{"99", "099.json", "99.json~", "command-99.json"} {
		if err := os.WriteFile(filepath.Join(store.KeyDir("k"), stray), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if record, version, err := store.Load(t.Context(), "k"); string(record) != "11 0" || version != 11 || err != nil {
		t.Errorf("%q, version %d, %v", record, version, err)
	}
}

func FuzzKeyRecord(tf *testing.F) {
	f := fuzztest.New(tf)
	good, _ := os.ReadFile(goldenKeyRecord)
	f.Add(good)
	network, _ := ledger.NewNetwork("net-a", 7077, settlement, 18)
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := parseKeyRecord(data, "invoice-17")
		if err != nil {
			return
		}
		stored, _ := json.Marshal(r)
		if again, err := parseKeyRecord(stored, r.Key); err != nil || network.BodyHash(&again.Tx) != network.BodyHash(&r.Tx) {
			t.Errorf("the record changed when it was stored again: %s, %v", stored, err)
		}
	})
}
