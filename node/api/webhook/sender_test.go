package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/webhook/webhooktest"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// patience is the timeout for waits in tests. It is generous because the machine may pause.
const patience = 5 * time.Minute

// chain is a fake chain whose blocks have height%4 receipts each. The account `somebody` sends every third transaction,
// and every fifth block has block-level events.
type chain struct {
	mu      sync.Mutex // guards what follows
	top     ledger.Height
	changed chan struct{}
	gone    ledger.Height // the highest pruned height
}

var somebody = crypto.Address{19: 5}

func newChain(top ledger.Height) *chain { return &chain{top: top, changed: make(chan struct{})} }

func (c *chain) grow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.top++
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *chain) Height() ledger.Height {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.top
}

func (c *chain) WaitHeight(ctx context.Context, height ledger.Height) error {
	for {
		c.mu.Lock()
		top, changed := c.top, c.changed
		c.mu.Unlock()
		if top >= height {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *chain) Segment(height ledger.Height, first int) (*feed.BlockResults, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if height <= c.gone && c.gone > 0 {
		return nil, nil
	}
	done := &feed.BlockResults{Height: height, Time: 7}
	for i := range uint32(height % 4) {
		r := &wire.Receipt{Height: uint64(height), Index: i, Kind: "transfer", Status: "applied", Events: []wire.Event{}}
		if (uint64(height)+uint64(i))%3 == 0 {
			r.Sender = somebody
		}
		done.Receipts = append(done.Receipts, r)
	}
	if height%5 == 0 {
		done.Events = []ledger.Event{{Type: ledger.EventAssetPaused, Asset: crypto.Address{1}}}
	}
	return done, nil
}

func (c *chain) Block(height ledger.Height) (*wire.Block, error) {
	return &wire.Block{Height: uint64(height), Proposer: []byte{}, Transactions: []crypto.Hash{}}, nil
}

func (c *chain) Member(ledger.Height, crypto.Address) (crypto.Address, error) {
	return crypto.Address{}, nil
}

// everything returns the cursors that an unfiltered webhook delivers for a range of blocks.
func everything(from, to uint64) (out []wire.Cursor) {
	for h := from; h <= to; h++ {
		if h%5 == 0 {
			out = append(out, wire.Cursor{Height: h, Index: wire.IndexOwnEvents})
		}
		for i := range int64(h % 4) {
			out = append(out, wire.Cursor{Height: h, Index: i})
		}
	}
	return out
}

// receiver is a server that records the deliveries it accepts, and can simulate failures.
type receiver struct {
	*httptest.Server
	t      testing.TB
	secret []byte

	mu    sync.Mutex            // guards what follows
	judge func(attempt int) int // returns the HTTP status for an attempt, or the constant breaksOff or hangs
	count int
	bytes int // body size of the current request
	taken []webhooktest.Delivery
}

const (
	breaksOff = 0 // closes the connection without a response
	hangs     = 1 // records the delivery, but never responds
)

func newReceiver(t testing.TB, judge func(attempt int) int) *receiver {
	t.Helper()
	r := &receiver{t: t, secret: []byte("a secret of some length"), judge: judge}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the request was interrupted
	}
	if err := webhooktest.Verify(r.secret, body, request.Header.Get(HeaderSignature), time.Now(), patience); err != nil {
		r.t.Error(err)
	}
	var d webhooktest.Delivery
	if err := json.Unmarshal(body, &d); err != nil || d.ID != request.Header.Get(HeaderDelivery) || len(d.Notices) == 0 {
		r.t.Errorf("%v in %s", err, body)
	}
	r.mu.Lock()
	r.bytes = len(body)
	status := r.judge(r.count)
	r.count++
	if status/100 == 2 || status == hangs {
		r.taken = append(r.taken, d)
	}
	r.mu.Unlock()
	switch status {
	case breaksOff:
		panic(http.ErrAbortHandler)
	case hangs:
		<-request.Context().Done() // the sender has disconnected
		return
	}
	if status/100 == 3 {
		w.Header().Set("Location", r.URL+"/elsewhere")
	}
	w.WriteHeader(status)
	fmt.Fprint(w, strings.Repeat("x", 100_000)) // more than the sender reads
}

// cursors returns the cursors of all accepted notifications, in order of arrival.
func (r *receiver) cursors() (out []wire.Cursor) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.taken {
		for _, n := range d.Notices {
			out = append(out, n.Cursor)
		}
	}
	return out
}

