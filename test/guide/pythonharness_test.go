//go:build long && unix

package guide

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/test/network"
)

// pythonExample returns an interpreter with the example's packages, and a directory with a copy of the example.
func pythonExample(t *testing.T) (python, dir string) {
	t.Helper()
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Skip("the Python example's packages need micromamba")
	}
	find := exec.Command("../../scripts/python", "sh", "-c", "command -v python")
	find.Stderr = os.Stderr
	python, dir = strings.TrimSpace(string(must(find.Output())(t))), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../docs/examples/python")); err != nil {
		t.Fatal(err)
	}
	return python, dir
}

// A backEnd is the Python example with a network of one validator, on which "alice" pays "shop".
type backEnd struct {
	*network.Network
	t           *testing.T
	nodes       *client.Client
	python, dir string
	url         string
	asset       crypto.Address // alice pays in this asset
	received    crypto.Address // the shop receives and follows this asset
	since       int64
}

func newBackEnd(t *testing.T) *backEnd {
	b := &backEnd{t: t, since: time.Now().Unix()}
	b.python, b.dir = pythonExample(t)
	b.Network = network.New(t, 1, network.Options{People: []string{"alice", "shop"}, Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.Protocol }})
	b.StartAll()
	b.WaitHeight(0, 2)
	b.url, b.asset, b.received = b.RPC(0).URL(), b.Ledger.Settlement, b.Ledger.Settlement
	b.nodes = must(client.Dial(t.Context(), b.url))(t)
	t.Cleanup(func() { b.nodes.Close() })
	return b
}

const aliceDeposit = 1_000_000_000

// foundBanks makes alice a customer of "bank0", which has no reserves yet, and the shop a customer of "bank1".
func (b *backEnd) foundBanks() {
	const admin = "validator0"
	found := func(issuer, customer string) crypto.Address {
		apply(b.t, b.nodes, &ledger.AdmitAccount{Account: ledgertest.Address(issuer)}, admin)
		create := &ledger.CreateDeposit{Symbol: strings.ToUpper(issuer), Name: issuer, ReserveAsset: b.Ledger.Settlement, Member: ledgertest.Address(admin)}
		asset := b.Ledger.AssetAddress(ledgertest.Address(issuer), apply(b.t, b.nodes, create, issuer, admin).Nonce)
		apply(b.t, b.nodes, &ledger.ApproveHolder{Asset: asset, Account: ledgertest.Address(customer)}, issuer)
		apply(b.t, b.nodes, &ledger.ChooseDeposit{Asset: asset}, customer)
		return asset
	}
	b.asset, b.received = found("bank0", "alice"), found("bank1", "shop")
	apply(b.t, b.nodes, &ledger.Issue{Asset: b.asset, To: ledgertest.Address("alice"), Amount: ledger.NewAmount(aliceDeposit)}, "bank0")
}

// addReserves adds to the reserve of alice's bank.
func (b *backEnd) addReserves(amount uint64) {
	apply(b.t, b.nodes, &ledger.Issue{Asset: b.Ledger.Settlement, To: ledgertest.Address("bank0"), Amount: ledger.NewAmount(amount)}, "issuer")
}

type object = map[string]any

// order returns a payment to the shop, whose key is also its reference.
func (b *backEnd) order(key string, amount int) object {
	return object{"key": key, "since": b.since, "type": "pay", "to": ledgertest.Address("shop"), "asset": b.asset, "amount": amount, "reference": key}
}

func with(o, changes object) object {
	o = maps.Clone(o)
	maps.Copy(o, changes)
	return o
}

// command returns a run of the example with the named signer, which is killed when ctx ends.
func (b *backEnd) command(ctx context.Context, signer, urls string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.python, append([]string{"backend.py"}, args...)...)
	cmd.Dir = b.dir
	cmd.Env = append(environment(), "no_proxy=*", "TALLY_RPC="+urls, "NETWORK_ID="+b.Ledger.ID, fmt.Sprint("CHAIN_ID=", b.Ledger.ChainID),
		fmt.Sprintf("PRIVATE_KEY=%x", ledgertest.Key(signer).Bytes()))
	return cmd
}

func (b *backEnd) followCommand(ctx context.Context, urls string, flags ...string) *exec.Cmd {
	return b.command(ctx, "shop", urls, append([]string{"follow", ledgertest.Address("shop").String(), b.received.String()}, flags...)...)
}

// start runs a command until the test ends or kill is called. If the test fails, it logs the end of the standard error.
func (b *backEnd) start(cmd *exec.Cmd) (kill func()) {
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		b.t.Error(err)
		return func() {}
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait()
	}()
	kill = func() {
		_ = cmd.Process.Kill()
		<-ended
	}
	b.t.Cleanup(func() {
		kill()
		if cmd.ProcessState.Exited() {
			b.t.Errorf("%v ended before it was killed", cmd.Args)
		}
		if b.t.Failed() {
			b.t.Logf("%v:\n%s", cmd.Args, log.Bytes()[max(log.Len()-2000, 0):])
		}
	})
	return kill
}

func (b *backEnd) database(name string) *sql.DB {
	db := must(sql.Open("sqlite", fmt.Sprintf("file:%s?_pragma=busy_timeout(%d)", filepath.Join(b.dir, name), devnettest.Patience.Milliseconds())))(b.t)
	b.t.Cleanup(func() { db.Close() })
	return db
}

