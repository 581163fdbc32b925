package live

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest/pipenet"
	"github.com/tallystick/tallystick/explorer/query"
)

// served runs the event stream server (Hub) on an in-memory network until the test ends. Call it in a synctest bubble, so
// that timers take no real time.
func served(t *testing.T, queries Queries, o Options) (*Hub, *pipenet.Listener) {
	t.Helper()
	o.Queries, o.Refuse = queries, api.Problem
	if o.MaxStreams == 0 {
		o.MaxStreams, o.MaxPerAddress = 100, 100
	}
	if o.Address == nil {
		o.Address = func(r *http.Request) string { return r.RemoteAddr }
	}
	h := New(o)
	ctx, cancel := context.WithCancel(context.Background())
	network := pipenet.Listen()
	server := &http.Server{Handler: h}
	var ran sync.WaitGroup
	ran.Go(func() { server.Serve(network) })
	ran.Go(func() { h.Run(ctx) })
	t.Cleanup(func() { cancel(); server.Close(); ran.Wait() })
	return h, network
}

// event is a server-sent event.
type event struct{ id, name, data string }

// viewer is a test client that reads a server-sent event stream.
type viewer struct {
	t     *testing.T
	lines *bufio.Scanner
	close func()
}

const events = "http://explorer.test/"

// view opens an event stream. If `last` is a block height, the stream resumes after that block.
func view(t *testing.T, client *http.Client, url, last string) *viewer {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	v := &viewer{t, bufio.NewScanner(response.Body), func() { cancel(); response.Body.Close() }}
	t.Cleanup(v.close)
	if kind := response.Header.Get("Content-Type"); response.StatusCode != http.StatusOK || kind != "text/event-stream" {
		t.Fatalf("%d %s", response.StatusCode, kind)
	}
	v.lines.Buffer(nil, 1<<20)
	v.lines.Scan() // skip the stream's initial "retry:" line
	v.lines.Scan()
	return v
}

func (v *viewer) next() (e event) {
	v.t.Helper()
	for v.lines.Scan() {
		key, value, _ := strings.Cut(v.lines.Text(), ": ")
		switch key {
		case "id":
			e.id = value
		case "event":
			e.name = value
		case "data":
			e.data = value
		case "":
			if e.name != "" {
				return e
			}
		}
	}
	v.t.Fatalf("the stream ended: %v", v.lines.Err())
	return e
}

// wantBlocks checks that the stream's next events are the blocks `from` through `to`, in order.
func (v *viewer) wantBlocks(from, to int) {
	v.t.Helper()
	for height := from; height <= to; height++ {
		e := v.next()
		if !json.Valid([]byte(e.data)) {
			v.t.Fatalf("block %d: %s", height, e.data)
		}
		if e.name != "block" || e.id != strconv.Itoa(height) || !strings.Contains(e.data, `"height":`+e.id+",") {
			v.t.Fatalf("%s %s where block %d should be", e.name, e.id, height)
		}
	}
}

// A reconnecting client receives the blocks that it missed, even if no client was connected in the meantime.
func TestStreamClientReceivesEveryBlockOnceInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(20)
		_, network := served(t, world, Options{})
		client := network.Client("192.0.2.1")
		first := view(t, client, events, "20")
		world.Grow(5)
		first.wantBlocks(21, 25)
		first.close()
		world.Grow(10)
		again := view(t, client, events, "25")
		again.wantBlocks(26, 35)
		world.Grow(1)
		again.wantBlocks(36, 36)
		byParameter := view(t, client, events+"?after=30", "")
		byParameter.wantBlocks(31, 36)
		byPolyfill := view(t, client, events+"?after=30&lastEventId=33", "")
		byPolyfill.wantBlocks(34, 36)
	})
}

func TestStreamClientThatIsTooFarBehindGetsAResetEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(1500)
		_, network := served(t, world, Options{})
		synctest.Wait() // let the server catch up with the ledger
		v := view(t, network.Client("192.0.2.1"), events, "3")
		e := v.next()
		var r Reset
		if err := json.Unmarshal([]byte(e.data), &r); err != nil || e.name != "reset" || r.After != 3 || r.Next != 1500 {
			t.Errorf("%+v %v", e, err)
		}
		v.wantBlocks(1500, 1500)
	})
}