// rig is the test fixture for a Sender.
type rig struct {
	chain   *chain
	source  feed.Source // the chain, or a replacement
	dir     string
	metrics *prometheus.Registry

	catchingUp func() bool
	log        bytes.Buffer // read it only while no sender runs
}

func newRig(t testing.TB, top ledger.Height) *rig {
	c := newChain(top)
	return &rig{chain: c, source: c, dir: t.TempDir(), catchingUp: func() bool { return false }}
}

func (r *rig) sender(t testing.TB, hooks ...Hook) *Sender {
	t.Helper()
	s, err := r.make(t, hooks...)
	if err != nil {
		t.Fatal(err)
	}
	s.timing = timing{timeout: patience, minRetry: time.Millisecond, maxRetry: 10 * time.Millisecond}
	return s
}

func (r *rig) make(t testing.TB, hooks ...Hook) (*Sender, error) {
	r.metrics = prometheus.NewRegistry()
	return New(hooks, Options{
		Dir: r.dir, NetworkID: "test", ChainID: 7, NodeID: "ours", Feed: feed.New(t.Context(), r.source),
		Logger: slog.New(slog.NewTextHandler(&r.log, nil)), Metrics: r.metrics, CatchingUp: r.catchingUp,
	})
}

// start runs a sender until stop is called.
func start(t testing.TB, s *Sender) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	return func() {
		t.Helper()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !ok(); {
		if time.Now().After(end) {
			t.Fatalf("never: %s", what)
		}
		time.Sleep(time.Millisecond)
	}
}

func (r *receiver) hook(name string) Hook { return Hook{Name: name, URL: r.URL, Secret: r.secret} }

func from(h ledger.Height) *ledger.Height { return &h }

// A webhook receiver that sometimes fails still gets every notification in order. Acknowledged notifications are not
// repeated while the node runs.
func TestFailingReceiverGetsEveryNotificationInOrder(t *testing.T) {
	random, moods := rand.New(rand.NewPCG(1, 1)), rand.New(rand.NewPCG(1, 2))
	statuses := []int{200, 204, 500, 503, 429, 404, 401, 301, 307, breaksOff, 299, 200, 200}
	r := newReceiver(t, func(attempt int) int {
		if attempt == 0 {
			return http.StatusInternalServerError
		}
		return statuses[moods.IntN(len(statuses))]
	})
	g := newRig(t, 40)
	h := r.hook("erp")
	h.From = from(1)
	s := g.sender(t, h)
	stop := start(t, s)
	for range 60 {
		g.chain.grow()
		if random.IntN(3) == 0 {
			time.Sleep(time.Millisecond) // lets the sender catch up, so that delivery sizes vary
		}
	}
	want := everything(1, 100)
	eventually(t, "everything is taken", func() bool { return len(r.cursors()) >= len(want) })
	stop()
	if got := r.cursors(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	failed := 0.0
	families, err := g.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if strings.HasSuffix(f.GetName(), "attempts_total") && strings.Contains(fmt.Sprint(m.Label), "failed") {
				failed = m.Counter.GetValue()
			}
		}
	}
	if failed == 0 {
		t.Error("no failure was counted")
	}
}

