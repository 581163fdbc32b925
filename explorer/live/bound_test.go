package live

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
)

var customer, stranger = crypto.Address{1}, crypto.Address{2}

// paying is a fake ledger in which the customer has two payments in every fifth block. It returns one payment per page.
type paying struct {
	*growing
	reads atomic.Int64 // the number of calls to Payments
}

func (p *paying) Parties(_ context.Context, b query.BlockRange) (map[crypto.Address]bool, error) {
	return map[crypto.Address]bool{stranger: true, customer: b.After/5 != b.Through/5}, nil
}

func (p *paying) Payments(ctx context.Context, f query.PaymentFilter, page query.Page) (*query.PaymentList, error) {
	p.reads.Add(1)
	if !apikey.BindingOf(ctx).Equal(apikey.Bind(customer)) {
		panic("the query does not carry the key")
	}
	n := len(page.Cursor)
	height := (f.Blocks.After/5 + 1 + ledger.Height(n/2)) * 5
	if height > f.Blocks.Through {
		return &query.PaymentList{}, nil
	}
	return &query.PaymentList{Items: []query.Movement{{Place: query.Place{Height: uint64(height)}}}, Next: new(page.Cursor + "+")}, nil
}

// boundStream records an event stream that is restricted to certain accounts. Call its methods in a synctest bubble.
type boundStream struct {
	*httptest.ResponseRecorder
	mu     sync.Mutex // guards Body
	revoke func()
	ended  chan struct{}
}

func (s *boundStream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ResponseRecorder.Write(p)
}

// openBound opens an event stream that starts after block 10. The binding restricts the stream to certain accounts.
func openBound(t *testing.T, h *Hub, binding *apikey.Binding, query string) *boundStream {
	ctx, revoke := context.WithCancel(apikey.NewContext(t.Context(), &apikey.Key{Hash: apikey.HashOf(fmt.Sprint(binding.Accounts())), Binding: binding}))
	s := &boundStream{ResponseRecorder: httptest.NewRecorder(), revoke: revoke, ended: make(chan struct{})}
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, events+query, nil)
	r.Header.Set("Last-Event-ID", "10")
	go func() { h.ServeHTTP(s, r); close(s.ended) }()
	return s
}

// want checks the events received since the previous call. A block event is written as "height:number of payments".
func (s *boundStream) want(t *testing.T, want string) {
	t.Helper()
	time.Sleep(2 * statusInterval) // advances synctest's fake clock
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	var got []string
	for line := range strings.Lines(s.Body.String()) {
		data, ok := strings.CutPrefix(line, "data: ")
		if !ok {
			continue
		}
		decoder, e := json.NewDecoder(strings.NewReader(data)), BoundEvent{}
		if decoder.DisallowUnknownFields(); decoder.Decode(&e) == nil {
			got = append(got, fmt.Sprintf("%d:%d", e.Block.Height, len(e.Payments)))
		} else if strings.Contains(data, `"reconciliation":null`) {
			got = append(got, "status")
		} else {
			got = append(got, strings.TrimSpace(data))
		}
	}
	if s.Body.Reset(); strings.Join(got, " ") != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestCustomerStreamCarriesOnlyTheCustomersPayments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := &paying{growing: newLedger(21)}
		h, _ := served(t, world, Options{})
		synctest.Wait()
		s := openBound(t, h, apikey.Bind(customer), "")
		s.want(t, "15:2 20:2 21:0")

		reads := world.reads.Load()
		world.Grow(2)
		if s.want(t, "23:0"); world.reads.Load() != reads {
			t.Error("strangers' payments made the stream read the database")
		}
		world.Grow(2)
		s.want(t, "25:2")
		world.change(func(s *query.Status) { s.Behind, s.Checked = true, &query.Reconciliation{Compared: 77} })
		s.want(t, "status")
		world.Grow(maxReplay + 1)
		s.want(t, `{"after":25,"next":1026} 1026:0`)

		s.revoke()
		<-s.ended
	})
}

func TestAccountParameterFiltersTheStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := &paying{growing: newLedger(21)}
		h, _ := served(t, world, Options{})
		synctest.Wait()
		filter := "?account=" + customer.String()
		unbound, wider := openBound(t, h, nil, filter), openBound(t, h, apikey.Bind(customer, stranger), filter)
		repeated := openBound(t, h, nil, filter+"&after=&account="+customer.String())
		for _, want := range []string{"15:2 20:2 21:0", "23:0", "25:2"} {
			for _, s := range []*boundStream{unbound, wider, repeated} {
				s.want(t, want)
			}
			world.Grow(2)
		}
		for query, want := range map[string]int{
			"?account=" + stranger.String():          http.StatusForbidden,
			"?account=":                              http.StatusUnprocessableEntity,
			filter + "%":                             http.StatusUnprocessableEntity,
			"?acount=" + customer.String():           http.StatusUnprocessableEntity,
			"?after=1&after=2":                       http.StatusUnprocessableEntity,
			"?after=1;notify=true":                   http.StatusUnprocessableEntity,
			"?account=0x12":                          http.StatusUnprocessableEntity,
			filter + "&account=" + stranger.String(): http.StatusUnprocessableEntity,
		} {
			s := openBound(t, h, apikey.Bind(customer), query)
			if synctest.Wait(); s.Code != want {
				t.Errorf("%s: status %d, want %d", query, s.Code, want)
			}
		}
	})
}

