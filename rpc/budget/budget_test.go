package budget

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	total = 64 << 20
	share = total / 8
)

func customer(n byte) *apikey.Key {
	return new(apikey.Key{Hash: apikey.Hash{n}, Binding: apikey.Bind(crypto.Address{n})}.WithDefaults())
}

// holding returns a reservation with work of the given size.
func holding(t *testing.T, b *Budget, key *apikey.Key, bytes int) *Reservation {
	t.Helper()
	r := new(b.For(key))
	if err := r.Fit(bytes); err != nil {
		t.Fatal(err)
	}
	return r
}

func refused(b *Budget, key *apikey.Key, bytes int) bool {
	r := b.For(key)
	defer r.Release()
	_, is := errors.AsType[*FullError](r.Fit(bytes))
	return is
}

func TestLoneReaderGetsAnyAmount(t *testing.T) {
	b := New(total)
	r := holding(t, b, customer(1), 3*total)
	r.Add(total)
	if err := errors.Join(r.Fit(1), r.Keep(5*total)); err != nil || b.Reserved() != 5*total {
		t.Fatalf("error %v, with %d bytes reserved", err, b.Reserved())
	}
	if r.Release(); b.Reserved() != 0 || len(b.keys) != 0 {
		t.Errorf("%d bytes and %d keys remain", b.Reserved(), len(b.keys))
	}
}

func TestEachLimitRefusesOnlyItsOwnReaders(t *testing.T) {
	b := New(total)
	holding(t, b, customer(1), share)
	if !refused(b, customer(1), share) || refused(b, customer(2), share) {
		t.Error("a key's share must refuse that key, and no other")
	}
	for n := range byte(5) {
		holding(t, b, customer(2+n), share)
	}
	if !refused(b, customer(9), share) || refused(b, nil, share) {
		t.Error("the customers' part must refuse a new customer, but not staff")
	}
	holding(t, b, nil, 2*share)
	if !refused(b, nil, share) || refused(b, customer(1), SmallBytes) {
		t.Error("the total must refuse all large work, and no small work")
	}
}

func TestSlowCustomersLeaveMemoryForStaffAndForModestReads(t *testing.T) {
	b := New(total)
	for n := range byte(2) {
		holding(t, b, customer(n), share-1)
		holding(t, b, customer(n), total*7/16)
	}
	if b.Reserved() <= total || !refused(b, customer(9), share) || refused(b, nil, share) {
		t.Errorf("with %d bytes reserved, a large read must be refused only for a customer", b.Reserved())
	}
	const modest = total / modestParts
	if holding(t, b, customer(9), modest); !refused(b, customer(9), modest) || !refused(b, customer(0), modest) {
		t.Error("a key that holds more than a modest amount has the higher limit")
	}
	for n := byte(10); !refused(b, customer(n), modest); n++ {
		if holding(t, b, customer(n), modest); b.Reserved() > 2*total {
			t.Fatal("modest reads are not limited")
		}
	}
}

func TestOnlyUnsentResultsRefuseAResult(t *testing.T) {
	b := New(total)
	busy, other := holding(t, b, customer(1), total), b.For(customer(1))
	if err := other.Keep(5000); err != nil {
		t.Fatalf("beside work in progress: %v", err)
	}
	if other.Release(); busy.Keep(share) != nil || other.Keep(5000) == nil {
		t.Error("an unsent result must fill the key's share")
	}
}

func TestRefusedWorkWaitsWithoutMemoryAndIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(total)
		r, attempts := holding(t, b, nil, share), 0
		blocker := holding(t, b, nil, total)
		work := func() error { attempts++; return r.Fit(2 * share) }
		began := time.Now()
		if _, is := errors.AsType[*FullError](r.Do(t.Context(), Patience, work)); !is || time.Since(began) != Patience || b.Reserved() != total {
			t.Fatalf("refused: %t, after %s, with %d bytes reserved", is, time.Since(began), b.Reserved())
		}
		time.AfterFunc(time.Hour, blocker.Release)
		if err := r.Do(t.Context(), 0, work); err != nil || attempts != 3 || b.Reserved() != 2*share {
			t.Errorf("error %v after %d attempts, with %d bytes reserved", err, attempts, b.Reserved())
		}
	})
}

func TestGrowingReadersAllFinishWithinTheLimit(t *testing.T) {
	const steps, step = 8, 4 << 20
	synctest.Test(t, func(t *testing.T) { // which fails on a deadlock
		b := New(total)
		var readers sync.WaitGroup
		for i := range 200 {
			random := rand.New(rand.NewPCG(1, uint64(i)))
			readers.Go(func() {
				r := b.For([]*apikey.Key{nil, customer(1), customer(byte(i))}[i%3])
				defer r.Release()
				err := r.Do(context.Background(), 0, func() error {
					for range steps {
						r.Add(step)
						if err := r.Fit(0); err != nil {
							return err
						}
						if most := total + steps*step*9/8; b.Reserved() > most {
							t.Errorf("%d bytes are reserved, want at most %d", b.Reserved(), most)
						}
						time.Sleep(time.Duration(random.IntN(1000)))
					}
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		if readers.Wait(); b.Reserved() != 0 {
			t.Errorf("%d bytes remain", b.Reserved())
		}
	})
}