// A delivery that times out is retried. The receiver may get notifications twice, but misses none.
func TestTimedOutDeliveryIsRetried(t *testing.T) {
	r := newReceiver(t, func(attempt int) int {
		if attempt < 2 {
			return hangs
		}
		return 200
	})
	g := newRig(t, 3)
	h := r.hook("erp")
	h.From = from(0)
	s := g.sender(t, h)
	s.timing.timeout = 200 * time.Millisecond
	stop := start(t, s)
	want := everything(0, 3)
	eventually(t, "everything is taken", func() bool { return storedCursor(t, s).Compare(want[len(want)-1]) >= 0 })
	stop()
	if got := r.cursors(); !slices.Equal(seenOnce(t, got), want) {
		t.Errorf("got %v, want %v", got, want)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.taken[:3], func(d webhooktest.Delivery) bool { return len(d.Notices) < len(want) }) {
		t.Error("deliveries did not shrink after a timeout")
	}
	sizes := map[string]int{}
	for _, d := range r.taken {
		if size, seen := sizes[d.ID]; seen && size != len(d.Notices) {
			t.Errorf("delivery %s had %d notices, then %d", d.ID, size, len(d.Notices))
		}
		sizes[d.ID] = len(d.Notices)
	}
}

// After a crash, the node repeats only notifications beyond its stored cursor. A receiver that deduplicates by cursor sees
// each notification exactly once.
func TestCrashBeforeSavingTheCursorLosesNoNotifications(t *testing.T) {
	var kill context.CancelFunc
	r := newReceiver(t, nil)
	r.judge = func(attempt int) int {
		if attempt%2 == 0 {
			kill() // the sender never sees the response
		}
		return 200
	}
	g := newRig(t, 0)
	h := r.hook("erp")
	h.From = from(0)
	want := everything(0, 80)
	deaths := 0
	for g.chain.Height() < 80 || len(seenOnce(t, r.cursors())) < len(want) {
		ctx, cancel := context.WithCancel(t.Context())
		r.mu.Lock()
		kill = cancel
		r.mu.Unlock()
		s := g.sender(t, h)
		ended := make(chan struct{})
		go func() { defer close(ended); s.Run(ctx) }()
		for range 4 {
			if g.chain.Height() < 80 {
				g.chain.grow()
			}
		}
		eventually(t, "it has died, or sent everything", func() bool {
			return ctx.Err() != nil || len(seenOnce(t, r.cursors())) == len(everything(0, uint64(g.chain.Height())))
		})
		if ctx.Err() != nil {
			deaths++
		}
		cancel()
		<-ended
	}
	if got := seenOnce(t, r.cursors()); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if len(r.cursors()) == len(want) || deaths < 3 {
		t.Errorf("%d deaths, and nothing came twice: this proves little", deaths)
	}
}

// seenOnce removes duplicates as a webhook receiver would: it drops every cursor that is not after the last one it kept.
func seenOnce(t testing.TB, got []wire.Cursor) (out []wire.Cursor) {
	t.Helper()
	for _, c := range got {
		if len(out) == 0 || c.Compare(out[len(out)-1]) > 0 {
			out = append(out, c)
		}
	}
	return out
}