func TestEventStreamSendsAChangedIndexStatusJustBeforeTheNextBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(20)
		_, network := served(t, world, Options{})
		v := view(t, network.Client("192.0.2.1"), events, "20")
		world.Grow(1)
		v.wantBlocks(21, 21)
		synctest.Wait() // wait until the server is idle
		world.change(func(s *query.Status) { s.Differences = 3 })
		world.Grow(1)
		if e := v.next(); e.name != "status" || e.id != "" || !strings.Contains(e.data, `"differences":3`) {
			t.Errorf("%+v", e)
		}
		v.wantBlocks(22, 22)
	})
}

func TestIdleStreamSendsKeepAlives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(20)
		_, network := served(t, world, Options{})
		v := view(t, network.Client("192.0.2.1"), events, "20")
		began := time.Now()
		for range 100 {
			if !v.lines.Scan() || v.lines.Text() != ": alive" || !v.lines.Scan() {
				t.Fatalf("%q %v", v.lines.Text(), v.lines.Err())
			}
		}
		if silent := time.Since(began); silent != 100*keepAliveInterval {
			t.Errorf("a hundred signs of life took %s", silent)
		}
		world.Grow(1)
		v.wantBlocks(21, 21)
	})
}

func TestStalledStreamClientIsDroppedWithoutDelayingOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(20)
		h, network := served(t, world, Options{})
		view(t, network.Client("192.0.2.1"), events, "20") // this stream is never read
		v := view(t, network.Client("192.0.2.2"), events, "20")
		began := time.Now()
		world.Grow(1)
		v.wantBlocks(21, 21)
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("another waited %s", waited)
		}
		time.Sleep(writeTimeout + time.Second)
		synctest.Wait()
		if viewers := h.viewers.Load(); viewers != 1 {
			t.Errorf("%d viewers are there", viewers)
		}
	})
}

func TestEventStreamsAreLimitedPerAddressAndInTotal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := served(t, newLedger(5), Options{MaxStreams: 3, MaxPerAddress: 2})
		a := network.Client("192.0.2.1")
		b := network.Client("192.0.2.2")
		c := network.Client("192.0.2.3")
		first := view(t, a, events, "")
		view(t, a, events, "")
		refused := func(client *http.Client, url string, want int) {
			t.Helper()
			response, err := client.Get(url)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if response.StatusCode != want || response.Header.Get("Content-Type") != "application/problem+json" {
				t.Errorf("%s: %d %s", url, response.StatusCode, response.Header.Get("Content-Type"))
			}
		}
		refused(a, events, http.StatusTooManyRequests) // exceeds MaxPerAddress
		view(t, b, events, "")
		refused(c, events, http.StatusTooManyRequests) // exceeds MaxStreams
		first.close()
		synctest.Wait() // let the server notice the disconnect
		view(t, c, events, "")
		for _, last := range []string{"-1", "x", "99999999999999999999", "1%20OR%201=1"} {
			refused(c, events+"?after="+last, http.StatusUnprocessableEntity)
		}
	})
}

func TestHundredStreamClientsReceiveTheSameBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := newLedger(20)
		_, network := served(t, world, Options{MaxStreams: 1000, MaxPerAddress: 1000})
		client := network.Client("192.0.2.1")
		viewers := make([]*viewer, 100)
		for i := range viewers {
			viewers[i] = view(t, client, events, "20")
		}
		world.Grow(20)
		for _, v := range viewers {
			v.wantBlocks(21, 40)
		}
	})
}

func TestHEADRequestOpensNoStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub, network := served(t, newLedger(5), Options{})
		response, err := network.Client("192.0.2.1").Head(events)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != "text/event-stream" {
			t.Errorf("%d %s", response.StatusCode, response.Header.Get("Content-Type"))
		}
		synctest.Wait()
		if hub.viewers.Load() > 0 {
			t.Error("a stream is held for the head")
		}
	})
}