// stalling is a fake ledger in which payment queries for the account `stranger` block until they are cancelled.
type stalling struct {
	*paying
	stalled atomic.Int64
}

func (s *stalling) Payments(ctx context.Context, f query.PaymentFilter, page query.Page) (*query.PaymentList, error) {
	if !apikey.BindingOf(ctx).Allows(stranger) {
		return s.paying.Payments(ctx, f, page)
	}
	s.stalled.Add(1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSlowEventStreamsOfOtherKeysDoNotDelayACustomer(t *testing.T) {
	t.Run("staff", func(t *testing.T) { besideStalledStreams(t, nil) })
	t.Run("customer", func(t *testing.T) { besideStalledStreams(t, apikey.Bind(stranger)) })
}

func besideStalledStreams(t *testing.T, other *apikey.Binding) {
	synctest.Test(t, func(t *testing.T) {
		world := &stalling{paying: &paying{growing: newLedger(21)}}
		h, _ := served(t, world, Options{})
		synctest.Wait()
		for range maxBoundReads {
			openBound(t, h, other, "?account="+stranger.String())
		}
		synctest.Wait()
		openBound(t, h, apikey.Bind(customer), "?account="+customer.String()).want(t, "15:2 20:2 21:0")
		if n := world.stalled.Load(); n != 1 {
			t.Errorf("%d concurrent reads, want 1", n)
		}
	})
}

func TestNotifyModeReportsAccountChangesWithoutQueryingPayments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := &paying{growing: newLedger(21)}
		h, _ := served(t, world, Options{})
		synctest.Wait()
		own := apikey.Bind(customer)
		unbound, bound := openBound(t, h, nil, "?notify=true&account="+customer.String()), openBound(t, h, own, "?notify=true")
		for _, want := range []string{`{"height":21,"changed":true}`, `{"height":23,"changed":false}`, `{"height":25,"changed":true}`} {
			unbound.want(t, want)
			bound.want(t, want)
			world.Grow(2)
		}
		if n := world.reads.Load(); n != 0 {
			t.Errorf("%d reads of payments, want none", n)
		}
		for s, want := range map[*boundStream]int{
			openBound(t, h, own, "?notify=true&account="+stranger.String()): http.StatusForbidden,
			openBound(t, h, own, "?notify=yes"):                             http.StatusUnprocessableEntity,
			openBound(t, h, nil, "?notify=true"):                            http.StatusUnprocessableEntity,
		} {
			if synctest.Wait(); s.Code != want {
				t.Errorf("status %d, want %d: %s", s.Code, want, s.Body)
			}
		}
	})
}

// batched is a fake ledger in which the customer has many pages of payments in block 20.
type batched struct{ *paying }

const batchPages = 5

func (b batched) Payments(_ context.Context, _ query.PaymentFilter, page query.Page) (*query.PaymentList, error) {
	b.reads.Add(1)
	list := &query.PaymentList{Items: slices.Repeat([]query.Movement{{Place: query.Place{Height: 20}}}, 100)}
	if len(page.Cursor) < batchPages-1 {
		list.Next = new(page.Cursor + "+")
	}
	return list, nil
}

func TestLargeEventIsReadOnlyAsFastAsTheClientAndTheBudgetAllow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world, memory := batched{&paying{growing: newLedger(21)}}, budget.New(1<<10)
		h, network := served(t, world, Options{Memory: memory})
		synctest.Wait()
		deaf, err := network.Dial(t.Context(), "192.0.2.1")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(deaf, "GET %s?after=10&account=%s HTTP/1.1\r\nHost: x\r\n\r\n", events, customer)
		if _, err := deaf.Read(make([]byte, 1024)); err != nil { // the headers
			t.Fatal(err)
		}
		if synctest.Wait(); world.reads.Load() != 1 || memory.Reserved() == 0 {
			t.Errorf("%d pages were read, and %d bytes reserved, for a client that has received none", world.reads.Load(), memory.Reserved())
		}
		waiting := openBound(t, h, apikey.Bind(customer), "")
		if synctest.Wait(); strings.Contains(waiting.Body.String(), "payments") {
			t.Error("a page was sent although the budget is full")
		}
		deaf.Close()
		if waiting.want(t, "20:500 21:0"); memory.Reserved() != 0 {
			t.Errorf("%d bytes are still reserved", memory.Reserved())
		}
	})
}
