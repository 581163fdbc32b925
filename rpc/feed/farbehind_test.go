package feed

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// stuck is a chain with slow reads of old blocks and slow member lookups.
type stuck struct {
	*chain
	release chan struct{}
	asked   atomic.Int64 // member lookups in progress
	most    atomic.Int64 // the peak of `asked`
}

func (s *stuck) Segment(height ledger.Height, first int) (*BlockResults, error) {
	if height+farBehind < s.Height() {
		<-s.release
	}
	return s.chain.Segment(height, first)
}

func (s *stuck) Member(ledger.Height, crypto.Address) (crypto.Address, error) {
	defer s.asked.Add(-1)
	if n := s.asked.Add(1); n > s.most.Load() {
		s.most.Store(n)
	}
	time.Sleep(time.Millisecond) // in virtual time, this lets every permitted lookup start
	return crypto.Address{}, nil
}

func TestSlowReadsOfOldBlocksDoNotDelayReadingTheNewestBlock(t *testing.T) {
	synctest.Test(t, newestBlock)
}

func newestBlock(t *testing.T) {
	s := &stuck{chain: newChain(1000), release: make(chan struct{})}
	ctx := t.Context()
	f := New(ctx, s)
	var wait sync.WaitGroup
	for i := range uint64(200) {
		wait.Go(func() { _, _, _ = f.Read(everything, wire.Cursor{Height: i, Index: wire.IndexBlockBegin}).Next(ctx) })
		wait.Go(func() { _, _ = f.Block(ctx, ledger.Height(200+i)) })
	}
	synctest.Wait()
	if len(f.reading) < cap(f.reading) {
		t.Errorf("%d old blocks are being read, and %d may", len(f.reading), cap(f.reading))
	}
	if _, end, err := f.Read(everything, wire.Cursor{Height: 1000, Index: wire.IndexBlockBegin}).Next(ctx); err != nil || end.Height != 1000 {
		t.Errorf("the newest block: %v, %v", end, err)
	}
	close(s.release)
	wait.Wait()
}

// Subscriptions that filter by consortium member must scan old blocks. Only a few may do so at the same time.
func TestOnlyAFewSubscriptionsFilteredByMemberScanOldBlocksAtOnce(t *testing.T) {
	synctest.Test(t, fewLook)
}

func fewLook(t *testing.T) {
	s := &stuck{chain: newChain(300), release: make(chan struct{})}
	close(s.release)
	f := New(t.Context(), s)
	var wait sync.WaitGroup
	for i := range uint64(100) {
		wait.Go(func() {
			r := f.ReadNotices(&Filter{Member: &crypto.Address{1}}, wire.Cursor{Height: i, Index: wire.IndexBlockBegin})
			for range 3 {
				if _, _, err := r.Next(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
	if most := int(s.most.Load()); most == 0 || most > cap(f.lagging) {
		t.Errorf("%d looked at once, at most %d may", most, cap(f.lagging))
	}
}

// Reader.Return rewinds the reader to a cursor, even one in the middle of a block.
func TestRewoundReaderRepeatsTheItemsAfterTheCursor(t *testing.T) {
	f := New(t.Context(), newChain(5))
	r := f.Read(everything, wire.Cursor{Height: 3, Index: wire.IndexBlockBegin})
	items, _, err := r.Next(t.Context())
	if err != nil || len(items) != 3 {
		t.Fatal(len(items), err)
	}
	if _, _, err := r.Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Return(items[0].Cursor)
	items, end, err := r.Next(t.Context())
	if err != nil || len(items) != 2 || items[0].Cursor != (wire.Cursor{Height: 3, Index: 1}) || end != (wire.Cursor{Height: 3, Index: 2}) {
		t.Errorf("%v, %v, %v", items, end, err)
	}
}
