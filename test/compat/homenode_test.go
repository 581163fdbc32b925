//go:build long

package compat

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

const (
	anyPort = "127.0.0.1:0"
	// patience is the timeout for every wait.
	patience = 5 * time.Minute
)

// opened is an old release's unpacked fixture. Its start method runs the current node in one of the
// fixture's home directories.
type opened struct {
	t         *testing.T
	release   released.Release
	dir, home string
	settings  config.Config
	options   node.Options
	was       *homes.Recording
	client    *client.Client
	rpc       string
	explorer  string
	told      chan wire.Notice // the notices that the webhook delivered

	predecessor *homes.Recording // the old network's recording; nil unless the node belongs to the successor network
}

// unpack extracts a release's fixture and selects one of its homes. Only the addresses
// in its configuration change.
func unpack(t *testing.T, r released.Release, which string) *opened {
	t.Helper()
	dir := t.TempDir()
	was, err := homes.Unpack(r.Testdata(homes.File), dir)
	if err != nil {
		t.Fatal(err)
	}
	n := &opened{t: t, release: r, dir: dir, home: filepath.Join(dir, which), was: was, told: make(chan wire.Notice, 1000)}
	if which == homes.SuccessorNode {
		n.was, n.predecessor = was.Successor, was
	}
	n.listenForWebhook()
	settings, err := config.Load(nodehome.Dir(n.home).ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	settings.P2P.Listen = anyPort
	settings.RPC.Listen = anyPort
	settings.Metrics.Listen = anyPort
	settings.Explorer.Listen = anyPort
	n.settings = settings
	return n
}

// start runs the current node in the home until the test ends.
func (n *opened) start() {
	t := n.t
	t.Helper()
	var log record
	readers := new(blockreaders.Services)
	n.options.BlockReaders = readers
	n.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
	running, err := node.New(n.settings, n.home, n.options)
	if err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	t.Cleanup(func() {
		if err := running.Stop(context.Background()); err != nil {
			t.Errorf("stop the node: %v", err)
		}
		if t.Failed() {
			t.Logf("the node's log:\n%s", &log)
		}
	})
	if err := running.Start(t.Context()); err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	n.rpc, n.explorer = "http://"+running.RPCAddress(), "http://"+readers.ExplorerAddress()
	if n.client, err = client.DialWith(t.Context(), client.Options{APIKey: n.was.APIKey}, n.rpc); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.client.Close)
}

// record is a log buffer that is safe for concurrent use.
type record struct {
	sync.Mutex
	text bytes.Buffer
}

func (r *record) Write(p []byte) (int, error) {
	r.Lock()
	defer r.Unlock()
	return r.text.Write(p)
}

func (r *record) String() string {
	r.Lock()
	defer r.Unlock()
	return r.text.String()
}

