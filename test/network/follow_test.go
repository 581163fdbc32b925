//go:build long

package network

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/api/webhook/webhooktest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// told holds the notifications that a subscriber has received, in cursor order.
type told struct {
	mu      sync.Mutex // guards the fields below
	notices []wire.Notice
}

// take records a subscription notification. Duplicates are allowed only if `again` is true.
func (s *told) take(n wire.Notice, again bool) error {
	if n.Block == nil && n.Own == nil && n.Receipt == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.notices) - 1; last >= 0 && n.Cursor.Compare(s.notices[last].Cursor) <= 0 {
		if !again {
			return fmt.Errorf("%v came after %v", n.Cursor, s.notices[last].Cursor)
		}
		return nil
	}
	s.notices = append(s.notices, n)
	return nil
}

func (s *told) all() []wire.Notice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.notices)
}

// mortal subscribes to the chain until ctx ends. It simulates client restarts: after a random number of notifications,
// it reconnects and resumes from its last cursor.
func (s *told) mortal(ctx context.Context, t testing.TB, urls []string, kind string, options wire.SubscribeOptions, random *rand.Rand) {
	for ctx.Err() == nil {
		c, err := client.Dial(ctx, urls...)
		if err != nil {
			pause(ctx, retryDelay)
			continue // no node is reachable at the moment
		}
		life := 1 + random.IntN(200)
		for n, err := range c.Follow(ctx, kind, options) {
			if err != nil {
				if ctx.Err() == nil {
					t.Errorf("following: %v", err)
				}
				break
			}
			if err := s.take(n, false); err != nil {
				t.Error(err)
			}
			options.Cursor = &n.Cursor
			if life--; life == 0 {
				break
			}
		}
		c.Close()
	}
}

// hooked configures a webhook for validator i. Its receiver fails some deliveries on purpose, and records the others.
func (s *told) hooked(t testing.TB, n *Network, i int) {
	secret := []byte("0123456789abcdef0123456789abcdef")
	count := 0
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the node was killed during the delivery
		}
		var d webhooktest.Delivery
		if err := webhooktest.Verify(secret, body, r.Header.Get(webhook.HeaderSignature), time.Now(), time.Hour); err != nil {
			t.Error(err)
		} else if err := json.Unmarshal(body, &d); err != nil {
			t.Error(err)
		}
		s.mu.Lock()
		count++
		fails := count%5 == 4
		s.mu.Unlock()
		if fails {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		for _, notice := range d.Notices {
			if err := s.take(notice, true); err != nil {
				t.Error(err)
			}
		}
	}))
	t.Cleanup(receiver.Close)
	text := fmt.Sprintf("[[webhook]]\nname = \"test\"\nurl = %q\nsecret_file = \"webhook.secret\"\nfrom = 0\n", receiver.URL)
	for name, content := range map[string][]byte{"webhooks.toml": []byte(text), "webhook.secret": secret} {
		if err := os.WriteFile(filepath.Join(string(n.Home(i)), name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// followers holds all the subscribers of a network.
type followers struct {
	posted, everything, some, blocks told
	account                          crypto.Address // the account filter of the subscriber named `some`
	stop                             func()
}

// start opens the subscriptions on the validators at urls. Each one starts at block 0.
func (f *followers) start(t testing.TB, urls []string, random *rand.Rand) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	f.stop = func() {
		cancel()
		all.Wait()
	}
	f.account = address(1)
	begin := wire.Cursor{Height: 0, Index: wire.IndexBlockBegin}
	for _, one := range []struct {
		to      *told
		kind    string
		options wire.SubscribeOptions
	}{
		{&f.everything, client.Receipts, wire.SubscribeOptions{Cursor: &begin}},
		{&f.some, client.Receipts, wire.SubscribeOptions{Cursor: &begin, Account: &f.account}},
		{&f.blocks, client.NewBlocks, wire.SubscribeOptions{Cursor: &begin}},
	} {
		own := rand.New(rand.NewPCG(random.Uint64(), 1))
		all.Go(func() { one.to.mortal(ctx, t, urls, one.kind, one.options, own) })
	}
}

// verify waits for each subscriber to reach the height, and checks that it got every notification exactly once, in order.
func (f *followers) verify(t *testing.T, n *Network, height uint64) {
	t.Helper()
	want := n.transactions(height)
	n.Until("all followers have everything", func() error {
		have := []int{len(hashesOf(f.everything.all())), len(hashesOf(f.posted.all())), len(f.blocks.all())}
		if have[0] < len(want) || have[1] < len(want) || have[2] < int(height) {
			return fmt.Errorf("of %d receipts in %d blocks they have %v", len(want), height, have)
		}
		return nil
	})
	if got := hashesOf(f.everything.all()); !slices.Equal(got[:len(want)], want) {
		t.Errorf("the follower of everything has other receipts than the chain")
	}
	if got := hashesOf(f.posted.all()); !slices.Equal(got[:len(want)], want) {
		t.Errorf("the webhook has other receipts than the chain")
	}
	for i, b := range f.blocks.all() {
		if b.Block.Height != uint64(i+1) {
			t.Fatalf("block %d stands where %d must", b.Block.Height, i+1)
		}
	}
	wanted := concerning(f.everything.all(), f.account)
	n.Until("the follower of one account has everything", func() error {
		if have := len(f.some.all()); have < len(wanted) {
			return fmt.Errorf("%d of %d", have, len(wanted))
		}
		return nil
	})
	if got := f.some.all(); !slices.EqualFunc(got[:len(wanted)], wanted, func(a, b wire.Notice) bool { return a.Cursor == b.Cursor }) {
		t.Errorf("the follower of one account has not what concerns it")
	}
	t.Logf("followers were told of %d receipts in %d blocks", len(want), height)
}

// transactions are the hashes of all transactions up to a height, in order.
func (n *Network) transactions(height uint64) (hashes []crypto.Hash) {
	n.t.Helper()
	for _, raw := range n.Blocks(0, 1, height) {
		var b wire.Block
		if err := json.Unmarshal(raw, &b); err != nil {
			n.t.Fatal(err)
		}
		hashes = append(hashes, b.Transactions...)
	}
	return hashes
}

func hashesOf(notices []wire.Notice) (hashes []crypto.Hash) {
	for _, n := range notices {
		if n.Receipt != nil {
			hashes = append(hashes, n.Receipt.Hash)
		}
	}
	return hashes
}

// concerning returns the subscription notifications that involve the account.
func concerning(notices []wire.Notice, account crypto.Address) (out []wire.Notice) {
	for _, n := range notices {
		var events []wire.Event
		found := false
		if n.Own != nil {
			events = n.Own.Events
		} else {
			events, found = n.Receipt.Events, n.Receipt.Sender == account
		}
		for _, e := range events {
			found = found || e.From == account || e.To == account || e.Account == account
		}
		if found {
			out = append(out, n)
		}
	}
	return out
}