func TestWebhookSenderRemovesTemporaryFilesLeftByACrash(t *testing.T) {
	r := newReceiver(t, func(int) int { return 200 })
	g := newRig(t, 1)
	leftover := filepath.Join(g.sender(t, r.hook("erp")).options.Dir, ".tally-tmp-"+strings.Repeat("A", 26))
	if err := os.WriteFile(leftover, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	g.sender(t, r.hook("erp"))
	if _, err := os.Stat(leftover); !os.IsNotExist(err) {
		t.Errorf("the temporary file was not removed: %v", err)
	}
}

// Each webhook has its own filter and cursor, so an unreachable receiver does not delay the others.
func TestUnreachableReceiverDoesNotDelayOtherWebhooks(t *testing.T) {
	r, blocks := newReceiver(t, func(int) int { return 200 }), newReceiver(t, func(int) int { return 200 })
	dead := newReceiver(t, func(int) int { return 500 })
	g := newRig(t, 30)
	own := r.hook("own")
	whole := blocks.hook("whole")
	never := dead.hook("dead")
	own.Filter.Account, whole.Blocks = &somebody, true
	own.From = from(0)
	whole.From = from(0)
	never.From = from(0)
	s := g.sender(t, own, whole, never)
	stop := start(t, s)
	var want []wire.Cursor
	for _, c := range everything(0, 30) {
		if c.Index >= 0 && (c.Height+uint64(c.Index))%3 == 0 {
			want = append(want, c)
		}
	}
	eventually(t, "the others are done", func() bool { return len(r.cursors()) == len(want) && len(blocks.cursors()) == 30 })
	eventually(t, "that is written down", func() bool { return s.hooks[1].lag() == 0 })
	eventually(t, "the dead one is reported", func() bool { return g.stuck(t) == "failing dead" })
	eventually(t, "the dead one was asked often", func() bool { dead.mu.Lock(); defer dead.mu.Unlock(); return dead.count > 5 })
	stop()
	if got := r.cursors(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if lag := s.hooks[2].lag(); lag != 30 {
		t.Errorf("the dead one lags by %v", lag)
	}
}

// Deliveries are limited in size, however large a block is.
func TestWebhookDeliveriesAreLimitedInSize(t *testing.T) {
	d := &delivery{}
	for range maxNotices {
		if !d.hasCapacity() || !d.add([]byte("{}"), wire.Cursor{}) {
			t.Fatal("full too early")
		}
	}
	if d.hasCapacity() {
		t.Error("too many notices fit")
	}
	large := make([]byte, maxBytes)
	if d = (&delivery{}); !d.add(large, wire.Cursor{}) || d.add([]byte("{}"), wire.Cursor{}) || d.hasCapacity() {
		t.Error("beside a large notice another one fits")
	}
}

// A webhook that needs pruned blocks stops. The node and the other webhooks continue.
func TestWebhookStopsIfItsBlocksArePruned(t *testing.T) {
	r := newReceiver(t, func(int) int { return 200 })
	g := newRig(t, 20)
	g.chain.gone = 10
	old, other := r.hook("old"), r.hook("other")
	g.store(t, "old.json", `{"networkId":"test","cursor":{"height":5,"index":-2}}`)
	other.From = from(15)
	stop := start(t, g.sender(t, old, other))
	want := everything(15, 20)
	eventually(t, "the old one is reported", func() bool { return g.stuck(t) == "pruned old" })
	eventually(t, "the other is done", func() bool { return len(r.cursors()) == len(want) })
	stop()
	if c, ok, err := (cursorFile{path: filepath.Join(g.dir, "old.json"), network: "test"}).read(); err != nil || !ok || c.Height != 5 {
		t.Errorf("the old one's cursor: %v %v %v", c, ok, err)
	}
}

func TestCursorFileRoundTripsAndRejectsInvalidContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.json")
	f := cursorFile{path: path, network: "test"}
	if _, ok, err := f.read(); ok || err != nil {
		t.Errorf("none yet: %v %v", ok, err)
	}
	for _, c := range []wire.Cursor{{Height: 0, Index: -2}, {Height: 7, Index: wire.IndexBlockEnd}, {Height: 1 << 50, Index: 3}} {
		if err := f.write(c, passedBlock{}); err != nil {
			t.Fatal(err)
		}
		if got, ok, err := f.read(); got.Cursor != c || !ok || err != nil {
			t.Errorf("wrote %v, read %v %v %v", c, got, ok, err)
		}
	}
	for _, bad := range []string{"", "{", "[]", "7", "{}", `{"cursor":{"height":1,"index":0}}`, `{"networkId":"other","cursor":{"height":1,"index":0}}`,
		`{"networkId":"test","cursor":{"height":-1,"index":0}}`, `{"networkId":"test","cursor":{"height":1,"index":-3}}`, strings.Repeat(" ", maxFileBytes+1)} {
		if err := os.WriteFile(path, []byte(bad), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := f.read(); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%.50q was read: %v", bad, err)
		}
	}
	r := newReceiver(t, func(int) int { return 200 })
	g := newRig(t, 1)
	if err := os.WriteFile(filepath.Join(g.dir, "erp.json"), []byte("?"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := g.make(t, r.hook("erp")); err == nil {
		t.Error("a sender began with a damaged cursor")
	}
	gone := cursorFile{path: filepath.Join(t.TempDir(), "no", "x.json"), network: "test"}
	if err := gone.write(wire.Cursor{}, passedBlock{}); err == nil {
		t.Error("a cursor was written where there is no directory")
	}
}

func (c *chain) Seek(_ *feed.Filter, from ledger.Height) (ledger.Height, error) { return from, nil }