// listenForWebhook starts a server that receives the node's webhook deliveries, and writes its URL into webhooks.toml.
func (n *opened) listenForWebhook() {
	n.t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var delivery struct{ Notices []wire.Notice }
		if err := json.NewDecoder(r.Body).Decode(&delivery); err != nil {
			n.t.Errorf("the webhook posts: %v", err)
		}
		for _, notice := range delivery.Notices {
			n.told <- notice
		}
	}))
	n.t.Cleanup(server.Close)
	file := filepath.Join(n.home, "webhooks.toml")
	text, err := os.ReadFile(file)
	webhookURL := regexp.MustCompile(`http://127\.0\.0\.1:\d+/`)
	if err != nil || !webhookURL.Match(text) {
		n.t.Fatalf("webhooks.toml does not name %s: %s, %v", webhookURL, text, err)
	}
	if err := os.WriteFile(file, webhookURL.ReplaceAll(text, []byte(server.URL)), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// corrected lists the requests that each old release answered wrongly, with the reason. The current node's response to
// these requests must differ from the recorded one.
var corrected = map[string]map[string]string{
	"0.1.0": {
		`eth_getBlockByNumber["0x0",true]`: "block 0 had logs and not the transaction that made them: indexers stopped there",
		`eth_getBlockReceipts["0x0"]`:      "the same",
	},
	"0.2.0": {
		`ledger_getAsset["EUR"]`: uncountedHolds,
		`ledger_listAssets[]`:    uncountedHolds,

		"/api/v1/transactions/0x2ec0fbf995efd60bbb5794b5c22d609d0a194f11c86c5aae81317d07afd06364": zeroPayer,
	},
	"0.3.0": {
		`ledger_getAsset["EUR"]`: uncountedHolds,
		`ledger_listAssets[]`:    uncountedHolds,

		"/api/v1/transactions/0x595ff3469c778d815e1c54f17466a452b2450edf44aaaf45f0a33d8e5c95eef4": zeroPayer,
	},
	"0.4.0": {
		"/api/v1/transactions/0xdb203d4dcec1517e6570bd5327f060e4e6826e9e59acb8cbd2d4844e2aeaac43": zeroPayer,
	},
	"0.5.0": {
		"/api/v1/transactions/0x9e2c12be9ac87b32760b73a37166193f82523a8de0f0a3af712ef4016d98cf03": zeroPayer,
	},
}

const zeroPayer = "the body of a wallet's transfer had the zero address as its payer"

const uncountedHolds = "an asset that was listed or found by its symbol always had 0 open holds"

// ask repeats the recorded requests, and expects the release's responses, except for those listed in `corrected`.
func (n *opened) ask(which func(homes.Question) bool) {
	n.t.Helper()
	asked := 0
	for _, q := range n.was.Questions {
		if !which(q) {
			continue
		}
		asked++
		now, was := decode(n.t, n.answer(q)), decode(n.t, q.Answer)
		if isRPC(q) {
			dropZeroSignatures(was)
		} else {
			n.compareCursors(q.Path, now, was)
		}
		if difference := covers(now, was, ""); (difference != "") != (corrected[n.release.Name][q.Name()] != "") {
			n.t.Errorf("%s: %s", q.Name(), difference)
		}
	}
	if asked < 100 {
		n.t.Errorf("only %d questions were asked", asked)
	}
}

// dropZeroSignatures removes the signatures that releases up to 0.8.0 served for native transactions in Ethereum responses. They
// were all zero, so go-ethereum computed one hash for different payments.
func dropZeroSignatures(response any) {
	switch response := response.(type) {
	case map[string]any:
		if response["r"] == "0x0" && response["blockNumber"] != "0x0" {
			delete(response, "v")
			delete(response, "r")
			delete(response, "s")
		}
		dropZeroSignatures(response["transactions"])
	case []any:
		for _, item := range response {
			dropZeroSignatures(item)
		}
	}
}

// compareCursors checks that a recorded REST cursor leads to the same items as the current
// one, and then removes it from was. Cursors are opaque, so their encoding may change.
func (n *opened) compareCursors(path string, now, was any) {
	n.t.Helper()
	current, _ := now.(map[string]any)
	recorded, _ := was.(map[string]any)
	if current["next"] == nil || recorded["next"] == nil || current["next"] == recorded["next"] {
		return
	}
	route, query, _ := strings.Cut(path, "?")
	nextItems := func(page map[string]any) any {
		next := n.page(route + "?cursor=" + url.QueryEscape(page["next"].(string)) + "&" + query)
		return decode(n.t, next).(map[string]any)["items"]
	}
	if difference := covers(nextItems(current), nextItems(recorded), "items"); difference != "" {
		n.t.Errorf("%s: the recorded cursor leads to a different page: %s", path, difference)
	}
	delete(recorded, "next")
}

// answer returns the current node's response to a recorded request.
func (n *opened) answer(q homes.Question) json.RawMessage {
	n.t.Helper()
	if q.Method == "" {
		return n.page(q.Path)
	}
	call := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":%s}`, q.Method, q.Params)
	_, body := n.do(http.MethodPost, n.rpc, call)
	var response struct{ Result, Error json.RawMessage }
	if err := json.Unmarshal(body, &response); err != nil {
		n.t.Fatalf("%s: %v: %.200s", q.Name(), err, body)
	}
	if response.Error != nil {
		n.t.Errorf("%s: %s", q.Name(), response.Error)
	}
	return response.Result
}

// page returns a response of the explorer's API. It retries if it is rate limited.
func (n *opened) page(path string) json.RawMessage {
	n.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		status, body := n.do(http.MethodGet, n.explorer+path, "")
		if status == http.StatusOK {
			return body
		}
		later := status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
		if !later || time.Now().After(deadline) {
			n.t.Fatalf("%s: status %d: %s", path, status, body)
		}
	}
}

