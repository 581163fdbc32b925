package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// newKeptPayment returns a payment whose store is marked as kept.
func newKeptPayment(t *testing.T) keyedPayment {
	p := newKeyedPayment(t)
	if err := dial(t, newFake(t, "net-a")).DeclareStoreKept(t.Context(), p.options.Store); err != nil {
		t.Fatal(err)
	}
	return p
}

// prunedLedger returns a fake node whose history starts a day ago.
func prunedLedger(t *testing.T) *nonceLedger {
	l, status := newNonceLedger(t), statusFrom(4)
	status.EarliestBlockTime = uint64(time.Now().Add(-24 * time.Hour).Unix())
	l.returns("ledger_status", status)
	return l
}

func (p keyedPayment) withKey(key string) keyedPayment {
	p.options.IdempotencyKey = key
	return p
}

func (p keyedPayment) wantMissingHistory(t *testing.T, l *nonceLedger) {
	t.Helper()
	_, err := p.pay(t, dial(t, l.fakeNode))
	if wants(t, err, NameIdempotencyHistory).Outcome != wire.OutcomeUnknown || l.count("ledger_simulate") != 0 {
		t.Errorf("%v, after %d simulations", err, l.count("ledger_simulate"))
	}
}

func TestNewStoreDoesNotTakeAShortHistoryForUnpaid(t *testing.T) {
	for name, earlier := range map[string]func(keyedPayment){
		"nothing":           func(keyedPayment) {},
		"the same failure":  func(p keyedPayment) { p.wantMissingHistory(t, prunedLedger(t)) },
		"a call with Since": func(p keyedPayment) { p.options.Since = time.Now(); p.mustPay(t, dial(t, prunedLedger(t).fakeNode)) },
		"a skipped lookup":  func(p keyedPayment) { p.options.SkipLookup = true; p.mustPay(t, dial(t, prunedLedger(t).fakeNode)) },
		"a mark for another network": func(p keyedPayment) {
			if err := dial(t, newFake(t, "devnet")).DeclareStoreKept(t.Context(), p.options.Store); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run("after "+name, func(t *testing.T) {
			p := newKeyedPayment(t)
			earlier(p.withKey("another"))
			p.wantMissingHistory(t, prunedLedger(t))
		})
	}
}

func TestKeptStoreContinuesToPayAfterItsNodePrunes(t *testing.T) {
	for name, keep := range map[string]func(keyedPayment){
		"saw a complete history": func(p keyedPayment) { p.mustPay(t, dial(t, newNonceLedger(t).fakeNode)) },
		"was declared twice": func(p keyedPayment) {
			c := dial(t, prunedLedger(t).fakeNode)
			if err := errors.Join(c.DeclareStoreKept(t.Context(), p.options.Store), c.DeclareStoreKept(t.Context(), p.options.Store)); err != nil {
				t.Fatal(err)
			}
		},
		"has a record of 0.8.0": func(p keyedPayment) {
			dir := p.options.Store.(DirectoryStore).KeyDir("old")
			if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "1.json"), []byte("{}"), 0o600)); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, l := newKeyedPayment(t), prunedLedger(t)
			keep(p.withKey("first"))
			p.withKey("second").mustPay(t, dial(t, l.fakeNode))
			p.withKey("third").mustPay(t, dial(t, l.fakeNode))
			l.wantPayments(t, 2)
			p.options.Since = time.Now().Add(-48 * time.Hour) // the store may have been restored from a backup
			p.wantMissingHistory(t, prunedLedger(t))
		})
	}
}

func TestStoreThatWasKeptOnAPredecessorPaysOnItsSuccessor(t *testing.T) {
	successor, status := newNonceLedger(t), statusFrom(1)
	status.Predecessor = &ledger.Predecessor{NetworkIDs: ledger.NetworkIDs{NetworkID: "net-0", ChainID: 7076}, Settlement: settlement}
	successor.returns("ledger_status", status)
	p := newKeyedPayment(t)
	p.wantMissingHistory(t, successor)
	if err := dial(t, newFake(t, "net-0")).DeclareStoreKept(t.Context(), p.options.Store); err != nil {
		t.Fatal(err)
	}
	p.mustPay(t, dial(t, successor.fakeNode))
}

// unmarkableStore accepts only the keys of orders, as a table with a foreign key would.
type unmarkableStore struct{ IdempotencyStore }

func (s unmarkableStore) Load(ctx context.Context, key string) ([]byte, int, error) {
	if strings.HasPrefix(key, markPrefix) {
		return nil, 0, errors.New("no such order")
	}
	return s.IdempotencyStore.Load(ctx, key)
}

func (s unmarkableStore) Create(ctx context.Context, key string, version int, record []byte) (bool, error) {
	if strings.HasPrefix(key, markPrefix) {
		return false, errors.New("no such order")
	}
	return s.IdempotencyStore.Create(ctx, key, version, record)
}

func TestUnreadableMarkStopsOnlyThePaymentsThatNeedIt(t *testing.T) {
	p := newKeyedPayment(t)
	p.options.Store = unmarkableStore{p.options.Store}
	p.withKey("first").mustPay(t, dial(t, newNonceLedger(t).fakeNode))
	c := dial(t, prunedLedger(t).fakeNode)
	if _, err := p.pay(t, c); wants(t, err, NameIdempotencyStore).Outcome != wire.OutcomeUnknown {
		t.Error(err)
	}
	wants(t, c.DeclareStoreKept(t.Context(), p.options.Store), NameIdempotencyStore)
	wants(t, c.DeclareStoreKept(t.Context(), DirectoryStore("")), NameIdempotencyStore)
	p.options.Since = time.Now()
	p.mustPay(t, c)
}

func TestUnmarkedStoreFinishesItsOwnAttemptsOnAPrunedNode(t *testing.T) {
	p, l := newKeyedPayment(t), prunedLedger(t)
	l.fails(sync_, wire.CodeRejected, wire.ErrorData{Name: "insufficientBalance", Code: uint32(ledger.CodeInsufficientBalance)})
	first := p
	first.options.SkipLookup = true
	if _, err := first.pay(t, dial(t, l.fakeNode)); wants(t, err, "insufficientBalance").Outcome != wire.OutcomeUnknown {
		t.Fatal(err)
	}
	l.on(sync_, l.commit)
	p.mustPay(t, dial(t, l.fakeNode))
	l.wantPayments(t, 1)
}

func TestNewStoreWaitsForTheFirstBlock(t *testing.T) {
	l, empty := newNonceLedger(t), statusFrom(0)
	empty.Height = 0
	l.on("ledger_status", func([]json.RawMessage) (any, *fakeError) {
		if l.count(findPayment) < 2 {
			return empty, nil
		}
		return statusFrom(1), nil
	})
	newKeyedPayment(t).mustPay(t, dial(t, l.fakeNode))
}

func TestConcurrentFirstWritesDoNotMarkADirectory(t *testing.T) {
	store := DirectoryStore(filepath.Join(t.TempDir(), "new"))
	var writers sync.WaitGroup
	for i := range 8 {
		writers.Go(func() {
			_, createErr := store.Create(t.Context(), fmt.Sprint(i), 1, nil)
			if _, version, err := store.Load(t.Context(), markPrefix+"net-a"); version != 0 || err != nil || createErr != nil {
				t.Errorf("the mark has version %d: %v, %v", version, err, createErr)
			}
		})
	}
	writers.Wait()
}
