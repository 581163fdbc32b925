package surface

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/live"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/released"
)

// samples holds the outputs that no schema fully describes: a webhook delivery, live updates and an export.
func samples(t *testing.T) object {
	made := object{"webhook": delivery(t), "events": events(t), "statement.csv": columns(t)}
	text, err := json.Marshal(made)
	if err != nil {
		t.Fatal(err)
	}
	return decode(t, string(text))
}

// hang is the timeout for waits. Only a failing test reaches it.
const hang = 5 * time.Minute

// oneBlock is a ledger of one block with one receipt.
type oneBlock struct{}

func (oneBlock) Height() ledger.Height { return 1 }

func (oneBlock) WaitHeight(ctx context.Context, h ledger.Height) error {
	if h > 1 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (oneBlock) Segment(h ledger.Height, first int) (*feed.BlockResults, error) {
	return &feed.BlockResults{Height: h, Time: 7, Receipts: []*wire.Receipt{{Height: 1, Kind: "transfer", Status: "applied", Events: []wire.Event{}}}}, nil
}

func (oneBlock) Block(ledger.Height) (*wire.Block, error) { return &wire.Block{Height: 1}, nil }

func (oneBlock) Member(ledger.Height, crypto.Address) (crypto.Address, error) {
	return crypto.Address{}, nil
}

func (oneBlock) Seek(_ *feed.Filter, from ledger.Height) (ledger.Height, error) { return from, nil }

// delivery returns a sample webhook request, and a signature with its inputs.
func delivery(t *testing.T) object {
	type request struct {
		header http.Header
		body   []byte
	}
	got := make(chan request, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case got <- request{r.Header, body}:
		default: // ignore a repeated delivery, which a slow response can cause
		}
	}))
	defer receiver.Close()
	secret, from := []byte("a secret of some length"), ledger.Height(1)
	ctx, stop := context.WithTimeout(t.Context(), hang)
	defer stop()
	sender, err := webhook.New([]webhook.Hook{{Name: "hook", URL: receiver.URL, Secret: secret, From: &from}},
		webhook.Options{Dir: t.TempDir(), NetworkID: "test-1", ChainID: 7, Feed: feed.New(ctx, oneBlock{}), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ran := make(chan struct{})
	go func() { defer close(ran); sender.Run(ctx) }()
	defer func() { stop(); <-ran }()
	var r request
	select {
	case r = <-got:
	case <-ctx.Done():
		t.Fatal("the webhook sent nothing")
	}
	const signature = "Tallystick-Signature"
	if !strings.HasPrefix(r.header.Get(signature), "t=") {
		t.Errorf("the header %s is %q", signature, r.header.Get(signature))
	}
	return object{
		"delivery":  r.header.Get("Tallystick-Delivery"),
		"type":      r.header.Get("Content-Type"),
		"signature": webhook.Sign(secret, []byte(`{"deliveryId":"0.0-1.0"}`), time.Unix(1_700_000_000, 0)),
		"body":      json.RawMessage(r.body),
	}
}

// compared wraps an explorer index, so that the test can set how many reconciliation differences its status reports.
type compared struct {
	*query.Reader
	differences atomic.Uint64
}

func (c *compared) Status(ctx context.Context) (*query.Status, error) {
	s, err := c.Reader.Status(ctx)
	if err == nil {
		s.Checked, s.Differences = &query.Reconciliation{}, c.differences.Load()
	}
	return s, err
}

// events returns one live update of each kind, by name: skipped blocks, a new block and a status change.
func events(t *testing.T) object {
	chain, db := explorertest.New(t, 1), explorertest.SQLite(t).Open(t)
	for range 1200 {
		chain.Block()
	}
	indextest.Update(t, db, chain)
	index := &compared{Reader: query.New(db, nil)}
	hub := live.New(live.Options{Queries: index, MaxStreams: 9, MaxPerAddress: 9, Refuse: api.Problem, Address: func(*http.Request) string { return "" }})
	server := httptest.NewServer(hub)
	defer server.Close()
	ctx, stop := context.WithTimeout(t.Context(), hang)
	ran := make(chan struct{})
	go func() { defer close(ran); hub.Run(ctx) }()
	defer func() { stop(); <-ran }()
	seen := object{}
	for len(seen) < 3 && ctx.Err() == nil {
		// The server disconnects a client that is far behind, so the loop reconnects.
		view(t, ctx, server.URL+"?after=1", seen, func() {
			index.differences.Add(1)
			chain.Block()
			indextest.Update(t, db, chain)
		})
	}
	return seen
}

// view reads server-sent events into `seen`, until the stream ends or three kinds of event have arrived. It calls `block`
// for each block event. The server has read its initial status by then, so `block` can trigger a status change.
func view(t *testing.T, ctx context.Context, address string, seen object, block func()) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	name := ""
	for lines := bufio.NewScanner(response.Body); len(seen) < 3 && lines.Scan(); {
		if event, ok := strings.CutPrefix(lines.Text(), "event: "); ok {
			name = event
		}
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
			if seen[name] == nil {
				seen[name] = form(decode(t, data))
			}
			if name == "block" {
				block()
			}
		}
	}
}