// do sends a request, and retries if the server closes the connection. A stalled machine can trigger the server's
// read timeout.
func (n *opened) do(method, url, body string) (status int, answer []byte) {
	n.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		status, answer, err := n.try(method, url, body)
		if err == nil {
			return status, answer
		}
		if time.Now().After(deadline) {
			n.t.Fatal(err)
		}
	}
}

func (n *opened) try(method, url, body string) (status int, answer []byte, err error) {
	request, err := http.NewRequestWithContext(n.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("content-type", "application/json")
	request.Header.Set("authorization", "Bearer "+n.was.APIKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

// explorerAt waits until the explorer has indexed the given height.
func (n *opened) explorerAt(height uint64) {
	n.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		var status struct{ Height uint64 }
		page := n.page("/api/v1/status")
		if err := json.Unmarshal(page, &status); err != nil {
			n.t.Fatal(err)
		}
		if status.Height >= height {
			return
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("the explorer does not come to height %d: %s", height, page)
		}
	}
}

// mark is a marker word that the test inserts directly into the explorer's search index. It appears in no block.
const mark = "unmadebyblocks"

// markExplorer adds a marker to the explorer's index. A rebuild would lose the marker.
func (n *opened) markExplorer() {
	n.t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(n.home, "data", "explorer.db"))
	if err != nil {
		n.t.Fatal(err)
	}
	_, err = db.Exec("INSERT INTO proposal_words (word, proposal) VALUES (?, 1)", []byte(mark))
	if err := errors.Join(err, db.Close()); err != nil {
		n.t.Fatal(err)
	}
}

// sameExplorer checks that the explorer's index was not rebuilt.
func (n *opened) sameExplorer() {
	n.t.Helper()
	var found struct{ Items []json.RawMessage }
	if err := json.Unmarshal(n.page("/api/v1/search?q="+mark), &found); err != nil {
		n.t.Fatal(err)
	}
	if len(found.Items) != 1 {
		n.t.Errorf("the explorer has made its index anew, in place of going on with it")
	}
}

// decode parses JSON, and preserves the text of its numbers.
func decode(t *testing.T, data json.RawMessage) any {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var value any
	if err := d.Decode(&value); err != nil {
		t.Fatalf("%v: %.200s", err, data)
	}
	return value
}

// covers describes a value of `was` that is changed or missing in `now`, or returns "". Objects may gain fields.
// `at` is the path of both values in the response.
func covers(now, was any, at string) string {
	switch was := was.(type) {
	case map[string]any:
		object, ok := now.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(was)) {
			value, there := object[name]
			if !ok || !there {
				return fmt.Sprintf("%s.%s is missing", at, name)
			}
			if difference := covers(value, was[name], at+"."+name); difference != "" {
				return difference
			}
		}
		if ok {
			return ""
		}
	case []any:
		list, ok := now.([]any)
		if ok && len(list) == len(was) {
			for i := range was {
				if difference := covers(list[i], was[i], fmt.Sprintf("%s[%d]", at, i)); difference != "" {
					return difference
				}
			}
			return ""
		}
	default:
		if now == was {
			return ""
		}
	}
	return fmt.Sprintf("%s is %.300v, and was %.300v", at, now, was)
}