// awaitBalances waits until the followers have read every block so far, and checks what they have credited.
func (b *backEnd) awaitBalances(books *sql.DB, want map[string]int) {
	b.t.Helper()
	// A payment to oneself is no deposit, but advances the cursor.
	last := must(b.nodes.Receipt(b.t.Context(), b.transfer("shop", "itself", b.received, 1).Hash))(b.t)
	b.Until("the followers have caught up", func() error {
		return books.QueryRow("SELECT height FROM cursors WHERE height >= ?", last.Height).Scan(new(int))
	})
	var text []byte
	if err := books.QueryRow("SELECT json_group_object(customer, CAST(amount AS INTEGER)) FROM balances").Scan(&text); err != nil {
		b.t.Fatal(err)
	}
	var got map[string]int
	if err := json.Unmarshal(text, &got); err != nil || !maps.Equal(got, want) {
		b.t.Fatalf("the balances are %v, want %v (%v)", got, want, err)
	}
}

// A worker is a process that executes orders.
type worker struct {
	t       *testing.T
	orders  *json.Encoder
	results *json.Decoder
	kill    func()
}

type orderResult struct{ Outcome, Error, Message, Hash, Hold string }

func (b *backEnd) worker(signer, urls string, retrySeconds int) *worker {
	cmd := b.command(b.t.Context(), signer, urls, "work", "--retry-seconds", fmt.Sprint(retrySeconds))
	w := &worker{t: b.t, orders: json.NewEncoder(must(cmd.StdinPipe())(b.t)), results: json.NewDecoder(must(cmd.StdoutPipe())(b.t))}
	w.kill = b.start(cmd)
	return w
}

// try submits an order once. It returns an error if the process has ended.
func (w *worker) try(order object) (r orderResult, err error) {
	if err = w.orders.Encode(order); err == nil {
		err = w.results.Decode(&r)
	}
	return r, err
}

// repeat submits an order until the outcome or error is want, and the message contains text. Any other result must be
// unknown or an expiry, which a slow machine can cause at any time.
func (w *worker) repeat(order object, want, text string) (orderResult, error) {
	for deadline := time.Now().Add(devnettest.Patience); ; {
		r, err := w.try(order)
		if err != nil || r.Outcome+r.Error == want && strings.Contains(r.Message, text) {
			return r, err
		}
		if r.Outcome != "unknown" && !strings.Contains(r.Message, "expired") || time.Now().After(deadline) {
			return r, fmt.Errorf("order %v: got %+v, want %s with %q", order, r, want, text)
		}
	}
}

func (w *worker) expect(order object, want, text string) orderResult {
	w.t.Helper()
	return must(w.repeat(order, want, text))(w.t)
}

// A fault handles a batch of calls, given the first call's method. forward returns the node's responses, and nil means
// that they are lost.
type fault func(method string, forward func() []object) []object

// A gateway is a proxy for the node. It applies its fault to HTTP requests, and passes WebSockets through.
type gateway struct {
	*httptest.Server
	fault atomic.Value
}

func noFault(_ string, forward func() []object) []object { return forward() }

func (g *gateway) set(f fault) { g.fault.Store(f) }

func (b *backEnd) gateway(f fault) *gateway {
	g, sockets := new(gateway), httputil.NewSingleHostReverseProxy(must(url.Parse(b.url))(b.t))
	g.set(f)
	g.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			sockets.ServeHTTP(w, r)
			return
		}
		var calls []struct{ Method string }
		body, err := io.ReadAll(r.Body)
		if err != nil || json.Unmarshal(body, &calls) != nil {
			return // the process was killed
		}
		if responses := g.fault.Load().(fault)(calls[0].Method, func() []object { return b.post(body) }); responses != nil {
			_ = json.NewEncoder(w).Encode(responses)
		} else if connection, _, err := http.NewResponseController(w).Hijack(); err == nil {
			connection.Close()
		}
	}))
	b.t.Cleanup(g.Close)
	return g
}

func (b *backEnd) post(batch []byte) (responses []object) {
	response, err := http.Post(b.url, "application/json", bytes.NewReader(batch))
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	if json.NewDecoder(response.Body).Decode(&responses) != nil {
		return nil
	}
	return responses
}

// dropping loses the requests for a method.
func dropping(lost string) fault {
	return func(method string, forward func() []object) []object {
		if method == lost {
			return nil
		}
		return forward()
	}
}

// answering replaces the response to a method, and changes fields of the status that is requested with it.
func answering(replaced string, response, status object) fault {
	return func(method string, forward func() []object) []object {
		responses := forward()
		if method != replaced || len(responses) != 2 {
			return responses
		}
		responses[0] = with(response, object{"id": responses[0]["id"]})
		if result, ok := responses[1]["result"].(object); ok {
			maps.Copy(result, status)
		}
		return responses
	}
}

// cutOff imitates a node that lost its peers while a transaction was pending, and has not noticed.
func cutOff(raw string) fault {
	listing := answering(findMethod, object{"result": object{"status": "pending", "raw": raw}}, nil)
	return func(method string, forward func() []object) []object {
		if method == sendMethod {
			return nil
		}
		responses := listing(method, forward)
		if method == outcomeMethod && responses != nil {
			if result, ok := responses[0]["result"].(object); ok {
				maps.Copy(result, object{"outcome": "unknown", "reason": "open", "receipt": nil})
			}
		}
		return responses
	}
}