// form replaces the strings and numbers in a JSON value with their type names, because the values vary between runs.
func form(value any) any {
	switch value := value.(type) {
	case object:
		made := object{}
		for key := range value {
			made[key] = form(value[key])
		}
		return made
	case []any:
		made := []any{}
		for _, v := range value {
			made = append(made, form(v))
		}
		return made
	}
	return fmt.Sprintf("%T", value)
}

// columns returns the column names of an exported account statement.
func columns(t *testing.T) string {
	w := httptest.NewRecorder()
	api.New(api.Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), explorertest.New(t, 1))}).ServeHTTP(w, httptest.NewRequest(http.MethodGet,
		api.Prefix+"/accounts/"+ledgertest.Address("alice").String()+"/statement.csv?asset=gold", nil))
	head, _, _ := bytes.Cut(w.Body.Bytes(), []byte("\r\n"))
	if w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	return string(head)
}

func TestFormatsOfWebhooksLiveEventsAndCSVExportsStayBackwardCompatible(t *testing.T) {
	old := baseline(t, released.Latest(), "samples.json")
	Check(t, Messages, missing("", decode(t, string(old)), samples(t)))
}

// missing lists the parts of a JSON value that another value lacks. It allows new fields in objects, and suffixes on
// strings, such as appended columns.
func missing(place string, old, now any) []string {
	switch old := old.(type) {
	case object:
		now, _ := now.(object)
		var changes []string
		for key := range old {
			if value, there := now[key]; there {
				changes = append(changes, missing(place+"/"+key, old[key], value)...)
			} else {
				changes = append(changes, place+"/"+key+": it is gone")
			}
		}
		return unique(changes)
	case []any:
		now, _ := now.([]any)
		if len(old) == len(now) {
			var changes []string
			for i := range old {
				changes = append(changes, missing(place+"[]", old[i], now[i])...)
			}
			return unique(changes)
		}
	case string:
		if now, is := now.(string); is && (now == old || strings.HasPrefix(now, old+",")) {
			return nil
		}
	default:
		if old == now {
			return nil
		}
	}
	return []string{place + ": it was " + written(old) + ", and is " + written(now)}
}

func TestSampleComparisonReportsRemovedOrChangedJSONValues(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{`{"a":1}`, `{"a":1,"b":2}`, ""},
		{`{"a":{"b":1,"c":2}}`, `{"a":{"b":1}}`, "/a/c: it is gone"},
		{`{"a":[{"b":1}]}`, `{"a":[{"b":"1"}]}`, `/a[]/b: it was 1, and is "1"`},
		{`{"a":[1]}`, `{"a":[]}`, "/a: it was [1], and is []"},
		{`{"a":"x,y"}`, `{"a":"x,y,z"}`, ""},
		{`{"a":"x,y"}`, `{"a":"x,z,y"}`, `/a: it was "x,y", and is "x,z,y"`},
	} {
		if got := strings.Join(missing("", decode(t, c.old), decode(t, c.now)), "\n"); got != c.want {
			t.Errorf("%s, then %s: got %q, want %q", c.old, c.now, got, c.want)
		}
	}
}
